"""Blenders are found however they were installed, and `mesh engines install` finds or downloads their Python."""

from __future__ import annotations

from pathlib import Path

import pytest

from mesh.engines.blender.discovery import programs
from mesh.engines.blender.pythons import NoPython, python_for
from mesh.system import locations


@pytest.fixture(autouse=True)
def machine(tmp_path, monkeypatch):
    """A machine whose home folder and PATH are empty."""
    for name, folder in (("HOME", "home"), ("MESH_HOME", "mesh"), ("PATH", "bin")):
        monkeypatch.setenv(name, str(tmp_path / folder))
    monkeypatch.setattr(locations, "BLENDERS", ())
    monkeypatch.setattr(locations, "FLATPAKS", tuple(one for one in locations.FLATPAKS if one[0] == "~"))


def script(path, text=""):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return path


def link(path, target):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.symlink_to(target)
    return path


def found(*configured):
    return [Path(program) for program in programs(tuple(map(str, configured)))]


def test_a_snap_is_run_without_its_launcher(tmp_path, monkeypatch):
    launcher = link(tmp_path / "snap/bin/blender", script(tmp_path / "usr/bin/snap"))
    monkeypatch.setenv("PATH", str(launcher.parent))
    assert found() == [launcher], "a launcher must keep the name that it is called with"

    program = script(tmp_path / "snap/blender/6001/blender")
    link(tmp_path / "snap/blender/current", "6001")

    assert found() == [program]
    assert set(found(launcher)) == {program}


def test_a_flatpak_is_run_without_its_launcher(tmp_path):
    flatpak = tmp_path / "home/.local/share/flatpak"
    app = flatpak / "app/org.blender.Blender"
    program = script(app / "x86_64/stable/a1b2/files/blender/blender")
    link(app / "current", "x86_64/stable")
    link(app / "x86_64/stable/active", "a1b2")
    launcher = script(flatpak / "exports/bin/org.blender.Blender")

    assert found() == [program]
    assert set(found(launcher)) == {program}


def test_steam_is_searched_on_every_disk(tmp_path):
    steam, disk = tmp_path / "home/.local/share/Steam", tmp_path / "second disk/SteamLibrary"
    own, other = (script(root / "steamapps/common/Blender/blender") for root in (steam, disk))
    link(tmp_path / "home/.steam/steam", steam)
    entries = "".join(f'\t"0"\n\t{{\n\t\t"path"\t\t"{root}"\n\t}}\n' for root in (steam, disk, "/unplugged"))
    (steam / "steamapps/libraryfolders.vdf").write_text(f'"libraryfolders"\n{{\n{entries}}}\n')

    assert found() == [own, other]


def test_a_python_in_path_counts_only_if_it_runs(tmp_path, monkeypatch):
    shim = script(tmp_path / "shims/python3.99", "exit 127")
    real = script(tmp_path / "bin/python3.99", "echo 3.99")
    monkeypatch.setenv("PATH", f"{shim.parent}:{real.parent}")

    assert python_for("9.0", "3.99", pytest.fail) == real


@pytest.mark.parametrize(
    ("tool", "place"), [("uv", "$UV_PYTHON_INSTALL_DIR/cpython-3.99.1-linux"), ("micromamba", "$5")]
)
def test_a_missing_python_is_downloaded_once(tmp_path, tool, place):
    python = script(tmp_path / "download/bin/python", "echo 3.99")
    copy = f'/bin/mkdir -p "{place}" && /bin/cp -r "{python.parent}" "{place}"'
    script(tmp_path / "bin" / tool, f'[ "$2" != find ] && {copy}')
    told = []

    first, second = (python_for("9.0", "3.99", told.append) for _ in range(2))

    assert first == second
    assert first.is_relative_to(tmp_path / "mesh")
    assert [f"with {tool}" in line for line in told] == [True]


def test_without_a_python_the_error_says_what_was_tried_and_what_helps(tmp_path):
    script(tmp_path / "bin/uv", "echo no network >&2; exit 1")

    with pytest.raises(
        NoPython, match=r"needs Python 3\.99.* uv could not download it: no network.* micromamba"
    ):
        python_for("9.0", "3.99", lambda _: None)
