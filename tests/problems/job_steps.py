"""What the cases about jobs do to a farm."""

from __future__ import annotations

import random
import time
import zlib
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from mesh.api.bodies.core import SceneFile, SubmitRequest
from mesh.api.terms import JobTerms
from mesh.engines.options import pack
from mesh.engines.sleep import Options
from mesh.model.problems.problem import Problem
from mesh.model.status import JobStatus
from mesh.model.traits import Picture
from mesh.sched.sync.dissemination import Dissemination
from tests.problems.lab import Lab, until
from tests.problems.machine_steps import during, restart
from tests.support.one_process.disks import small_disks
from tests.week import painter
from tests.week.model import DESK

SLEEP_PICTURE = Picture(16, 16, 16, files=("*.0.txt",))
LARGE_FRAME = 100_000
_PNG_END = 12
_MEASURING_SECONDS = 2.5
"""A node has measured its free space after this long."""


def status_of(lab: Lab, job: str, on: str = DESK) -> JobStatus:
    return lab.client(on).job(job).status


def wait_until_copied(lab: Lab, job: str, on: str = DESK) -> None:
    until(lambda: status_of(lab, job, on).durable, lab.client(on).jobs)


def submit_sleeping(lab: Lab, name: str, **fields) -> str:
    """Submit a paused job of the engine that sleeps, with any fields of a request. Only Blender would plan some of them."""
    client = lab.client()
    file = lab.farm.new_folder("local") / "scene"
    file.write_text(str(file))
    scene = SceneFile("scene", client.put_blob(file, "scene").blob, file.stat().st_size)
    request = SubmitRequest(
        name, "ada", (scene,), "scene", (1, 2), SLEEP_PICTURE, "sleep", "sleep-2", pack(Options())
    )
    job = client.submit(replace(request, terms=JobTerms(paused=True), **fields)).job.hex()
    wait_until_copied(lab, job)
    return job


def find_problem(lab: Lab, subject: str | None, kind: str, on: str = DESK) -> Problem | None:
    """Without the ID of a subject, any will do."""
    of_kind = (found for found in lab.client(on).problems() if found.kind == kind)
    return next((found for found in of_kind if subject in (None, found.subject.id)), None)


def wait_for_problem(lab: Lab, subject: str | None, kind: str, on: str = DESK) -> Problem:
    return until(lambda: find_problem(lab, subject, kind, on), lab.client(on).problems)


def for_good(lab: Lab, change) -> Callable[[], None]:
    """Apply a change that `Lab.reset` would not undo, and return the function that ends it."""
    lab.is_spent = True
    return during(lab, change)


def reconfigure(lab: Lab, machine: str, *replacements: tuple[str, str]) -> None:
    """Restart a machine after replacing texts in its mesh.toml."""
    file = lab.farm.nodes[machine].home / "mesh.toml"
    settings = file.read_text()
    for old, new in replacements:
        assert old in settings
        settings = settings.replace(old, new)
    file.write_text(settings)
    lab.is_spent = True
    restart(lab, machine)
    lab.farm.wait_for_renderer()


def let_desk_render(lab: Lab) -> None:
    reconfigure(lab, DESK, ("slots = 0", "slots = 1"))


def shrink_disks(lab: Lab, **frames: int) -> Callable[[], None]:
    """Make frames large, and give machines disks for so many of them. Returns the function that frees the disks."""
    png_of = painter.png_of

    def padded(values) -> bytes:
        png, chunk = png_of(values), b"paDd" + random.Random(str(values)).randbytes(LARGE_FRAME)
        padding = LARGE_FRAME.to_bytes(4) + chunk + zlib.crc32(chunk).to_bytes(4)
        return png[:-_PNG_END] + padding + png[-_PNG_END:]

    sizes: dict[Path, int] = {
        lab.farm.nodes[machine].home: count * LARGE_FRAME + LARGE_FRAME // 10
        for machine, count in frames.items()
    }
    for_good(lab, patch.object(painter, "png_of", padded))
    for_good(lab, small_disks(sizes))
    time.sleep(_MEASURING_SECONDS)
    return sizes.clear


def lose_offers(lab: Lab, name: str) -> Callable[[], None]:
    """No other machine hears of the job with this name, until the returned function is called."""
    on_offer = Dissemination.on_offer

    def unless_lost(dissemination, sender, offer):
        return None if offer.manifest.name == name else on_offer(dissemination, sender, offer)

    return for_good(lab, patch.object(Dissemination, "on_offer", unless_lost))
