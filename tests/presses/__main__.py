"""Generates an artist's actions in a Blender with the add-on, or replays some. It exits with 1 if a rule is violated."""

# ruff: noqa: T201 - this is a command

import argparse
import logging
import os
import shlex
import shutil
import signal
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from tests.presses.actions import sequence
from tests.presses.desk import VERSIONS
from tests.presses.sitting import Violation, running_desk
from tools.harness import windowed_blender


def _run(desk, sequences, replay):
    """Return how many sequences have failed."""
    failures = 0
    for name, actions in sequences.items():
        began = time.monotonic()
        try:
            desk.perform(actions)
        except Violation as violation:
            failures += 1
            print(
                f"{name} failed: {violation}\nReplay it with: {replay} {shlex.quote(' '.join(actions))}",
                flush=True,
            )
        else:
            print(f"{name} passed in {time.monotonic() - began:.0f} s", flush=True)
    return failures


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.presses", description=__doc__)
    parser.add_argument("--sequences", type=int, default=200)
    parser.add_argument(
        "--seed", type=int, default=1, help="of the first sequence; the others take the following seeds"
    )
    parser.add_argument("--blender", choices=VERSIONS, default=VERSIONS[0])
    parser.add_argument(
        "--release", metavar="COMMIT", default="", help="test the add-on and the node of this commit"
    )
    parser.add_argument("--replay", metavar="ACTIONS", nargs="+", help="the text that a failure has printed")
    parser.add_argument("--keep", action="store_true", help="keep the projects and the logs")
    parser.add_argument("--verbose", action="store_true", help="print each action")
    arguments = parser.parse_args()
    version, release = arguments.blender, arguments.release
    if version in windowed_blender.ROOTS and not windowed_blender.is_installed(version):
        parser.error(
            f"install this Blender first, as root: python -m tools.harness.windowed_blender {version}"
        )
    logging.basicConfig(format="%(asctime)s %(message)s")
    logging.getLogger("tests.presses").setLevel(logging.INFO if arguments.verbose else logging.WARNING)
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # every command would compile its modules
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # the node would outlive this process
    seeds = range(arguments.seed, arguments.seed + arguments.sequences)
    sequences = {repr(text): text.split() for text in arguments.replay or ()}
    sequences = sequences or {f"seed {seed}": sequence(seed) for seed in seeds}
    replay = f"{parser.prog} --blender {version}{f' --release {release}' if release else ''} --replay"
    with ExitStack() as stack:
        folder = Path(tempfile.mkdtemp(prefix="presses-"))
        if arguments.keep:
            print(f"the files are in {folder}", flush=True)
        else:
            stack.callback(shutil.rmtree, folder)
        desk = stack.enter_context(running_desk(folder, version, release))
        began = time.monotonic()
        failures = _run(desk, sequences, replay)
    counts = ", ".join(f"{name} {count}" for name, count in desk.counts.items())
    print(
        f"{len(sequences) - failures} passed and {failures} failed in {time.monotonic() - began:.0f} s ({counts})"
    )
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
