"""`make check` runs the tests of what has changed, and CI runs those first."""

import shutil
import subprocess

import pytest

from tools.affected import changed_files, choose_tests
from tools.testing.recent import recently_changed_first

needs_git = pytest.mark.skipif(not shutil.which("git"), reason="git is missing")

LAYERS, README = "tests/test_layers.py", "tests/docs/test_readme.py"
PATHS, PINS = "tests/render/test_paths.py", "tests/render/test_pins.py"
CHILD, BLENDER = "tests/system_layer/test_child.py", "tests/system/test_blender.py"
WEEK, PAGE = "tests/week/test_updates.py", "tests/server/test_web_routes.py"
SOURCES = {
    "pyproject.toml": '[project.entry-points."mesh.engines"]\ncommand = "mesh.engines.command:Command"',
    "mesh/__init__.py": "def load_client(): import mesh.jobs.planning.planner",
    "mesh/errors.py": "",
    "mesh/cli/__main__.py": 'COMMANDS = ["mesh.jobs.planning.planner"]',
    "mesh/jobs/planning/planner.py": 'from . import updating, plan\nentry_points(group="mesh.engines")',
    "mesh/jobs/planning/updating.py": "def half_typed(",
    "mesh/engines/command/__init__.py": "",
    "tools/sim/farm.py": "",
    "tests/support/desk.py": "from tools.sim.farm import Farm",
    LAYERS: "",
    PAGE: "",
    README: "from mesh import __version__",
    PATHS: "from tests.support import desk, soak",
    PINS: "from mesh.errors import MeshError",
    CHILD: "from tests.support.desktops import Desktop",
    BLENDER: "from mesh.errors import MeshError",
    WEEK: 'run(python, "-m", "mesh.cli")',
}


def write(root, sources):
    for name, source in sources.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(source)


@pytest.fixture
def git(tmp_path):
    def run(*words):
        identity = ("-c", "user.name=test", "-c", "user.email=test@example.invalid")
        subprocess.run(("git", *identity, *words), cwd=tmp_path, check=True, capture_output=True)

    run("init")
    return run


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ("mesh/render/film.py", [PATHS, PINS, LAYERS]),
        ("mesh/system/posix/locks.py", [CHILD, LAYERS]),
        ("mesh/errors.py", [PINS, LAYERS]),
        ("mesh/__init__.py", [README, LAYERS, PINS]),
        ("mesh/jobs/planning/updating.py", [LAYERS, WEEK]),
        ("mesh/jobs/planning/plan.py", [LAYERS, WEEK]),  # deleted
        ("mesh/engines/command/shipped.toml", [WEEK]),
        ("tests/support/desk.py", [PATHS]),
        ("tools/sim/farm.py", [PATHS]),
        ("tests/docs/recorded/page.json", [README]),
        ("tests/conftest.py", [README, PATHS, PINS, PAGE, CHILD, LAYERS, WEEK]),
        (BLENDER, [BLENDER]),
        ("tests/system/test_bakes.py", []),  # deleted
        ("docs/jobs.md", [README]),
        ("mesh/web/app.css", [PAGE]),
        ("LICENSE", []),
    ],
)
def test_a_change_selects_its_packages_tests_and_those_that_reach_it(tmp_path, changed, expected):
    write(tmp_path, SOURCES)

    assert choose_tests([changed], tmp_path) == expected


def test_a_change_to_updates_selects_the_studios_weeks_and_not_the_gossip():
    chosen = choose_tests(["mesh/jobs/planning/updating.py"])

    assert {"tests/week/test_updates.py", "tests/week/test_weeks.py"} <= set(chosen)
    assert [file for file in chosen if file.startswith("tests/gossip/")] == []


@needs_git
def test_the_files_that_exercise_the_latest_changes_come_first(tmp_path, git):
    tests = {
        "tests/system/test_idle.py": "import mesh.cli.app",
        "tests/system/test_bakes.py": 'SCRIPT = "dying_nodes.py"',
        "tests/system/test_blender_colors.py": "",
        "tests/system/web/test_forms.py": "",
        "tests/system/test_presses.py": '"""The add-on in a window."""',
        "tests/system/test_vpn.py": "import tests.support.net_nodes",
    }
    helpers = {
        "tests/support/net_nodes.py": "import mesh.net.transport.tls",
        "mesh/cli/app.py": "import mesh.net.transport.tls",
    }
    write(tmp_path, {"pyproject.toml": "", "mesh/net/transport/tls.py": "", **helpers, **tests})
    assert recently_changed_first(tests, tmp_path) == list(tests)  # there is no history yet

    for changed in (
        "README.md",
        "tests/system/dying_nodes.py",
        "mesh/engines/blender/inside/ocio.py",
        "mesh/web/js/app.js",
        "mesh/addon/render_mesh/panel.py",
        "mesh/net/transport/proxy.py",
    ):
        write(tmp_path, {changed: ""})
        git("add", ".")
        git("commit", "-m", changed)

    assert recently_changed_first(tests, tmp_path) == list(reversed(tests))


@needs_git
def test_edited_moved_and_new_files_count_and_ignored_ones_do_not(tmp_path, git):
    for name in ("same", "edited", "moved", ".gitignore"):
        (tmp_path / name).write_text("ignored")
    git("add", ".")
    git("commit", "-m", "first")
    git("mv", "moved", "there")
    for name in ("edited", "ignored", "größe neu"):
        (tmp_path / name).write_text("new")

    assert sorted(changed_files("HEAD", tmp_path)) == ["edited", "größe neu", "moved", "there"]
    with pytest.raises(SystemExit, match="since nowhere cannot be listed"):
        changed_files("nowhere", tmp_path)
