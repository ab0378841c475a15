"""Records what each step of a run costs, and prints a table at its end.

    python3 -m tools.costs step NAME COMMAND...    run a command, and record it if a run is being measured
    python3 -m tools.costs run NAME COMMAND...     the same, but print the table unless an outer run will
    python3 -m tools.costs fail MESSAGE            exit with 1, and print the message below the table

`tools/harness/file_costs.py` records the test files. This module needs only the standard library, because it times the set-up too.
"""

from __future__ import annotations

import ctypes
import json
import os
import platform
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from time import monotonic
from typing import NamedTuple

LOG = "MESH_TEST_COSTS"
"""The variable that names the file of the run that is being measured."""
SHOWN_FILES = 20

_PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
_TASK_CLOCK = struct.pack("IIQ24xQ", 1, 64, 1, 0b1100010).ljust(64, b"\0")
"""A `perf_event_attr` for the software task clock. Children inherit it. Some kernels allow it only to root."""
_CLOSE_ON_EXEC = 8


class Cost(NamedTuple):
    name: str
    seconds: float
    processor: float
    is_test: bool = False


class Meter:
    """Measures the calling thread, and all threads and processes that descend from it afterwards.

    Only the kernel's task clock includes nodes that are still running, and the orphans of killed ones. Without it, a child counts
    once its parent has waited for it.
    """

    def __init__(self) -> None:
        number = _PERF_EVENT_OPEN.get(platform.machine()) if sys.platform == "linux" else None
        self._clock = (
            ctypes.CDLL(None).syscall(number, _TASK_CLOCK, 0, -1, -1, _CLOSE_ON_EXEC) if number else -1
        )
        self._last = self._read()

    def _read(self) -> tuple[float, float]:
        if self._clock < 0:
            return monotonic(), sum(os.times()[:4])
        return monotonic(), struct.unpack("Q", os.read(self._clock, 8))[0] / 1e9

    def record(self, name: str, *, is_test: bool = False) -> None:
        """Record what was spent since the last call."""
        before, self._last = self._last, self._read()
        if os.environ.get(LOG):
            _log(Cost(name, self._last[0] - before[0], self._last[1] - before[1], is_test))

    def close(self) -> None:
        if self._clock >= 0:
            os.close(self._clock)


@contextmanager
def step(name: str) -> Iterator[None]:
    meter = Meter()
    try:
        yield
    finally:
        meter.record(name)
        meter.close()


def print_at_end(text: str) -> None:
    """Print below the table of the outermost run, or at once if no run is being measured."""
    if os.environ.get(LOG):
        _log(text)
    else:
        print(text)


def _log(entry: Cost | str) -> None:
    with open(os.environ[LOG], "a", encoding="utf-8") as log:
        log.write(f"{json.dumps(entry)}\n")


def table(costs: Iterable[Cost]) -> str:
    """Lists the steps in the order in which they ended, and then the most expensive test files."""
    steps: list[Cost] = []
    files: dict[str, Cost] = {}
    for cost in costs:
        if cost.is_test:
            parts = (cost, files[cost.name]) if cost.name in files else (cost,)
            files[cost.name] = _total(cost.name, parts)
        else:
            steps.append(cost)
    ranked = sorted(files.values(), key=lambda cost: -cost.processor)
    if rest := ranked[SHOWN_FILES:]:
        ranked[SHOWN_FILES:] = [_total(f"{len(rest)} other files", rest)]
    lines = []
    for title, rows in (("Step", steps), ("Test file, with its child processes", ranked)):
        lines += ["", f"{'Seconds':>8} {'Processor':>10}  {title}"] if rows else []
        lines += (f"{cost.seconds:8.0f} {cost.processor:10.0f}  {cost.name}" for cost in rows)
    return "\n".join(lines)


def _total(name: str, costs: Sequence[Cost]) -> Cost:
    return Cost(name, sum(cost.seconds for cost in costs), sum(cost.processor for cost in costs))


@contextmanager
def measured_run() -> Iterator[None]:
    if LOG in os.environ:
        yield
        return
    with tempfile.NamedTemporaryFile("r", encoding="utf-8", prefix="costs-") as log:
        os.environ[LOG] = log.name
        try:
            yield
        finally:
            entries = [json.loads(line) for line in log]
            costs = [Cost(*entry) for entry in entries if isinstance(entry, list)]
            texts = [entry for entry in entries if isinstance(entry, str)]
            print(table(costs), *texts, sep="\n", flush=True)


def run_command(command: Sequence[str]) -> int:
    """Return its exit code. After Ctrl-C it may still clean up and report, whereas `subprocess.run` would kill it."""
    with subprocess.Popen(command, close_fds=False) as process:  # make's job server is a pipe
        try:
            return process.wait()
        except KeyboardInterrupt:
            process.wait()
            raise


def main(kind: str, name: str, *command: str) -> int:
    if kind == "fail":
        print_at_end(name)
        return 1
    with measured_run() if kind == "run" else nullcontext(), step(name):
        return run_command(command)


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
