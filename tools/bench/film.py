"""`mesh submit film.toml --update` on a film of tiny Blender shots that link shared libraries, on two nodes of one thread each.

Three comps read frames of other jobs without `after`. The clock runs from the start of the command to its end. A second farm
has a film with a tenth of the shots, and the two are checked in turns. `mesh shots film.toml` takes its turn too, and may take
no longer than the update of the unchanged film.

The benchmark fails if checking an unchanged film scans a scene, or if a change to the chair renders anything other than the
three shots that use it and their dependents. All other shots link other assets of the chair's library. To detect a new Blender, it polls the child processes of the command and of the nodes.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from statistics import median

import psutil

from mesh.model.shots import ShotState
from mesh.model.status import JobStatus
from tools.bench.report import Case, cost
from tools.harness.processes import NodeProcess
from tools.harness.system_blender import blender_mesh, set_up

PROPS = "lib/props.blend"
"""Every shot links one of its assets."""
COMPS = {"grade": "comp001", "comp001": "sh001", "comp002": "sh002"}
"""Each comp, and the job whose frames it reads. The job file lists them before those jobs."""
_SETS = tuple(f"lib/{name}.blend" for name in ("kitchen", "street", "forest", "attic"))
_OTHER_PROPS = ("table", "lamp", "door")
_NODES = ("ada", "grace")
_MIN_SHOTS = 4
_RUNS = 3
_TARGET_SECONDS = 2.0
_DECIDING_SECONDS = 30.0
_TARGET_GROWTH = 1.2
"""Ten times the shots may take twelve times as long."""
_POLL_SECONDS = 0.1
"""Blender needs several times as long just to start."""
_DRIVER = Path(__file__).parent / "drivers" / "blender_film.py"


@dataclass(frozen=True, slots=True)
class Update:
    """What one `--update` did."""

    seconds: float
    reasons: dict[str, list[str]]
    """What it printed for each shot. A shot that waits has two reasons."""
    jobs: list[JobStatus]
    """The jobs that it submitted."""
    written: set[str]
    """The shots that have a new or replaced file."""
    started_blender: bool
    """Whether the command or a node did."""


@dataclass(frozen=True, slots=True)
class Film:
    project: Path
    shots: list[str]
    frames: int
    nodes: list[NodeProcess]
    """The first one submits."""

    @property
    def with_chair(self) -> set[str]:
        return {self.shots[0], self.shots[len(self.shots) // 2], self.shots[-1]}

    def save(self) -> None:
        shots = {
            f"shots/{name}.blend": (
                (_SETS[number % len(_SETS)], "set"),
                (PROPS, "chair" if name in self.with_chair else _OTHER_PROPS[number % len(_OTHER_PROPS)]),
            )
            for number, name in enumerate(self.shots)
        }
        self._save(
            libraries={**{file: {"set": 1.0} for file in _SETS}, PROPS: _props(chair=1.0)},
            shots=shots,
            comps={f"shots/{name}.blend": f"out/{plate}/{plate}.0001.png" for name, plate in COMPS.items()},
        )

    def change_chair(self) -> None:
        """This changes only the last frame of each shot that uses it."""
        self._save(libraries={PROPS: _props(chair=-0.5)})

    def update(self, names: Iterable[str], *flags: str) -> Update:
        """Run the command on a job file with these shots and comps. Raises RuntimeError if it fails."""
        self._write_job_file(names)
        known, files = self._jobs(), self._files()
        output, seconds, started_blender = self._run("submit", "film.toml", "--update", "--json", *flags)
        reasons: dict[str, list[str]] = {}
        for event in map(json.loads, output.splitlines()):
            if event["event"] == "shot":
                reasons.setdefault(event["name"], []).append(event["reason"])
        jobs = [status for job, status in self._jobs().items() if job not in known]
        written = {file.parent.name for file, _, _ in self._files() - files}
        return Update(seconds, reasons, jobs, written, started_blender)

    def decide(self, names: Iterable[str]) -> float:
        """Return the seconds of a dry run."""
        self._write_job_file(names)
        return self._run("submit", "film.toml", "--update", "--dry-run")[1]

    def list_shots(self, names: Iterable[str]) -> tuple[dict[str, str], float, bool]:
        """Return each shot's state according to `mesh shots`, the command's seconds, and whether a Blender started."""
        self._write_job_file(names)
        output, seconds, started_blender = self._run("shots", "film.toml", "--json")
        return {row["name"]: row["state"] for row in json.loads(output)}, seconds, started_blender

    def _write_job_file(self, names: Iterable[str]) -> None:
        tables = (f'[[job]]\nfile = "shots/{name}.blend"\noutput = "out/{name}/"\n' for name in names)
        # Otherwise every node starts a Blender for every shot, which takes longer than the shot's frames.
        (self.project / "film.toml").write_text("\n".join(("max-nodes = 1\n", *tables)))

    def _run(self, *words: str) -> tuple[str, float, bool]:
        """Return a command's output, its seconds, and whether a Blender started meanwhile."""
        nodes = [node.process.pid for node in self.nodes]
        before, has_started, began = _blenders(nodes), False, time.monotonic()
        with subprocess.Popen(
            (sys.executable, "-m", "mesh.cli", *words),
            cwd=self.project,
            env=self.nodes[0].environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as command:
            while True:
                try:
                    output, errors = command.communicate(timeout=None if has_started else _POLL_SECONDS)
                    break
                except subprocess.TimeoutExpired:
                    has_started = bool(_blenders([command.pid, *nodes]) - before)
        seconds = time.monotonic() - began
        if command.returncode:
            raise RuntimeError(f"The command exited with {command.returncode}:\n{output[-2000:]}{errors}")
        return output, seconds, has_started or bool(_blenders(nodes) - before)

    def _save(self, **files: object) -> None:
        film = json.dumps({"frames": self.frames, **files}).encode()
        subprocess.run(
            (set_up(), "-I", _DRIVER), input=film, cwd=self.project, check=True, capture_output=True
        )

    def _jobs(self) -> dict[str, JobStatus]:
        with self.nodes[0].connect() as client:
            return {status.job: status for status in client.jobs()}

    def _files(self) -> set[tuple[Path, int, int]]:
        found = ((file, file.stat()) for file in self.project.glob("out/*/*.png"))
        return {(file, stat.st_ino, stat.st_mtime_ns) for file, stat in found}


def _props(chair: float) -> dict[str, float]:
    return {**dict.fromkeys(_OTHER_PROPS, 1.0), "chair": chair}


def _blenders(ancestors: Iterable[int]) -> set[psutil.Process]:
    """Renderers do not count, because a node starts a spare one some seconds after its last job. Jobs are counted instead."""
    program, found = str(set_up()), set()
    for ancestor in ancestors:
        with suppress(psutil.NoSuchProcess):
            for child in psutil.Process(ancestor).children(recursive=True):
                with suppress(psutil.NoSuchProcess):
                    words = child.cmdline()
                    if words[:1] == [program] and words[-1] != "render":
                        found.add(child)
    return found


@contextmanager
def new_film(folder: Path, shots: int, frames: int, nodes: tuple[str, ...]) -> Iterator[Film]:
    """Start the farm and save the scenes."""
    (folder / "project").mkdir(parents=True)
    with blender_mesh(folder, set_up(), nodes) as farm:
        names = [f"sh{number + 1:03}" for number in range(shots)]
        film = Film(folder / "project", names, frames, list(farm.values()))
        film.save()
        yield film


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--shots", type=int, choices=range(_MIN_SHOTS, 1000), metavar="N", default=100, help="default: 100"
    )
    parser.add_argument(
        "--frames", type=int, choices=range(2, 10000), metavar="N", default=100, help="of each (default: 100)"
    )
    parser.add_argument(
        "--folder", type=Path, help="a new folder, in which the film and the nodes' data are kept"
    )


