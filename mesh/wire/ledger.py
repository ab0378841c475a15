"""What schedulers say of a job's progress: facts, logs of them, claims, and how to find what another lacks.

Every message about a node's own state carries that node's boot, so that words from an earlier life are
recognised.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, ClassVar

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.extensible import Extensible, added
from mesh.model.features import Feature
from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.model.previews import NO_PHASES, ImageStatistics, UnitPhases
from mesh.model.reuse import FrameReuse
from mesh.model.units import Unit
from mesh.wire.base import Message
from mesh.wire.fields import Counter, PartMask, Seconds, Sentence, Size, Spans

MAX_RUN = 512
"""Entries in one run of a delta."""
MAX_ENTRY = 6 << 10
"""Bytes of an entry; the longest say what is out of reach, and where."""
NOTHING = Digest(bytes(32))
"""The digest of a log without entries."""
MAX_RUNS = 512
MAX_UPLOADS = 16
MAX_CLAIMS = 512
MAX_HEIGHTS = 4096
MAX_AWAY = 64
_NAME = 8
"""Bytes of a digest."""
_MOST_NAMES = 640

MAX_MISSING = 64
MAX_MISSING_BYTES = 4 << 10
"""Of all paths in one failure, which has to fit into an entry."""
MissingPath = Annotated[str, AtMost(1024, r"[^\x00-\x1f\x7f-\x9f]*")]
"""An absolute path on the submitter's machine, without control characters."""

BuildName = Annotated[str, AtMost(48, r"[A-Za-z0-9_.-]*")]

PieceNames = Annotated[bytes, AtMost(_NAME * _MOST_NAMES)]
"""Which pieces a last step was made of: the beginning of each one's digest, enough to tell those of one frame apart."""


def names_of(pieces: Sequence[Digest]) -> bytes:
    """Of more than fit, the others cannot be found among them."""
    return b"".join(piece[:_NAME] for piece in pieces[:_MOST_NAMES])


def is_named(piece: Digest, names: bytes) -> bool:
    return any(names.startswith(piece[:_NAME], at) for at in range(0, len(names), _NAME))


MAX_SUM_RANGES = 256
"""The separate ranges of samples in a merged sum, which has to fit into an entry."""


@dataclass(frozen=True, slots=True)
class MergedSum:
    """Describes a result of a progressive still that adds up earlier ones. The result's unit is its first range."""

    samples: Annotated[tuple[Annotated[int, Range(0, 1 << 24)], ...], AtMost(2 * MAX_SUM_RANGES)]
    """Start, stop, start, stop and so on."""
    noise: Annotated[float, Range(0, 1)] | None
    seconds: Seconds
    """The time that counted towards the time limit when it was merged."""


@dataclass(frozen=True, slots=True)
class ResultFact:
    """The author rendered `unit`; the pixels are durable with the author and with `holders`."""

    unit: Unit
    pixels: Digest
    size: Size
    seconds: Seconds
    holders: Annotated[tuple[NodeId, ...], AtMost(8)] = ()
    pieces: PieceNames = b""
    """What a post-processing step or a unit with inputs was made of. For a chained job, the result's lineage."""
    epoch: Counter = added(0, Feature.RERENDER)
    """The frame's epoch as the author knew it while rendering (`mesh/model/rerenders.py`)."""
    log: Digest | None = added(None)
    """The blob with the renderer's output. It is apart from the pixels, whose digest must not depend on who rendered them."""
    phases: UnitPhases = added(NO_PHASES)
    merged: MergedSum | None = added(None, Feature.PROGRESSIVE)
    build: BuildName = added("")
    """The build that rendered it, if the job mixes builds and this is not the manifest's."""
    reuse: FrameReuse | None = added(None, Feature.REUSE)


@dataclass(frozen=True, slots=True)
class FailureFact:
    """The author tried to render `unit` and failed."""

    unit: Unit
    reason: Sentence
    log: Digest | None
    retryable: bool
    epoch: Counter
    """The counter of the RETRY register when it failed, or the frame's epoch if that is later."""
    memory: Size = 0
    """Bytes that the scene takes at least, where that is why: it fails alike on every node that has fewer."""
    no_room: bool = False
    """The scene's files do not fit onto the author's disk."""
    missing: Annotated[tuple[MissingPath, ...], AtMost(MAX_MISSING)] = added((), Feature.ADDED_FILES)
    """Files that the renderer looked for and that were not uploaded. The frame waits for them instead of failing."""
    scene: Digest | None = added(None, Feature.ADDED_FILES)
    """The root of the tree from which they were missing."""
    card_full: bool = added(False)
    """The author's graphics card ran out of memory, so the failure uses up none of the unit's attempts. With `no_room`, the
    author leaves the job, and older nodes treat that like a full disk."""

    @property
    def of_scene(self) -> bool:
        """The scene does not fit there, whatever the unit: that is no failure of it."""
        return self.no_room or self.memory > 0


