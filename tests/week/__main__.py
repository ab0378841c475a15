"""Generates studio weeks on real nodes, or replays one. It exits with 1 at the first violation of a rule."""

# ruff: noqa: T201 - this is a command

from __future__ import annotations

import argparse
import logging
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from mesh.node.monitoring.internal_errors import STRICT
from tests.week.farm import running_farm
from tests.week.machine import WeekFailed, generate, replay
from tools.harness import dataclass_cache


def _run(weeks: int, seed: int, text: str | None) -> int:
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="week-") as folder, running_farm(Path(folder)) as farm:
        try:
            if text is not None:
                replay(farm, text)
                print("the week has passed")
                return 0
            taken = generate(farm, weeks, seed)
        except WeekFailed as failure:
            print(f"seed {seed}: {failure}" if text is None else failure)
            return 1
    count, steps = taken.pop("start"), ", ".join(f"{name} {count}" for name, count in taken.most_common())
    print(f"seed {seed}: {count} weeks have passed in {time.monotonic() - began:.0f} s ({steps})")
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.week", description=__doc__)
    parser.add_argument("--weeks", type=int, default=500, help="in all processes together")
    parser.add_argument("--seed", type=int, default=1, help="further processes take the following seeds")
    parser.add_argument("--jobs", type=int, default=1, help="processes, each with its own two nodes")
    parser.add_argument("--replay", metavar="STEPS", help="the text that a failure has printed")
    parser.add_argument("--verbose", action="store_true", help="print each step")
    arguments = parser.parse_args()
    logging.basicConfig(format="%(asctime)s %(message)s")
    logging.getLogger("tests.week").setLevel(logging.INFO if arguments.verbose else logging.WARNING)
    if not 1 <= arguments.jobs <= arguments.weeks:
        parser.error("--jobs must be from 1 to the number of weeks")
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # every writer and renderer would compile its modules
    os.environ.update({STRICT: "1", dataclass_cache.VARIABLE: "1", "OMP_NUM_THREADS": "1"})
    if arguments.jobs == 1 or arguments.replay:
        return _run(arguments.weeks, arguments.seed, arguments.replay)
    shares = (len(range(number, arguments.weeks, arguments.jobs)) for number in range(arguments.jobs))
    children = [
        subprocess.Popen([sys.executable, "-m", "tests.week", f"--weeks={weeks}", f"--seed={seed}"])
        for seed, weeks in enumerate(shares, arguments.seed)
    ]
    return int(any([child.wait() for child in children]))  # noqa: C419 - waits for all


if __name__ == "__main__":
    sys.exit(main())
