"""The parts of the live viewport and of progressive stills that need no Blender."""

from __future__ import annotations

import json
import queue
import struct
import threading
from types import SimpleNamespace

import numpy as np
import pytest

from mesh.addon.render_mesh.live.link import Link
from mesh.addon.render_mesh.live.status import status_line
from mesh.addon.render_mesh.live.view import live_view
from mesh.addon.render_mesh.node import Refused
from mesh.addon.render_mesh.stills import limits_to_continue, stage_words
from mesh.api.convert import from_json, to_json
from mesh.model.live_status import MAX_VIEW_PIXELS, LiveState, LiveStatus
from mesh.model.live_view import LiveView, Projection
from tests.support.real_nodes import PATIENCE

IDENTITY = np.eye(4).tolist()
LOCATION, ENERGY = ("objects", "Cube", "", "location"), ("lights", "Light", "", "energy")


def status(state=LiveState.RENDERING, **fields):
    return to_json(LiveStatus("a", "shot", "ada", True, state, **fields))


@pytest.mark.parametrize(
    ("projection", "kind", "clip"),
    [
        (
            [[0.5, 0, 0.5, 0], [0, 1, -2, 0], [0, 0, -11 / 9, -20 / 9], [0, 0, -1, 0]],
            Projection.PERSPECTIVE,
            (1, 10),
        ),
        ([[0.5, 0, 0, -0.5], [0, 1, 0, 2], [0, 0, -0.2, 0], [0, 0, 0, 1]], Projection.ORTHOGRAPHIC, (-5, 5)),
    ],
)
def test_an_off_centre_projection_becomes_its_window(projection, kind, clip):
    """Both matrices show x from -1 to 3, and y from -3 to -1."""
    view = from_json(LiveView, live_view((200, 100), IDENTITY, projection, 10))

    assert view.projection is kind
    assert (view.half_width, view.half_height, view.shift_x, view.shift_y) == (2, 1, 1, -2)
    assert (view.clip_start, view.clip_end) == pytest.approx(clip)


def test_a_huge_viewport_is_rendered_at_the_largest_size_that_nodes_accept():
    view = live_view((7680, 4320), IDENTITY, IDENTITY, 10)

    assert 0.99 * MAX_VIEW_PIXELS < view["width"] * view["height"] <= MAX_VIEW_PIXELS


@pytest.mark.parametrize(
    ("session", "is_current", "text"),
    [
        (None, False, "Updating: waiting for the farm"),
        (status(LiveState.LOADING), True, "Updating: the machines are opening the scene"),
        (status(LiveState.DONE, samples=8, machines=("ada",)), False, "Updating · 1 machine"),
        (status(samples=3, total=8, machines=("ada", "grace")), True, "Sample 3 of 8 · 2 machines"),
        (status(LiveState.RESTING, samples=8), True, "Done, 8 samples"),
        (status(LiveState.FAILED, message="It failed on ada: --name."), True, "It failed on ada: --name."),
    ],
)
def test_the_status_line_never_calls_an_outdated_picture_done(session, is_current, text):
    assert status_line(session, is_current).text == text


class FakeFarm:
    """The node and the `mesh` program. Each request waits until the test answers it."""

    def __init__(self):
        self.node = self.installation = self
        self.requests = {kind: queue.SimpleQueue() for kind in ("run", "post", "read")}
        self._is_over = threading.Event()
        self._answers = []

    def _ask(self, kind, request):
        answer = queue.SimpleQueue()
        self._answers.append(answer)
        if self._is_over.is_set():
            answer.put(Refused("", "UnknownSession"))
        self.requests[kind].put(SimpleNamespace(asked=request, answer=answer.put))
        if isinstance(given := answer.get(timeout=PATIENCE), Exception):
            raise given
        return given

    def run(self, words, hear, _note, _wanted):
        hear({"event": "opened", "session": "a", "epoch": self._ask("run", words)})

    def post(self, path, body=None):
        return {"epoch": self._ask("post", body or path)}

    def read(self, _path, **query):
        return self._ask("read", query)

    def next(self, kind):
        return self.requests[kind].get(timeout=PATIENCE)

    def deliver(self, *answers):
        """Answer picture polls, and return once the link has taken the last answer in."""
        for picture, session in answers:
            header = json.dumps({"picture": picture, "status": session}).encode()
            self.next("read").answer(struct.pack("<I", len(header)) + header + bytes(16))
        self.requests["read"].put(self.next("read"))

    def end(self):
        self._is_over.set()
        for answer in self._answers:
            answer.put(Refused("", "UnknownSession"))


@pytest.fixture
def farm():
    farm = FakeFarm()
    yield farm
    farm.end()


