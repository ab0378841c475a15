"""How the status view follows the node: the feed's patches, requests on other threads, and the work of a redraw."""

import io
import threading
import time
from contextlib import nullcontext
from dataclasses import replace
from unittest import mock

import pytest
from rich.console import Console

from mesh.api.client.feed import FeedRefused
from mesh.api.convert import to_json
from mesh.api.errors import NodeEnded, NoNode
from mesh.api.older_nodes import job_with_problems
from mesh.model.problems.problem import Outlook, Problem, ProblemSubject, SubjectKind
from mesh.model.status import JobState, NodeState
from mesh.ui.status import background, farm
from mesh.ui.status.actions import KeyAction
from mesh.ui.status.background import BackgroundWork
from mesh.ui.status.drawing import draw
from mesh.ui.status.farm import FarmMirror
from mesh.ui.status.keys import press
from mesh.ui.status.notes import Explanation
from mesh.ui.status.screens import columns
from mesh.ui.status.state import RESTART_SECONDS
from mesh.ui.status.terminal import ScreenPainter
from tests.journeys.computers import wait_until
from tests.support.real_nodes import PATIENCE
from tests.support.statuses import mesh_status, node_status
from tests.ui.status.views import View, job


def message(jobs=(), nodes=(), removed=()):
    return {
        "complete": True,
        "farm": {"name": "studio", "frames_a_minute": 0.0, "alone": ""},
        "jobs": to_json(jobs),
        "nodes": to_json(nodes),
        "machines": [],
        "removed": {"jobs": removed, "nodes": [], "machines": []},
        "events": [],
    }


def test_a_problem_of_the_feed_reaches_the_row_of_a_machine_that_has_not_changed():
    mirror, zeno = FarmMirror(), node_status("zeno")
    subject = ProblemSubject(SubjectKind.MACHINE, zeno.node, zeno.name)
    problem = Problem("later", subject, Outlook.NEEDS_PERSON, "Broken", "it is broken", "it is broken")

    def is_in_trouble(nodes, problems):
        update = message(nodes=nodes)
        update["farm"]["problems"] = to_json(problems)
        return mirror.apply(update, 0.0).machine_list[0].urgency.is_trouble

    assert not is_in_trouble((zeno,), ())
    assert is_in_trouble((), (problem,))
    assert not is_in_trouble((), ())


def test_patches_change_move_and_remove_rows_and_leave_earlier_snapshots_alone():
    mirror, first, second = FarmMirror(), job("first", submitted_ms=2), job("second", submitted_ms=1)
    before = mirror.apply(message((first, second)), 0.0)
    patch = {"job": second.job, "frames_failed": 1, "verdict": "running", "of_a_later_release": 1}
    assert [row.record for row in mirror.apply(message([patch]), 0.0).job_list] == [
        job_with_problems(replace(second, frames_failed=1)),
        first,
    ]
    assert [row.record for row in mirror.apply(message(removed=[second.job]), 0.0).job_list] == [first]
    assert [row.record for row in before.job_list] == [first, second]


def test_a_dead_machine_s_silence_grows_without_patches():
    mirror, dead = FarmMirror(), node_status("ada", state=NodeState.DEAD, seen_seconds=10.0)
    mirror.apply(message(nodes=(dead,)), 100.0)
    assert mirror.apply(message(), 130.0).node(dead.node).seen_seconds == 40.0


def test_progress_rebuilds_one_row_and_sorts_nothing():
    mirror, jobs = FarmMirror(), tuple(job(f"shot{number}") for number in range(50))
    mirror.apply(message(jobs), 0.0)
    with (
        mock.patch.object(farm, "explain_job", wraps=farm.explain_job) as explained,
        mock.patch.object(farm, "_in_order") as sorted_again,
    ):
        snapshot = mirror.apply(message([{"job": jobs[7].job, "fraction": 0.5}]), 0.0)
    assert (explained.call_count, sorted_again.call_count) == (1, 0)
    assert [row.record.fraction for row in snapshot.job_list].count(0.5) == 1


