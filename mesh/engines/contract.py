"""What a renderer is to the mesh: an `Engine`, one object that says all there is to know of it.

It lives in a folder of its own, and an entry point of the group `mesh.engines` names it; nothing outside that folder
does. Three processes ask it things, in this order:

1. The node: `builds`, and `explore` beside its work. What it finds is told to everybody.
2. `mesh submit`: `options` (which make its flags and their help), `plan` (which files go along, what is rendered, what
   to tell the user), `choose` (which build). From then on the options are bytes that only the engine reads: nodes without
   it keep the job, lend its work and copy its results as they do any other's.
3. The renderer process, a child of the node: `open`, and then the `Session` for each unit of work.

The first two have no time for heavy imports: they belong into `open`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Generic, Protocol, TypeVar

from mesh.errors import MeshError
from mesh.model.lanes import Lanes
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit

if TYPE_CHECKING:  # brings numpy
    from mesh.engines.protocol import Story
    from mesh.render.pixels import Payload

CONTRACT_VERSION = 1
"""The version of this contract. It rises when engines get something new to rely on, and older engines keep working.

Version 1 is the contract of release 03456bd.
"""

Options = TypeVar("Options")
"""An engine's own frozen dataclass, its fields made by `mesh.engines.options.option`."""


# --- on the node ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Build:
    """One version of a renderer on this machine. A job is rendered by nodes whose builds have the same name."""

    name: str
    """At most 48 bytes: `4.5.1`. Where two machines' pictures may differ, so must these."""
    place: str = ""
    """What `open` needs in order to find it here, such as its path. Never leaves the machine."""
    reads: tuple[str, ...] = ()
    """Folders and files that it needs beside those of the system and of this program, such as the one it is installed in:
    renderers reach nothing else."""
    offers: tuple[str, ...] = ()
    """What this machine has for it, as tags that a job can ask for: `cuda`, `optix`, the licence of a plug-in."""
    lanes: tuple[Lanes, ...] = ()
    """Where it renders frames of a job beside each other, as on several graphics cards; the best first."""


# --- at submit --------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Wish(Generic[Options]):
    """What somebody asks for. None leaves it to the scene."""

    scene: Path
    options: Options
    frames: tuple[int, ...] | None = None
    size: tuple[int, int] | None = None
    """Width and height in pixels."""
    folder: Path = Path()
    """Where relative paths among the options begin."""
    allow_missing: bool = False
    """Go on without what a scene can do without."""
    settings: Mapping[str, object] = field(default_factory=dict)
    """The table `[engines.NAME]` of mesh.toml on the machine that submits."""


@dataclass(frozen=True, slots=True)
class Needed:
    """A file that a scene asks for, whether or not it is there. Who submits looks, and names all that are missing."""

    name: str
    """Its path in the scene's folder as renderers see it: relative, with slashes, never outside of it."""
    local: Path
    least: int = 1
    """Bytes that it must have, where the scene says so: a file that is still being copied has fewer."""
    optional: bool = False
    """It may be missing when the engine examines the scene, and then says what to do about it."""
    by_hand: bool = False
    """The user named it, so that it may lie anywhere. Others that lie outside of the scene's project are asked about."""


@dataclass(frozen=True, slots=True)
class Plan(Generic[Options]):
    """What is going to be rendered, all choices made: nothing in it depends on the machine that submits."""

    files: tuple[Needed, ...]
    """The one to open first."""
    frames: tuple[int, ...]
    picture: Picture
    options: Options
    """With paths as they are in the scene's folder."""
    project: Path | None = None
    """The folder on this machine whose files surely belong to the scene, as `project_of` gives it; None for the one that it lies in."""
    notes: tuple[str, ...] = ()
    """What the user should know before anything is rendered, as continuations of `Note: `."""
    problems: tuple[MeshError, ...] = ()
    """What keeps this scene from being rendered so: told all at once."""
    memory: int = 0
    """Bytes without which it cannot be rendered; 0 where that is not known."""
    needs: tuple[str, ...] = ()
    """What only some machines have: see `Build.offers`."""
    beside: tuple[str, ...] = ()
    """Files that every frame has under names of their own, as far as these are known, so that the user's folder can be looked at
    beforehand. One run of hashes stands for the frame's number: `masks/####.png`."""