@dataclass(frozen=True, slots=True)
class HolderFact:
    """The author now holds these pixels, or lost them."""

    pixels: Digest
    held: bool
    after: Counter = 0
    """How many AwayFacts it knew of that name the author and these pixels."""


@dataclass(frozen=True, slots=True)
class AwayFact:
    """The author found none of `nodes` here, which hold `pixels`, for long or when people said retry. What they held
    does not count until they come back and say so."""

    pixels: Annotated[tuple[Digest, ...], AtMost(MAX_AWAY)]
    nodes: Annotated[tuple[NodeId, ...], AtMost(64)]


@dataclass(frozen=True, slots=True)
class SceneFact:
    """Whether the author has the scene: all of it, or its common files and the `parts` that are listed."""

    held: bool
    too_far: Seconds = 0.0
    """Where it has stopped fetching, since the job would be over first: how long the rest would have taken."""
    transfer: Seconds = added(0.0)
    """How long the author took to fetch it. This and the next two fields are used only for the job's history."""
    load: Seconds = added(0.0)
    """How long the author took to unpack it and to open it in a renderer."""
    queued: Seconds | None = added(None)
    """The time from the job's submission until that began, without the transfer."""
    parts: PartMask | None = added(None)
    """None unless the scene is split. Release 0.1.0 ignores this, and turns to another holder if a block is not there."""


@dataclass(frozen=True, slots=True)
class AuditFact(Extensible):
    """The author rendered `unit`, a piece of a result of `renderer`, again and compared the pixels."""

    MAX_UNKNOWN: ClassVar[int] = 128
    """One message carries up to 1,024 of these."""

    renderer: NodeId
    pixels: Digest
    """Of the result."""
    unit: Unit
    equal: bool
    after: Counter = 0
    """What people had last said of the renderer's part in the job, by the counter of that edit."""
    proof: Annotated[bytes, AtMost(169)] = b""
    """That the author, a member, found it: `mesh/node/membership/rights.py`."""


@dataclass(frozen=True, slots=True)
class SpeculationFact:
    """The author takes too long for `unit`, which it goes on rendering: `helper` was to start it as well."""

    unit: Unit
    helper: NodeId
    is_trial: bool = added(False)
    """The helper's pace was unknown or its link was slow, so a node that is known to be fast may start the unit too."""
    helper_boot: Boot = added(Boot(0))
    """A helper that has restarted since has forgotten the unit. It is 0 in entries of 0.4.0."""


@dataclass(frozen=True, slots=True)
class ThumbnailFact:
    """The author has a thumbnail of a finished frame. No decision of the scheduler depends on it."""

    frame: int
    epoch: Counter
    version: Annotated[str, AtMost(32)]
    """Identifies the results that it shows (`mesh/sched/frame_ledger.py`)."""
    image: Digest
    """The blob of an encoded `DisplayImage`."""
    statistics: ImageStatistics


@dataclass(frozen=True, slots=True)
class WorkerFact:
    """The first entry of a log whose author is a pool. It names the worker that writes the log."""

    node: NodeId
    name: Annotated[str, AtMost(64)]
    proof: Annotated[bytes, AtMost(96)]


@dataclass(frozen=True, slots=True)
class Entry:
    """One line of an author's log; exactly one field is set."""

    result: ResultFact | None = None
    failure: FailureFact | None = None
    holder: HolderFact | None = None
    scene: SceneFact | None = None
    audit: AuditFact | None = None
    speculation: SpeculationFact | None = None
    away: AwayFact | None = None
    warning: Sentence = added("", Feature.ADDED_FILES)
    """A renderer's warning about frames that it rendered all the same."""
    thumbnail: ThumbnailFact | None = added(None)
    worker: WorkerFact | None = added(None)
    has_room: bool | None = added(None)
    """The author has no disk space for more results of this job, or has some again."""
    absent_file: Sentence = added("")
    """A path on the submitter's machine that a renderer has looked for, and that the file map knows to be absent."""


@dataclass(frozen=True, slots=True)
class LogRun:
    """Entries `first`, `first + 1`, ... of the log named (author, boot), each the bytes of an `Entry` as its author wrote
    them. Numbers start at 1."""

    author: NodeId
    boot: Boot
    first: Annotated[int, Range(1, 2**48)]
    entries: Annotated[tuple[Annotated[bytes, AtMost(MAX_ENTRY)], ...], AtMost(MAX_RUN)]
    before: Digest = NOTHING
    """The log's digest up to there."""
    proof: Annotated[bytes, AtMost(169)] = b""
    """The author's signature of the `LogHead` at the last of these entries; none while nobody else has been told of them."""