def test_only_visible_rows_are_formatted_and_only_changed_lines_are_written():
    nodes = tuple(node_status(f"render{number}") for number in range(100))
    view = View(nodes=nodes, jobs=tuple(job(f"shot{number}") for number in range(100))).press("j")
    output = io.StringIO()
    painter = ScreenPainter(Console(file=output, force_terminal=True, width=80, height=24))

    def lines_written():
        start = len(output.getvalue())
        painter.paint(draw(view.state, 80, 24))
        return output.getvalue()[start:].count("\x1b[2K")

    with (
        mock.patch.object(columns, "state_cell", wraps=columns.state_cell) as job_cells,
        mock.patch.object(columns, "activity_cells", wraps=columns.activity_cells) as machine_cells,
    ):
        assert lines_written() == 24
    assert (job_cells.call_count, machine_cells.call_count) == (9, 9)
    assert lines_written() == 0
    view.press("j")
    assert lines_written() == 2


def apply_until(work, state, condition):
    wait_until(lambda: work.apply_results(state) and condition(), lambda: str(state.message))


def test_a_slow_request_holds_up_neither_keys_nor_requests_about_other_targets():
    view, work = View(jobs=(job("film", state=JobState.RUNNING),)), BackgroundWork(nullcontext)
    answered, done = threading.Event(), []

    def action(target, name, is_slow=False):
        def perform(_client):
            assert not is_slow or answered.wait(PATIENCE)
            done.append(name)
            return Explanation(name)

        return KeyAction(target, perform)

    view.state.outbox += [action("a", "slow", is_slow=True), action("a", "later"), action("b", "other")]
    work.start_requests(view.state)
    press(view.state, "\t")
    apply_until(work, view.state, lambda: "other" in view.text)
    assert "film" in view.selected
    answered.set()
    apply_until(work, view.state, lambda: "later" in view.text)
    assert done == ["other", "slow", "later"]


def test_a_failed_request_is_reported_on_its_screen_and_not_repeated_at_once():
    connect = mock.Mock(side_effect=NodeEnded())
    view, work = View(), BackgroundWork(connect)
    press(view.state, "S")
    work.start_requests(view.state)
    work.start_requests(view.state)
    apply_until(work, view.state, lambda: "has stopped" in view.text)
    assert connect.call_count == 1 and view.state.screen.polls(view.state.farm)[0].due > 0


def test_a_bug_on_another_thread_is_raised_on_the_main_one():
    view, work = View().press("b"), BackgroundWork(lambda: 1 / 0)
    work.start_requests(view.state)
    with pytest.raises(ZeroDivisionError):
        apply_until(work, view.state, lambda: False)


def test_a_node_without_a_feed_is_polled():
    client = mock.Mock(**{"status.return_value": mesh_status(jobs=(job("film"),))})
    with mock.patch.object(background, "feed_messages", side_effect=FeedRefused):
        snapshot = next(background.snapshots(lambda: nullcontext(client)))
    assert [row.record.name for row in snapshot.job_list] == ["film"]


@pytest.mark.parametrize(
    ("changes", "keys", "is_expected_back"),
    [
        ({"is_me": True}, "jty", True),
        ({"is_me": True, "hold": "restarting"}, "", True),
        ({"is_me": True}, "jtn", False),
        ({"is_me": True}, "jsy", False),
        ({"hold": "restarting"}, "jty", False),
    ],
)
def test_a_node_that_restarts_needs_no_advice_unless_it_stays_away(changes, keys, is_expected_back):
    view = View(nodes=(node_status("ada", **changes),)).press(keys)
    view.state.outage = NodeEnded()
    assert ("is restarting." in view.text, "mesh join" in view.text) == (
        is_expected_back,
        not is_expected_back,
    )
    with mock.patch.object(time, "time", return_value=time.time() + RESTART_SECONDS):
        assert "mesh join" in view.text


def test_requests_that_fail_during_a_restart_give_no_advice_either():
    view = View(nodes=(node_status("ada", is_me=True),)).press("jty")
    work = BackgroundWork(mock.Mock(side_effect=NoNode()))
    press(view.state, "S")
    work.start_requests(view.state)
    apply_until(work, view.state, lambda: view.text.count("is restarting.") == 2)
    assert "mesh join" not in view.text
