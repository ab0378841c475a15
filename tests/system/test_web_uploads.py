"""Submitting Blender scenes over HTTP and from Python as the manual shows, and the ways to open the page."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from PIL import Image

from mesh.control.client import JobIncomplete
from mesh.errors import BadOption
from tests.integration.test_commands import mesh_command
from tests.support.gltf_builder import little_room
from tests.support.manual_pages import page
from tests.support.web_requests import WebUser
from tests.system.test_addon import addon, press
from tools.harness.ports import free_port
from tools.harness.processes import running_mesh

SCRIPTING = page("docs/scripting.md")


@pytest.fixture(scope="module")
def ada(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("mesh")
    (folder / "ada").mkdir()
    settings = f'[web]\nlisten = "{free_port()}"\n[engines.blender]\nprograms = ["{blender}"]\n'
    (folder / "ada/mesh.toml").write_text(settings)
    with running_mesh(folder, ("ada",)) as nodes:
        yield nodes["ada"]


@pytest.fixture(scope="module")
def scenes(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("uploads")
    subprocess.run([blender, "-I", Path(__file__).with_name("blender_uploads.py"), folder], check=True)
    shutil.make_archive(folder / "film", "zip", folder, "film")
    return folder


def run(node, folder, *command, **variables):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**node.environment, "PATH": path, **variables}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def has_green_sky(file):
    with Image.open(file) as image:
        red, green, blue = image.getpixel((0, 0))[:3]
    return green > red + 30 and green > blue + 30


def logs_in(url):
    return (
        WebUser(url, "", None, {"Authorization": f"Bearer {url.partition('#login=')[2]}"})
        .post("/v1/web/login")
        .status
        == 200
    )


@pytest.mark.needs("curl", "jq")
def test_a_zipped_project_is_submitted_with_curl_as_printed(ada, scenes, tmp_path):
    job = run(ada, scenes, "sh", "-ec", "\n".join(SCRIPTING.section("Submit over HTTP").blocks("sh"))).strip()
    with ada.connect() as client:
        files = client.collect(job, tmp_path)
    assert [file.name for file in files] == ["010.0001.png", "010.0002.png"]
    assert all(map(has_green_sky, files))


def test_the_python_example_renders_a_scene(ada, scenes):
    printed = run(
        ada, scenes, sys.executable, "-c", SCRIPTING.section("The Python client").blocks("python")[0]
    )
    files = [scenes / line for line in printed.splitlines()]
    assert [file.relative_to(scenes).as_posix() for file in files] == [
        "out/shot.0001.png",
        "out/shot.0002.png",
    ]
    assert all(map(has_green_sky, files))


def test_waiting_times_out_and_collecting_a_cancelled_job_raises(ada, tmp_path):
    (tmp_path / "room.glb").write_bytes(little_room().glb())
    with ada.connect() as client:
        job = client.submit_scene(tmp_path / "room.glb", terms={"paused": True})
        with pytest.raises(TimeoutError, match="room is still paused"):
            client.wait(job, timeout=0)
        with pytest.raises(BadOption, match="cancel, pause, resume, retry"):
            client.act(job, "stop")
        client.act(job, "cancel")
        assert client.wait(job).state == "cancelled"
        with pytest.raises(JobIncomplete, match="cancelled, with 0 of its 1 frames"):
            client.collect(job, tmp_path / "out")


def test_a_packed_blend_needs_nothing_else_and_an_upload_cannot_open_a_library_on_the_node(ada, scenes):
    with ada.connect() as client:
        user = WebUser.of(client, "artist")
    packed = user.submit("shot.blend", (scenes / "shot.blend").read_bytes(), terms={"paused": True})
    assert packed.kind == "ok", packed.body
    film = (scenes / "film.zip").read_bytes()
    assert (
        "010.blend, film/shots/clip.blend, film/shots/linked.blend"
        in user.submit("film.zip", film).json["error"]
    )
    refused = user.submit("film.zip", film, scene="film/shots/linked.blend")
    assert refused.kind == "NotInUpload", refused.body
    assert "private/library.blend" in refused.json["error"]
    assert "green.png" not in refused.json["error"], "only the library names that file"


@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("beside", "textures/Holz gr\u00fcn.png"),
        ("drive", "C:/Users/anna/wood.png"),
        ("above", "//../../../Downloads/wood.png"),
    ],
)
def test_a_blend_without_its_texture_gets_its_own_path_and_the_advice_to_pack(ada, scenes, name, path):
    with ada.connect() as client:
        user = WebUser.of(client, "artist")
    error = user.submit(f"{name}.blend", (scenes / f"{name}.blend").read_bytes()).json["error"]
    assert f": {path}. Pack " in error.replace("\\", "/")
    assert "zip of the whole project" in error


def test_an_upload_learns_of_its_missing_texture_and_its_gpu_setting_in_one_answer(ada, scenes):
    with ada.connect() as client:
        user = WebUser.of(client, "artist")
    error = user.submit("card.blend", (scenes / "card.blend").read_bytes()).json["error"]
    assert "gone.png" in error and "--device cpu" in error


def test_a_zip_from_a_mac_gets_no_note_about_names_that_look_the_same(ada, scenes, tmp_path):
    with zipfile.ZipFile(tmp_path / "mac.zip", "w") as archive:
        archive.write(scenes / "beside.blend", "beside.blend")
        archive.write(scenes / "private/green.png", "textures/Holz gru\u0308n.png")
    with ada.connect() as client:
        user = WebUser.of(client, "artist")
    answer = user.submit("mac.zip", (tmp_path / "mac.zip").read_bytes(), terms={"paused": True})
    assert answer.json["notes"] == []


def test_mesh_web_gives_the_browser_a_single_use_link_and_can_print_one(ada, tmp_path):
    browser = tmp_path / "browser"
    browser.write_text('#!/bin/sh\nprintf %s "$1" > link\n')
    browser.chmod(0o755)
    assert run(ada, tmp_path, "mesh", "web", BROWSER=str(browser)).startswith("Opened http://127.0.0.1:")
    assert [logs_in((tmp_path / "link").read_text()) for _ in range(2)] == [True, False]
    printed = json.loads(mesh_command(ada.home, "web", "--json").stdout)
    assert logs_in(printed["url"])
    assert printed["link"]["id"] in mesh_command(ada.home, "web", "links").stdout
    assert mesh_command(ada.home, "web", "revoke", printed["link"]["id"]).stdout == "Revoked 1 link.\n"
    assert not logs_in(printed["url"])


@pytest.mark.needs("blender")
def test_the_add_on_s_button_opens_the_page(ada, tmp_path):
    script = Path(__file__).with_name("addon_web.py")
    blender = ["blender", "--background", "--factory-startup", "--python-exit-code", "1", "--python", script]
    assert logs_in(press([*blender, "--", addon(ada.home, tmp_path)], tmp_path, {})["url"])


def test_an_upload_gets_its_own_movie_and_its_archive_renders_the_same_picture(ada, scenes, tmp_path):
    with ada.connect() as client:
        spec = {"files": ["film/shots/clip.blend"], "frames": "1"}
        plan = client.submit_project_spec(client.upload_project(scenes / "film.zip").id, spec)
        assert any(note.text.endswith("Play or download it on the job's page") for note in plan.notes)
        shot, movie = (client.wait(job.job) for job in plan.jobs)
        assert (movie.state, b"".join(client.movie(shot.job))[4:8]) == ("done", b"ftyp")

        client.save_export(client.export_archive(shot.job).id, tmp_path / "clip.zip")
        user = WebUser.of(client, "artist")
        upload = user.post("/v1/projects?name=clip.zip", (tmp_path / "clip.zip").read_bytes()).json["id"]
        (again,) = user.post(f"/v1/projects/{upload}/submissions").json["jobs"]
        (frame,) = client.collect(again["job"], tmp_path / "again")
    assert has_green_sky(frame)
