"""The files of File Output nodes have names that the scene chooses, so `shot_v1` and `shot_v2` write the same ones."""

from __future__ import annotations

import random
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from mesh.api.bodies.core import ResultPage
from mesh.engines.contract import File
from mesh.engines.output.writer_files import write_files
from mesh.engines.payloads.finished import pack
from mesh.jobs.results.ownership import Owners
from mesh.model.ids import Digest, JobId
from mesh.sched.events import EditJobRegister, RerenderFrames
from mesh.wire.jobs import EditName
from tests.support.desk import Desk
from tests.support.statuses import job_status
from tests.week.painter import png_of, values_in_png


class PassDesk(Desk):
    """Each job has one frame with one extra file. Both show the number of the render."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, writers=SimpleNamespace(write=write_files))
        self.mask = self.out / "passes" / "mask1.png"
        self.renders = 0

    def results(self, text: str, after: int) -> ResultPage:
        page = super().results(text, after)
        entries = tuple(
            replace(one, size=sum(map(len, self.get_blob(one.pixels, text, 0)))) for one in page.entries
        )
        return replace(page, entries=entries, picture=replace(page.picture, files=("*.png",)))

    def get_blob(self, blob: Digest, _job: str, _seconds: float) -> Iterator[bytes]:
        return pack([File(name, png_of([blob[0]] * 5)) for name in ("*.png", "passes/mask1.png")])

    def shot(self, name: str, **changes: object) -> JobId:
        return self.submit(1, self.destination(output=str(self.out / f"{name}.#.png"), **changes), name)

    def overwritten(self, job: JobId) -> str:
        return self.deliveries.describe(job_status(job=job.hex())).overwritten

    def finish(self) -> int:
        self.renders += 1
        self.bench.wait(5.0)
        self.render(bytes([self.renders]))
        self.wait()
        return self.renders


def shown(file: Path) -> int:
    return values_in_png(file.read_bytes())[0]


@pytest.mark.parametrize("seed", range(4))
def test_an_extra_file_is_from_the_latest_request_whatever_is_done_to_older_ones(
    tmp_path: Path, seed: int
) -> None:
    desk, chance = PassDesk(tmp_path), random.Random(seed)
    jobs, latest, expected = {}, "", 0
    for _ in range(14):
        name = chance.choice(("v1", "v2", "v3"))
        step = chance.choice(("submit", "rerender", "resubmit", "restore")) if name in jobs else "submit"
        frame = desk.out / f"{name}.1.png"
        if step == "submit":
            jobs[name], latest = desk.shot(name, overwrite=True), name
        elif step == "rerender":
            desk.bench.tell(RerenderFrames(jobs[name], "1"))
        elif step == "resubmit":
            old, jobs[name] = jobs[name], desk.submit(1, None, name)
            desk.call(desk.deliveries.inherit, jobs[name], old)
            desk.bench.tell(EditJobRegister(old, EditName.SUCCESSOR, words=(jobs[name].hex(),)))
        if step == "restore":
            render = shown(frame)
            frame.unlink()
            desk.call(
                desk.deliveries.deliver, jobs[name], desk.destination(output=str(desk.out / f"{name}.#.png"))
            )
            desk.wait()
        else:
            render = desk.finish()
        expected = render if name == latest else expected
        assert (shown(frame), shown(desk.mask)) == (render, expected), f"after {step} of {name}"
        assert [one for one, job in jobs.items() if not desk.overwritten(job)] == [latest]


def test_an_older_job_takes_its_extra_files_back_on_request(tmp_path: Path) -> None:
    desk, jobs = PassDesk(tmp_path), []
    for name in ("v1", "v2"):
        jobs.append(desk.shot(name, overwrite=True))
        desk.finish()
    place = desk.destination(output=str(desk.out / "v1.#.png"), overwrite=True)
    desk.call(desk.deliveries.deliver, jobs[0], place)
    desk.wait()
    assert (shown(desk.mask), *map(desk.overwritten, jobs)) == (1, "", "1")


def test_an_extra_file_that_a_newer_job_has_skipped_stays_with_its_job(tmp_path: Path) -> None:
    desk = PassDesk(tmp_path)
    old = desk.shot("v1")
    desk.finish()
    desk.shot("v2", skip_existing=True)
    desk.finish()
    desk.bench.tell(RerenderFrames(old, "1"))
    assert (desk.finish(), desk.overwritten(old)) == (shown(desk.mask), "")


def test_two_shots_without_a_flag_do_not_share_an_extra_file_silently(tmp_path: Path) -> None:
    desk = PassDesk(tmp_path)
    first = desk.shot("a")
    (desk.out / "a.1.png").mkdir(parents=True)  # this holds it up until the second has written
    desk.finish()
    desk.shot("b")
    desk.finish()
    (desk.out / "a.1.png").rmdir()
    desk.wait(60.0)
    assert "mask1.png already exists" in desk.problem(first)
    assert (shown(desk.mask), desk.state(first)) == (2, ("held", 0))


@pytest.mark.parametrize("overwrite", [False, True])
def test_a_deleted_extra_file_is_restored_and_a_retouched_frame_is_kept(
    tmp_path: Path, overwrite: bool
) -> None:
    desk = PassDesk(tmp_path)
    job = desk.submit(1, desk.destination(beside=("passes/mask#.png",), overwrite=overwrite))
    desk.finish()
    (desk.out / "1.png").write_bytes(png_of([99] * 5))
    for _ in range(2):
        desk.mask.unlink()
        desk.call(desk.deliveries.deliver, job, desk.destination())
        desk.wait()
        assert (shown(desk.out / "1.png"), shown(desk.mask), desk.state(job)) == (99, 1, ("delivered", 1))


def test_a_comp_can_find_the_extra_files_that_a_job_and_its_successor_have_yet_to_write(
    tmp_path: Path,
) -> None:
    desk = PassDesk(tmp_path)
    old, new = desk.shot("bg", beside=("passes/mask#.png",)), desk.submit(1, None)
    desk.call(desk.deliveries.inherit, new, old)
    for job in (old, new):
        ((pattern, frames),) = Owners(desk.home.with_name("owners")).claims_of(job.hex(), desk.mask.parent)
        assert [pattern.files(frame) for frame in frames] == [(desk.mask,)]
