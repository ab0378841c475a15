"""A sandboxed program can read its own entry in /proc, and no other."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from mesh.system import sandbox

pytestmark = pytest.mark.skipif(not sandbox.confinement().whole, reason="this system has no sandbox")

READS = """
import json, os, sys
def report():
    def readable(path):
        try:
            return bool(open(path).read())
        except PermissionError:
            return False
    others = [f"/proc/{os.getppid()}/{name}" for name in ("cmdline", "environ", "maps")]
    paths = ("/proc/self/maps", "/proc/meminfo", *others)
    print(json.dumps([path for path in paths if readable(path)]), flush=True)
"""
PROGRAM = f"{READS}\nprint(flush=True)\ninput()\nreport()"
RENDERER = f"""{READS}
from mesh.engines.sandbox.paths import libraries
from mesh.system import processes, sandbox
sandbox.confine(libraries(), [], programs=True)
processes.start([sys.executable, "-c", sys.argv[1]]).wait()
report()
"""
OWN_PROC = ("unshare", "--map-root-user", "--pid", "--fork", "--mount-proc")
DROPS_CACHE = '(read started; mount -o remount /proc && echo) | "$@"'
"""Remounting drops the cached entries of /proc, as Linux does when memory is short."""


@pytest.mark.parametrize("wrapped", [False, True], ids=["alone", "in bubblewrap"])
def test_a_program_and_its_renderer_read_only_their_own_entries(wrapped: bool, tmp_path: Path) -> None:
    if wrapped and not sandbox.can_wrap():
        pytest.skip("bubblewrap does not work here")
    if subprocess.run([*OWN_PROC, "true"], capture_output=True, check=False).returncode:
        pytest.skip("this system does not allow a private /proc")
    wrapping = sandbox.wrapping(tmp_path) if wrapped else ()
    command = [*OWN_PROC, "sh", "-c", DROPS_CACHE, "sh", *wrapping, sys.executable, "-c", RENDERER, PROGRAM]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as renderer:
        assert renderer.stdout.readline() == "\n"
        printed, _ = renderer.communicate("\n")

    assert [json.loads(line) for line in printed.splitlines()] == [["/proc/self/maps", "/proc/meminfo"]] * 2
