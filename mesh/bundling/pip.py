"""Runs pip, so that the user's index, proxy and certificate settings apply to every download."""

from __future__ import annotations

import re
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

from mesh.errors import MeshError
from mesh.system import locations

_OFFLINE = re.compile("NewConnectionError|NameResolutionError|ProxyError|SSLError|TimeoutError|ProtocolError")


class NoPip(MeshError):
    """Libraries cannot be downloaded, because {python} has no pip and cannot set it up. On Debian and Ubuntu, install the
    package python3-venv."""


class PipFailed(Exception):
    def __init__(self, output: str) -> None:
        reason = output.strip().rpartition("\n")[2].removeprefix("ERROR: ").rstrip(".")
        super().__init__(reason or "pip gave no reason")
        self.is_offline = bool(_OFFLINE.search(output))


def run_pip(cache: Path, *arguments: str) -> None:
    """Download or install wheels without their dependencies. Nothing is ever built. Raises NoPip, PipFailed."""
    done = _run(
        *(_python_with_pip(cache / "pip"), "-I", "-m", "pip", *arguments),
        *("--quiet", "--no-input", "--disable-pip-version-check", "--retries", "2"),
        *("--no-deps", "--only-binary", ":all:"),
    )
    if done.returncode:
        raise PipFailed((done.stdout + done.stderr).decode(errors="replace"))


def _python_with_pip(environment: Path) -> str:
    """The environments that uv creates have no pip."""
    if find_spec("pip"):
        return sys.executable
    python = locations.python_of(environment)
    if not (python.exists() and (environment / "complete").exists()):
        if _run(sys.executable, "-I", "-m", "venv", "--clear", str(environment)).returncode:
            raise NoPip(python=sys.executable)
        (environment / "complete").touch()
    return str(python)


def _run(*command: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
