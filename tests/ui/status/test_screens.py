"""The screens that keys open: a job, a log, a machine, the sites and the events."""

import re
from dataclasses import replace

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from rich.cells import cell_len

from mesh.api.bodies.core import JobDetail
from mesh.api.bodies.previews import FrameLog, LoggedAttempt
from mesh.model.doctor import DoctorReport, warned
from mesh.model.site_status import (
    FlowStatus,
    GroupStatus,
    LinkStatus,
    Office,
    SiteNode,
    SitesStatus,
    SiteStatus,
)
from mesh.model.status import JobState, NodeState, ShareStatus
from mesh.ui.status.frame_map import FrameMap
from mesh.ui.status.keys import ALL_BINDINGS
from mesh.ui.status.lines import wrap
from tests.support.soak import examples
from tests.support.statuses import activity, event, node_status
from tests.ui.status.views import ENTER, ESCAPE, TAB, View, job

CAUSE = (
    "frame 5 on grace: the renderer exited with status 1 and printed: Error: cannot open the texture wood.png"
)
LOG = "".join(f"Loading object {number}\n" for number in range(100)) + "Error: no wood.png\n"


def farm(width=80, height=24, *, name="film", text=LOG):
    """A farm that has an answer for every screen. `name` and `text` stand wherever users' text can."""
    film = job(name, done=4, total=12, frames_failed=2, failures=(CAUSE,), waiting=name)
    film = replace(film, shares=(ShareStatus("aa", name, 4, 160, 70.0, 0),))
    grace = node_status(
        "grace",
        site="berlin",
        cards=("RTX 4090",),
        memory_bytes=64 * 10**9,
        through="ada",
        activities=(activity(7, 0.5, job=film.job, job_name=name),),
    )
    ada, lost = (
        node_status("ada", is_me=True),
        node_status(name, node="cd" * 32, site="home", state=NodeState.DEAD),
    )
    spare = [node_status(f"spare{number}", site="berlin") for number in range(9)]

    def member(node, office=Office.NONE, rate=0):
        return SiteNode(
            node.node, node.name, node.state, node.is_me, office, "", 9, "", ("ada",), (), (), rate
        )

    berlin = (member(grace, Office.RELAY, 2_100_000), *map(member, spare))
    sites = SitesStatus(
        (
            SiteStatus("paris/floor2", True, False, None, 0, (member(ada, Office.RELAY),)),
            SiteStatus("berlin", False, False, 41.0, 1_500_000, berlin),
        ),
        (GroupStatus("paris", ("ada",)),),
        (LinkStatus("berlin.example.com:443", 2_500_000, "", 0.0, ""),),
        (FlowStatus(("berlin", "home"), 3, 12_300_000),),
    )
    attempts = (
        LoggedAttempt("grace", False, 0.0, "it crashed", text),
        LoggedAttempt("ada", False, 0.0, name, ""),
    )
    answers = {
        f"/v1/jobs/{film.job}": JobDetail(film, "1-4", "5,9", (CAUSE,), flagged="2"),
        f"/v1/jobs/{film.job}/frames/5/log": FrameLog(attempts),
        f"/v1/jobs/{film.job}/frames/6/log": FrameLog(()),
        f"/v1/jobs/{film.job}/frames/7/log": FrameLog((LoggedAttempt("grace", True, 0.0, None, "Sample 3"),)),
        f"/v1/nodes/{grace.node}/disks": DoctorReport(
            (replace(warned("disk", "Only 2 GB free.", "Free 3 GB."), reported_by="grace"),)
        ),
        "/v1/sites": sites,
    }
    events = (
        event(1, CAUSE, kind="unit-failed", node=grace.node),
        event(2, f"{name} is online", node=grace.node),
    )
    return View(width, height, answers, nodes=(ada, grace, lost, *spare), jobs=(film,), events=events)


