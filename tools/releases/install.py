"""Other installations of the program for system tests: past releases, and this checkout with its oldest libraries.

Each is installed once into the user's cache folder, which needs a package index. System tests have no network, so
`tools/testing/installing.py` calls `install_all` before it starts them. `python -m tools.releases.install` does the same.
"""

from __future__ import annotations

import hashlib
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import platformdirs

ROOT = Path(__file__).parents[2]
OLDEST_COMPATIBLE = "03456bd"
"""The oldest release that shares a farm with this one."""
BEFORE_CONTROLS = "079c3411"
"""Release 0.2.0. It announces features, but has none of the job controls, movie options or pools of 0.3.0."""
BEFORE_BATCHES = "1c2a19e7"
"""Release 0.3.0. It has no batches, receipts, queues or eviction."""
BEFORE_NAMESAKES = "81516d17"
"""Release 0.4.0. It does not tell scenes with the same file name apart."""
BEFORE_SCENE_CORRECTIONS = "d417cbd1"
"""Release 0.5.0. It loses the overrides of a library whose path it repairs."""
PREVIOUS = BEFORE_SCENE_CORRECTIONS
"""The latest release before this one."""


def has_history(commit: str) -> bool:
    """Return False for a shallow clone or a source archive that lacks the commit."""
    command = ("git", "-C", str(ROOT), "cat-file", "-e", f"{commit}^{{commit}}")
    return (
        bool(shutil.which("git"))
        and subprocess.run(command, capture_output=True, check=False).returncode == 0
    )


def install_release(commit: str, extras: str = "") -> Path:
    """Install a commit from git history under its own constraints.txt, and return its Python."""

    def arguments(folder: Path) -> tuple[str, ...]:
        archive, source = folder / "source.zip", folder / "source"
        subprocess.run(("git", "-C", ROOT, "archive", "--output", archive, commit), check=True)
        shutil.unpack_archive(archive, source)
        return (
            "--constraints",
            str(source / "constraints.txt"),
            f"{source}[{extras}]" if extras else str(source),
        )

    return _install(f"{commit}-{extras}" if extras else commit, "", arguments)


def install_previous(commit: str = PREVIOUS) -> Path:
    """With PyAV, so that its nodes take part in movies."""
    return install_release(commit, extras="movie")


def install_lowest() -> Path:
    """Install this checkout, editable, with the lowest version of each declared dependency, and return its Python."""
    return _install(
        f"lowest-{hashlib.sha256(bytes(ROOT)).hexdigest()[:8]}",
        (ROOT / "pyproject.toml").read_text("utf-8"),
        lambda _folder: ("--resolution", "lowest-direct", "--editable", str(ROOT)),
    )


def install_all() -> None:
    install_lowest()
    if has_history(OLDEST_COMPATIBLE):
        install_release(OLDEST_COMPATIBLE)
    releases = {BEFORE_CONTROLS, BEFORE_BATCHES, BEFORE_NAMESAKES, BEFORE_SCENE_CORRECTIONS, PREVIOUS}
    for commit in filter(has_history, releases):
        install_previous(commit)


def _install(name: str, inputs: str, arguments: Callable[[Path], tuple[str, ...]]) -> Path:
    """Reuse the installation called `name` if it was completed with the same `inputs`; otherwise make it again."""
    folder = platformdirs.user_cache_path("mesh-tests") / "installations" / name
    python, stamp = folder / "bin" / "python", folder / "installed"
    if python.exists() and stamp.exists() and stamp.read_text("utf-8") == inputs:
        return python
    print(f"system tests: installing {name} into {folder}", flush=True)
    shutil.rmtree(folder, ignore_errors=True)
    uv = (sys.executable, "-m", "uv", "--quiet")
    subprocess.run((*uv, "venv", "--python", sys.executable, folder), check=True)
    subprocess.run((*uv, "pip", "install", "--python", python, *arguments(folder)), check=True)
    stamp.write_text(inputs, "utf-8")
    return python


if __name__ == "__main__":
    install_all()
