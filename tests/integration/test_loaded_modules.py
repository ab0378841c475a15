"""What an idle node, the commonest commands and a renderer load. docs/design/startup.md explains how to keep it small."""

import re
import subprocess
import sys

import pytest

from tools.harness.processes import LOOPBACK, start_node

VERBOSE = {"PYTHONVERBOSE": "1"}
HEAVY = {"numpy", "numba", "OpenImageIO", "av", "PIL", "apprise", "prometheus_client"}
ONLY_IN_NODES = {"trio", "cryptography", "starlette", "sqlite3", "mesh.sched.scheduler"}


def check(log, expected, unwanted):
    loaded = set(re.findall(r"import '([\w.]+)'", log))
    assert expected in loaded
    assert loaded & (HEAVY | unwanted) == set()


def log_of(node, *arguments):
    command = (sys.executable, *arguments)
    return subprocess.run(command, env=node.environment, capture_output=True, text=True, check=True).stderr


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    home = tmp_path_factory.mktemp("ada")
    node = start_node("ada", home, "--found", *LOOPBACK, environment=VERBOSE, may_fork=False)
    try:
        with node.connect() as client:
            client.status()
        (home / "idle.log").write_text(node.log())
        yield node
    finally:
        node.end()


def test_an_idle_node_loads_no_optional_feature(node):
    features = {
        "mesh.live.machine",
        "mesh.jobs.planning",
        "mesh.jobs.kinds.movie",
        "mesh.jobs.kinds.package",
        "mesh.server.web",
        "rich",
    }
    check((node.home / "idle.log").read_text(), "mesh.node.runtime", features)


def test_listing_jobs_loads_neither_engines_nor_settings(node):
    unwanted = {"mesh.engines", "mesh.config.settings", "importlib.metadata", "cbor2", "rich.console"}
    check(log_of(node, "-m", "mesh.cli", "jobs"), "mesh.cli.jobs.listing", ONLY_IN_NODES | unwanted)


def test_submitting_loads_nothing_of_a_node(node, tmp_path):
    (scene := tmp_path / "scene.glb").write_text("anything")
    log = log_of(node, "-m", "mesh.cli", "submit", str(scene), "--engine", "sleep", "--detach")
    check(log, "mesh.jobs.planning.planner", ONLY_IN_NODES | {"rich.console"})


def test_a_renderer_for_templates_loads_no_scene_reader(node):
    log = log_of(node, "-c", "import mesh.engines.worker.starter, mesh.engines.command.session")
    check(log, "mesh.engines.command.process", ONLY_IN_NODES | {"mesh.engines.command.scenes", "psutil"})


def test_a_renderer_for_blender_loads_neither_a_node_nor_a_client(node):
    log = log_of(node, "-c", "import mesh.engines.worker.starter, mesh.engines.blender.session")
    check(log, "mesh.engines.worker.child", ONLY_IN_NODES | {"click", "mesh.api.client"})
