"""The screens of shots."""

import time
from dataclasses import replace

import pytest

from mesh.api.bodies.shots import ShotList
from mesh.model.shots import ShotState, ShotStatus, VersionStatus
from tests.ui.status.views import ENTER, ESCAPE, View

LISTED, CHECKED = "/v1/shots", "/v1/shots/checked"
FIRST = VersionStatus(1, "", 1000, "1-8", "", ("aa" * 16,))
SECOND = VersionStatus(2, "lib/props.blend changed", 2000, "9-12", "", ("bb" * 16,))
NOW = 1_800_000_000.0


class Answers(dict):
    """Counts the comparisons."""

    comparisons = 0

    def __getitem__(self, path):
        self.comparisons += path == CHECKED
        return super().__getitem__(path)


@pytest.fixture(autouse=True)
def stopped_clock(monkeypatch):
    monkeypatch.setattr(time, "time", lambda: NOW)


def shot(name, state=ShotState.UNCHECKED, **changes):
    fields = {"version": 2, "versions": (FIRST, SECOND), "destination": f"/out/{name}.####", **changes}
    return ShotStatus(name, name, "1-12", state, **fields)


def compared(name, state=ShotState.UP_TO_DATE, age=5, **changes):
    return shot(name, state, checked_ms=round(1000 * (NOW - age)), **changes)


def view_of(*checked):
    listed = (replace(one, state=ShotState.UNCHECKED, reason="", checked_ms=0) for one in checked)
    return View(answers=Answers({LISTED: ShotList(tuple(listed)), CHECKED: ShotList(checked)}))


def test_shots_are_compared_only_when_a_key_asks_for_it():
    view = view_of(compared("sh010"), compared("sh020", ShotState.STALE, reason="the camera changed"))
    assert view.update().answers.comparisons == 0

    view.press("F", "down", ENTER, ESCAPE).update()

    assert view.answers.comparisons == 1
    assert "compared 5 s ago" in view.lines[1]
    assert "sh010 1-12 2 up to date sh020 1-12 2 stale the camera changed 1 up to date, 1 stale." in view.text
    assert view.press("C").answers.comparisons == 2


@pytest.mark.parametrize(
    ("found", "now", "row"),
    [
        (compared("a", age=601), shot("a"), "unchecked it was up to date"),
        (compared("a", versions=(FIRST,)), shot("a"), "unchecked"),
        (compared("a"), shot("a", ShotState.RENDERING, seconds_left=95), "rendering 1:35"),
        (compared("a", ShotState.RENDERING), shot("a"), "unchecked"),
        (compared("a", ShotState.STALE), shot("a", ShotState.RENDERING), "stale"),
        (compared("a"), shot("a", versions=(replace(FIRST, jobs=()), SECOND)), "up to date"),
    ],
    ids=["old", "a new job", "rerendered", "finished", "renders an old scene", "a job has expired"],
)
def test_a_comparison_holds_until_the_shot_changes_or_it_is_old(found, now, row):
    view = view_of(found).press("F")
    view.answers[LISTED] = ShotList((now,))
    assert f"a 1-12 2 {row}" in view.update().text


def test_a_shot_opens_with_its_whole_reason_and_its_versions():
    reason = "material Wood in " + "a/long/path/" * 8 + " changed"
    view = view_of(compared("sh010"), compared("sh020", ShotState.STALE, reason=reason, details=("A note.",)))

    view.press("F", "/stale", ENTER, ENTER)

    assert reason.replace(" ", "") in view.text.replace(" ", "")
    assert "A note." in view.text
    assert view.text.index("9-12 bbbb-bbbb lib/props.blend changed") < view.text.index("1-8 aaaa-aaaa")


def test_a_long_film_scrolls_and_keeps_its_columns_at_80_by_24():
    shots = [compared(f"sequence_04_shot_{at:04}_lighting\x1b[2J", reason="why " * 40) for at in range(200)]
    view = view_of(*shots).press("F", "end")

    assert all(part in view.selected for part in ("0199", "1-12", "up to date", "why why"))
    assert "200 up to date." in view.text
    assert max(map(len, view.lines)) < 80
    assert "\x1b" not in view.text


def test_a_machine_without_shots_names_those_that_have_submitted_jobs():
    none = ShotList((), ("desk",))
    assert "submitted on desk" in View(answers={LISTED: none, CHECKED: none}).press("F").text


def test_a_node_that_cannot_list_shots_says_why():
    assert "There is no /v1/shots." in View().press("F").text
