"""The table of what a run has cost."""

import json
import os
import subprocess
import sys

from tools import costs
from tools.costs import Cost

COSTS = (sys.executable, "-m", "tools.costs")


def rows(table):
    return [line.split(maxsplit=2) for line in table.splitlines() if line]


def test_steps_keep_their_order_and_only_the_dearest_files_are_named(monkeypatch):
    monkeypatch.setattr(costs, "SHOWN_FILES", 2)
    files = [("a", 1), ("b", 3), ("c", 4), ("d", 2), ("b", 3)]

    table = costs.table(
        [Cost("lint", 9, 1), *(Cost(name, 1, used, True) for name, used in files), Cost("test", 8, 7)]
    )

    assert [row for row in rows(table) if row[0] != "Seconds"] == [
        ["9", "1", "lint"],
        ["8", "7", "test"],
        ["2", "6", "b"],
        ["1", "4", "c"],
        ["2", "3", "2 other files"],
    ]


def test_the_outermost_run_prints_one_table_with_its_test_files_and_keeps_a_failure(tmp_path):
    (tmp_path / "test_one.py").write_text("def test_it(): assert False")
    tests = (
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "tools.harness.file_costs",
        "--rootdir",
        tmp_path,
        tmp_path,
    )
    environment = {name: value for name, value in os.environ.items() if name != costs.LOG}

    done = subprocess.run(
        (*COSTS, "run", "outer", *COSTS, "run", "inner", *tests),
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.returncode == 1, done.stderr
    names = [row[2] for row in rows(done.stdout.partition("Step\n")[2])]
    assert (names[:2], set(names[3:])) == (["inner", "outer"], {"collecting the tests", "test_one.py"})


def test_a_summary_comes_below_the_table(monkeypatch):
    monkeypatch.delenv(costs.LOG, raising=False)
    inner = (sys.executable, "-c", "from tools import costs; costs.print_at_end('Not run:\\n  a')")

    printed = subprocess.check_output((*COSTS, "run", "outer", *inner), text=True)

    assert printed.endswith("  outer\nNot run:\n  a\n")


def test_the_processor_time_of_a_child_counts(tmp_path, monkeypatch):
    monkeypatch.setenv(costs.LOG, str(tmp_path / "log"))

    with costs.step("parent"):
        subprocess.run(
            (sys.executable, "-c", "import time\nwhile time.process_time() < 0.3: pass"), check=True
        )

    assert Cost(*json.loads((tmp_path / "log").read_text())).processor > 0.25
