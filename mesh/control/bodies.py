"""What requests to the control API hold, and what it answers, beside the records of `model/status.py`."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from mesh.control.terms import JobTerms
from mesh.identity.roles import Role
from mesh.model.ids import Digest, JobId
from mesh.model.legacy import RenderSettings
from mesh.model.manifest import Manifest
from mesh.model.status import FrameStatus, JobStatus, NodeStatus
from mesh.model.traits import Picture, Traits

MAX_WAIT = 60.0
"""Longest long-poll, in seconds."""
LONG_WAIT = 3600.0
"""The same for a blob, which may be on its way over a slow link."""
MAX_LISTED_FRAMES = 10_000
"""The largest job whose details list every frame."""


class JobAction(StrEnum):
    CANCEL = "cancel"
    PAUSE = "pause"
    RESUME = "resume"
    RETRY = "retry"


@dataclass(frozen=True, slots=True)
class SceneFile:
    """One file of a scene: its path inside the tree, and the blob that `put_blob` answered."""

    path: str
    blob: Digest
    size: int


@dataclass(frozen=True, slots=True)
class SubmitRequest:
    name: str
    submitter: str
    files: tuple[SceneFile, ...]
    entry: str
    frames: tuple[int, ...]
    picture: Picture
    engine: str
    build: str
    options: bytes
    """As the engine packs them: `mesh.engines.options.pack`."""
    traits: Traits = Traits()  # noqa: RUF009 - frozen
    needs: tuple[str, ...] = ()
    terms: JobTerms = JobTerms()  # noqa: RUF009 - frozen


@dataclass(frozen=True, slots=True)
class CheckRequest:
    """What a node can tell of a job before its files are there."""

    terms: JobTerms = JobTerms()  # noqa: RUF009 - frozen


@dataclass(frozen=True, slots=True)
class PendingRequest:
    """A job to be submitted once all files of its scene are there. `scene` and `folder` are whole paths on the node's
    machine, read by the node."""

    name: str
    submitter: str
    scene: str
    folder: str
    """Where relative paths among the options begin."""
    frames: tuple[int, ...]
    size: tuple[int, int] | None
    """Width and height; None for the scene's own."""
    engine: str
    options: bytes
    terms: JobTerms = JobTerms()  # noqa: RUF009 - frozen
    allow_missing: bool = False
    """Go on without images that cannot be read."""
    allow_outside: bool = False
    """Send along whatever the scene names, wherever it lies."""


@dataclass(frozen=True, slots=True)
class SubmitReceipt:
    job: JobId
    """Of one that waits for its files an id of its own, which goes on meaning the job once that has begun."""
    durable_on: tuple[str, ...]
    """Names of the other nodes that already hold the manifest and the scene; grows later, see JobStatus."""


@dataclass(frozen=True, slots=True)
class InviteEntry:
    """An invite that still lets somebody in. The code itself is known only to who has it."""

    short: str
    role: str
    uses_left: int
    until_ms: int
    """Unix time in milliseconds."""
    by: str
    """Name of the node on which it was made."""


@dataclass(frozen=True, slots=True)
class LogEntry:
    """Something that somebody did to the mesh or to a job of another."""

    at_ms: int
    """By the clock of the machine where it was done."""
    by: str
    what: str


@dataclass(frozen=True, slots=True)
class RotatedKey:
    number: int
    nodes: int
    """How many are to seal under it, this one among them."""
    seconds: float
    """Until they begin to."""


@dataclass(frozen=True, slots=True)
class ResultEntry:
    """Buckets `start <= b < stop` of `frame` are rendered; `pixels` names the payload blob."""

    frame: int
    start: int
    stop: int
    pixels: Digest
    size: int
    node: str
    """Name of the node that rendered it."""
    finished: bool = False
    """It is the files of the whole frame, whatever was rendered of it in pieces."""


@dataclass(frozen=True, slots=True)
class ResultPage:
    """Results in the order this node learned of them; ask again after `cursor`."""

    cursor: int
    entries: tuple[ResultEntry, ...]
    status: JobStatus
    false: tuple[Digest, ...] = ()
    """Pixels given out before that were found false since: frames made of them must be made again."""
    lost: tuple[Digest, ...] = ()
    """Pixels given out before that no node has at the moment: frames made of them are good, and others cannot be."""
    picture: Picture | None = None
    """What the job's manifest says of every frame, whatever a payload does; None while the job waits for its files."""


