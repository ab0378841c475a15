"""`python -m tools.bench NAME [--json]` measures the mesh against another program in the same run, and prints a table.

A benchmark is a module tools/bench/NAME.py with `run() -> list[Case]`. If it has options, it also defines
`add_options(parser)`, and `run` gets the parsed options. Missing programs are reported before anything is measured. With
--json, the last line is the result as one object.
"""

from __future__ import annotations

import argparse
import importlib
import os
import platform
import sys
from pathlib import Path

from llvmlite.binding import get_host_cpu_name

from mesh.config.paths import Paths
from mesh.render.cachekey import kernel_environment
from tools.bench.peers.installed import report_missing
from tools.bench.report import as_json, as_table


def names() -> list[str]:
    """The benchmarks there are, by the files beside this one."""
    found = (path.stem for path in Path(__file__).parent.glob("[!_]*.py"))
    return sorted(name for name in found if name != "report")


def processor() -> str:
    """This machine's, as its maker calls it and, in brackets, as compilers do."""
    about = Path("/proc/cpuinfo")
    lines = about.read_text().splitlines() if about.exists() else []
    names = (line.partition(": ")[2] for line in lines if line.startswith("model name"))
    return f"{next(names, platform.processor())} ({get_host_cpu_name()})"


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.bench", description=__doc__)
    parser.add_argument("name", choices=names())
    parser.add_argument("--json", action="store_true", help="end with the result as one JSON object")
    words = sys.argv[1:] if arguments is None else arguments
    name = next((word for word in words if word in names()), None) or parser.parse_args(words).name
    if not report_missing(name):
        return 2
    # Before a benchmark imports numba: measured is what the product runs, never a stale kernel.
    os.environ.update(kernel_environment(Paths.locate({}).kernels))
    module = importlib.import_module(f"tools.bench.{name}")
    if has_options := hasattr(module, "add_options"):
        module.add_options(parser)
    chosen = parser.parse_args(words)
    cases = module.run(chosen) if has_options else module.run()
    print(f"on {processor()}")
    print(as_table(cases))
    if chosen.json:
        print(as_json(chosen.name, processor(), cases))
    return 0


if __name__ == "__main__":
    sys.exit(main())
