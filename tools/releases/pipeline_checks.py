"""Checks that everything in `pipeline.py` still works on a farm that has started from its record.

`folders.py` runs them with the release itself before it accepts a record. They apply to every later release too.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any

from PIL import Image

from tools.releases.comparison import broken_promises
from tools.releases.farm import NODES, digests, wait
from tools.releases.pipeline import CONTESTED
from tools.releases.studio import FOLDER

_LASTING = (
    *("kind", "part_of", "successor", "mix_builds", "builds", "frames_reused"),
    *("scout", "frame_timeout", "max_nodes", "start_ms", "destination"),
)
"""The fields of a job that no check changes."""


@dataclass(frozen=True, slots=True)
class OpenedFarm:
    facts: dict[str, Any]
    """The content of `farm.json`."""
    mesh: Callable[..., str]
    """Takes a node's name and a command's arguments, and returns the output. It raises if the command fails."""
    worker: Callable[[str], AbstractContextManager[object]]
    """Runs a new node that joins with this invite code."""

    def run(self, line: str, node: str = NODES[0]) -> str:
        return self.mesh(node, *line.split())

    def ask(self, line: str, node: str = NODES[0]) -> Any:
        return json.loads(self.run(f"{line} --json", node))

    def job(self, name: str) -> Any:
        return self.ask(f"show {name}")["status"]

    def wait_for_delivery(self, name: str, state: str = "delivered") -> None:
        wait(f"{name} to be {state}", lambda: self.job(name)["delivery"] == state)

    def collects_as_recorded(self, name: str) -> bool:
        self.run(f"collect {name} -o {FOLDER}/again/{name}", NODES[1])
        return bool(digests(FOLDER / "again" / name) == self.facts["pipeline"]["written"][name])


Check = Callable[[OpenedFarm], None]
CHECKS: list[Check] = []


def _check(function: Check) -> Check:
    CHECKS.append(function)
    return function


@_check
def jobs_keep_their_controls_builds_and_relations(farm: OpenedFarm) -> None:
    then = {
        job["job"]: {key: job[key] for key in _LASTING} for job in farm.facts["jobs"] if job["name"] != "late"
    }
    now = {job["job"]: job for job in farm.ask("jobs")}

    unused = [key for key in _LASTING if not any(job[key] for job in then.values())]
    assert not unused, unused
    broken = list(broken_promises(then, now))
    assert not broken, broken
    assert farm.job("comp")["outdated"]


@_check
def an_older_job_writes_only_the_files_that_it_still_owns(farm: OpenedFarm) -> None:
    for name, folder in CONTESTED.items():
        (FOLDER / folder / "a.1.png").unlink()  # so that only the claim protects the name

        farm.run(f"resume {name}-old")

        wait("its own frame", (FOLDER / folder / "a.2.png").exists)
        farm.wait_for_delivery(f"{name}-old", "replaced")
        assert not (FOLDER / folder / "a.1.png").exists()


@_check
def a_scouted_job_waits_for_its_review_and_is_then_published(farm: OpenedFarm) -> None:
    job, published = farm.job("scouted"), FOLDER / "published.txt"
    assert (job["state"], job["frames_done"], job["scouting"]["finished"]) == ("paused", 1, True), job

    farm.run("resume scouted")

    farm.wait_for_delivery("scouted")
    wait("the delivery command", lambda: "scouted" in published.read_text())
    assert published.read_text().split().count("comp") == 1


@_check
def an_archive_keeps_its_controls(farm: OpenedFarm) -> None:
    farm.run(f"submit {FOLDER}/plate.zip --name unpacked --paused --detach")

    job = farm.job("unpacked")
    assert (job["frame_timeout"], job["max_nodes"]) == (3600, 1), job


@_check
def a_movie_and_a_package_follow_their_shot_with_their_subtitles(farm: OpenedFarm) -> None:
    movie, package = FOLDER / "shot.mkv", FOLDER / "shot_imf"
    farm.run(f"verify {package}")
    before = {file.name for file in package.iterdir()}
    movie.unlink()

    farm.run("rerender shot --frames 1")

    wait("the new movie", movie.exists)
    farm.wait_for_delivery("shot_imf")
    assert b"Hallo" in movie.read_bytes()
    assert b"A_AAC" in movie.read_bytes()
    tracks = [file for file in package.glob("*.mxf") if file.name not in before]
    assert len(tracks) == 3, tracks
    assert any(b"Hallo" in track.read_bytes() for track in tracks)


@_check
def a_job_that_waited_for_its_scene_gets_its_movie(farm: OpenedFarm) -> None:
    assert farm.job("late")["state"] == "waiting"

    shutil.copy2(FOLDER / "triangle.gltf", FOLDER / "late.gltf")

    wait("the movie", (FOLDER / "late.mp4").exists)


@_check
def reused_frames_have_the_same_bytes(farm: OpenedFarm) -> None:
    assert farm.collects_as_recorded("hold")


@_check
def a_job_keeps_its_add_on(farm: OpenedFarm) -> None:
    """It goes through an archive, which takes whichever build of Blender the farm has now."""
    farm.run(f"archive tinted {FOLDER}/tinted.zip")
    farm.run(f"submit {FOLDER}/tinted.zip --name red --allow-scripts -o {FOLDER}/red/#")

    with Image.open(FOLDER / "red/1.png") as image:
        red, green = image.convert("RGB").tobytes()[:2]
    assert red > 2 * green, (red, green)


@_check
def a_pool_keeps_its_frames_and_admits_a_worker(farm: OpenedFarm) -> None:
    assert farm.collects_as_recorded("pooled")
    assert [pool["name"] for pool in farm.ask("pools")] == ["campus"]

    with farm.worker(farm.facts["pipeline"]["pool_invite"]):
        wait("the worker", lambda: farm.ask("pools")[0]["workers"] == 1)


@_check
def the_choices_of_a_machines_owner_still_hold(farm: OpenedFarm) -> None:
    assert farm.ask("web sharing", NODES[1])["enabled"]
    assert [one["name"] for one in farm.ask("machine list", NODES[2]) if one["auto_install"]] == [NODES[2]]
