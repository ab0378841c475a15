"""Follows a job until it ends and writes its frames. This is the second half of submit, and all of collect."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from enum import Enum
from functools import partial

import click

from mesh.api.bodies.core import JobAction, SubmitReceipt
from mesh.api.errors import NodeGone
from mesh.cli.following.delivering import WrittenReporter, remembered
from mesh.cli.following.remarks import remark_sentence, unreachable_sites
from mesh.cli.following.reports import Closing, JsonReport, Report
from mesh.cli.shared.pipes import drop_output
from mesh.cli.shared.printed import collect_command
from mesh.control.client import Client
from mesh.engines.output.writer_client import NameTaken, WriterClient, WriterDied
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.collection import Collector, FrameWritten, Looked, PayloadsLost
from mesh.jobs.results.destination import destination_of
from mesh.jobs.results.outputs import FolderLost, Format, OutputDiskFull, OutputPattern, work_folder
from mesh.model.delivery import Destination
from mesh.model.frames import frames_in_words
from mesh.model.ids import short
from mesh.model.look import Look, Remark
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.system import processes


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


class Choice(Enum):
    """What to do after Ctrl-C."""

    DETACH = "d"
    DELIVER = "w"
    CANCEL = "c"
    GO_ON = "g"
    FINISH = "f"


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

    @property
    def resuming(self) -> Existing:
        """What a later command does about existing files. It repeats --overwrite, since they may be from an earlier job."""
        return Existing.OVERWRITE if self.existing is Existing.OVERWRITE else Existing.SKIP

    @property
    def destination(self) -> Destination:
        return destination_of(self.output, self.formats, self.look, self.resuming, self.selection)

    @property
    def after_joining(self) -> str:
        """A clause that names what must be done before `mesh collect`, if anything."""
        return ", after `mesh join`," if self.own_node else ""


def follow(following: Following) -> ExitCode:
    """Follow the job until it ends or the user interrupts, then print the summary. Raises LeftBehind and the errors of
    `Collector.run`."""
    name = short(bytes.fromhex(following.job))
    command = _command(following, name)
    try:
        return _follow(following)
    except NodeGone as error:
        if following.own_node or following.whole_mesh:
            raise
        raise LeftBehind(reason=error, command=command) from error
    except (OutputDiskFull, FolderLost) as error:
        kind = NoRoomForFrames if isinstance(error, OutputDiskFull) else FolderGone
        first = " and start a node with `mesh join`" if following.own_node else ""
        raise kind(**{**error.details, "first": first, "command": command}) from error
    except NameTaken as error:
        formats, look = following.formats, following.look
        raise FramesKept(
            reason=error,
            first=following.after_joining,
            elsewhere=collect_command(name, "FOLDER", formats, look) + _frames_flag(following),
            command=collect_command(name, following.output, formats, look) + _frames_flag(following),
        ) from error
    except WriterDied as error:
        raise WriterLost(reason=error, first=following.after_joining, command=command) from error
    except PayloadsLost as error:
        raise FramesHeldUp(reason=error, command=command) from error
    except BrokenPipeError:
        drop_output()
        click.echo(f"mesh: The output pipe was closed; {_how_to_collect(following, name)}", err=True)
        return ExitCode.INTERRUPTED


def _follow(following: Following) -> ExitCode:
    started = time.monotonic()
    pattern, report = following.pattern, following.report
    # On termination, clean up partial files and print the collect command, as for Ctrl-C.
    with (
        work_folder(pattern) as work,
        WriterClient(preload=following.encodes) as writer,
        report,
        processes.interrupt_on_terminate(),
    ):
        collector = Collector(
            following.client,
            writer,
            following.job,
            following.frames,
            pattern,
            work,
            following.look,
            existing=following.existing,
            until_job_ends=not following.selection,
        )
        reporter = WrittenReporter(following.client, following.destination, following.present)
        if following.receipt is not None:
            if following.own_node:
                report.note(_company(following))
            report.submitted(following.receipt.job, following.receipt.durable_on)
        told: set[Remark] = set()
        while True:
            try:
                job = _run(collector, report, reporter, partial(_tell_remark, following, told))
                break
            except KeyboardInterrupt:
                report.pause()
                name = short(bytes.fromhex(collector.job))
                can_deliver = _can_deliver(following, collector.job)
                choice = _ask(following, name, can_deliver=can_deliver, can_finish=_can_finish(following))
            if choice is Choice.FINISH and _can_finish(following):  # it may have ended during the question
                following.client.finish(collector.job)
            if choice in (Choice.GO_ON, Choice.FINISH):
                report.resume()
                continue
            if choice is Choice.CANCEL:
                following.client.act(collector.job, JobAction.CANCEL)
                report.note(_cancelled(following, name, collector.frames_written))
            elif choice is Choice.DELIVER:
                report.note(_deliver(following, collector.job))
            else:
                if can_deliver and not _asks(following):
                    report.note(
                        f"to have this machine's node write the frames, run: {_command(following, name)} --deliver"
                    )
                report.note(_how_to_collect(following, name))
            return ExitCode.INTERRUPTED
        if following.own_node and not following.in_farm and (others := _others(following)):
            report.note(f"not finished yet: {others}; to continue rendering, start a node with `mesh join`")
        report.close(Closing(job, collector.written, str(pattern), time.monotonic() - started))
    has_all = following.selection and collector.written == len(following.frames)
    return ExitCode.DONE if job.state is JobState.DONE or has_all else ExitCode.FRAMES_FAILED


def _company(following: Following) -> str:
    """The note that a temporary node is rendering, and which other jobs it has."""
    if following.in_farm:
        return "no node is running here, so this command joins the mesh with a temporary one"
    others = _others(following)
    together = f", together with {others}" if others else ""
    return f"no node is running here, so this command renders on a temporary one{together}"


def _others(following: Following) -> str:
    """Name the unfinished jobs that the command does not wait for. Returns an empty string if there are none."""
    ours = {following.job, *following.awaited}
    jobs = [job for job in following.client.status().jobs if job.state not in ENDED and job.job not in ours]
    more = f" and {len(jobs) - 1} more" if len(jobs) > 1 else ""
    return f"{jobs[0].name} ({jobs[0].short}){more}" if jobs else ""


def _run(
    collector: Collector, report: Report, reporter: WrittenReporter, remark: Callable[[FrameWritten], None]
) -> JobStatus:
    job: JobStatus | None = None
    try:
        for update in collector.run():
            report.update(update)
            if isinstance(update, Looked):
                if job is None:  # a site that is cut off later is reported as an event
                    for note in unreachable_sites(update):
                        report.note(note)
                job = update.job
                if reporter.is_due:
                    reporter.report(collector.job, collector.frames_current)
            elif isinstance(update, FrameWritten):
                remark(update)
    finally:
        collector.client.close()  # discard any response that is still in flight
        reporter.report(collector.job, collector.frames_current)
    assert job is not None
    return job


def _tell_remark(following: Following, told: set[Remark], written: FrameWritten) -> None:
    """Print each kind of remark once, for the first frame that has it."""
    if written.remark is not None and written.remark not in told:
        told.add(written.remark)
        ends = following.own_node or following.whole_mesh
        job = "" if ends else short(bytes.fromhex(following.job))
        sentence = remark_sentence(written, job, following.output, following.formats, following.look)
        following.report.note(sentence)


def _can_deliver(following: Following, job: str) -> bool:
    """Whether the node can take over the writing. It has a destination only for jobs that were submitted here."""
    return not following.whole_mesh and remembered(following.client, job).destination is not None


def _can_finish(following: Following) -> bool:
    """Whether the job is a progressive still that the user can be asked about, and may stop."""
    job = following.client.job(following.job).status if _asks(following) else None
    return job is not None and job.progressive is not None and job.state not in ENDED and not job.steered_on


def _deliver(following: Following, job: str) -> str:
    """Hand the writing to the node, and return the note for the user."""
    status = following.client.deliver(job, following.destination)
    if following.own_node:
        return f"the temporary node stops with this command; after `mesh join`, the frames are written to {status.destination}"
    return f"{status.short} keeps running; this machine's node writes its frames to {status.destination}"


def _asks(following: Following) -> bool:
    return not (following.whole_mesh or isinstance(following.report, JsonReport)) and _can_ask()


def _ask(following: Following, name: str, *, can_deliver: bool, can_finish: bool) -> Choice:
    """Ask what to do after Ctrl-C. Detaches if there is no terminal or no real choice."""
    if not _asks(following):
        return Choice.DETACH
    stops = following.own_node and not following.in_farm
    leave = "[d]etach until a node runs here" if stops else "[d]etach and let it run"
    deliver = " detach and have the node [w]rite the frames," if can_deliver else ""
    finish = " [f]inish it with the samples that it has," if can_finish else ""
    click.echo(f"\n{name}: {leave},{deliver}{finish} [c]ancel it, or [g]o back to watching?", nl=False)
    offered = {Choice.DELIVER: can_deliver, Choice.FINISH: can_finish}
    answers = {choice.value: choice for choice in Choice if offered.get(choice, True)}
    while True:
        try:
            answer = click.prompt("", default="d", show_default=False, prompt_suffix=" ").strip().lower()
        except (click.Abort, KeyboardInterrupt):
            click.echo()  # start a new line after the ^C
            return Choice.DETACH
        if answer[:1] in answers:
            return answers[answer[:1]]
        click.echo(f"Type d,{' w,' if can_deliver else ''}{' f,' if can_finish else ''} c or g:", nl=False)


def _can_ask() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()


def _how_to_collect(following: Following, name: str) -> str:
    if following.whole_mesh:
        return f"the nodes stop with this command; the frames written so far are in {following.pattern}"
    command = _command(following, name)
    if following.in_farm:
        return (
            f"{name} continues on the other machines; run `mesh join`, then fetch the frames with: {command}"
        )
    if following.own_node:
        return f"the temporary node stops with this command; resume with `mesh join`, then fetch the frames with: {command}"
    return f"{name} keeps running; fetch its frames with: {command}"


def _cancelled(following: Following, name: str, written: Sequence[int]) -> str:
    """List the frames that were written. Nodes render out of order, so the folder does not show where the job stopped."""
    told = f"{name} is cancelled; {frames_in_words(written) if written else 'no frame'} written to {following.pattern}"
    if following.existing is Existing.OVERWRITE:
        told += ", and any other frames there are from an earlier render"
    return (
        f"{told}; fetch any other rendered frames{following.after_joining} with: {_command(following, name)}"
    )


def _command(following: Following, name: str) -> str:
    """The command that fetches the remaining frames."""
    command = collect_command(name, following.output, following.formats, following.look, following.resuming)
    return command + _frames_flag(following)


def _frames_flag(following: Following) -> str:
    return f" --frames {following.selection}" if following.selection else ""
