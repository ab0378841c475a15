"""`make check` runs the tests of what has changed."""

import shutil
import subprocess

import pytest

from tools.affected import changed_files, choose_tests

SOURCES = {
    "test_layers.py": "",
    "docs/test_readme.py": "from mesh import __version__",
    "support/bench.py": "from tools.sim.farm import Farm",
    "sched/test_thief.py": "from tests.support import bench, soak",
    "sched/test_victim.py": "from mesh.errors import MeshError",
    "system_layer/test_locks.py": "from tests.support.benches import Bench",
    "system/test_blender.py": "from mesh.errors import MeshError",
}


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ("mesh/sched/stealing/thief.py", "sched/test_thief.py sched/test_victim.py test_layers.py"),
        ("mesh/system/linux/locks.py", "system_layer/test_locks.py test_layers.py"),
        ("mesh/errors.py", "sched/test_victim.py test_layers.py"),
        ("tests/support/bench.py", "sched/test_thief.py"),
        ("tools/sim/farm.py", "sched/test_thief.py"),
        ("mesh/__init__.py", "docs/test_readme.py test_layers.py"),
        ("tests/docs/recorded/page.json", "docs/test_readme.py"),
        ("tests/sched/conftest.py", "sched/test_thief.py sched/test_victim.py"),
        ("tests/system/test_blender.py", "system/test_blender.py"),
        ("tests/system/test_deleted.py", ""),
        ("docs/jobs.md", "docs/test_readme.py"),
        ("mesh/web/app.css", ""),
    ],
)
def test_a_change_selects_its_packages_tests_or_else_those_that_import_it(tmp_path, changed, expected):
    for name, source in SOURCES.items():
        (tmp_path / "tests" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "tests" / name).write_text(source)

    assert choose_tests([changed], tmp_path) == [f"tests/{name}" for name in expected.split()]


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
