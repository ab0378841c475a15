"""`make check` runs the tests of what has changed."""

import shutil
import subprocess

import pytest

from tools.affected import changed_files, choose_tests

LAYERS, README = "tests/test_layers.py", "tests/docs/test_readme.py"
PATHS, PINS = "tests/render/test_paths.py", "tests/render/test_pins.py"
CHILD, BLENDER = "tests/system_layer/test_child.py", "tests/system/test_blender.py"
SOURCES = {
    LAYERS: "",
    README: "from mesh import __version__",
    "tests/support/desk.py": "from tools.sim.farm import Farm",
    PATHS: "from tests.support import desk, soak",
    PINS: "from mesh.errors import MeshError",
    CHILD: "from tests.support.desktops import Desktop",
    BLENDER: "from mesh.errors import MeshError",
}


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ("mesh/render/film.py", [PATHS, PINS, LAYERS]),
        ("mesh/system/posix/locks.py", [CHILD, LAYERS]),
        ("mesh/errors.py", [PINS, LAYERS]),
        ("mesh/__init__.py", [README, LAYERS]),
        ("tests/support/desk.py", [PATHS]),
        ("tools/sim/farm.py", [PATHS]),
        ("tests/docs/recorded/page.json", [README]),
        ("tests/conftest.py", [README, PATHS, PINS, CHILD, LAYERS]),
        (BLENDER, [BLENDER]),
        ("tests/system/test_bakes.py", []),  # deleted
        ("docs/jobs.md", [README]),
        ("mesh/web/app.css", []),
    ],
)
def test_a_change_selects_its_packages_tests_or_else_those_that_import_it(tmp_path, changed, expected):
    for name, source in SOURCES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(source)

    assert choose_tests([changed], tmp_path) == expected


@pytest.mark.skipif(not shutil.which("git"), reason="git is missing")
def test_edited_moved_and_new_files_count_and_ignored_ones_do_not(tmp_path):
    def git(*words):
        identity = ("-c", "user.name=test", "-c", "user.email=test@example.invalid")
        subprocess.run(("git", *identity, *words), cwd=tmp_path, check=True, capture_output=True)

    for name in ("same", "edited", "moved", ".gitignore"):
        (tmp_path / name).write_text("ignored")
    git("init")
    git("add", ".")
    git("commit", "-m", "first")
    git("mv", "moved", "there")
    for name in ("edited", "ignored", "größe neu"):
        (tmp_path / name).write_text("new")

    assert sorted(changed_files("HEAD", tmp_path)) == ["edited", "größe neu", "moved", "there"]
    with pytest.raises(SystemExit, match="since nowhere cannot be listed"):
        changed_files("nowhere", tmp_path)