def test_a_job_shows_its_verdict_its_reasons_its_frames_and_who_renders_what():
    view = farm().press(TAB, ENTER)
    assert view.lines[2:14] == [
        " running  ━━━──────  33 %  rendered 4/12  failed 2  1:35 left",
        " • [needs you] waiting: film",
        " • [needs you] 2 frames failed",
        "     try again with: mesh retry d060-7f7a",
        "     see why with: mesh logs d060-7f7a",
        " • frame 5 on grace: the renderer exited with status 1 and printed: Error:",
        "   cannot open the texture wood.png",
        "─ Frames ─ frame 5: failed ".ljust(79, "─"),
        "  1  ■!■■✗·▸·✗· ··",
        "     ■ done  · waiting  ▸ rendering  ! flagged  ✗ failed",
        "─ Rendering now ─ 1 ".ljust(79, "─"),
        " ● grace  ━━━━━━━━────────  50 %  frame 7",
    ]
    assert "policy default settings" in view.text
    assert "film 4 1:10" in view.press("end").text


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        (["right", "right"], "frame 7: rendering on grace"),
        (["left"] * 9, "frame 1: done"),
        (["n"], "frame 9: failed"),
        (["nn"], "frame 2: flagged"),
        (["#12\n"], "frame 12: waiting"),
        (["#13\n"], "The job has no frame 13."),
        (["#x\n"], "The job has no frame x."),
    ],
)
def test_keys_select_a_frame(typed, expected):
    assert expected in farm().press(TAB, ENTER, *typed).text


def frame_map(frames, done="", failed=""):
    return FrameMap(JobDetail(job("film", frames=frames), done, failed, ()))


def test_a_long_job_fits_its_rows_and_hides_no_failed_or_waiting_frame():
    *rows, legend = frame_map("1-100000", "1-49999,50001-77776,77778-100000", "77777").draw(1, (), 80, 5)
    cells = "".join(row.plain for row in rows)
    assert (len(rows), cells.count("✗"), cells.count("·")) == (5, 1, 1)
    assert "(334 per cell)" in legend.plain


def test_the_map_has_a_cell_for_each_frame_of_any_frame_set():
    (row, _) = frame_map("-4-4x2,10-12", done="-4-4x4,11", failed="10,12").draw(0, (2, 99), 80, 5)
    assert row.plain == " -4  ■·■▸■✗■✗"


def test_a_job_that_is_deleted_while_it_is_open_says_so_and_takes_no_keys():
    view = farm().press(TAB, ENTER)
    view.answers.clear()
    assert "There is no /v1/jobs/" in view.update(jobs=()).text
    assert view.press("p").sent == []


@pytest.mark.parametrize("opened", ["", ENTER], ids=["from the list", "from the job"])
def test_a_log_opens_at_the_end_of_the_first_failed_frame(opened):
    view = farm().press(TAB, opened, "l")
    assert "Log of frame 5" in view.lines[1]
    assert view.lines[-3:-1] == [" Error: no wood.png", " Frame 5 failed on grace: it crashed"]
    assert "Attempt 1 of 2 ─ ada" in view.press("home").lines[2]
    assert "Frame 6 has no attempt yet." in view.press("right").text


def test_a_log_can_be_filtered():
    assert farm().press(TAB, "l/object 42").text.count("Loading") == 1


def test_a_log_follows_new_lines_only_while_it_is_at_its_end():
    view = farm().press(TAB, "l")
    path = next(path for path in view.answers if path.endswith("/5/log"))

    def after(more):
        view.answers[path] = FrameLog((LoggedAttempt("grace", True, 0.0, None, LOG + more),))
        return view.update().text

    assert "first" in after("first\n" * 9)
    view.press("up")
    assert "second" not in after("first\n" * 9 + "second\n" * 9)


def test_the_log_of_a_machine_is_that_of_its_frame():
    assert "Sample 3 Frame 7 is running on grace." in farm().press("/grace", ENTER, "l").text


def test_a_machine_shows_its_cards_memory_disk_route_and_last_errors():
    view = farm().press("/grace", ENTER, ENTER)
    for words in (
        "cards RTX 4090",
        "memory 64.0 GB",
        "disk Only 2 GB free. grace suggests (its own text, read it before you run anything): Free 3 GB.",
        "through the relay ada",
    ):
        assert words in view.text
    assert CAUSE in view.text and "is online" not in view.text
    view.size = 80, 60
    assert "works for any job" in view.text and "features" not in view.text
    assert "not in the farm" in view.update(nodes=()).text


def test_a_dead_machine_is_not_asked_for_its_disks():
    view = farm().press("j", ENTER)
    assert "disk unknown while it does not answer" in view.text
    assert view.state.screen.polls(view.state.farm) == ()


