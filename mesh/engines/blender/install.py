"""Sets up a Blender from PyPI, where it is the module `bpy`, in an environment of its own: nothing else needs to be there."""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Callable

from mesh.engines.blender.builds import environments, look, problem_of
from mesh.engines.blender.versions import NEWEST_TO_INSTALL, OLDEST_TO_INSTALL, can_install, dotted, numbers
from mesh.errors import ExitCode, MeshError
from mesh.system import locations

_PYTHON = (3, 11)
"""That of the versions that can be set up."""
_NUMPY = "numpy<2"
"""Blender's own scripts, such as its glTF reader, were written for it."""


class NoSuchVersion(MeshError):
    """Blender {version!r} cannot be installed. Specify a version from {oldest} to {newest}, such as 4.5 for the latest 4.5 release or 4.5.4 for exactly that release."""

    exit_code = ExitCode.USAGE


class NoPython(MeshError):
    """Blender {version} needs Python 3.11, which was not found on this machine. Install Python 3.11, or add your own Blender to PATH."""


class NotInstalled(MeshError):
    """Blender {version} could not be installed: {reason}. Nothing was changed. Fix the problem and run the command again."""


def install(version: str, tell: Callable[[str], None]) -> None:
    """Raises NoSuchVersion, NoPython, NotInstalled."""
    if not can_install(version):
        raise NoSuchVersion(
            version=version, oldest=dotted(OLDEST_TO_INSTALL), newest=dotted(NEWEST_TO_INSTALL)
        )
    target = environments() / version
    if target.exists():
        tell(f"Blender {version} is already installed and will be replaced by its latest release.")
    unfinished = target.with_name(f"{version}.unfinished")
    shutil.rmtree(unfinished, ignore_errors=True)
    unfinished.mkdir(parents=True)
    try:
        tell(f"Downloading Blender {version} from PyPI (about 400 MB) and installing it in {target}.")
        _run((_python(version), "-P", "-m", "venv", str(unfinished)), version)
        wanted = f"bpy=={version}" if numbers(version)[2:] else f"bpy=={version}.*"
        pip = (
            str(locations.python_of(unfinished)),
            "-P",
            "-m",
            "pip",
            "install",
            "--quiet",
            "--disable-pip-version-check",
        )
        _run((*pip, "--only-binary", ":all:", wanted, _NUMPY), version)
        if problem := problem_of(str(locations.python_of(unfinished))):
            raise NotInstalled(version=version, reason=problem.rstrip("."))
        shutil.rmtree(target, ignore_errors=True)
        unfinished.rename(target)
    finally:
        shutil.rmtree(unfinished, ignore_errors=True)
    look({})  # now, so that the first job does not wait for it


def _python(version: str) -> str:
    if sys.version_info[:2] == _PYTHON:
        return sys.executable
    found = shutil.which("python{}.{}".format(*_PYTHON))
    if found is None:
        raise NoPython(version=version)
    return found


def _run(command: tuple[str, ...], version: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        lines = [line for line in (done.stdout + done.stderr).splitlines() if line.strip()]
        errors = (
            [line for line in lines if line.startswith("ERROR")] or lines or ["no error message was printed"]
        )
        raise NotInstalled(version=version, reason=errors[-1].removeprefix("ERROR: ").rstrip("."))
