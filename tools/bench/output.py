"""Production-size output and long queues on real nodes, against fixed targets and against release 0.3.0.

Size 1 is a usual job, and size 10 is ten times that. docs/benchmarks.md describes the cases.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import time
from bisect import bisect_right
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from tools.bench.drivers.output_farm import JOB, OutputFarm, output_farm
from tools.bench.report import Case, cost, rate
from tools.releases.install import BEFORE_BATCHES, install_previous

FRAMES, FRAME_MB = 20, 50
DISK_FRAMES, CACHE_FRAMES = 20, 12
"""A worker's disk and its cache limit, in frames."""
SMALL_FRAMES, SECONDS_BEHIND, BUSY_PROGRAMS = 400, 5.0, 8
JOBS, FEW_JOBS = 45, 5
IDLE_SECONDS, IDLE_FACTOR, JOB_FILE_FACTOR = 20.0, 2.0, 11.0
SHARE_OF_RELEASE = 0.5
SECONDS_A_GB = 5.0
"""The target if the release does not run: half of what it took on the Xeon."""
WORKERS = ("ada", "grace")


@dataclass(frozen=True, slots=True)
class Figure:
    value: float
    unit: str
    target: float | None = None
    compare: Callable[[str, float, float, str, str], Case] = cost
    share: float = 1.0
    """The part of the release's figure that this one must not exceed."""


Figures = dict[str, Figure]


def _flow(farm: OutputFarm, size: float, options: argparse.Namespace) -> Figures:
    frames, frame_bytes = _scaled(FRAMES, size), round(options.frame_mb * 1e6)
    limit = CACHE_FRAMES * frame_bytes
    farm.add("desk", "--no-render")
    is_mounted = all(farm.mount_disk(name, DISK_FRAMES * frame_bytes) for name in WORKERS)
    for name in WORKERS:
        farm.add(name, settings=f'[cache]\nlimit = "{limit / 1e6:g} MB"')
    farm.submit(frames, frame_bytes)
    peaks, written = dict.fromkeys(WORKERS, 0), 0
    with ExitStack() as stack:
        clients = {name: stack.enter_context(farm.nodes[name].connect()) for name in WORKERS}
        for count in farm.written(frames):
            peaks = {name: max(peaks[name], clients[name].status().cache_bytes) for name in WORKERS}
            written = count
        time.sleep(SECONDS_BEHIND)  # the workers hear of the last deliveries
        final = max(client.status().cache_bytes for client in clients.values())
    case = f"{frames} frames of {options.frame_mb:g} MB, small {'disks' if is_mounted else 'caches'}"
    return {
        f"{case}: delivered": Figure(written, "frames", frames, rate),
        f"{case}: largest cache at the end": Figure(final / 1e6, "MB", limit / 1e6),
        **{f"{case}: peak cache of {name}": Figure(peaks[name] / 1e6, "MB", limit / 1e6) for name in WORKERS},
    }


def _processor(farm: OutputFarm, size: float, options: argparse.Namespace) -> Figures:
    """The first job loads the code and starts the processes, so only the second one is measured."""
    frames, frame_bytes = _scaled(FRAMES, size), round(options.frame_mb * 1e6)
    farm.add("submitter", "--no-render")
    farm.add("renderer")
    farm.submit(1, frame_bytes)
    _await_all(farm, 1)
    before = {name: (farm.seconds(name), farm.helper_seconds(name)) for name in farm.nodes}
    farm.submit(frames, frame_bytes)
    _await_all(farm, frames)
    gigabytes, figures = frames * frame_bytes / 1e9, {}
    for name, (own_before, helpers_before) in before.items():
        own, helpers = farm.seconds(name) - own_before, farm.helper_seconds(name) - helpers_before
        case = f"{gigabytes:g} GB of results: the {name}'s node"
        figures[case] = Figure(
            own / gigabytes, "s/GB", SECONDS_A_GB if options.alone else None, share=SHARE_OF_RELEASE
        )
        figures[f"{case} and its child processes"] = Figure((own + helpers) / gigabytes, "s/GB")
    return figures


def _await_all(farm: OutputFarm, frames: int) -> None:
    for count in farm.written(frames):
        for name in farm.nodes:
            farm.helper_seconds(name)
        if count == frames:
            return
    raise RuntimeError(f"the job has stopped:\n{farm.submitter.log()}")


def _behind(farm: OutputFarm, size: float, options: argparse.Namespace) -> Figures:
    frames, core = _scaled(SMALL_FRAMES, size), ("taskset", "-c", str(min(os.sched_getaffinity(0))))
    farm.add("desk", within=core)
    for name in WORKERS:
        farm.add(name)
    with ExitStack() as stack:
        for _ in range(options.busy):
            # The loop ends by itself if this process is killed.
            loop = subprocess.Popen((*core, "sh", "-c", "while kill -0 $PPID; do :; done"))
            stack.callback(loop.wait)
            stack.callback(loop.kill)
        client = stack.enter_context(farm.nodes[WORKERS[0]].connect())
        farm.submit(frames, 1000)
        samples = [
            (time.monotonic(), sum(job.frames_done for job in client.status().jobs), written)
            for written in farm.written(frames)
        ]
    return {f"{frames} frames, busy submitter: behind": Figure(longest_lag(samples), "s", SECONDS_BEHIND)}


