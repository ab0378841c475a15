"""The first screen of the status view: its order, its use of the terminal, the selection and the filter."""

import time
from dataclasses import replace

import pytest

from mesh.api.bodies.core import JobDetail
from mesh.api.errors import NodeEnded
from mesh.model.kinds import Kind
from mesh.model.queues import QueueStatus
from mesh.model.requests import BlockerKind, RequestState
from mesh.model.status import NO_DISK_SPACE, JobState, MovieStatus, NodeState
from tests.support.statuses import activity, event, node_status
from tests.ui.status.views import ENTER, ESCAPE, TAB, View, job

CAUSE = "grace could not render frame 12: the renderer exited with status 1: Error: cannot open the texture wood.png"
SHOT = "ep102_sq0450_kitchen_interior_night_lighting_final_sh010_v003"
EVENTS = tuple(event(number, CAUSE, kind="unit-failed") for number in range(50))
FAILED = job("helmet", done=5, total=8, frames_failed=3, state=JobState.FAILED, failures=(CAUSE,))


def machines(count):
    return tuple(node_status(f"render-{number}", is_me=number == 0) for number in range(count))


def finished(count):
    return tuple(job(f"old{number}", done=3, total=3, submitted_ms=count - number) for number in range(count))


def names(view, *candidates):
    """Those of `candidates` that have a row, from the top."""
    return [
        word
        for line in view.lines[:-1]
        for word in line.split()[1:3]
        if word in candidates and "•" not in line
    ]


def test_a_small_farm_in_trouble():
    nodes = (
        node_status(
            "ada", is_me=True, site="paris", load=0.9, activities=(activity(12, 0.58),), frames_done=11
        ),
        node_status("relay", site="berlin", state=NodeState.DEAD, seen_seconds=140.0),
    )
    view = View(80, 16, nodes=nodes, jobs=(job("still-life", done=11), FAILED))
    assert view.press(TAB).lines == [
        " mesh  studio-mesh  ·  2 machines  ·  1 dead  ·  2 threads",
        "─ Machines ─ 2 ─ 1 in trouble ".ljust(79, "─"),
        "   machine   site    progress      problem            rendering",
        " ✗ relay     berlin                Stopped answering  dead, last seen 2:20 ago",
        " ● ada here  paris   ━━━╸──  57 %                     still-life · frame 12",
        "─ Jobs ─ 2 ─ 1 in trouble ".ljust(79, "─"),
        " job        name        state             done  rendered  problem          left",
        "›1155-8486  helmet      failed   ━━━━──   62 %       5/8  3 frames failed  1:35",
        " 1bc4-a87f  still-life  running  ━━━───   45 %     11/24                   1:35",
        "─ Notes ─ 1 did not fit. Press P to read all problems. ".ljust(79, "─"),
        " • [needs you] helmet: 3 frames failed; grace could not render frame 12: the",
        "   renderer exited with status 1: Error: cannot open the texture wood.png",
        "     try again with: mesh retry 1155-8486",
        "     see why with: mesh logs 1155-8486",
        "",
        " Enter open  l log  x fix  r retry  / filter  F film  S sites  ? keys  q quit",
    ]


def test_the_header_counts_the_machines_of_the_list_and_those_that_do_not_work():
    absent = (
        node_status("dead", state=NodeState.DEAD),
        node_status("far", out_of_reach=True),
        node_status("off", state=NodeState.LEFT, offline=True),
        node_status("left", state=NodeState.LEFT),
    )
    view = View(120, nodes=(*machines(2), *absent))
    assert "6 machines · 1 out of reach · 1 dead · 1 offline · 1 stopped" in view.text
    assert "Machines ─ 6" in view.text


def test_the_notes_say_how_many_did_not_fit():
    view = View(jobs=tuple(job(f"shot{number}", waiting=CAUSE) for number in range(9)))
    hidden = 9 - view.text.count("is waiting")
    assert f"Notes ─ {hidden} did not fit. Press P to read all problems. ─" in view.text


def test_rows_come_before_explanations_and_events():
    waiting = tuple(job(f"shot{number}", waiting=CAUSE) for number in range(9))
    view = View(nodes=machines(9), jobs=waiting, events=EVENTS)
    assert sum("render-" in line or "shot" in line for line in view.lines) == 18
    assert "wood.png" not in view.text


def test_an_explanation_of_trouble_comes_before_finished_jobs_and_those_before_events():
    view = View(jobs=(*finished(50), FAILED), events=EVENTS)
    assert f"3 frames failed; {CAUSE}" in view.text
    assert "old10" in view.text and "─ Events" not in view.text


def test_an_event_is_shown_to_its_end_or_not_at_all():
    shown = View(events=EVENTS).text
    assert shown.count(CAUSE) == shown.count("grace could not") > 3