# --- in the renderer process ------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Scene(Generic[Options]):
    """What a session is opened for."""

    folder: Path
    """The scene's files; not to be written to. Names that a scene or a job gives are opened through `mesh.scenes.folder`."""
    entry: str
    frames: Sequence[int]
    picture: Picture
    options: Options
    build: Build
    threads: int
    work: Path
    """A folder for whatever it writes, gone with the process."""
    cache: Path
    """A folder for what is made once on a machine, such as compiled kernels; other processes use it too. Not to be written to
    where `runs_programs`."""
    compiling: Callable[[], None] = lambda: None
    """To be called before the renderer itself is compiled, so that people know what they wait for."""


@dataclass(frozen=True, slots=True)
class File:
    """A finished file of a frame."""

    name: str
    """Where it belongs below the user's output folder. A star at the beginning stands for what the user calls the frame:
    `*.png`, `*.depth.exr`, `masks/0012.png`."""
    content: Path | bytes
    """Where it is now, which is the caller's from now on; or its bytes, where they are few."""


@dataclass(frozen=True, slots=True)
class Files:
    """A unit as the files that the renderer wrote."""

    unit: Unit
    files: tuple[File, ...]


class Control(Protocol):
    """How a running unit is watched and steered; all of it may be called from any thread."""

    def progress(self, fraction: float) -> None: ...

    def limit(self) -> int:
        """Buckets from this one on are no longer wanted; at or below the unit's start: give up."""
        ...

    def warn(self, sentence: str) -> None:
        """Something about the unit that people should know, though it goes on."""
        ...


class GivenUp(Exception):
    """Raised by a session when its unit is no longer wanted."""


class FailedHere(MeshError):
    """{reason}"""

    kind = "FailedHere"


class Session(ABC):
    """One open scene, the only one of its process. Used by one thread at a time, and ended with its process.

    Its methods raise GivenUp; FailedHere for what another machine may well do (a program that crashed, no licence left);
    any other MeshError for what would fail everywhere; MemoryError, or SceneTooLarge, where this machine is too small.
    Anything else ends the process, which costs one attempt.
    """

    warnings: tuple[str, ...] = ()
    """What people should know of the scene, now that it is open."""

    @abstractmethod
    def render(self, unit: Unit, control: Control) -> Payload | Files:
        """The unit's pixels or files. They may be of fewer buckets: from its start to where the limit fell, or to what
        fits into memory.

        Where the picture `has_last_step`, a unit is either the whole frame with its last step (`Picture.positions` of them),
        whose files are wanted, or a piece without it, whose pixels are. So are those of a whole frame whose limit falls, also
        where that is noticed in the middle of the last step. Pieces of one frame come one after the other as a rule: a
        session may keep the frame open for the next, until it is asked for another frame or to `finish` this one."""

    def finish(self, frame: int, pieces: Sequence[Payload], control: Control) -> Files:
        """The last step of a frame that was rendered in pieces: its files, as if it had been rendered whole. The pieces are
        in order and have all buckets between them, whichever nodes rendered them. Asked only where the picture
        `has_last_step`."""
        raise NotImplementedError

    def turn_to(self, scene: Scene[Any]) -> None:
        """Go on with a later job of the same `Traits.series`, as if opened for it, and keep what is sure to be the same. The folders
        of earlier ones stay. Where it raises a MeshError, the job is opened in a new process."""
        raise NotImplementedError


# --- all of it --------------------------------------------------------------------------------------------


class NoBuild(MeshError):
    """No node has the renderer {engine}{which}. {hint}"""

    kind = "NoBuild"


class NotInstallable(MeshError):
    """mesh cannot install {engine} for you. Follow its own installation instructions, then check with `mesh engines` that it is found."""

    kind = "NotInstallable"


