"""What the terminal does with any problem. `tests/problems` checks each kind in each view."""

import io
import time
from dataclasses import replace

import pytest
from rich.console import Console

from mesh.cli.following.line_report import LineReport
from mesh.cli.submitting.outcomes import ShotOutcome, ShotResult, _step
from mesh.cli.submitting.summary import summary_lines
from mesh.jobs.results.collection import Looked
from mesh.model.problems.actions import look_at, resume_machines
from mesh.model.problems.kinds.job_results import frame_stalled
from mesh.model.problems.problem import Outlook, Problem, ProblemSubject, SubjectKind
from mesh.model.status_problems import ref_of
from mesh.ui.problems import scene_warnings
from mesh.ui.status.farm import snapshot_of
from mesh.ui.status_view import print_once
from tests.support.statuses import job_status, mesh_status, node_status
from tests.ui.status.views import ENTER, TAB, View, job

DRIVE = ProblemSubject(SubjectKind.DRIVE, "renders", "renders")


def problem_with(subject, *fixes, outlook=Outlook.NEEDS_PERSON):
    return Problem(
        "of-a-later-release", subject, outlook, "Broken", "it is broken", "it is broken", fixes=fixes
    )


def printed_once(status, width):
    console = Console(file=io.StringIO(), width=width, force_terminal=True, color_system=None)
    print_once(console, status)
    return console.file.getvalue().splitlines()


@pytest.mark.parametrize(
    ("outlook", "words"),
    [
        (Outlook.PASSES, "passes by itself"),
        (Outlook.NEEDS_PERSON, "needs you"),
        (Outlook.NEVER, "can never pass"),
    ],
)
def test_a_problem_without_a_row_has_its_outlook_and_its_subject(outlook, words):
    problems = (problem_with(DRIVE, outlook=outlook),)
    assert f" [{words}] renders: it is broken" in printed_once(mesh_status(problems=problems), 80)
    assert View(problems=problems).lines[1] == f" • [{words}] renders: it is broken"


@pytest.mark.parametrize("length", [20, 50, 65, 66, 200])
def test_a_command_is_whole_or_absent(length):
    fix = look_at("doctor", "x" * length).offer("Check the drive and all its folders")
    problems = (problem_with(DRIVE, fix),)
    assert f"   {fix.proposal}" in printed_once(mesh_status(problems=problems), 80)
    view = View(problems=problems).press("P")
    lines = [line for line in view.lines if "xx" in line or "mesh doctor" in line]
    assert [line.endswith(fix.command) for line in lines] == ([True] if len(fix.command) < 79 else [])
    assert lines or "`mesh status --once` prints the command" in view.text


def test_a_machine_gets_and_loses_a_problem_and_its_key_runs_the_fix():
    zeno = node_status("zeno")
    fix = resume_machines([bytes.fromhex(zeno.node)], admins="").offer("Resume it")
    problem = problem_with(ProblemSubject(SubjectKind.MACHINE, zeno.node, "zeno"), fix)
    view = View(nodes=(node_status("ada", is_me=True), zeno), problems=(problem,))
    assert "zeno" in view.lines[3] and view.text.count("it is broken") == 1
    assert view.press("j", "xn").sent == []
    assert view.press("xy").sent == [(fix.request.path, fix.request.body)]
    assert "it is broken" not in view.update(problems=()).text


def test_a_fix_that_this_machine_may_not_run_has_no_key_and_names_who_may():
    film = job("film", frames_failed=1, steered_on="desk or an admin node")
    view = View(100, jobs=(film,)).press(TAB, ENTER, "xy")
    assert view.sent == [] and f"mesh retry {film.short} (on desk or an admin node)" in view.text
    outcome = ShotOutcome(ShotResult.FAILED, steps=(_step(film.problems[0].fixes[0]),))
    lines = list(summary_lines([("film", outcome)], is_interrupted=False, needs_node=False))
    assert lines[-1] == f"To retry, run on desk or an admin node: mesh retry {film.short}"


def test_a_stalled_frame_is_reported_once_while_the_job_runs(capsys):
    film = job_status("film")
    stall = frame_stalled(ref_of(film), ref_of(film), frame=7, machine="ada")
    film = replace(film, problems=(stall,), warnings=(stall.message, "ada: a texture is missing"))
    status, report = mesh_status(jobs=(film,)), LineReport("out", 24)
    for _ in range(3):
        report.update(Looked(film, status, 0))
    assert capsys.readouterr().out.count(stall.sentence) == 1
    assert "".join(printed_once(status, 80)).count(stall.sentence) == 1
    assert snapshot_of(status, time.time()).job_list[0].urgency.is_trouble
    assert scene_warnings(film) == ["ada: a texture is missing"]