@pytest.mark.parametrize(
    "changes",
    [
        {"state": NodeState.DEAD},
        {"state": NodeState.DEAD, "offline": True},
        {"state": NodeState.SUSPECT},
        {"out_of_reach": True},
        {"distrusted": ("it is banned",)},
        {"key_trouble": "its certificate expires"},
        {"preparing": NO_DISK_SPACE},
    ],
)
def test_a_machine_in_trouble_comes_first(changes):
    view = View(nodes=(*machines(500), node_status("zeno", **changes)))
    heading = next(at for at, line in enumerate(view.lines) if line.startswith("─ Machines"))
    assert "zeno" in view.lines[heading + 2] and "1 in trouble" in view.lines[heading]


@pytest.mark.parametrize(
    ("changes", "is_trouble"),
    [
        ({"frames_failed": 1}, True),
        ({"frames_flagged": 1}, True),
        ({"waiting": "no online node can render it"}, True),
        ({"delivery_waiting": "the disk is full"}, True),
        ({"outdated": "its input was replaced"}, True),
        ({"state": JobState.FAILED, "request_state": RequestState.FAILED}, True),
        ({"request_state": RequestState.BLOCKED, "blocker": BlockerKind.FILES, "waiting": "a file"}, True),
        ({"request_state": RequestState.PLANNING, "waiting": "inspecting the scene"}, False),
        ({"state": JobState.PAUSED, "waiting": "it is paused"}, False),
        ({"awaits_turn": True, "waiting": "others go first"}, False),
        ({"state": JobState.FAILED, "frames_failed": 1, "ended_ms": 1}, False),
        ({"state": JobState.CANCELLED, "frames_failed": 1}, False),
    ],
)
def test_a_job_in_trouble_comes_first(changes, is_trouble):
    older = job("older", submitted_ms=round(time.time() * 1000) - 1000, **changes)
    view = View(jobs=(job("newer"), older))
    assert names(view, "older", "newer") == (["older", "newer"] if is_trouble else ["newer", "older"])


def test_a_queue_is_in_its_order_and_a_failed_movie_takes_its_shot_along():
    queue = [
        job(f"place{place}", state=JobState.WAITING, queue=QueueStatus(place, 2, True, ""))
        for place in (2, 1)
    ]
    shot = job("shot", done=24)
    movie = job(
        "movie", kind=Kind.MOVIE, movie=MovieStatus(shot.job, JobState.FAILED, "1-24", 24, 0, 0.0, "")
    )
    view = View(120, 30, jobs=(*queue, movie, shot))
    assert names(view, "shot", "└", "place1", "place2") == ["shot", "└", "place1", "place2"]


def test_machines_are_in_the_order_of_their_numbers():
    assert names(View(nodes=machines(12)[::-1]), "render-9", "render-10") == ["render-9", "render-10"]


def test_both_lists_scroll_to_the_selection():
    view = View(nodes=machines(40), jobs=finished(40))
    assert "render-20" in view.press("j" * 21).selected
    assert "render-39" in view.press("end").selected and "26–40 of 40" in view.text
    assert "old0" in view.press("down").selected
    assert "old3" in view.press("page-down").selected
    assert "render-39" in view.press("home", "up").selected
    assert "render-24" in view.press("page-up").selected


def test_tab_returns_to_the_row_that_was_selected():
    view = View(nodes=machines(3), jobs=finished(3)).press("jj", TAB, "j")
    assert "render-1" in view.press(TAB).selected
    assert "old1" in view.press(TAB).selected


def test_the_selection_follows_its_job_and_is_not_passed_on_when_the_job_goes():
    jobs = finished(40)
    view = View(jobs=jobs).press(TAB, "end")
    view.update(jobs=(*jobs[:-1], replace(jobs[-1], state=JobState.RUNNING)))
    assert "old39" in view.selected and "Jobs ─ 1–" in view.text
    view.update(jobs=tuple(replace(other, state=JobState.RUNNING) for other in jobs[:-1]))
    assert not view.selected and view.press("p").sent == []


@pytest.mark.parametrize("key", ["down", "page-down"])
def test_after_the_selected_job_has_gone_a_key_selects_the_job_in_its_place(key):
    jobs = finished(3)
    view = View(nodes=machines(5), jobs=jobs).press(TAB, "end", "home")
    assert "old1" in view.update(jobs=jobs[1:]).press(key).selected


def test_the_selection_follows_a_waiting_shot_that_becomes_a_job():
    request = job("shot", state=JobState.WAITING, request_state=RequestState.BLOCKED, submitter_node="")
    started = replace(job("shot"), job="ab" * 32, short="abab-abab")
    view = View(jobs=(request,)).press(TAB)
    view.answers[f"/v1/jobs/{request.job}"] = JobDetail(started, "", "", ())
    assert "abab-abab" in view.update(jobs=(FAILED, started)).selected


@pytest.mark.parametrize(
    ("typed", "expected"),
    [("FAILED", ["helmet"]), ("berlin rtx", ["grace"]), ("old1\b2", ["old2"]), ("[/x] (", [])],
)
def test_the_filter_applies_to_both_lists_while_it_is_typed(typed, expected):
    nodes = node_status("ada", site="berlin"), node_status("grace", site="berlin", cards=("RTX 4090",))
    view = View(nodes=nodes, jobs=(FAILED, *finished(3))).press("/", typed)
    assert names(view, "ada", "grace", "helmet", "old1", "old2") == expected
    assert "old1" in view.press(ESCAPE).text


