"""A job that a command follows, and the advice for fetching its frames if the command ends early."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import field

from mesh.api.bodies.core import SubmitReceipt
from mesh.api.errors import NodeGone
from mesh.cli.following.report import Report
from mesh.cli.shared.printed import collect_command
from mesh.control.client import Client
from mesh.engines.output.writer_client import NameTaken, WriterDied
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.destination import destination_of
from mesh.jobs.results.outputs import FolderLost, Format, OutputDiskFull, OutputPattern
from mesh.jobs.results.ownership import DestinationBusy
from mesh.jobs.results.reader import PayloadsLost
from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import Destination
from mesh.model.frames import frames_in_words
from mesh.model.ids import short
from mesh.model.look import Look
from mesh.model.problems.fix import command_line


class LeftBehind(MeshError):
    """{reason} Other nodes continue the job. Fetch its frames from any of them, or here once the node is back, with: {command}"""

    exit_code = ExitCode.NO_MESH


class NoRoomForFrames(MeshError):
    """The disk that holds {folder} is full. Free some space{first}, then fetch the missing frames with `{command}`."""


class FolderGone(MeshError):
    """Frames can no longer be written to {folder}: {reason}. Fix that{first}, then fetch the missing frames with `{command}`."""


class FramesKept(MeshError):
    """{reason} Nothing is lost: the rendered frames stay in the mesh. Fetch them{first} into another folder with `{elsewhere}`, or replace the existing files with `{command} --overwrite`."""


class FramesHeldUp(MeshError):
    """{reason} Then fetch the missing frames with: {command}"""


class WriterLost(MeshError):
    """{reason} Fetch the missing frames{first} with `{command}`."""


@dataclass(frozen=True, slots=True)
class Following:
    """The job to follow, by its ID in hex, and how to write its frames. `output` and `formats` are the user's `-o` and
    `--format`, which suggested commands repeat."""

    client: Client
    job: str
    frames: Sequence[int]
    pattern: OutputPattern
    report: Report
    output: str | None
    formats: tuple[Format, ...] = ()
    look: Look = field(default_factory=Look)
    receipt: SubmitReceipt | None = None
    """The receipt to report, if the job was just submitted."""
    own_node: bool = False
    """Whether the node stops with this command, so that nothing renders afterwards."""
    whole_mesh: bool = False
    """Whether every node stops with this command and discards its data. Ctrl-C then offers no choice and no collect command."""
    existing: Existing = Existing.REFUSE
    in_farm: bool = False
    """Whether the temporary node is connected to other machines, which continue the job without it."""
    encodes: bool = False
    """Whether the results are pixels that the command encodes, and not finished files."""
    selection: str = ""
    """The user's --frames. The command ends once these are written."""
    present: Sequence[int] = ()
    """The frames that are skipped because they are already on the disk."""
    awaited: Sequence[str] = ()
    """The IDs of all jobs that the command waits for, such as those that encode the movie."""
    name: str = ""
    """The job's name, if the command waits for several."""
    has_summary: bool = False
    """Whether the command ends with a summary, which has the advice for unfinished jobs."""
    is_copy: bool = False
    """Whether the frames must not count as delivered."""

    @property
    def resuming(self) -> Existing:
        """What a later command does about existing files. After --overwrite it replaces them, since they may be from an earlier job."""
        return Existing.OVERWRITE if self.existing is Existing.OVERWRITE else Existing.SKIP

    @property
    def destination(self) -> Destination:
        """For the node, if it takes over the writing."""
        return destination_of(self.output, self.formats, self.look, self.resuming, self.selection)

    @property
    def after_joining(self) -> str:
        """A clause that names what must be done before `mesh collect`, if anything."""
        return ", after `mesh join`," if self.own_node else ""


@contextmanager
def with_advice(following: Following) -> Iterator[None]:
    """Add to an error how the job's frames can still be fetched, unless the summary has that command."""
    name = short(bytes.fromhex(following.job))
    command = resume_command(following, name)
    try:
        yield
    except NodeGone as error:
        if following.own_node or following.whole_mesh or following.has_summary:
            raise
        raise LeftBehind(reason=error, command=command) from error
    except (OutputDiskFull, FolderLost) as error:
        if following.has_summary:
            raise
        kind = NoRoomForFrames if isinstance(error, OutputDiskFull) else FolderGone
        first = " and start a node with `mesh join`" if following.own_node else ""
        raise kind(**{**error.details, "first": first, "command": command}) from error
    except NameTaken as error:
        raise frames_kept(following, error) from error
    except DestinationBusy as error:
        if following.receipt is None:
            raise
        raise frames_kept(following, error) from error
    except WriterDied as error:
        if following.has_summary:
            raise
        raise WriterLost(reason=error, first=following.after_joining, command=command) from error
    except PayloadsLost as error:
        if following.has_summary:
            raise
        raise FramesHeldUp(reason=error, command=command) from error


def frames_kept(following: Following, reason: MeshError) -> FramesKept:
    name, formats, look = short(bytes.fromhex(following.job)), following.formats, following.look
    return FramesKept(
        reason=reason,
        first=following.after_joining,
        elsewhere=collect_command(name, "FOLDER", formats, look) + frames_flag(following),
        command=collect_command(name, following.output, formats, look) + frames_flag(following),
    )


def stays_submitted(name: str, job: str, command: str) -> str:
    return f"{name} stays submitted. Stop it with `{command_line(('cancel', job))}`, or fetch its frames with: {command}"


def how_to_collect(following: Following, name: str) -> str:
    if following.whole_mesh:
        return f"the nodes stop with this command; the frames written so far are in {following.pattern}"
    command = resume_command(following, name)
    if following.in_farm:
        return (
            f"{name} continues on the other machines; run `mesh join`, then fetch the frames with: {command}"
        )
    if following.own_node:
        return f"the temporary node stops with this command; resume with `mesh join`, then fetch the frames with: {command}"
    return f"{name} keeps running; fetch its frames with: {command}"


def cancelled_note(following: Following, name: str, written: Sequence[int]) -> str:
    """List the frames that were written. Nodes render out of order, so the folder does not show where the job stopped."""
    told = f"{name} is cancelled; {frames_in_words(written) if written else 'no frame'} written to {following.pattern}"
    if following.existing is Existing.OVERWRITE:
        told += ", and any other frames there are from an earlier render"
    return f"{told}; fetch any other rendered frames{following.after_joining} with: {resume_command(following, name)}"


def resume_command(following: Following, name: str) -> str:
    """The command that fetches the remaining frames."""
    command = collect_command(name, following.output, following.formats, following.look, following.resuming)
    return command + frames_flag(following)


def frames_flag(following: Following) -> str:
    return f" --frames {following.selection}" if following.selection else ""
