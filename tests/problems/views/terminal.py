"""What `mesh jobs`, `show`, `nodes` and `status --once` print, and the reports of a command that waits."""

import contextlib
import io

from rich.console import Console

from mesh.cli.following.brief_progress import BriefProgress, JobProgress
from mesh.cli.following.line_report import LineReport
from mesh.jobs.results.collection import Looked
from mesh.model.problems.problem import SubjectKind, Topic
from mesh.model.status import ENDED
from mesh.ui.problems import OUTLOOKS
from mesh.ui.progress_view import render_progress
from tests.problems.matching import without_amounts


def _commands(lab, machine, problem, job):
    """Yield the name and the output of each view that has the problem's subject."""
    if not (job and job.is_queued and problem.topic == Topic.WAITING):  # its row has its place
        yield "status --once", lab.mesh("status", "--once", on=machine)
    if job:
        yield "jobs", lab.mesh("jobs", on=machine)
        yield "show", lab.mesh("show", job.job, on=machine)
    elif problem.subject.kind == SubjectKind.WATCHED_FOLDER:
        yield "jobs", lab.mesh("jobs", on=machine)
    elif problem.subject.kind in (SubjectKind.MACHINE, SubjectKind.SITE, SubjectKind.FARM):
        yield "nodes", lab.mesh("nodes", on=machine)


def _reports(status, problem, job):
    if job is None or (problem.topic == Topic.FRAMES and job.state in ENDED):  # the summary has those
        return
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        report = LineReport("out", job.frames_total)
        for _ in range(2):
            report.update(Looked(job, status, 0))
    yield "lines", printed.getvalue()
    if not problem.is_routine:
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            BriefProgress().update([JobProgress(job.name, "", job.problems)], 0)
        yield "brief", printed.getvalue()
    console = Console(file=io.StringIO(), width=1000)
    console.print(render_progress(job, status, (), 0, "out", console.width))
    yield "live", console.file.getvalue()


def _views(lab, machine, problem):
    status = lab.client(machine).status()
    job = next((job for job in status.jobs if job.job == problem.subject.id), None)
    yield from _commands(lab, machine, problem, job)
    yield from _reports(status, problem, job)


def _headlines(text, problem):
    outlook, sentence = f"[{OUTLOOKS[problem.outlook]}]", without_amounts(problem.sentence)
    lines = [line for line in without_amounts(text).splitlines() if outlook in line]
    return [line for line in lines if line.rstrip().endswith(sentence)]


def shows(lab, machine, problem):
    for view, text in _views(lab, machine, problem):
        lines = _headlines(text, problem)
        if view in ("jobs", "status --once", "nodes", "brief") and problem.subject.kind != SubjectKind.FARM:
            lines = [line for line in lines if problem.subject.name in line.partition(": ")[0]]
        assert len(lines) == 1, f"{view} shows it {len(lines)} times:\n{text}"
        for fix in problem.fixes:
            assert any(line.strip() == fix.proposal for line in text.splitlines()), f"{view}:\n{text}"


def lacks(lab, machine, problem):
    """A job that replaces the subject has its name, and may have the same problem."""
    words = problem.subject.name, problem.sentence
    if any((other.subject.name, other.sentence) == words for other in lab.client(machine).problems()):
        return
    for view, text in _views(lab, machine, problem):
        lines = [
            line for line in _headlines(text, problem) if problem.subject.name in line.partition(": ")[0]
        ]
        assert not lines, f"{view}:\n{text}"