@pytest.mark.parametrize(
    ("typed", "expected"), [("grace", "● grace"), ("film", "running"), ("paris", "● grace")]
)
def test_entering_a_filter_selects_a_row_of_that_name_or_else_the_first(typed, expected):
    grace = node_status("grace", activities=(activity(1, 0.5, job_name="film"),))
    view = View(nodes=(grace,), jobs=(job("film", submitter="ada@grace"),))
    assert expected in view.press(f"/{typed}", ENTER).selected


def test_a_wide_terminal_has_cards_and_reasons_instead_of_engines():
    nodes = tuple(replace(node, cards=("NVIDIA GeForce RTX 4090",)) for node in machines(60))
    view = View(200, 50, nodes=nodes, jobs=tuple(job(f"s{n}", waiting="it lacks a tag") for n in range(60)))
    assert "RTX 4090" in view.lines[3] and "it lacks a tag" in view.lines[-2]
    assert "builtin" not in view.text


def test_namesakes_are_told_apart_even_if_only_one_is_visible():
    wide = job("shot", file="shot.blend", camera="Wide")
    close = replace(wide, job="cd" * 32, camera="Close", state=JobState.DONE, submitted_ms=0)
    assert "shot (camera Wide)" in View(120, 24, jobs=(wide, *finished(50), close)).text


def test_a_node_that_is_alone_or_gone_says_so_above_the_lists():
    view = View(nodes=machines(40), alone="no other node answers. " + "Tried 192.0.2.4:7401. " * 30)
    assert view.lines[1].startswith(" • [needs you] no other node answers.") and "Machines" in view.lines[5]
    view.state.outage = NodeEnded()
    assert "Not updated since" in view.lines[1] and "Start it again with `mesh join`" in view.text


def row(view, name):
    return next(line for line in view.lines if f" {name}" in line)


@pytest.mark.parametrize(
    ("changes", "label"),
    [
        ({"frames_failed": 2, "frames_flagged": 1}, "2 frames failed"),
        ({"state": JobState.FAILED}, "failed"),
        ({"state": JobState.FAILED, "request_state": RequestState.FAILED}, "refused"),
        ({"waiting": "no online node can render it", "frames_flagged": 1}, "Cannot continue"),
        ({"state": JobState.DONE, "delivery_waiting": "the disk is full"}, "Its frames cannot be"),
        ({"outdated": "its input was replaced"}, "Outdated"),
        ({"state": JobState.DONE, "outdated": "its input was replaced"}, "Outdated"),
    ],
)
def test_the_row_of_a_job_in_trouble_says_why(changes, label):
    view = View(nodes=machines(30), jobs=(job(SHOT, **changes), *(job(f"s{n}") for n in range(30))))
    assert "1 in trouble" in view.text and row(view, "ep102").count(label) == 1


@pytest.mark.parametrize(
    ("changes", "label"),
    [
        ({"distrusted": ("it sent incorrect results",)}, "Banned"),
        ({"key_trouble": "its certificate expires"}, "Certificate or key"),
        ({"preparing": NO_DISK_SPACE}, "Disk full"),
    ],
)
def test_the_row_of_a_machine_in_trouble_says_why(changes, label):
    zeno = node_status("zeno", hold="drained", hold_text="drained", **changes)
    assert label in row(View(nodes=(*machines(30), zeno)), "zeno")


def test_flagged_frames_that_an_older_node_reports_are_marked():
    view = View(jobs=(job("clean", done=24), job("dark", done=24, frames_flagged=3), job("film", done=1)))
    assert names(view, "film", "dark", "clean") == ["dark", "film", "clean"]
    assert "3 flagged frames" in row(view, "dark")


@pytest.mark.parametrize(
    ("what", "stage"),
    [("frame 1012", ""), ("frame 1012, buckets 8-15 of 40", ""), ("frame 1012", "compiling the renderer")],
)
@pytest.mark.parametrize(
    ("twin", "marks"),
    [(SHOT.replace("sh010", "sh020"), ("sh010", "sh020")), (SHOT.replace("night", "dawn"), ("nig", "daw"))],
)
def test_long_names_stay_distinct_and_machines_keep_the_frame_number(twin, marks, what, stage):
    nodes = tuple(
        node_status(
            f"render-{number}", activities=(activity(1012, 0.5, job_name=name, what=what),), preparing=stage
        )
        for number, name in enumerate((SHOT, twin))
    )
    view = View(nodes=nodes, jobs=(job(SHOT, done=1), job(twin, done=1)))
    for mark in marks:
        machine, shot = (line for line in view.lines if mark in line)
        assert "ep10" in machine and "· frame 1012" in machine and "running" in shot
        assert len(machine) == len(shot) == 79


def test_machines_with_long_names_stay_distinct():
    nodes = tuple(
        node_status(f"{'studio-' * 12}{number}", is_me=number == 1, site=str(number)) for number in (1, 2)
    )
    assert "studio-1 here" in View(nodes=nodes).text and "studio-2" in View(nodes=nodes).text
