"""Installs Blender from PyPI, where it is the module `bpy`, into a virtual environment of its own.

pip verifies each file against the index's checksum, and applies the owner's index, proxy and certificate settings.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from mesh.engines.blender.installing.storage import Workspace
from mesh.engines.blender.installing.task import InstallTask, SourceFailed
from mesh.engines.blender.pythons import NoPython, failure_of, python_for
from mesh.engines.blender.versions import numbers
from mesh.model.installs import InstallState
from mesh.system import locations

_REQUIREMENTS = {(4, 2): ("3.11", "numpy<2"), (5, 1): ("3.13", "numpy>=2")}
"""From each version on: its Python, and the NumPy that Blender's own scripts were written for."""
_DOWNLOAD_BYTES, _INSTALLED_BYTES = 400 * 10**6, 10**9
"""Typical sizes. pip reports neither in advance."""


def fetch_module(task: InstallTask, work: Workspace) -> None:
    """Create the environment `work.unfinished`. Raises InstallFailed, OSError."""
    version = task.version
    work.check_space(_INSTALLED_BYTES)
    python, numpy = _REQUIREMENTS[max(since for since in _REQUIREMENTS if since <= numbers(version))]
    try:
        interpreter = python_for(version, python, task.say)
    except NoPython as error:
        raise SourceFailed(str(error).rstrip(".")) from error
    task.say(f"Downloading Blender {version} from PyPI (about 400 MB).")
    _run(work, str(interpreter), "-P", "-m", "venv", str(work.unfinished))
    with _reporting(task, work):
        _run(
            work,
            *(
                str(locations.python_of(work.unfinished)),
                "-P",
                "-m",
                "pip",
                "install",
                "--quiet",
                "--no-input",
            ),
            *("--disable-pip-version-check", "--no-cache-dir", "--only-binary", ":all:"),
            *(f"bpy=={version}" if numbers(version)[2:] else f"bpy=={version}.*", numpy),
        )


def _run(work: Workspace, *command: str) -> None:
    if reason := failure_of(command, {"TMPDIR": str(work.scratch)}):
        if "No matching distribution found for bpy" in reason:
            reason = "PyPI does not have it for this system, or cannot be reached"
        elif "DO NOT MATCH THE HASHES" in reason:
            reason = "a file from PyPI does not match its checksum"
        raise SourceFailed(reason)


@contextmanager
def _reporting(task: InstallTask, work: Workspace) -> Iterator[None]:
    """Report the growth of pip's downloads. Before 24.1, pip has no progress output for programs."""
    ended = threading.Event()

    def watch() -> None:
        while not ended.wait(0.5):
            with suppress(OSError):
                if _has_numpy(work.unfinished):
                    task.progress(InstallState.INSTALLING, 100)
                    return
                done = sum(wheel.stat().st_size for wheel in work.scratch.glob("*/*.whl"))
                task.progress(InstallState.DOWNLOADING, min(100 * done // _DOWNLOAD_BYTES, 99))

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        ended.set()
        watcher.join()


def _has_numpy(environment: Path) -> bool:
    """pip installs nothing until it has downloaded everything."""
    return any(any(environment.glob(f"{lib}/site-packages/numpy")) for lib in ("lib/python*", "Lib"))