def test_the_sites_show_their_tree_their_relays_the_rates_and_the_dead():
    assert list(filter(None, farm().press("S").lines[2:-1])) == [
        " paris  relays ada",
        "   paris/floor2  1 machine  ·  this site",
        "     ● ada here  relay             reached through ada",
        " berlin  10 machines  ·  41 ms away  ·  1.5 MB/s with this machine",
        "   ● grace       relay, 2.1 MB/s   reached through ada",
        *(f"   ● spare{number}      not a relay       reached through ada" for number in range(4)),
        "     and 5 more machines; / finds them",
        " home  1 machine  ·  out of reach",
        "   ✗ film                          dead, last seen 0 s ago",
        " Traffic that this node relays",
        "   berlin and home  3 streams, 12.3 MB",
        " Links in this machine's mesh.toml",
        "   berlin.example.com:443  at most 20 Mbit/s",
    ]


def without_grace(view, state):
    """The node lists only the living machines of a site."""
    sites = view.answers["/v1/sites"]
    paris, berlin = sites.sites
    view.answers["/v1/sites"] = replace(sites, sites=(paris, replace(berlin, nodes=berlin.nodes[1:])))
    nodes = view.status.nodes
    return view.update(
        nodes=tuple(replace(node, state=state) if node.name == "grace" else node for node in nodes)
    )


def test_a_dead_machine_that_the_view_has_seen_as_a_relay_says_so():
    view = without_grace(farm().press("S", ESCAPE), NodeState.DEAD).press("S")
    assert "✗ grace was a relay dead, last seen" in view.text
    assert "berlin 10 machines" in view.text


@pytest.mark.parametrize(("state", "is_shown"), [(NodeState.LEFT, False), (NodeState.DEAD, True)])
def test_a_selected_machine_takes_orders_only_while_the_sites_show_it(state, is_shown):
    view = without_grace(farm().press("S/grace", ENTER), state)
    assert ("grace" in view.selected) == bool(view.press("d").sent) == is_shown


def test_a_machine_can_be_found_and_opened_among_the_sites():
    view = farm().press("S/spare8", ENTER, ENTER)
    assert view.lines[1].startswith("─ spare8")
    assert "spare8" in view.press(ESCAPE).selected


def test_events_are_shown_in_full_and_can_be_filtered():
    view = farm().press("E")
    assert CAUSE in view.text and "film is online" in view.text
    assert "is online" not in view.press("/texture").text


SCREENS = [[TAB], [TAB, ENTER], [TAB, "l"], ["j", ENTER], ["S"], ["E"], [TAB, "c"]]


@pytest.mark.parametrize("typed", SCREENS)
def test_names_and_logs_stay_text(typed):
    name = "[red]:cat:\x1b[2J\n\t\u202e卡车"
    view = farm(120, 200, name=name, text=name).press(*typed)
    assert "[red]:cat:" in view.text and "卡车" in view.text
    assert all(line.isprintable() for line in view.lines)


def test_columns_are_aligned_in_any_script():
    view = View(jobs=(job("卡车卡车"), job("u\u0308ber"), job("卡" * 60, state=JobState.RUNNING)))
    assert len({cell_len(line.partition("running")[0]) for line in view.lines if "running" in line}) == 1


@given(st.text("ab 卡\t\n\xa0\u3000\u200b", max_size=60), st.integers(2, 20))
@example("ab \u3000", 2)
@example("ab \u200b", 2)
def test_wrapping_loses_nothing_and_fits(text, width):
    lines = wrap(text, width)
    assert re.findall("[ab卡]", "".join(lines)) == re.findall("[ab卡]", text)
    assert max(map(cell_len, lines)) <= width


KEYS = sorted({key for binding in ALL_BINDINGS for key in binding.keys} | {"y", "5", "\b", "卡"})
SIZES = st.tuples(st.integers(1, 220), st.integers(1, 60))


@settings(max_examples=examples(200), deadline=None)
@given(st.sampled_from(SCREENS), st.lists(st.sampled_from([*KEYS, None]) | SIZES, max_size=12))
def test_any_keys_at_any_size_fill_the_terminal_exactly(start, steps):
    view = farm(name="卡车" * 30).press(*start)
    for step in steps:
        if step is None:
            view.update(jobs=(), nodes=view.status.nodes[:1])
        elif isinstance(step, tuple):
            view.size = step
        else:
            view.press(step)
        lines, (width, height) = view.lines, view.size
        assert len(lines) == height and max(map(cell_len, lines)) <= width
