"""This release's commands update the shots of a node that still runs 0.4.0, which does not tell namesakes apart."""

import pytest

from mesh.jobs.spec.json_specs import spec_from_json
from tests.system.test_lowest_versions import run
from tests.system.test_previous_release import BLUE, PAINT, RED, TEMPLATE, colour_of, save_scene
from tools.harness.fork_server import run_mesh
from tools.harness.processes import LOOPBACK, start_node
from tools.releases.install import BEFORE_NAMESAKES, has_history, install_previous

pytestmark = pytest.mark.skipif(not has_history(BEFORE_NAMESAKES), reason="run `git fetch --unshallow`")


@pytest.fixture
def old_node(tmp_path):
    for folder in ("home", "sh010", "sh020"):
        (tmp_path / folder).mkdir()
    (tmp_path / "home/mesh.toml").write_text(TEMPLATE)
    save_scene(tmp_path / "sh010/shot.sh", RED)
    save_scene(tmp_path / "sh020/shot.sh", BLUE)
    node = start_node(
        "old", tmp_path / "home", "--create", *LOOPBACK, python=install_previous(BEFORE_NAMESAKES)
    )
    try:
        node.connect().close()
        yield node
    finally:
        node.end()


def update(folder, shot, output="renders"):
    return ("submit", folder / shot / "shot.sh", *PAINT, "--update", "-o", f"{folder / output}/")


def test_a_shot_that_it_has_rendered_is_current_and_protected(old_node, tmp_path):
    run(install_previous(BEFORE_NAMESAKES), old_node, *update(tmp_path, "sh010"))

    assert "is another scene" in run_mesh(old_node.environment, *update(tmp_path, "sh020")).stderr
    assert "shot: up to date" in run_mesh(old_node.environment, *update(tmp_path, "sh010")).stdout
    assert colour_of(tmp_path / "renders/shot.0001.png") == RED


def test_its_waiting_request_is_not_replaced_before_or_after_the_restart(old_node, tmp_path):
    for words in (
        (*update(tmp_path, "sh010", "plate"), "--name=plate", "--paused"),
        (*update(tmp_path, "sh010"), "--after=plate"),
    ):
        run(install_previous(BEFORE_NAMESAKES), old_node, *words, "--deliver")

    assert "Restart the node" in run_mesh(old_node.environment, *update(tmp_path, "sh020")).stderr

    old_node.end()
    node = start_node("old", old_node.home, *LOOPBACK)
    try:
        node.connect().close()
        assert "is another scene" in run_mesh(node.environment, *update(tmp_path, "sh020")).stderr
        assert run_mesh(node.environment, *update(tmp_path, "sh010")).returncode == 0
    finally:
        node.end()


def test_it_accepts_a_whole_job_spec_of_this_release(old_node, tmp_path):
    spec = spec_from_json({"engine": "command", "template": "paint", "resolution": "8x8", "frames": "1"})
    with old_node.connect() as client:
        upload = client.upload_project(tmp_path / "sh010/shot.sh")
        assert [job.name for job in client.submit_project_spec(upload.id, spec).jobs] == ["shot"]
