"""Follows one job to its end, writing its frames: the second half of submit, and all of collect."""

from __future__ import annotations

import signal
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import Enum
from functools import partial
from types import FrameType

import click

from mesh.cli.pipes import drop_output
from mesh.cli.printed import collect_command
from mesh.cli.remarks import remark_sentence
from mesh.cli.reports import Closing, JsonReport, Report
from mesh.control.bodies import JobAction, SubmitReceipt
from mesh.control.client import Client
from mesh.control.collection import Collector, FrameWritten, Looked, PayloadsLost
from mesh.control.errors import NodeGone
from mesh.control.outputs import FolderLost, Format, OutputDiskFull, OutputPattern, work_folder
from mesh.engines.protocol import Existing
from mesh.engines.writer_client import NameTaken, WriterClient, WriterDied
from mesh.errors import ExitCode, MeshError
from mesh.model.frames import frames_in_words
from mesh.model.ids import short
from mesh.model.look import Look, Remark
from mesh.model.status import ENDED, JobState, JobStatus


class LeftBehind(MeshError):
    """{reason} Other nodes go on with the job; then, or from any of them, fetch its frames with: {command}"""

    exit_code = ExitCode.NO_MESH


class NoRoomForFrames(MeshError):
    """The disk of {folder} is full. Make room{first}, then fetch what is missing with `{command}`."""


class FolderGone(MeshError):
    """Frames cannot be written to {folder} any more: {reason}. See to that{first}, then fetch what is missing with `{command}`."""


class FramesKept(MeshError):
    """{reason} Nothing is lost: what is rendered stays in the mesh. Fetch it{first} into another folder with `{elsewhere}`, or replace such files with `{command} --overwrite`."""


class FramesHeldUp(MeshError):
    """{reason} Then fetch what is missing with: {command}"""


class WriterLost(MeshError):
    """{reason} Fetch what is missing{first} with `{command}`."""


class Choice(Enum):
    """What to do after Ctrl-C."""

    DETACH = "d"
    CANCEL = "c"
    GO_ON = "g"


@dataclass(frozen=True, slots=True)
class Following:
    """What to follow, and how: `job` by its id in hex. `output` and `formats` are the user's `-o` and `--format`, to be
    repeated in a printed command."""

    client: Client
    job: str
    frames: Sequence[int]
    pattern: OutputPattern
    report: Report
    output: str | None
    formats: tuple[Format, ...] = ()
    look: Look = field(default_factory=Look)
    receipt: SubmitReceipt | None = None
    """Of a job that was submitted just now, which is to be told."""
    own_node: bool = False
    """The node ends with this command, so that nothing renders after it."""
    whole_mesh: bool = False
    """So does every other node, and all they have: there is no choice after Ctrl-C, and nothing to collect."""
    existing: Existing = Existing.REFUSE

    @property
    def after_joining(self) -> str:
        """What has to be done before `mesh collect`, for the middle of a sentence."""
        return ", after `mesh join`," if self.own_node else ""


def follow(following: Following) -> ExitCode:
    """Until the job has ended or the user has had enough. Prints the closing summary. Raises LeftBehind, and what
    `Collector.run` raises."""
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
            elsewhere=collect_command(name, "FOLDER", formats, look),
            command=collect_command(name, following.output, formats, look),
        ) from error
    except WriterDied as error:
        raise WriterLost(reason=error, first=following.after_joining, command=command) from error
    except PayloadsLost as error:
        raise FramesHeldUp(reason=error, command=command) from error
    except BrokenPipeError:
        drop_output()
        click.echo(f"mesh: Nobody reads this any more; {_how_to_collect(following, name)}", err=True)
        return ExitCode.INTERRUPTED


def _follow(following: Following) -> ExitCode:
    started = time.monotonic()
    pattern, report = following.pattern, following.report
    with work_folder(pattern) as work, WriterClient() as writer, report, _terminated_as_interrupted():
        collector = Collector(
            following.client,
            writer,
            following.job,
            following.frames,
            pattern,
            work,
            following.look,
            existing=following.existing,
        )
        if following.receipt is not None:
            if following.own_node:
                report.note(_company(following))
            report.submitted(following.receipt.job, following.receipt.durable_on)
        told: set[Remark] = set()
        while True:
            try:
                job = _run(collector, report, partial(_tell_remark, following, told))
                break
            except KeyboardInterrupt:
                following.client.close()  # whatever was on its way belongs to nobody now
                report.pause()
                name = short(bytes.fromhex(collector.job))
                choice = _ask(following, name)
            if choice is Choice.GO_ON:
                report.resume()
                continue
            if choice is Choice.CANCEL:
                following.client.act(collector.job, JobAction.CANCEL)
                report.note(_cancelled(following, name, collector.frames_written))
            else:
                report.note(_how_to_collect(following, name))
            return ExitCode.INTERRUPTED
        if following.own_node and (others := _others(following)):
            report.note(f"not finished yet: {others}; a node that stays goes on: `mesh join`")
        report.close(Closing(job, collector.written, str(pattern), time.monotonic() - started))
    return ExitCode.DONE if job.state is JobState.DONE else ExitCode.FRAMES_FAILED