def longest_lag(samples: Sequence[tuple[float, int, int]]) -> float:
    """The longest time for which fewer frames were written than had been rendered. A sample is (time, rendered, written)."""
    rendered = [count for _, count, _ in samples]
    firsts = ((now, bisect_right(rendered, written)) for now, _, written in samples)
    return max([0.0, *(now - samples[first][0] for now, first in firsts if first < len(samples))])


def _idle(farm: OutputFarm, size: float, options: argparse.Namespace) -> Figures:
    def shares() -> list[float]:
        time.sleep(options.idle_seconds)
        before = list(map(farm.seconds, farm.nodes))
        time.sleep(options.idle_seconds)
        return [farm.seconds(name) - began for name, began in zip(farm.nodes, before, strict=True)]

    jobs = _scaled(JOBS, size)
    for name in ("submitter", "peer"):
        farm.add(name)
        farm.mesh("machine", "drain", name)
    empty = shares()
    _submit_jobs(farm, jobs)
    return {
        f"{jobs} waiting jobs: idle {name}": Figure(queued / alone, "x an empty node", IDLE_FACTOR)
        for name, queued, alone in zip(farm.nodes, shares(), empty, strict=True)
    }


def _job_file(farm: OutputFarm, size: float, options: argparse.Namespace) -> Figures:
    """Each file goes to a new node. The time is that of the command and the node together."""

    def seconds(on: OutputFarm, jobs: int) -> float:
        on.add("desk")
        on.mesh("machine", "drain", "desk")
        before = on.seconds("desk")
        return _submit_jobs(on, jobs) + on.seconds("desk") - before

    many, few = _scaled(JOBS, size), _scaled(FEW_JOBS, size)
    with output_farm(farm.python, options.folder) as other:
        short = seconds(other, few)
    factor = seconds(farm, many) / short
    return {f"a job file of {many} jobs": Figure(factor, f"x one of {few}", JOB_FILE_FACTOR)}


def _submit_jobs(farm: OutputFarm, count: int) -> float:
    lines = [*(f'{key} = "{value}"' for key, value in JOB.items()), 'frames = "1-100"', "detach = true"]
    for number in range(count):
        (farm.folder / f"shot{number}.sh").write_text(f'echo {number} >"$1"\n')
        lines += ("[[job]]", f'file = "shot{number}.sh"')
    (farm.folder / "queue.toml").write_text("\n".join(lines))
    return farm.mesh("submit", "queue.toml")


def _scaled(count: int, size: float) -> int:
    return max(1, round(count * size))


CASES = {"flow": _flow, "processor": _processor, "behind": _behind, "idle": _idle, "job-file": _job_file}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES), help="the cases to measure")
    parser.add_argument("--sizes", nargs="+", type=float, default=[1, 10], help="multiples of the usual size")
    parser.add_argument("--runs", type=int, default=3, help="report the median of this many runs")
    parser.add_argument(
        "--alone", action="store_true", help=f"do not run release {BEFORE_BATCHES} beside this one"
    )
    parser.add_argument("--folder", type=Path, help="where to put the nodes and the frames")
    parser.add_argument("--frame-mb", type=float, default=FRAME_MB, help="the size of a large frame")
    parser.add_argument("--busy", type=int, default=BUSY_PROGRAMS, help="programs on the submitter's core")
    parser.add_argument("--idle-seconds", type=float, default=IDLE_SECONDS, help="time to watch an idle node")


def run(options: argparse.Namespace) -> list[Case]:
    pythons = [Path(sys.executable), *(() if options.alone else (install_previous(BEFORE_BATCHES),))]
    cases: list[Case] = []
    for name in options.cases:
        for size in options.sizes:
            runs: list[list[Figures]] = [[] for _ in pythons]
            for _ in range(options.runs):  # in turns, so that other load affects both alike
                for python, results in zip(pythons, runs, strict=True):
                    with output_farm(python, options.folder) as farm:
                        results.append(CASES[name](farm, size, options))
            cases += (case for title in runs[0][0] for case in _cases(title, runs))
    return cases


def _cases(title: str, runs: Sequence[Sequence[Figures]]) -> list[Case]:
    """Compare our median with the target, and with the release's median if it ran."""
    figure = runs[0][0][title]
    ours, *release = (statistics.median(one[title].value for one in results) for results in runs)
    peers = [] if figure.target is None else [(figure.target, "target")]
    peers += ((figure.share * theirs, f"{figure.share:g} x {BEFORE_BATCHES}") for theirs in release)
    return [figure.compare(title, ours, theirs, peer, figure.unit) for theirs, peer in peers]
