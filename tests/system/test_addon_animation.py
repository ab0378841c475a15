"""The add-on's animations, whose frames commands write: the newest has its output to itself, and outlasts its node."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

import pytest

from mesh.addon.render_mesh.animation import Animation
from mesh.addon.render_mesh.claims import Claim
from mesh.addon.render_mesh.farm import Farm
from tests.addon.test_addon import ended, farm, scribble
from tests.integration.test_commands import mesh_command

__all__ = ["farm"]


def until(wanted: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not wanted():
        assert time.monotonic() < deadline
        time.sleep(0.01)


@pytest.mark.parametrize(
    ("output", "frames", "lost"),
    [("a.#", range(9, 20), True), ("a.#", range(2, 20, 2), False), ("b.#", range(1, 10), False)],
)
def test_a_claim_is_lost_to_a_newer_one_of_any_of_its_files(
    tmp_path: Path, output: str, frames: range, lost: bool
) -> None:
    older, newer = Claim(str(tmp_path), "a.#", range(1, 10, 2)), Claim(str(tmp_path), output, frames)
    assert (older.is_lost, newer.is_lost) == (lost, False)
    older.release()
    newer.release()


def test_the_newest_animation_is_written_whatever_was_before_it(tmp_path: Path, farm: Farm) -> None:
    output, claims = str(tmp_path / "out" / "a.#"), str(tmp_path / "claims")
    writing = ["--output", output, "--overwrite"]

    def press(text: str, *more: str) -> Animation:
        words = [*scribble(tmp_path / f"{text}.txt", text), "--frames", "1-2", *more]
        animation = Animation(farm, text, words, writing, Claim(claims, output, range(1, 3)))
        animation.begin()
        return animation

    # Given a command whose Blender was closed before there was a job,
    farm.start_node()
    claim = Claim(claims, output, range(1, 3))
    words = [*scribble(tmp_path / "red.txt", "red"), "--frames", "1-2", "--tags", "later", *writing]
    left = farm.installation.start(["submit", *words, "--json"], stdout=claim.file)
    claim.release()
    # when the button is pressed, and once more while that job waits,
    blue = press("blue", "--tags", "later")
    until(lambda: blue.job)
    left.wait(5)
    green = press("green", "--tags", "later")
    # and the node is killed and started again before that is rendered,
    until(lambda: "later" in green.stage)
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
    assert states == {"red": "cancelled", "blue": "cancelled", "green": "done"}
    assert green.notes == ["an earlier job was still writing to the same files and has been cancelled"]
    assert [file.read_text()[:5] for file in (tmp_path / "out").iterdir()] == ["green"] * 2
