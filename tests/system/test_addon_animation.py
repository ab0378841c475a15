"""The add-on's animations: the newest has its output to itself, and outlasts its node."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

from mesh.addon.render_mesh.animation import Animation
from mesh.addon.render_mesh.farm import Farm
from tests.addon.test_addon import ended, farm, scribble
from tests.integration.test_commands import mesh_command

__all__ = ["farm"]


def until(wanted: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not wanted():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_the_newest_animation_is_written_whatever_was_before_it(tmp_path: Path, farm: Farm) -> None:
    options = ["--frames", "1-2", "--tags", "later", "--output", str(tmp_path / "out" / "a.#"), "--overwrite"]

    def press(text: str, *earlier: Animation) -> Animation:
        return Animation(
            farm, text, [*scribble(tmp_path / f"{text}.txt", text), *options], earlier=earlier
        ).begin()

    # Given a job whose Blender was closed,
    farm.start_node()
    red = mesh_command(
        tmp_path / "home", "submit", *scribble(tmp_path / "red.txt", "red"), *options, "--deliver"
    )
    assert red.returncode == 0, red.stderr
    # when the button is pressed twice in a row,
    blue = press("blue")
    green = press("green", blue)
    # and the node is killed and started again before that is rendered,
    until(lambda: "later" in green.stage)
    other = [*scribble(tmp_path / "other.txt", "other"), "--tags", "later", "--detach"]
    assert mesh_command(tmp_path / "home", "submit", *other).returncode == 0  # all before it is on disk now
    assert farm.started is not None
    farm.started.kill()
    farm.started.wait()
    until(lambda: green.is_over or ("runs on this machine again" in green.stage and farm.status is None))
    assert (green.trouble, farm.has_run) == ("", True)
    farm.start_node()
    assert mesh_command(tmp_path / "home", "edit", green.job, "--tags", "").returncode == 0
    # then the older ones are cancelled, which is said, and the frames are the newest.
    assert (ended(blue).trouble, ended(green).trouble) == ("", "")
    states = {job["name"]: job["state"] for job in farm.node.get("/v1/jobs")["jobs"]}
    assert states == {"red": "cancelled", "blue": "cancelled", "green": "done", "other": "waiting"}
    assert green.notes == ["an earlier job was still writing to the same files and has been cancelled"]
    assert [file.read_text()[:5] for file in (tmp_path / "out").iterdir()] == ["green"] * 2
