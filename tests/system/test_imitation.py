"""Delivery and packages work under the rules of Windows and macOS that `tools/imitation.py` imposes."""

import os
import subprocess
import sys

import pytest

from tests.support.manual_pages import ROOT
from tests.support.real_nodes import PATIENCE
from tools import imitation

FILES = (
    "tests/services/test_delivery.py",
    "tests/services/test_delivery_owners.py",
    "tests/jobs/test_collection.py",
    "tests/jobs/test_package_staging.py",
    "tests/packages/test_writing.py",
    "tests/packages/test_requests.py",
)
RULES = """
import os, subprocess, sys, time
from pathlib import Path
from mesh.system import clocks, files
__name__ = "mesh.trial"

def fails(action):
    try:
        action()
    except OSError:
        return True
    return False

frame = Path("shot/frame")
frame.parent.mkdir()
frame.write_text("\\xe9\\n")
assert frame.read_bytes() == b"\\xe9\\r\\n"
holding = "file = open('shot/frame'); print(flush=True); import sys; sys.stdin.read()"
with subprocess.Popen((sys.executable, "-c", holding), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
    assert other.stdout.readline() == b"\\r\\n"
    assert all(fails(action) for action in [frame.unlink, lambda: os.rename("shot", "other")] * 2)
with frame.open() as file:
    assert os.fstat(file.fileno()).st_ctime_ns != frame.stat().st_ctime_ns
files.replace(frame, Path("new"))
assert [fails(Path("new").unlink) for _ in range(2)] == [True, False]
assert fails(Path("shot", "x" * 255).touch) and not fails(Path("shot", "x" * 254).touch)
assert not hasattr(time, "clock_gettime") and clocks.including_suspend() > 0
"""


@pytest.fixture
def imitating(tmp_path_factory):
    folder = tmp_path_factory.mktemp("imitation")
    imitation.install(folder)

    def python(*arguments, cwd):
        environment = {**os.environ, "PYTHONPATH": str(folder), "PYTHONUTF8": "0"}
        done = subprocess.run(
            (sys.executable, *arguments),
            cwd=cwd,
            env=environment,
            capture_output=True,
            text=True,
            timeout=6 * PATIENCE,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr

    return python


def test_each_rule_is_imposed(imitating, tmp_path):
    imitating("-c", RULES, cwd=tmp_path)


def test_the_tests_of_delivery_and_packages_pass(imitating, tmp_path_factory):
    temporary = tmp_path_factory.mktemp("t")
    imitating("-m", "pytest", "--tb=short", "-pno:cacheprovider", f"--basetemp={temporary}", *FILES, cwd=ROOT)
