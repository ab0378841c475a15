"""Runs a scenario in virtual time: `python -m tools.simulate SCENARIO --seed N [--nodes N] [--log]`.

The log goes to standard output, and is identical for the same seed. The last line holds the figures.
`--seeds A-B` tries a range of seeds, and `--jobs N` runs them in several processes. The command stops
at the first failure, and prints how to replay it.
"""

from __future__ import annotations

import argparse
import json
import sys
import traceback
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from functools import partial
from itertools import product
from multiprocessing import get_context

from tools.sim.log import Log
from tools.sim.scenarios import SCENARIOS, play


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tools.simulate", description=__doc__)
    parser.add_argument("scenario", choices=[*SCENARIOS, "all"])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seeds", metavar="A-B", help="run a range of seeds instead of one")
    parser.add_argument("--nodes", type=int, help="the number of nodes, instead of the scenario's default")
    parser.add_argument("--sites", type=int, default=1, metavar="N", help="spread the nodes over N sites")
    parser.add_argument(
        "--jobs", type=int, default=1, metavar="PROCESSES", help="run this many processes in parallel"
    )
    parser.add_argument("--log", action="store_true", help="print every step and effect")
    parser.add_argument(
        "--check-every",
        type=int,
        default=1,
        metavar="N",
        help="check the invariants every N steps, or never for 0",
    )
    return parser.parse_args()


def _run(case: tuple[str, int], arguments: argparse.Namespace) -> tuple[bool, str]:
    """Run one scenario with one seed. Return whether it passed, and its figures as JSON or the traceback."""
    name, seed = case
    log = Log(print) if arguments.log else Log()
    try:
        figures = play(name, seed, arguments.nodes, log, arguments.check_every, arguments.sites)
    except Exception:  # noqa: BLE001 # any failure is printed with its replay command
        return False, traceback.format_exc().rstrip()
    return True, json.dumps(
        {"scenario": name, "seed": seed, "log": log.digest, "lines": log.lines, **figures}
    )


def main() -> int:
    arguments = _arguments()
    first, _, last = (arguments.seeds or str(arguments.seed)).partition("-")
    names = list(SCENARIOS) if arguments.scenario == "all" else [arguments.scenario]
    cases = list(product(names, range(int(first), int(last or first) + 1)))
    run = partial(_run, arguments=arguments)
    with ExitStack() as stack:
        outcomes: Iterator[tuple[bool, str]] = map(run, cases)
        if arguments.jobs > 1 and not arguments.log:
            pool = stack.enter_context(ProcessPoolExecutor(arguments.jobs, mp_context=get_context("spawn")))
            stack.callback(pool.shutdown, cancel_futures=True)
            outcomes = pool.map(run, cases)
        for passed, text in outcomes:
            print(text, flush=True)
            if not passed:
                return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
