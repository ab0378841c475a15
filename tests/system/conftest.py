"""Programs that tests of the system use, by `needs`; and a Blender, by the fixture `blender`."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tools.harness.processes import running_mesh
from tools.harness.system_blender import NoPythonForBlender, set_up
from tools.releases.install import OLDEST_COMPATIBLE, has_history, install_release


@pytest.fixture(autouse=True)
def programs(request: pytest.FixtureRequest) -> None:
    """Leaves a test out where a program that it needs is not there, and says how to have it."""
    for mark in request.node.iter_markers("needs"):
        missing = [program for program in mark.args if shutil.which(program) is None]
        if missing:
            pytest.skip(f"{' and '.join(missing)} missing: `make test-system` as root installs Debian's")


def blender_or_skip(version: str) -> Path:
    """The Python of a Blender from PyPI, or the program of `debian`. Skips the test if that cannot be had."""
    if version == "debian":
        return Path(
            shutil.which("blender")
            or pytest.skip("blender missing: `make test-system` as root installs Debian's")
        )
    try:
        return set_up(version)
    except NoPythonForBlender as error:
        pytest.skip(str(error))


@pytest.fixture(scope="session")
def blender() -> Path:
    """The Python of a Blender 4.5."""
    return set_up()


@pytest.fixture(scope="session")
def old() -> Path:
    """The Python of the oldest release that shares a farm with this one."""
    if not has_history(OLDEST_COMPATIBLE):
        pytest.skip(f"this checkout does not have commit {OLDEST_COMPATIBLE}: run `git fetch --unshallow`")
    return install_release(OLDEST_COMPATIBLE)


@pytest.fixture(scope="module")
def node(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The home of a node that has this Blender."""
    folder = tmp_path_factory.mktemp("mesh")
    (folder / "ada").mkdir()
    (folder / "ada" / "mesh.toml").write_text(f'[engines.blender]\nprograms = ["{blender}"]\n')
    with running_mesh(folder, ("ada",)):
        yield folder / "ada"