@dataclass(frozen=True, slots=True)
class AttemptEntry:
    """One try at buckets `start <= b < stop` of `frame`."""

    frame: int
    start: int
    stop: int
    of_buckets: int
    """Of the whole frame."""
    node: str
    seconds: float
    """0 where it failed."""
    failure: str | None
    """Why it failed; None where it did not."""
    log: Digest | None
    """The renderer's last words, a blob of the job."""
    forgiven: bool
    """It failed before somebody said retry."""
    last_step: bool = False
    """Frames have one, which comes after their buckets."""


@dataclass(frozen=True, slots=True)
class RunningEntry:
    """A try at buckets `start <= b < stop` of `frame` that is under way."""

    frame: int
    start: int
    stop: int
    of_buckets: int
    """Of the whole frame."""
    node: str
    fraction: float
    preparing: str
    """Why it has no pixels yet, such as `opening the scene`; empty where it has."""
    words: str
    """The end of what the renderer's process has written so far, where it is this node's; of others only failed tries tell."""


@dataclass(frozen=True, slots=True)
class AttemptList:
    attempts: tuple[AttemptEntry, ...]
    running: tuple[RunningEntry, ...] = ()


@dataclass(frozen=True, slots=True)
class JobDetail:
    status: JobStatus
    done: str
    """The frames that are, as a frame set."""
    failed: str
    failures: tuple[str, ...]
    frames: tuple[FrameStatus, ...] | None = None
    """An entry for each frame. None if the job has more than MAX_LISTED_FRAMES: read those page by page."""


@dataclass(frozen=True, slots=True)
class FramePage:
    """Some of a job's frames, ascending; ask again after as many as are `seen` by now, until these are all."""

    frames: tuple[FrameStatus, ...]
    seen: int


@dataclass(frozen=True, slots=True)
class JobPlan:
    """What a job renders and how: enough to render a part of it again. `files` are blobs to be had of this job."""

    job: JobId
    manifest: Manifest
    files: tuple[SceneFile, ...]
    settings: RenderSettings | None = None
    """The options and image size, if the engine is the built-in renderer."""

    LEGACY_FIELDS = ("name", "entry", "frames", "engine", "engine_build")

    @property
    def name(self) -> str:
        return self.manifest.name

    @property
    def entry(self) -> str:
        return self.manifest.entry

    @property
    def frames(self) -> tuple[int, ...]:
        return tuple(self.manifest.frames)

    @property
    def engine(self) -> str:
        return self.manifest.engine

    @property
    def engine_build(self) -> str:
        return self.manifest.build


@dataclass(frozen=True, slots=True)
class ProgramInfo:
    version: str
    pid: int


@dataclass(frozen=True, slots=True)
class NodeList:
    nodes: tuple[NodeStatus, ...]


@dataclass(frozen=True, slots=True)
class JobList:
    jobs: tuple[JobStatus, ...]


@dataclass(frozen=True, slots=True)
class StoredBlob:
    blob: Digest
    size: int


@dataclass(frozen=True, slots=True)
class FileMarks:
    marks: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class KnownBlobs:
    """Of each mark, in their order; null for a file that is not here any more, or never was."""

    blobs: tuple[StoredBlob | None, ...]


@dataclass(frozen=True, slots=True)
class InviteRequest:
    role: Role = Role.ARTIST
    uses: int = 1
    hours: float = 24.0


@dataclass(frozen=True, slots=True)
class InviteCode:
    code: str


@dataclass(frozen=True, slots=True)
class InviteList:
    invites: tuple[InviteEntry, ...]


@dataclass(frozen=True, slots=True)
class Withdrawal:
    """`invite` is the beginning of its short name; all open ones where it is empty."""

    invite: str = ""


@dataclass(frozen=True, slots=True)
class Removed:
    name: str
    final: bool
    """False for an admin's machine that the root key has not removed: SECURITY.md says how that could be answered."""


@dataclass(frozen=True, slots=True)
class Removal:
    """`with_root_key`: also where the node has the only root key that is known of."""

    with_root_key: bool = False


@dataclass(frozen=True, slots=True)
class Withdrawn:
    invites: int


@dataclass(frozen=True, slots=True)
class Named:
    """The node that was meant, by its name."""

    name: str


@dataclass(frozen=True, slots=True)
class MeshLog:
    entries: tuple[LogEntry, ...]


@dataclass(frozen=True, slots=True)
class Nothing:
    """Done, and there is nothing to say about it."""


@dataclass(frozen=True, slots=True)
class Refusal:
    error: str
    """For people: a sentence, or several."""
    kind: str
    """The error's class."""
    exit_code: int
    """What a command exits with on it."""


@dataclass(frozen=True, slots=True)
class ErrorAnswer(Refusal):
    """What every refusal looks like."""

    each: tuple[Refusal, ...] = ()
    """Where several things are wrong: each by itself."""