@pytest.fixture
def link(farm, tmp_path):
    """A link whose first change is on its way to the node."""
    (tmp_path / "copies").mkdir()
    link = Link(farm, tmp_path / "copies")
    link.set_view("first", 8, False)
    link.send_scene(["shot.blend"], {})
    farm.next("run").answer(1)
    yield link
    link.close()


def picture(epoch):
    return {"serial": epoch, "epoch": epoch, "width": 1, "height": 1}, status(epoch=epoch)


def values(change):
    return [(delta["field"], *delta["value"]) for delta in change.get("deltas", ())]


def test_only_the_newest_view_values_and_picture_are_kept_while_the_node_is_busy(farm, link):
    first = farm.next("post")
    for step in range(3):
        link.set_view(step, 8, False)
        link.add_deltas({ENERGY: (step,), LOCATION: (step,)})
    link.add_deltas({ENERGY: (9,)})
    first.answer(2)

    second = farm.next("post")
    assert (second.asked["view"], values(second.asked)) == (2, [("location", 2), ("energy", 9)])
    farm.deliver(picture(1), picture(2))
    assert (link.picture.epoch, link.is_current) == (2, False)
    second.answer(3)
    link.session_to_replace()
    assert not link.is_current
    farm.deliver(picture(3))
    assert link.is_current


def test_deltas_wait_for_a_new_scene_and_views_do_not(farm, link):
    farm.next("post").answer(2)
    link.send_scene(["shot.blend"], {})
    upload = farm.next("run")
    link.add_deltas({ENERGY: (5,)})
    link.set_view("second", 8, False)

    change = farm.next("post")
    assert (change.asked["view"], values(change.asked)) == ("second", [])
    assert upload.asked[:4] == ["live", "shot.blend", "--session", "a"]
    change.answer(3)
    upload.answer(4)
    assert values(farm.next("post").asked) == [("energy", 5)]


def test_a_refused_delta_asks_for_one_saved_copy_and_is_then_reported(farm, link):
    farm.next("post").answer(2)
    link.add_deltas({ENERGY: (5,)})
    farm.next("post").answer(3)
    farm.deliver((None, status(epoch=3, refused=("No.",))))
    assert (link.needs_scene, link.trouble) == (True, "")

    link.send_scene(["shot.blend"], {ENERGY: (5,)})
    farm.next("run").answer(4)
    farm.next("post").answer(5)
    farm.deliver((None, status(epoch=5, refused=("No.",))))
    assert (link.needs_scene, link.trouble) == (False, "No.")


def test_a_change_by_another_program_is_never_current_and_is_undone(farm, link):
    farm.next("post").answer(2)
    link.session_to_replace()
    farm.deliver(picture(2))
    assert link.is_current

    farm.deliver(picture(3))

    assert (link.is_current, link.needs_scene) == (False, True)
    assert farm.next("post").asked["view"] == "first"


def test_a_session_that_has_expired_is_opened_again(farm, link):
    farm.next("post").answer(Refused("", "UnknownSession"))
    assert link.session_to_replace() == ""
    assert link.needs_scene

    link.send_scene(["shot.blend"], {})
    upload = farm.next("run")
    upload.answer(1)
    assert "--session" not in upload.asked
    assert farm.next("post").asked["view"] == "first"


def test_closing_during_the_first_upload_ends_the_session_and_removes_the_copy(farm, tmp_path):
    folder = tmp_path / "copies"
    folder.mkdir()
    (folder / "shot.blend").touch()
    link = Link(farm, folder)
    link.send_scene(["shot.blend"], {})
    upload = farm.next("run")

    link.close()
    upload.answer(1)

    assert farm.next("post").asked == "/v1/live/a/close"
    assert not folder.exists()


STILL = {
    "stage": "sampling",
    "samples": 128,
    "total": 4096,
    "noise": 0.0123,
    "stopped_by": "",
    "shares": [
        {"name": "ada", "samples": 32},
        {"name": "eve", "samples": 0},
        {"name": "grace", "samples": 96},
    ],
}


def test_a_progressive_still_shows_its_samples_noise_and_shares():
    job = {"state": "running", "eta_seconds": 40, "progressive": STILL}
    stopped = job | {"progressive": STILL | {"stage": "finishing", "stopped_by": "time"}}

    assert stage_words(job) == "128 of 4096 samples, noise 0.012, 40 s left · grace 75 %, ada 25 %"
    assert stage_words(stopped) == "128 of 4096 samples, noise 0.012, time limit reached · finishing"


def test_a_still_is_continued_without_the_noise_level_that_it_has_reached():
    assert limits_to_continue(STILL, 60, 0.02) == {"time_limit": 60, "noise_limit": 0}
    assert limits_to_continue(STILL, 0, 0.01) == {"time_limit": 0, "noise_limit": 0.01}