class Engine(ABC, Generic[Options]):
    """One renderer. Made without arguments, once a process."""

    name: ClassVar[str]
    """What people write after `--engine`; at most 24 letters."""
    needs_contract: ClassVar[int] = 1
    """The lowest `CONTRACT_VERSION` that the engine works with. A release that has an older contract refuses the engine."""
    about: ClassVar[str]
    """What it renders, in a few words of help."""
    scenes: ClassVar[str] = ""
    """Whose files it renders, such as `Blender`; none for any."""
    endings: ClassVar[tuple[str, ...]] = ()
    """Of the scene files that are its own, such as `.blend`: nobody needs to name the engine then."""
    options: type[Options]
    examples: ClassVar[tuple[str, ...]] = ()
    """Commands for the help of `mesh submit`, without the first two words."""
    knows_frames: ClassVar[bool] = False
    """Its scenes say which frames they have."""
    writes_files: ClassVar[bool] = False
    """Its results are finished files: nobody chooses later how they look."""
    comes_along: ClassVar[bool] = False
    """It needs nothing beside this program: the one that is meant where nobody names a scene or an engine."""
    runs_programs: ClassVar[bool] = True
    """Scenes may bring programs of their own, or it is one itself: false only where a scene is data and nothing else. Such an
    engine is off on machines that cannot confine it, until their owner allows it."""
    retraces: ClassVar[bool] = False
    """It can tell the path of one sample: see `retrace`."""

    @abstractmethod
    def builds(self, settings: Mapping[str, object]) -> tuple[Build, ...]:
        """Those of this machine, the best first, at once. `settings` is the table `[engines.NAME]` of its mesh.toml. Raises
        BadConfig for what is wrong there."""

    def explore(self, settings: Mapping[str, object]) -> None:
        """Find out what takes longer, such as by starting programs, for `builds` to know it from then on. A node does it beside
        its work, and again every few seconds: what is known already takes no time."""

    def install(self, version: str, tell: Callable[[str], None]) -> None:  # noqa: ARG002 - most come with their makers' installer
        """Set a version up on this machine, for this user; `tell` gets sentences about what is going on. Raises
        MeshError."""
        raise NotInstallable(engine=self.name)

    @abstractmethod
    def plan(self, wish: Wish[Options]) -> Plan[Options]:
        """Look at the scene and settle everything. Raises MeshError where it cannot even be looked at."""

    def examine(
        self,
        wish: Wish[Options],  # noqa: ARG002 - for those that look
        plan: Plan[Options],
        files: Mapping[str, Path],  # noqa: ARG002
    ) -> Plan[Options]:
        """Look through the scene as a renderer does, now that its files are there: `files`, by their names. What this takes is
        done once, before anything is sent. Raises what would keep it from being rendered."""
        return plan

    def check(self, wish: Wish[Options]) -> tuple[MeshError, ...]:  # noqa: ARG002 - most have nothing to say
        """What is wrong with a wish by itself, whatever the scene, which may not even be there."""
        return ()

    def glance(self, wish: Wish[Options]) -> Options | None:  # noqa: ARG002 - most scenes ask for no version
        """Enough to `choose` by, of a scene that has no plan: that the mesh has no build for it is then told with all else that is
        wrong. None where that is not known."""
        return None

    def choose(self, options: Options, builds: Sequence[str]) -> str:  # noqa: ARG002 - for those that have several
        """Which of the mesh's builds renders the job: those of the submitting machine come first, then those that most
        nodes have. Raises NoBuild, with what to do about it."""
        if not builds:
            raise NoBuild(engine=self.name, which="", hint="`mesh nodes` lists the renderers of each node.")
        return builds[0]

    def kept_whole_by(self, options: Options, build: str) -> str:  # noqa: ARG002 - most builds cut alike
        """What keeps the chosen build from rendering the pieces of a picture that `has_last_step`, as a continuation of
        `because of `: its frames are rendered whole then. Nothing where it can."""
        return ""

    def unexpected(self, options: Options, build: str) -> str:  # noqa: ARG002 - most scenes ask for no version
        """Which build renders it, where people expect another, as a continuation of `Note: `. Else nothing."""
        return ""

    def without(self, options: Options, needs: Sequence[str]) -> str:  # noqa: ARG002 - most need nothing
        """What to do where no node has all that a job `needs`."""
        return "`mesh engines` lists what each node offers."

    @abstractmethod
    def traits(self, options: Options) -> Traits:
        """How it treats a job with these options."""

    def load(self, cache: Path) -> None:
        """Load what every scene needs, in a process that does not know its scene yet; `cache` is as in `Scene`. Renderers
        are forks of that process, which has no thread therefore, nor anything open that two of them cannot share."""

    @abstractmethod
    def open(self, scene: Scene[Options]) -> Session:
        """Open a scene in this process. Raises what `Session` does. Programs that it starts end with this process."""

    def retrace(self, scene: Scene[Options], frame: int, x: int, y: int, sample: int) -> Story:
        """What a sample met of the pixel (x, y), counted from the top left; -1 for its brightest. Raises as `open` does."""
        raise NotImplementedError