def run(options: argparse.Namespace) -> list[Case]:
    with tempfile.TemporaryDirectory() as temporary:
        folder = (options.folder or Path(temporary)).absolute()
        with (
            new_film(folder / "tenth", max(1, options.shots // 10), options.frames, _NODES) as tenth,
            new_film(folder / "whole", options.shots, options.frames, _NODES) as film,
        ):
            for each in (tenth, film):
                for first in range(0, len(each.shots), len(_NODES)):  # more at once would take turns
                    shots = each.shots[first : first + len(_NODES)]
                    _render(each, shots, set(shots))
            _render(film, [*COMPS, *film.shots], set(COMPS))
            return list(_measure(film, tenth))


def _measure(film: Film, tenth: Film) -> Iterator[Case]:
    whole = [*COMPS, *film.shots]
    runs = [(_check(tenth, tenth.shots), _check(film, whole), _list(film, whole)) for _ in range(_RUNS)]
    short, long, listing = map(median, zip(*runs, strict=True))
    size = f"{len(film.shots)} shots of {film.frames} frames"
    yield cost(
        f"{size} and {len(COMPS)} comps, unchanged: no Blender starts", long, _TARGET_SECONDS, "target", "s"
    )
    yield cost("`mesh shots` on that film", listing, long, "the unchanged --update", "s")
    allowed = _TARGET_GROWTH * len(film.shots) / len(tenth.shots)
    yield cost(
        f"the same, against {short:.2f} s for {len(tenth.shots)} shots",
        long / short,
        allowed,
        "target",
        "times",
    )

    film.change_chair()
    deciding = film.decide(whole)
    yield cost(f"deciding after the chair in {PROPS} changed", deciding, _DECIDING_SECONDS, "target", "s")
    stale = film.with_chair | {"comp001", "grade"}
    rendered = sorted(job.name for job in _render(film, whole, stale).jobs)
    _require_idle(film.update(whole))
    case = f"rendered after that: {', '.join(rendered)}"
    yield cost(case, len(rendered), len(stale), "its users and their dependents", "shots")


def _render(film: Film, names: list[str], expected: set[str]) -> Update:
    print("rendering", *sorted(expected), end=": ", file=sys.stderr, flush=True)
    update = film.update(names)
    rendered = sorted(job.name for job in update.jobs if job.frames_done == film.frames)
    if rendered != sorted(expected) or len(update.jobs) != len(expected) or update.written != expected:
        raise RuntimeError(f"Exactly {sorted(expected)} had to be rendered, but this happened: {update}")
    if not update.started_blender:
        raise RuntimeError("Shots were rendered, but no start of Blender was detected.")
    print(f"{update.seconds:.1f} s", file=sys.stderr, flush=True)
    return update


def _check(film: Film, names: list[str]) -> float:
    """Return the time of `--update` when nothing has changed."""
    seconds = _require_idle(film.update(names)).seconds
    print(f"{len(names)} unchanged shots: {seconds:.2f} s", file=sys.stderr, flush=True)
    return seconds


def _list(film: Film, names: list[str]) -> float:
    """Return the time of `mesh shots` when nothing has changed."""
    states, seconds, started_blender = film.list_shots(names)
    if started_blender or states != dict.fromkeys(names, ShotState.UP_TO_DATE):
        raise RuntimeError(
            f"Nothing had changed, but `mesh shots` started a Blender or listed this: {states}"
        )
    print(f"{len(names)} shots listed: {seconds:.2f} s", file=sys.stderr, flush=True)
    return seconds


def _require_idle(update: Update) -> Update:
    if update.started_blender or update.jobs or update.written:
        raise RuntimeError(f"Nothing had changed, but this happened: {update}")
    return update
