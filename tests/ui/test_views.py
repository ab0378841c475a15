"""The views as text: what they say, that they fit their terminal, and how numbers read."""

from __future__ import annotations

import io
import time
from collections.abc import Iterator
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.console import Console

from mesh.cli.following.live_report import LiveReport
from mesh.cli.following.report import Closing
from mesh.jobs.results.collection import FrameWritten, Looked, Writing
from mesh.model.ids import JobId
from mesh.model.status import JobState, MeshStatus, NodeState, NodeStatus, ShareStatus
from mesh.model.words import duration, percent, size
from mesh.ui.pieces import bar
from mesh.ui.progress_view import render_progress, shares_table
from mesh.ui.status_view import render_status
from tests.support.statuses import activity, event, job_status, mesh_status, node_status
from tests.support.terminal_text import text

JOB = "ab" * 32


@pytest.fixture(autouse=True)
def utc(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("TZ", "UTC")
    time.tzset()
    yield
    monkeypatch.undo()
    time.tzset()


def busy_mesh(nodes: int = 0, jobs: int = 0, events: int = 0) -> MeshStatus:
    """Every state once, and so many plain nodes, jobs and events more."""
    return mesh_status(
        nodes=(
            node_status(
                "render1", is_me=True, rtt_ms=None, load=0.9, activities=(activity(12, 0.58),), frames_done=11
            ),
            node_status(
                "render2",
                load=0.5,
                activities=(activity(13, 0.2, what="frame 13, buckets 8-15 of 40"), activity(14, 0.1)),
                frames_done=9,
            ),
            node_status("render3", state=NodeState.SUSPECT, seen_seconds=4.0),
            node_status("render4", state=NodeState.DEAD, seen_seconds=140.0, frames_done=3),
            node_status("render5", state=NodeState.LEFT),
            *(node_status(f"spare{number:03d}") for number in range(nodes)),
        ),
        jobs=(
            job_status("still-life", done=11, total=24),
            job_status("fox", done=48, total=48),
            job_status("helmet", done=5, total=8, frames_failed=3, state=JobState.FAILED),
            *(job_status(f"old{number:03d}", done=3, total=3) for number in range(jobs)),
        ),
        events=(
            event(1, "render2 is here", kind="node-up"),
            *(event(3 + number, "spare is here") for number in range(events)),
            event(60, "render4 died: it stopped answering", kind="node-down"),
        ),
        frames_a_minute=8.2,
    )


def test_the_status_on_a_small_terminal() -> None:
    assert text(render_status(busy_mesh(), 80), 80) == [
        " mesh  studio-mesh  ·  3 nodes  ·  1 dead  ·  6 threads  ·  8.2 frames/min",
        "",
        "   node         load  rendering                                          frames",
        " ● render1 here ━━━━╸ still-life · frame 12             ━━━━━━────  57 %     11",
        " ● render2      ━━╸── still-life · frame 13, buckets 8… ━━────────  20 %      9",
        " ◐ render3      ───── no answer for 4 s                                       0",
        " ✗ render4            dead, last seen 2:20 ago                                3",
        " ○ render5            stopped                                                 0",
        " [needs you] render4: it stopped answering, and other machines may take over its",
        "   check its power and its network, and start its node with `mesh join`",
        "",
        " job       name                    state                            frames left",
        " 1bc4-a87f still-life              running ━━━━━╸──────  45 %        11/24 1:35",
        " 776c-b326 fox                     done    ━━━━━━━━━━━━ 100 %        48/48    –",
        " 1155-8486 helmet                  failed  ━━━━━━━╸────  62 % 5/8 3 failed 1:35",
        " [needs you] helmet: 3 frames failed",
        "   try again with: mesh retry 1155-8486",
        "   see why with: mesh logs 1155-8486",
        "",
        " 22:13:21  render2 is here",
        " 22:14:20  render4 died: it stopped answering",
    ]


@pytest.mark.parametrize(
    ("node", "words"),
    [
        (node_status("render1"), "idle"),
        (node_status("render1", exclusive=True), "idle, for jobs that ask for it"),
        (node_status("render1", engines=()), "renders nothing"),
    ],
)
def test_a_node_without_work_says_whether_it_takes_any(node: NodeStatus, words: str) -> None:
    lines = text(render_status(mesh_status(nodes=(node,)), 100), 100)
    assert f" {words}  " in next(line for line in lines if "render1" in line)


def test_a_wide_terminal_names_the_graphics_cards() -> None:
    node = node_status("render1", cards=("2 x NVIDIA GeForce RTX 4090",), activities=(activity(12, 0.5),))
    lines = text(render_status(mesh_status(nodes=(node,)), 140), 140)
    row = next(line for line in lines if "render1" in line)
    assert "2 x RTX 4090" in row and "frame 12" in row


def test_sites_are_told_apart() -> None:
    nodes = (
        *(node_status(f"render{number}", site="paris", is_me=number == 2) for number in (1, 2, 3)),
        node_status("berlin1", site="berlin", out_of_reach=True),
        node_status("berlin2", site="berlin", out_of_reach=True),
        node_status("berlin3", site="berlin", state=NodeState.DEAD, seen_seconds=140.0),
        node_status("laptop", site="home"),
    )
    lines = text(render_status(mesh_status(nodes=nodes), 80), 80)
    assert lines[1:10] == [
        " Local farm, 3 nodes · berlin, 2 nodes, out of reach · home, 1 node",
        "",
        "   site   node         load  rendering                                   frames",
        " ● paris  render2 here ───── idle                                             0",
        " ●        render1      ───── idle                                             0",
        " ●        render3      ───── idle                                             0",
        " ● berlin berlin1            its site is out of reach                         0",
        " ●        berlin2            its site is out of reach                         0",
        " ✗        berlin3            dead, last seen 2:20 ago                         0",
    ]


def test_of_many_sites_those_are_named_that_fit() -> None:
    nodes = [node_status("me", site="s", is_me=True)]
    nodes += [node_status(f"node{number}", site=f"office{number:02}") for number in range(40)]
    told = text(render_status(mesh_status(nodes=tuple(nodes)), 80), 80)[1]
    assert told == " Local farm, 1 node · office00, 1 node · office01, 1 node · 38 more sites"


def test_a_wide_terminal_shows_sites_engines_and_who_submitted() -> None:
    shown = "\n".join(text(render_status(busy_mesh(), 160), 160))
    for words in ("paris/floor2", "builtin 0.1", "0.4 ms", "ada@studio", "960×540, 64 samples"):
        assert words in shown


def test_a_mesh_without_jobs_says_how_to_submit_one() -> None:
    assert any("mesh submit shot.blend" in line for line in text(render_status(mesh_status(), 80), 80))


def test_the_progress_of_a_job_names_who_renders_what() -> None:
    job = job_status(
        "still-life",
        done=11,
        total=24,
        job=JOB,
        shares=(ShareStatus(node_status("render1").node, "render1", 11, 440, 62.5, 0),),
    )
    mesh = busy_mesh()
    lines = text(render_progress(job, mesh, mesh.events, 11, "renders/a.####.{exr,png}", 80), 80)
    assert lines[0] == f" still-life  {job.short}  ·  24 frames  ·  960×540  ·  64 samples  ·  builtin"
    assert "45 %  11/24 rendered  1:35 left" in lines[1]
    assert lines[3].split() == ["●", "render1", "frame", "12", "━━━━━━────", "57", "%", "11", "frames"]
    assert any("render4 died" in line for line in lines)
    assert lines[-1] == " 11 frames written to renders/a.####.{exr,png}"
    assert max(map(len, lines)) <= 80


def test_time_that_has_passed_is_not_taken_for_time_that_is_left() -> None:
    job = replace(job_status("still-life"), eta_seconds=None, elapsed_seconds=8.0)
    lines = text(render_progress(job, busy_mesh(), (), 0, "renders", 80), 80)
    assert lines[1].endswith("8 s so far")


def test_whole_frames_have_no_columns_for_buckets_or_redone_work():
    job = job_status(shares=(ShareStatus("aa", "desk", 3, 130, 70.0, 0),), frames_done=3)
    assert text(shares_table(job), 80)[0].split() == ["node", "frames", "render", "time"]


def test_the_closing_table_puts_the_busiest_first() -> None:
    shares = (ShareStatus("aa", "slow", 3, 130, 70.0, 12), ShareStatus("bb", "fast", 21, 830, 65.0, 0))
    lines = text(shares_table(job_status(shares=shares)), 80)
    assert [line.split() for line in lines] == [
        ["node", "frames", "buckets", "render", "time", "redone"],
        ["fast", "21", "830", "1:05", "0"],
        ["slow", "3", "130", "1:10", "12"],
    ]


def test_a_node_that_only_failed_adds_no_column_of_buckets() -> None:
    job = job_status(done=0, shares=(ShareStatus("aa", "ada", 0, 0, 0.0, 0),))
    assert "buckets" not in text(shares_table(job), 80)[0]


@pytest.mark.parametrize(("alone", "told"), [(0, True), (1, False)])
def test_the_closing_table_says_why_no_node_has_a_frame_that_was_shared(alone: int, told: bool) -> None:
    screen, shares = io.StringIO(), (ShareStatus("aa", "ada", alone, 20, 7.0, 0),)
    LiveReport(Console(file=screen), "out").close(
        Closing(job_status(done=1, total=1, shares=shares), 1, "out", 9.0)
    )
    assert ("1 frame was split between several nodes" in screen.getvalue()) is told


def test_the_live_report_draws_and_ends_with_the_closing_table() -> None:
    screen = io.StringIO()
    console = Console(file=screen, width=80, height=24, force_terminal=True, color_system=None)
    job = job_status("still-life", done=12, total=24, job=JOB)
    done = job_status("still-life", done=24, total=24, job=JOB)
    with LiveReport(console, "renders") as report:
        report.submitted(JobId(bytes.fromhex(JOB)), ("render2",))
        report.update(Looked(job, busy_mesh(), 11))
        report.update(Writing(12, 1_500_000_000))
        report.update(FrameWritten(12, (("renders/a.0012.png", "00"),), ("render1",)))
        report.close(Closing(done, 24, "renders", 100.0))
    shown = screen.getvalue()
    assert "submitted as abab-abab, also stored on render2" in shown
    assert "12/24 rendered" in shown
    assert "frame 12 is rendered; fetching and writing its 1.5 GB of pixels" in shown
    assert "is done: 24 frames written to renders, in 1:40." in shown
    assert shown.rstrip().endswith("\x1b[?25h") or "\x1b[?25h" in shown, "the cursor is shown again"


@pytest.mark.parametrize(
    ("seconds", "words"),
    [
        (None, "–"),
        (0.2, "0 s"),
        (9.4, "9 s"),
        (9.6, "10 s"),
        (59.4, "59 s"),
        (59.6, "1:00"),
        (95, "1:35"),
        (3600, "1:00:00"),
        (200_000, "2 d 7 h"),
    ],
)
def test_durations_read_like_a_clock(seconds: float | None, words: str) -> None:
    assert duration(seconds) == words


@pytest.mark.parametrize(
    ("count", "words"),
    [(0, "0 B"), (999, "999 B"), (1500, "1.5 kB"), (3.2e9, "3.2 GB"), (123e6, "123 MB"), (5e12, "5.0 TB")],
)
def test_sizes_have_si_prefixes(count: float, words: str) -> None:
    assert size(count) == words


@given(st.floats(0, 1), st.integers(1, 200))
def test_a_bar_has_its_width_and_is_full_only_at_the_end(fraction: float, width: int) -> None:
    drawn = bar(fraction, width).plain
    assert len(drawn) == width
    if fraction == 1:
        assert drawn == "━" * width
    if fraction == 0:
        assert drawn == "─" * width


@given(st.floats(0, 1))
def test_a_hundred_percent_is_all_and_none_is_nothing(fraction: float) -> None:
    assert (percent(fraction) == "100 %") == (fraction == 1)
    assert (percent(fraction) == "  0 %") == (fraction == 0)


def test_names_are_shown_as_they_are_whatever_rich_could_read_in_them() -> None:
    node = node_status("ada[b]", site="x[i]", engines=("e [u]",))
    share = ShareStatus(node=node.node, name=node.name, frames=1, buckets=40, seconds=1.0, redone=0)
    job = job_status("Film [v2] [/]", submitter="bo[b]@:cat:", shares=(share,))
    mesh = mesh_status(nodes=(node,), jobs=(job,))

    status = "".join(text(render_status(mesh, 160), 160))

    assert all(name in status for name in (job.name, job.submitter, node.name, node.site, "e [u]"))
    for view in (render_progress(job, mesh, (), 0, "out", 100), shares_table(job)):
        assert node.name in "".join(text(view, 100))


@pytest.mark.parametrize(("done", "awaited"), [(3, True), (24, False)])
def test_copies_of_a_scene_are_awaited_only_while_its_job_is_unfinished(done: int, awaited: bool) -> None:
    status = replace(busy_mesh(), jobs=(job_status(done=done, durable=False),))
    assert ("not yet" in "\n".join(text(render_status(status, 160), 160))) is awaited


def test_a_wide_terminal_truncates_nothing_that_fits():
    name, shot = "workstation-of-the-lighting-department-7", "sequence_040_shot_0120_lighting_final_v012"
    node = node_status(
        name,
        site="paris/montreuil/building-b/floor2",
        engines=("builtin 0.1", "blender 4.5.3", "blender 5.0.1"),
        activities=(activity(12, 0.5, job_name=shot),),
    )
    status = mesh_status(nodes=(node,), jobs=(job_status(shot * 2, submitter=f"grace@{name}"),))
    assert "…" in "".join(text(render_status(status, 160), 160))
    lines = text(render_status(status, 240), 240)
    assert "…" not in "".join(lines)


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"hold": "off-schedule", "hold_text": "outside its hours until Mon 19:00"}, "hours until Mon 19:00"),
        ({"hold": "drained", "activities": (activity(12, 0.5),)}, "drained after frame 12"),
        ({"hold": "stopping", "state": NodeState.LEFT}, "stopped by an order"),
    ],
)
def test_a_machine_that_does_not_render_says_why(changes, words):
    assert words in "".join(text(render_status(mesh_status(nodes=(node_status("ada", **changes),)), 80), 80))
