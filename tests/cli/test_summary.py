"""The progress and the summary of many jobs stay short."""

import pytest

from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.cli.following.brief_progress import BriefProgress, JobProgress
from mesh.cli.following.line_report import BriefLineReport, SharedLines
from mesh.cli.following.report import Closing
from mesh.cli.submitting.outcomes import FOLLOW, NextStep, ShotOutcome, ShotResult
from mesh.cli.submitting.summary import summary_lines
from mesh.cli.submitting.updating import report_shots
from mesh.model.problems.kinds import reported
from mesh.model.status_problems import ref_of
from tests.support.statuses import job_status


def test_shots_with_the_same_trouble_share_a_line_and_a_command():
    shots = [
        (
            f"sh{number}",
            ShotOutcome(
                ShotResult.FAILED, ("it failed",), (NextStep("To retry", "mesh retry", str(number)),)
            ),
        )
        for number in range(6)
    ]
    assert list(
        summary_lines(
            [*shots, ("comp", ShotOutcome(ShotResult.CURRENT))], is_interrupted=False, needs_node=False
        )
    ) == [
        "7 shots: 1 up to date, 6 failed.",
        "  sh0, sh1, sh2 and 3 more: it failed",
        "To retry, run: mesh retry 0 1 2 3 4 5",
    ]


@pytest.mark.parametrize(
    ("steps", "commands"),
    [
        ((), []),
        ((FOLLOW,), ["mesh join", "mesh jobs"]),
        ((NextStep("To update", "mesh submit a"),), ["mesh submit a"]),
    ],
)
def test_a_node_is_started_first_if_a_command_needs_one(steps, commands):
    _, *lines = summary_lines(
        [("a", ShotOutcome(ShotResult.UNDER_WAY, steps=steps))], is_interrupted=False, needs_node=True
    )
    assert [line.partition("run: ")[2] for line in lines] == commands


def test_shots_of_one_name_each_get_their_own_command():
    fetches = [NextStep("To fetch the frames of a", f"mesh collect {job}") for job in (1, 2)]
    shots = [("a", ShotOutcome(ShotResult.UNDER_WAY, steps=(step,))) for step in fetches]
    _, *lines = summary_lines(shots, is_interrupted=False, needs_node=False)
    assert [line.partition("run: ")[2] for line in lines] == ["mesh collect 1", "mesh collect 2"]


def test_a_warning_of_a_renderer_cannot_control_the_terminal(capsys):
    job = job_status("a", warnings=("ada: \x1b]0;title\x07",))
    BriefLineReport("out", 1, "a", SharedLines()).close(Closing(job, 1, "out", 1.0))
    assert capsys.readouterr().out.endswith("a: warning from ada: ]0;title\n")


def test_with_json_each_shot_gets_its_own_note_for_the_add_on(capsys):
    report_shots([ShotPlan(name, UpdateAction.NONE, "", left=("it is kept",)) for name in "ab"], as_json=True)
    assert capsys.readouterr().err == "Note: a: it is kept\nNote: b: it is kept\n"


def waiting(name, kind, message):
    return JobProgress(name, "0% rendered", (kind(ref_of(job_status(name)), message=message),))


def printed(capsys, *rounds):
    """Each round has a time and the unfinished jobs."""
    now = [0.0]
    progress = BriefProgress(lambda: now[0])
    for now[0], *jobs in rounds:
        progress.update(jobs, 2 - len(jobs))
    return capsys.readouterr().out.splitlines()


def test_progress_is_printed_now_and_then_and_only_if_it_has_changed(capsys):
    queued = waiting("b", reported.wait, "it is queued, 2nd")
    steps = ((1, 10), (11, 20), (12, 30), (30, 30), (60, 30))
    rounds = [(at, JobProgress("a", f"{done}% rendered"), queued) for at, done in steps]
    assert printed(capsys, *rounds) == [f"a: {done}% rendered (0 of 2 jobs finished)" for done in (20, 30)]


def test_an_obstacle_is_printed_at_once_and_once_for_all_jobs(capsys):
    rounds = [
        (at, *(waiting(name, reported.delivery_obstacle, f"ada is away for {at} s") for name in "ab"))
        for at in (1, 20)
    ]
    assert printed(capsys, *rounds) == [
        "[needs you] each of a and b is not delivered yet: ada is away for 1 s"
    ]


def test_a_request_behind_other_jobs_says_so_once(capsys):
    rounds = [(at, waiting("a", reported.wait, f"ada is working on x, {at} % done")) for at in (1, 20, 40)]
    assert printed(capsys, *rounds) == [
        "[passes by itself] a is waiting: ada is working on x, 20 % done (1 of 2 jobs finished)"
    ]
