"""`mesh logs` while a frame is being rendered: who is at it, how far, and what the renderer writes."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from unittest.mock import Mock

import pytest

from mesh.api.bodies.core import AttemptEntry, AttemptList, RunningEntry
from mesh.api.bodies.previews import FrameLog, LoggedAttempt, WholeLog
from mesh.api.errors import from_node
from mesh.cli.following import log_follow
from mesh.cli.following.running_output import MAX_REMOTE_FRAMES, OutputHistory, news, with_output
from mesh.control.client import Client
from mesh.model.status import JobState
from tests.support.command_line import Mesh
from tests.support.fake_service import FakeService

pytest_plugins = ("tests.support.cli_fixtures",)

OPENING = RunningEntry(2, 0, 40, 40, "render1", 0.0, "opening the scene", "line 1\n")
HALF = replace(OPENING, fraction=0.5, preparing="", words="line 1\nline 2\n")
FIRST = AttemptEntry(2, 0, 20, 40, "render1", 12.0, None, None, False)
SECOND = replace(FIRST, start=20, stop=40)


@pytest.fixture
def begun(mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch) -> FakeService:
    """A job whose second frame is being rendered."""
    mesh("submit", "triangle.gltf", "--frames", "1-3", "--detach")
    (job,) = node.details
    detail = node.details[job]
    node.details[job] = replace(detail, status=replace(detail.status, state=JobState.RUNNING))
    monkeypatch.setattr(log_follow, "_PAUSE", 0.0)
    monkeypatch.setattr(log_follow, "_REFRESH", 0.01)
    elsewhere = FrameLog((LoggedAttempt("render2", True, 0.0, None, "reading textures\n"),))
    monkeypatch.setattr(Client, "frame_log", lambda _client, _job, _frame: elsewhere)
    return node


def test_who_is_at_a_frame_is_told_with_what_its_renderer_writes(mesh: Mesh, begun: FakeService) -> None:
    begun.looks = [AttemptList((), (HALF, replace(OPENING, start=20, node="render2", words="")))]
    assert mesh("logs", "triangle", "2", "--lines", "1").out.splitlines() == [
        "frame 2 is running on render1, 50 %",
        "    ... 1 earlier line omitted; --lines 0 shows them",
        "    line 2",
        "frame 2, buckets 20-39 of 40, is running on render2, opening the scene",
        "    reading textures",
    ]


def test_a_node_without_the_route_for_logs_still_lists_who_is_at_a_frame(mesh, begun, monkeypatch):
    monkeypatch.setattr(Client, "frame_log", Mock(side_effect=from_node("not an endpoint", "BadRequest", 2)))
    begun.looks = [AttemptList((), (replace(HALF, words=""),))]
    outcome = mesh("logs", "triangle", "2")
    assert (outcome.code, outcome.out) == (0, "frame 2 is running on render1, 50 %\n")


def test_a_large_farm_lists_only_the_earliest_running_frames(mesh, begun):
    begun.looks = [AttemptList((), tuple(replace(HALF, frame=frame) for frame in range(500, 0, -1)))]
    _, *running, rest = mesh("logs", "triangle").out.splitlines()
    assert [line.split()[1] for line in running] == [str(frame) for frame in range(1, 11)]
    assert rest == "... and 490 more running attempts"


def test_attempts_that_failed_alike_each_show_their_whole_log(mesh, begun, monkeypatch):
    failed = replace(FIRST, stop=40, failure="it crashed")
    begun.looks = [AttemptList((replace(failed, log_id="aa"), replace(failed, log_id="bb")), ())]
    monkeypatch.setattr(Client, "whole_log", lambda *given: WholeLog("render1", None, f"log {given[-1]}", ""))
    printed = mesh("logs", "triangle", "2", "--full").out
    assert "log aa" in printed and "log bb" in printed


LOOKS = (
    AttemptList((), (OPENING,)),
    AttemptList((), (OPENING,)),
    AttemptList((FIRST,), (HALF,)),
    AttemptList((FIRST, SECOND), ()),
)


def test_a_frame_is_followed_until_it_is_whole(mesh: Mesh, begun: FakeService) -> None:
    begun.looks = list(LOOKS)
    (status,) = (detail.status for detail in begun.details.values())
    outcome = mesh("logs", "triangle", "2", "--follow")
    assert outcome.code == 0
    assert [re.sub(r"^\d\d:\d\d:\d\d  ", "", line) for line in outcome.out.splitlines()] == [
        "frame 2 is running on render1, opening the scene",
        "    render1: line 1",
        "frame 2, buckets 0-19 of 40, rendered by render1 in 12 s",
        "frame 2 is running on render1, 50 %",
        "    render1: line 2",
        "frame 2, buckets 20-39 of 40, rendered by render1 in 12 s",
        f"triangle ({status.short}) is running",
    ]


def test_what_is_followed_is_an_object_a_line_for_scripts(mesh: Mesh, begun: FakeService) -> None:
    begun.looks = list(LOOKS)
    told = [json.loads(line) for line in mesh("logs", "triangle", "2", "--follow", "--json").out.splitlines()]
    assert [one["event"] for one in told] == [
        "running",
        "words",
        "attempt",
        "running",
        "words",
        "attempt",
        "closed",
    ]
    assert told[1] == {"event": "words", "node": "render1", "text": "line 1\n"}
    assert told[-1]["state"] == "running"


def test_a_job_is_followed_until_it_has_ended(mesh: Mesh, node: FakeService) -> None:
    mesh("submit", "triangle.gltf", "--detach")
    node.tried = [replace(FIRST, failure="no progress for 600 s")]
    lines = mesh("logs", "triangle", "--follow").out.splitlines()
    assert lines[0] == "frame 2, buckets 0-19 of 40, failed on render1: no progress for 600 s"
    assert lines[-1].endswith(" is done")


@pytest.mark.parametrize(
    ("before", "now", "fresh"),
    [
        ("", "abc", "abc"),
        ("abc", "abcd", "d"),
        ("abc", "bcd", "d"),
        ("abc", "xyz", "xyz"),
        ("aba", "abab", "b"),
    ],
)
def test_only_what_is_new_of_a_growing_text_is_news(before: str, now: str, fresh: str) -> None:
    assert news(before, now) == fresh


def test_renderers_side_by_side_and_consecutive_frames_repeat_no_output() -> None:
    history = OutputHistory()
    polls = ["a1\n", "b1\n", "a1\na2\n", "b1\n", "a2\na3\n", "b1\nb2\n"]
    assert [history.fresh("rack", text) for text in polls] == ["a1\n", "b1\n", "a2\n", "", "a3\n", "b2\n"]


def test_following_a_large_farm_asks_for_the_output_of_only_a_few_frames() -> None:
    client = Mock(**{"frame_log.return_value": FrameLog(())})
    with_output(client, "job", [replace(OPENING, frame=frame, words="") for frame in range(500)])
    assert client.frame_log.call_count == MAX_REMOTE_FRAMES


@pytest.mark.parametrize("words", [("--full",), ("2", "--full", "--follow")])
def test_a_whole_log_needs_one_frame_and_is_not_followed(mesh: Mesh, begun: FakeService, words) -> None:
    outcome = mesh("logs", "triangle", *words)
    assert (outcome.code, "--full needs a FRAME" in outcome.err) == (2, True)
