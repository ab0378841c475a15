"""What the keys of the status view ask the node to do, and how they are listed."""

from dataclasses import replace
from pathlib import Path

import pytest

from mesh.api.bodies.core import JobAction
from mesh.api.older_nodes import job_with_problems
from mesh.api.terms import JobChange
from mesh.model.queues import QueueStatus
from mesh.model.requests import RequestState
from mesh.model.status import JobState, NodeState
from mesh.ui.status.keys import ALL_BINDINGS
from tests.support.statuses import node_status
from tests.ui.status.views import ENTER, ESCAPE, TAB, View, job

ADA, GRACE = node_status("ada", is_me=True), node_status("grace")
FILM = job("film", priority=3)
WAITING_SHOT = {"state": JobState.WAITING, "request_state": RequestState.BLOCKED, "submitter_node": ""}


def view_of(grace=GRACE, film=FILM):
    return View(nodes=(ADA, grace), jobs=(film,))


@pytest.mark.parametrize("opened", ["", ENTER], ids=["in the list", "on its screen"])
@pytest.mark.parametrize(
    ("typed", "state", "path"),
    [
        ("d", NodeState.ALIVE, "drain"),
        ("r", NodeState.ALIVE, "resume"),
        ("sy", NodeState.ALIVE, "stop"),
        ("ty", NodeState.ALIVE, "restart"),
        ("w", NodeState.LEFT, "wake"),
    ],
)
def test_a_key_gives_an_order_to_the_selected_machine(opened, typed, state, path):
    ((sent, body),) = view_of(replace(GRACE, state=state)).press("jj", opened, typed).sent
    assert (sent, body.names) == (f"/v1/machines/{path}", (GRACE.node,))


@pytest.mark.parametrize("opened", ["", ENTER], ids=["in the list", "on its screen"])
@pytest.mark.parametrize(
    ("typed", "changes", "action", "body"),
    [
        ("p", {}, JobAction.PAUSE, None),
        ("cy", {}, JobAction.CANCEL, None),
        ("r", {"state": JobState.PAUSED}, JobAction.RESUME, None),
        ("r", {"state": JobState.FAILED, "frames_failed": 2}, JobAction.RETRY, None),
        ("r", {"state": JobState.FAILED}, JobAction.RETRY, None),  # a movie whose segments have failed
        ("r", {"waiting": f"grace is off; run: mesh retry {FILM.short}"}, JobAction.RETRY, None),
        ("+", {}, "change", JobChange(priority=4)),
        ("-", {}, "change", JobChange(priority=2)),
        ("m", {"queue": QueueStatus(2, 2, True, "")}, "change", JobChange(first=True)),
        ("m", WAITING_SHOT, "change", JobChange(first=True)),
        ("p", WAITING_SHOT, JobAction.PAUSE, None),
        ("cy", WAITING_SHOT, JobAction.CANCEL, None),
        ("+", WAITING_SHOT, "change", JobChange(priority=4)),
    ],
)
def test_a_key_manages_the_selected_job(opened, typed, changes, action, body):
    view = view_of(film=job_with_problems(replace(FILM, **changes))).press(TAB, opened, typed)
    assert view.sent == [(f"/v1/jobs/{FILM.job}/{action}", body)]


def test_this_machine_can_be_marked_busy_from_any_screen():
    assert [path for path, _ in view_of().press("bEf").sent] == ["/v1/busy", "/v1/free"]


@pytest.mark.parametrize(
    "typed",
    [["dspcy"], ["\tcn"], ["\tcqy"], ["js"], ["j", ESCAPE, "d"], ["\tm"], ["\t/pb"], ["\t/x\np"], ["\t?p"]],
)
def test_nothing_happens_without_a_visible_selection_or_a_confirmation(typed):
    assert view_of().press(*typed).sent == []


def test_a_refused_request_cannot_be_retried():
    refused = replace(FILM, state=JobState.FAILED, request_state=RequestState.FAILED)
    assert view_of(film=refused).press(TAB, "r").sent == []


def test_a_confirmation_is_about_the_job_that_the_question_named():
    view = view_of().press(TAB, "c")
    assert "Cancel film? Press y to confirm" in view.text
    view.update(jobs=(job("other"),)).press("y")
    assert view.sent == [(f"/v1/jobs/{FILM.job}/cancel", None)]


def test_the_footer_lists_the_keys_that_apply_and_always_those_for_help_and_quitting():
    view = view_of()
    assert view.lines[-1] == " ↑↓ select  / filter  F film  S sites  E events  b busy  f free  ? keys  q quit"
    assert view.press("j").lines[-1].startswith(" Enter open  d drain  r resume  s stop  t restart")
    assert view.press(TAB).lines[-1].startswith(" Enter open  l log  p pause  c cancel  +- priority")
    view.size = 30, 10
    assert view.lines[-1] == " Enter open  ? keys  q quit"


def test_the_help_and_the_manual_list_every_key():
    view = View(80, 50).press("?")
    manual = (Path(__file__).parents[3] / "docs/monitoring.md").read_text()
    for binding in filter(lambda binding: binding.help, ALL_BINDINGS):
        assert f"{' '.join(binding.names)} {binding.help}" in view.text
        assert [name for name in binding.names if f"`{name}`" not in manual] == []
    assert "Machines" in view.press("?").text


def test_escape_clears_the_filter_then_goes_back_and_then_clears_the_selection():
    view = view_of().press(TAB, "E/x", ENTER)
    assert "filter: x" in view.text
    assert "filter: x" not in view.press(ESCAPE).text and "Events" in view.lines[1]
    assert "film" in view.press(ESCAPE).selected
    assert not view.press(ESCAPE).selected


def test_switching_between_screens_does_not_pile_them_up():
    assert "Machines" in view_of().press("SESESE", ESCAPE, ESCAPE).lines[1]