@dataclass(frozen=True, slots=True)
class LogHead:
    """What an author signs of its log. The digest is of all entries up to `height`, in their order: so one signature
    vouches for all of them."""

    job: JobId
    boot: Boot
    height: Counter
    digest: Digest


@dataclass(frozen=True, slots=True)
class LogHeight:
    author: NodeId
    boot: Boot
    height: Counter
    """How many entries of that log the sender has: 1 to `height`, without gaps."""


@dataclass(frozen=True, slots=True)
class Activity:
    """A unit being rendered."""

    unit: Unit
    fraction: Annotated[float, Range(0, 1)]
    age: Seconds
    """Since it was started."""
    is_overdue: bool = added(False)
    """It has shown no progress for so long that an idle node should try it too."""
    stalled_for: Seconds = added(0.0)
    """The time without progress, if the user should be notified of it. Otherwise 0."""


@dataclass(frozen=True, slots=True)
class Upload:
    """A rendered unit whose result is crossing a slow link, or waits for it."""

    unit: Unit
    seconds_left: Seconds
    rate: Size
    """The link's bytes per second, or 0 if unknown."""


@dataclass(frozen=True, slots=True)
class ClaimSet:
    """Everything `node` means to finish by itself in this job: replaces what it said before, if
    (boot, stamp) is larger. `age`: how old the statement was when it was sent on."""

    node: NodeId
    boot: Boot
    stamp: Counter
    age: Seconds
    spans: Spans
    spare: Size
    """How many of these positions are not begun: what a thief may hope for."""
    speed: Annotated[float, Range(0, 1e9)]
    """Buckets a second; 0 while unknown."""
    activities: Annotated[tuple[Activity, ...], AtMost(16)] = ()
    seat: Counter = added(0, Feature.JOB_CONTROLS)
    """The number of the node's seat in a job with a machine limit, or 0."""
    lanes: Annotated[int, Range(1, 4096)] = added(1)
    """The units that it renders at once, each at `speed`."""
    sending_pace: Seconds = added(0.0)
    """The seconds that it takes to send the result of a bucket to the submitter."""
    uploads: Annotated[tuple[Upload, ...], AtMost(MAX_UPLOADS)] = added(())
    """In the order in which they will arrive."""


@dataclass(frozen=True, slots=True)
class LedgerDelta(Message):
    """News for somebody who keeps the ledger or watches it. Runs that leave a gap are dropped by the
    receiver, which then asks by LedgerVector."""

    job: JobId
    runs: Annotated[tuple[LogRun, ...], AtMost(MAX_RUNS)]
    claims: Annotated[tuple[ClaimSet, ...], AtMost(MAX_CLAIMS)]


@dataclass(frozen=True, slots=True)
class LedgerPulse(Message):
    """How much of the ledger I have, in a nutshell. A receiver who has another sum sends its vector."""

    job: JobId
    count: Counter
    checksum: Annotated[int, Range(0, 2**64 - 1)]


@dataclass(frozen=True, slots=True)
class LedgerVector(Message):
    """How much of each log I have. The receiver sends what is missing: of the logs named, and of every
    log whose author lies in `low <= author < high` and is not named. With `answer` it also says what of
    the logs named it lacks itself."""

    job: JobId
    heights: Annotated[tuple[LogHeight, ...], AtMost(MAX_HEIGHTS)]
    low: Annotated[bytes, AtMost(33)]
    high: Annotated[bytes, AtMost(33)]
    answer: bool
    watch: bool
    """Send me news from now on, for the watching time of the receiver's settings."""


@dataclass(frozen=True, slots=True)
class Hint:
    """A node that was lately known to have work to give."""

    job: JobId
    node: NodeId
    spare: Size
    speed: Annotated[float, Range(0, 1e9)] = 0.0
    """Its buckets a second; 0 while unknown."""


Hints = Annotated[tuple[Hint, ...], AtMost(16)]


@dataclass(frozen=True, slots=True)
class JobSummary(Message):
    """From a keeper of the ledger to a node that only works on the job."""

    job: JobId
    done: Size
    failed: Size
    """In positions."""
    complete: bool
    done_spans: Spans
    """Of what the receiver claims, what others have rendered already."""
    hints: Hints = ()
    """Whom the receiver might ask for work."""
    seconds_left: Seconds | None = None
    """Until the job is done, for a receiver that lacks its scene; None where nobody can tell."""
    rerenders: Counter = added(0, Feature.RERENDER)
    """The `Rerenders.stamp` of the sender. A receiver with another stamp ignores the summary."""
    longest_frame: Seconds = added(0.0)
    """The render time of the job's longest frame so far."""
