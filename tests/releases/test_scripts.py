"""Programs written against a release work with real nodes of today."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
from dataclasses import asdict
from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.control.submission import Wish, prepare, submit
from mesh.migration.formats import FORMATS_FILE
from mesh.model.layers import Layer
from mesh.model.manifest import EngineName, RenderSettings
from tests.support.gltf_builder import triangle
from tests.support.real_nodes import is_done, wait_for
from tools.releases.comparison import broken_promises
from tools.releases.interfaces import RECORDS
from tools.releases.json_outputs import json_outputs, running_node

# The example of the section "Scripting" in the guides of b57ee70 and 03456bd.
FOLDER_OF_SHOTS = """
    for shot in shots/*.glb; do
        mesh submit "$shot" --frames 1-48 --detach --json | jq -r .job
    done > jobs.txt
    while read -r job; do
        mesh collect "$job" -o out --skip-existing --json > "$job.log" && continue
        mesh retry "$job" --json > /dev/null    # once more, where frames failed
        mesh collect "$job" -o out --skip-existing --json >> "$job.log" || echo "look at: mesh logs $job"
    done < jobs.txt
    mesh jobs --mine --last 10
"""
JQ = """jq() { python -c 'import json, sys; print(json.load(sys.stdin)["job"])'; }"""
"""Stands in for `jq -r .job`, which is not on PyPI."""
SETTINGS = RenderSettings(width=8, height=8, samples=1, turntable=24, layers=(Layer.POSITION,))


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("farm")) as run:
        yield run


@pytest.fixture(scope="module")
def outputs(run):
    return json_outputs(run)


@pytest.fixture(scope="module")
def api(run, outputs):
    """Calls the API as b57ee70's guide describes it, on a second node whose folder is marked as migrated.

    That node joins by `mesh join CODE`, and only after the scenario of `outputs`, which expects a single node.
    """
    home = Path("two").absolute()
    home.mkdir()
    (home / FORMATS_FILE).write_text(json.dumps({"formats": {}, "migrated_from": 1}))
    at = json.loads(run("nodes one --json"))["address"]
    code = json.loads(run("invite --json"))["code"]
    options = f"--at {at} --loopback --no-discovery --port 0 --name two --no-render".split()

    def call(path, body=None):
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        address, token = ((home / name).read_text() for name in ("control.address", "control.token"))
        request = urllib.request.Request(
            f"http://{address}{path}", data, {"Authorization": f"Bearer {token}"}
        )
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
        except urllib.error.HTTPError as refusal:
            response = refusal
        with response:
            return json.load(response)

    with subprocess.Popen(
        [sys.executable, "-m", "mesh.cli", "join", code, *options],
        env={**os.environ, "MESH_HOME": str(home), "PYTHONUNBUFFERED": "1"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        text=True,
    ) as node:
        try:
            assert any("This node is two" in line for line in node.stdout)
            yield call
        finally:
            node.terminate()
            node.communicate()
    assert list(home.glob("control.*")) == []


def finished(job):
    with Client.connect(Paths.locate()) as client:
        wait_for(client, is_done(job))


@pytest.mark.parametrize("record", sorted(RECORDS.glob("*/outputs.json")), ids=lambda file: file.parent.name)
def test_commands_print_every_json_field_of_a_release(outputs, record):
    assert list(broken_promises(json.loads(record.read_text()), outputs)) == []


def test_show_has_an_entry_for_each_frame(run, outputs):
    frames = json.loads(run("show paused --json"))["frames"]
    assert [(one["frame"], one["frames"]) for one in frames] == [(1, "1"), (2, "2"), (3, "3")]


def test_the_script_of_the_guide_renders_a_folder_of_shots(run):
    Path("shots").mkdir()
    Path("shots/beach.glb").write_bytes(triangle().glb())
    script = FOLDER_OF_SHOTS.replace("--frames 1-48", "--frames 1-2 --resolution 8x8 --samples 1")
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    listing = subprocess.check_output(
        ["bash", "-c", JQ + script], env={**os.environ, "PATH": path}, text=True
    )
    assert "beach" in listing and "look at" not in listing
    assert len(list(Path("out").glob("*.exr"))) == 2


def test_the_loopback_port_is_off_in_a_new_data_folder(run):
    assert list(Paths.locate().home.glob("control.*")) == []


def test_a_job_is_submitted_and_read_over_http_as_in_b57ee70(api):
    assert "/v1/jobs" in api("/v1/openapi.json")["paths"]
    stored = api("/v1/blobs?name=a.glb", triangle().glb())
    settings = json.loads(json.dumps(asdict(SETTINGS)))
    asked = {"name": "http", "entry": "a.glb", "frames": [1, 3], "engine": "builtin", "settings": settings}
    job = api("/v1/jobs", {**asked, "submitter": "ada@studio", "files": [{"path": "a.glb", **stored}]})["job"]
    finished(job)
    plan = api(f"/v1/jobs/{job}/plan")
    assert {name: plan[name] for name in asked} == asked
    assert plan["engine_build"] == plan["manifest"]["build"]
    assert [one["frame"] for one in api(f"/v1/jobs/{job}")["frames"]] == [1, 3]


def pending_request(**changes):
    scene = str(Path("triangle.gltf").absolute())
    request = {"name": "later", "submitter": "ada@studio", "scene": scene, "environment": "sky"}
    return {**request, "frames": [1], "engine": "builtin", "settings": asdict(SETTINGS), **changes}


def test_a_job_waits_for_its_files_as_in_b57ee70(api):
    job = api("/v1/pending-jobs", pending_request(scene=str(Path("missing.glb").absolute())))["job"]
    status = api(f"/v1/jobs/{job}")["status"]
    assert (status["state"], status["width"], status["samples"]) == ("waiting", 8, 1)


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"settings": {"samples": 0}}, "samples"),
        ({"settings": {"layers": ["shadow"]}}, "shadow"),
        ({"settings": {"width": "wide"}}, "width"),
        ({"engine": "blender"}, "options"),
    ],
)
def test_invalid_settings_are_refused_by_name(api, changes, named):
    answer = api("/v1/pending-jobs", pending_request(**changes))
    assert answer["kind"] == "BadRequest" and named in answer["error"]


def test_a_job_is_submitted_from_python_as_in_b57ee70(run):
    prepared = prepare(wish=Wish(Path("triangle.gltf"), (1,), EngineName.BUILTIN, SETTINGS, "sky", "python"))
    with Client.connect(Paths.locate()) as client:
        job = submit(client, prepared).job.hex()
        finished(job)
        plan = client.plan(job)
        assert [(one.frame, one.done) for one in client.job(job).frames] == [(1, True)]
    assert (plan.name, plan.frames, plan.engine) == ("python", prepared.frames, EngineName.BUILTIN)
    assert plan.settings == prepared.settings
    assert (plan.settings.width, plan.settings.environment, plan.settings.layers) == (
        8,
        "sky",
        SETTINGS.layers,
    )
