"""Takes a film through five passes with `--update`, and compares the final files with a clean render by Blender alone.

Each pass is submitted once, and must end by itself in spite of what happens to the machines. It must write exactly the
files that its changes affect. The wheel is built from HEAD. At full size, the run needs 55 GB of disk space.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from mesh.model.status import JobStatus
from mesh.model.verdict import Verdict
from tools.film.project import EDIT, FRAMES, JOBS, WITH_CLOTH, Project
from tools.film.studio import MACHINES, SUBMITTER, WORKERS, Studio, give_to_user, install

_UNFINISHED = (Verdict.WAITING, Verdict.RUNNING, Verdict.WRITING, Verdict.HELD, Verdict.FAILED)
_DISK_FRAMES = 4 * FRAMES
"""The manual asks for room for a scene, such as a comp's plates, and for three times a movie's segment."""
_DISK_OVERHEAD = 50_000_000


@dataclass(frozen=True, slots=True)
class Production:
    project: Project
    studio: Studio

    def run(self) -> None:
        project, studio = self.project, self.studio
        hero = project.folder / "lib/hero.blend"
        first_hero = hero.read_bytes()
        studio.mesh("submit", "shots/sh010.blend", "-o", "out/sh010/")
        studio.upgrade(SUBMITTER)

        with self._update("the whole film, while the workers are upgraded", *JOBS[1:]):
            for worker in WORKERS:
                self._wait_for_a_file()
                studio.upgrade(worker)

        project.blender(("library", "hero", "monkey", 4))
        with self._update("a changed library, and a worker dies", "sh010", "sh080", "comp010", EDIT):
            self._wait_for_a_file()
            studio.kill(WORKERS[0])
        studio.start(WORKERS[0])

        project.blender(project.shot(WITH_CLOTH, gravity=90))
        with self._update("a new bake, with the submitter off", WITH_CLOTH, "comp030", EDIT):
            studio.wait("the scene was copied", lambda jobs: _newest(jobs, WITH_CLOTH).durable)
            studio.switch_off(SUBMITTER)
            studio.wait("the shot's end", lambda jobs: _newest(jobs, WITH_CLOTH).state == "done", WORKERS[0])
            studio.start(SUBMITTER)

        (lost := project.frame("sh020", 2)).unlink()
        project.paint("sign", seed=99)
        project.mix(660)
        with self._update(
            "a lost frame, a texture and a mix, and the submitter dies", lost.name, "sh120", "comp120", EDIT
        ):
            self._wait_for_a_file()
            studio.kill(SUBMITTER)
            studio.start(SUBMITTER)

        hero.write_bytes(first_hero)
        project.blender(project.comp("comp030", gamma=1.6))
        with self._update(
            "a reverted library and a grade, and all machines die",
            "sh010",
            "sh080",
            "comp010",
            "comp030",
            EDIT,
        ):
            self._wait_for_a_file()
            for action in (studio.kill, studio.start):
                for machine in MACHINES:
                    action(machine)

    @contextmanager
    def _update(self, title: str, *expected: str) -> Iterator[None]:
        """Submit the film, and wait for its end after the block. It must write the `expected` files and folders."""
        give_to_user(self.project.folder)
        before, began = self.project.outputs(), time.monotonic()
        print(f"Pass: {title}", flush=True)
        print(self.studio.mesh("submit", "film.toml", "--update", "--deliver"), flush=True)
        yield
        self.studio.wait("the pass ended", lambda jobs: not any(job.verdict in _UNFINISHED for job in jobs))
        written = [file for file, _ in self.project.outputs() - before]
        due = {file for file, _ in self.project.outputs() if {file.name, file.parent.name} & {*expected}}
        if absent := {*expected} - {name for file in due for name in (file.name, file.parent.name)}:
            raise RuntimeError(f"The pass has not written {sorted(absent)}")
        if wrong := due.symmetric_difference(written):
            raise RuntimeError(
                f"The pass has written these needlessly, or has left them out: {sorted(wrong)}"
            )
        shots = json.loads(self.studio.mesh("submit", "film.toml", "--update", "--dry-run", "--json"))[
            "shots"
        ]
        if [shot["reason"] for shot in shots] != ["up to date"] * len(JOBS):
            raise RuntimeError(f"The film is not up to date after the pass: {shots}")
        print(f"Written: {_describe(written)} in {time.monotonic() - began:.0f} s\n", flush=True)

    def _wait_for_a_file(self) -> None:
        before = self.project.outputs()
        self.studio.wait("the next file", lambda _jobs: bool(self.project.outputs() - before))


def _newest(jobs: Sequence[JobStatus], name: str) -> JobStatus:
    return max((job for job in jobs if job.name == name), key=lambda job: job.submitted_ms)


def _describe(files: Sequence[Path]) -> str:
    return f"{len(files)} files of {sum(file.stat().st_size for file in files) / 1e9:.1f} GB"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.film", description=__doc__)
    parser.add_argument("--height", type=int, choices=(360, 720, 1080, 2160), default=2160, help="of a shot")
    parser.add_argument("--folder", type=Path, help="a new folder, which keeps the film, disks and logs")
    parser.add_argument("--home", type=Path, help="a folder that keeps the installations for the next run")
    options = parser.parse_args()
    if os.geteuid():
        parser.error("it needs root, to mount the disks and to become another user")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as temporary:
        Path(temporary).chmod(0o755)
        folder = (options.folder or Path(temporary)).absolute()
        home, project = (options.home or folder / "home").absolute(), Project(folder / "film", options.height)
        if not home.exists():
            install(home)
        project.create()
        give_to_user(project.folder)
        disk_bytes = _DISK_FRAMES * project.frame_bytes + _DISK_OVERHEAD
        with ExitStack() as stack:
            studio = Studio(home, project.folder, stack)
            studio.open(disk_bytes)
            Production(project, studio).run()
            faults = studio.tracebacks()
        print(
            f"The disks have {disk_bytes / 1e9:.2f} GB, and held up to {studio.peak_bytes / 1e9:.2f} GB.",
            flush=True,
        )
        faults += project.differences_from_blender(folder / "reference")
        files = [file for file, _ in project.outputs()]
        print("\n".join(faults) or f"The film's {_describe(files)} equal those of Blender alone.")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
