"""Builds and installs the wheel as pipx would: in an environment of its own, and without constraints.txt."""

from __future__ import annotations

import subprocess
import sys
import sysconfig
from collections.abc import Mapping
from importlib.util import find_spec
from pathlib import Path

ROOT = Path(__file__).parents[2]
TIMEOUT_SECONDS = 600


class SmokeFailure(Exception):
    """A step of the smoke test has failed."""


def run(*command: str | Path, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> str:
    """Return a command's output. Raises SmokeFailure."""
    line = " ".join(map(str, command))
    try:
        done = subprocess.run(
            command,
            cwd=cwd,
            env=env,
            input="",
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise SmokeFailure(f"`{line}` did not finish: {error}") from error
    if done.returncode:
        raise SmokeFailure(f"`{line}` exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def build_wheel(folder: Path) -> Path:
    print("smoke: building the wheel", flush=True)
    if find_spec("uv"):
        run(sys.executable, "-m", "uv", "build", "--wheel", "--out-dir", folder, ROOT)
    else:
        pip = (_new_environment(Path(sys.executable), folder / "builder"), "-m", "pip")
        run(*pip, "wheel", "--no-deps", "--wheel-dir", folder, ROOT)
    (wheel,) = folder.glob("*.whl")
    return wheel


def install(wheel: Path, base: Path, folder: Path) -> Path:
    """Install the wheel with PyAV for the Python `base`, and return the new environment's Python. uv is only faster."""
    print(f"smoke: installing {wheel.name} for {run(base, '--version').strip()}", flush=True)
    if find_spec("uv"):
        python = _new_environment(base, folder, "--without-pip")
        run(sys.executable, "-m", "uv", "pip", "install", "--python", python, f"{wheel}[movie]")
    else:
        python = _new_environment(base, folder)
        run(python, "-m", "pip", "install", f"{wheel}[movie]")
    return python


def _new_environment(base: Path, folder: Path, *options: str) -> Path:
    run(base, "-m", "venv", *options, folder)
    scripts = Path(sysconfig.get_path("scripts", "venv", {"base": str(folder)}))
    return scripts / f"python{sysconfig.get_config_var('EXE')}"