def _company(following: Following) -> str:
    """Who renders where no node runs: a node that ends with the last command that uses it."""
    others = _others(following)
    together = f", together with {others}" if others else ""
    return f"no node runs here: this command renders by itself{together}"


def _others(following: Following) -> str:
    """The jobs here that have not ended, beside the one that is followed; empty where there is none."""
    jobs = [
        job for job in following.client.status().jobs if job.state not in ENDED and job.job != following.job
    ]
    more = f" and {len(jobs) - 1} more" if len(jobs) > 1 else ""
    return f"{jobs[0].name} ({jobs[0].short}){more}" if jobs else ""


def _run(collector: Collector, report: Report, remark: Callable[[FrameWritten], None]) -> JobStatus:
    job: JobStatus | None = None
    for update in collector.run():
        report.update(update)
        if isinstance(update, Looked):
            job = update.job
        elif isinstance(update, FrameWritten):
            remark(update)
    assert job is not None
    return job


def _tell_remark(following: Following, told: set[Remark], written: FrameWritten) -> None:
    """Of the first frame that looks so; a thousand others need not say it again."""
    if written.remark is not None and written.remark not in told:
        told.add(written.remark)
        ends = following.own_node or following.whole_mesh
        job = "" if ends else short(bytes.fromhex(following.job))
        sentence = remark_sentence(written, job, following.output, following.formats, following.look)
        following.report.note(sentence)


def _ask(following: Following, name: str) -> Choice:
    """What the user wants; where nobody can be asked, or there is nothing to ask, to detach."""
    if following.whole_mesh or isinstance(following.report, JsonReport) or not _can_ask():
        return Choice.DETACH
    leave = "[d]etach until a node runs here" if following.own_node else "[d]etach: it goes on"
    click.echo(f"\n{name}: {leave}, [c]ancel it, or [g]o on watching?", nl=False)
    answers = {choice.value: choice for choice in Choice}
    while True:
        try:
            answer = click.prompt("", default="d", show_default=False, prompt_suffix=" ").strip().lower()
        except (click.Abort, KeyboardInterrupt):
            click.echo()  # what is said next is not to stand beside the ^C
            return Choice.DETACH
        if answer[:1] in answers:
            return answers[answer[:1]]
        click.echo("Type d, c or g:", nl=False)


def _can_ask() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()


def _how_to_collect(following: Following, name: str) -> str:
    if following.whole_mesh:
        return f"its nodes end with this command; the frames that are written are in {following.pattern}"
    command = _command(following, name)
    if following.own_node:
        return f"this command's node ends with it; go on with `mesh join`, then fetch frames with: {command}"
    return f"{name} goes on; fetch its frames with: {command}"


def _cancelled(following: Following, name: str, written: Sequence[int]) -> str:
    """Nodes render frames in no order, so no folder shows where a job has stopped."""
    told = f"{name} is cancelled; {frames_in_words(written) if written else 'no frame'} written to {following.pattern}"
    if following.existing is Existing.OVERWRITE:
        told += ", and any others there are older"
    return f"{told}; fetch what else is rendered{following.after_joining} with: {_command(following, name)}"


def _command(following: Following, name: str) -> str:
    """Fetches the rest. Where frames were to be replaced, nobody can tell later which of those on disk are this job's."""
    existing = Existing.OVERWRITE if following.existing is Existing.OVERWRITE else Existing.SKIP
    return collect_command(name, following.output, following.formats, following.look, existing)


@contextmanager
def _terminated_as_interrupted() -> Iterator[None]:
    """SIGTERM as Ctrl-C, so that what is half-written goes and the command to collect is printed."""

    def interrupt(_signal: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    before = signal.signal(signal.SIGTERM, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, before)
