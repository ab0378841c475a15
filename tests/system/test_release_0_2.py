"""A real node of 0.2.0, which lacks many features, works with this one's nodes and commands."""

import shutil
import subprocess
from contextlib import ExitStack, nullcontext
from dataclasses import replace

import numpy as np
import pytest
from PIL import Image

from mesh.api.bodies.core import JobAction
from mesh.api.bodies.exports import PackageExportRequest
from mesh.api.bodies.movies import MovieRequest
from mesh.api.errors import NodeIsOlder
from mesh.api.terms import JobTerms
from mesh.media.description import SourceOverrides
from mesh.media.subtitles.request import SubtitleRequest
from mesh.model.features import Feature
from mesh.model.status import JobState
from mesh.model.traits import Traits
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.security.people import does, ended, types
from tests.support.charts import CHART, STORED, error, write_image
from tests.support.packages import ffmpeg
from tests.support.real_nodes import PATIENCE, is_done, wait_for
from tests.support.subtitles import cue, in_movie, saved
from tests.system.test_blender import same
from tests.system.test_lowest_versions import run
from tools.harness.fork_server import run_mesh
from tools.harness.processes import LOOPBACK, start_node, wait_for_members
from tools.harness.system_blender import configure_blender, wait_for_blender
from tools.releases.install import BEFORE_CONTROLS, ROOT, has_history, install_previous

TITLE = """
import os, bpy
bpy.ops.wm.read_factory_settings()
scene, render = bpy.context.scene, bpy.context.scene.render
render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
render.resolution_x, render.resolution_y, scene.frame_end, render.film_transparent = 32, 18, 1, True
scene.view_settings.view_transform = "Show"
render.filepath = os.path.abspath("expected.png")
bpy.ops.render.render(write_still=True)
render.image_settings.file_format, render.ffmpeg.format, render.ffmpeg.codec = "FFMPEG", "WEBM", "WEBM"
render.image_settings.color_mode, render.filepath = "RGBA", "//title.webm"
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("title.blend"))
os._exit(0)
"""


@pytest.fixture(scope="module")
def nodes(blender, tmp_path_factory):
    if not has_history(BEFORE_CONTROLS):
        pytest.skip(f"this checkout does not have commit {BEFORE_CONTROLS}: run `git fetch --unshallow`")
    folder = tmp_path_factory.mktemp("mixed")
    for name in ("old", "new"):
        configure_blender(folder / name, blender)
    with (folder / "new/mesh.toml").open("a") as settings:
        settings.write(f"[installs]\nmirror = '{folder}'")
    with ExitStack() as stack:
        old = start_node(
            "old", folder / "old", "--create", *LOOPBACK, python=install_previous(BEFORE_CONTROLS)
        )
        stack.callback(old.end)
        old.connect().close()
        new = start_node("new", folder / "new", *LOOPBACK, code=does(old, "invite", "--role=admin").strip())
        stack.callback(new.end)
        for node in (old, new):
            wait_for_members(node, 2)
        yield {"old": old, "new": new}


@pytest.mark.parametrize(("submitter", "renderer"), [("old", "new"), ("new", "old")])
def test_each_renders_for_the_other(nodes, tmp_path, submitter, renderer):
    with nodes[submitter].connect() as client:
        assert len({node.release for node in client.nodes()}) == 2
        job = submit_naps(client, tmp_path, frames=3, milliseconds=10, terms=JobTerms(on=(renderer,)))
        wait_for(client, is_done(job))
        check_every_pixel(client, job, 3)


def test_commands_work_with_a_node_that_has_not_been_restarted_since_the_upgrade(nodes, tmp_path):
    old = nodes["old"]
    with old.connect() as client:
        hero = submit_naps(client, tmp_path, frames=1, milliseconds=10, terms=JobTerms(paused=True))
        does(old, "submit", __file__, "--engine", "sleep", "--name", hero[:6], "--paused", "--detach")

        for line in ("cancel", "delete", "resubmit", "rerender --frames 1", "finish", "continue"):
            assert "matches several jobs" in types(old, *line.split(), hero[:6]).stderr, line
        does(old, "cancel", hero[:7])

        assert client.job(hero).status.state is JobState.CANCELLED


def test_a_node_that_has_not_been_restarted_is_not_asked_for_what_it_would_leave_out(nodes, tmp_path):
    old = nodes["old"]
    for part in (("--movie", f"{tmp_path}/a.mp4"), ("--imf", f"{tmp_path}/a")):
        words = ("--wait-for-files", *part)
        done = types(
            old, "submit", __file__, "--engine", "sleep", "--name", "never", "--fps", "24", "--detach", *words
        )
        assert "still runs release 0.2.0" in done.stderr, words
    assert "never" not in does(old, "jobs")
    with old.connect() as client, pytest.raises(NodeIsOlder, match="a movie with subtitles"):
        client.make_movie("any", MovieRequest(timed_text=SubtitleRequest(("upload",))))
    with old.connect() as client:
        with pytest.raises(NodeIsOlder, match="options for its source or sound"):
            client.make_movie("any", MovieRequest(sound_start=0))
        with pytest.raises(NodeIsOlder, match="options for its source or sound"):
            client.export_package(PackageExportRequest("any", source=SourceOverrides("acescg")))


def test_no_control_is_left_to_a_node_that_would_ignore_it(nodes, tmp_path):
    old, new = nodes["old"], nodes["new"]
    with new.connect() as client, old.connect() as older:
        plain = submit_naps(client, tmp_path, frames=3, milliseconds=10, terms=JobTerms(paused=True))
        for flag in ("--scout=1", "--frame-timeout=1m", "--max-nodes=1"):
            assert (
                "older release on old would ignore" in types(new, "edit", plain, flag, "--priority=2").stderr
            )
        assert client.job(plain).status.priority == 1
        does(new, "edit", plain, "--max-nodes=none")
        for words in (("edit", plain), ("submit", __file__, "--engine=sleep", "--detach")):
            assert "still runs release 0.2.0" in types(old, *words, "--scout=1").stderr

        job = submit_naps(client, tmp_path, frames=6, milliseconds=10, terms=JobTerms(scout=2))
        after = submit_naps(client, tmp_path, frames=1, milliseconds=10, terms=JobTerms(after=(job,)))
        wait_for(client, lambda _: client.job(job).status.state is JobState.PAUSED)
        does(new, "edit", job, "--max-nodes=2")
        does(new, "resume", job)
        wait_for(older, is_done(after))
        assert [share.name for share in client.job(job).status.shares] == ["new"]


@pytest.mark.parametrize(
    ("terms", "edit", "is_refused"),
    [
        (JobTerms(max_nodes=1), "--priority=2", True),
        (JobTerms(scout=1, max_nodes=1), "--max-nodes=none", False),
    ],
)
def test_it_refuses_an_archive_only_if_it_would_drop_a_control(nodes, tmp_path, terms, edit, is_refused):
    archive = str(tmp_path / "naps.zip")
    with nodes["new"].connect() as client:
        job = submit_naps(client, tmp_path, frames=1, milliseconds=10, terms=replace(terms, paused=True))
        does(nodes["new"], "edit", job, edit)
        client.act(job, JobAction.CANCEL)
    types(nodes["new"], "archive", job, archive)

    with pytest.raises(AssertionError, match="newer release") if is_refused else nullcontext():
        run(install_previous(BEFORE_CONTROLS), nodes["old"], "submit", archive, "--paused", "--detach")


@pytest.fixture(scope="module")
def title(nodes, blender, tmp_path_factory):
    """The folder of a transparent WebM scene that the old node has rendered. A variable chooses its grade."""
    folder = tmp_path_factory.mktemp("title")
    config = shutil.copytree(ROOT / "tools/differential/ocio", folder / "ocio") / "variable.ocio"
    environment = {**nodes["new"].environment, "OCIO": str(config), "SHOT": "sh010"}
    subprocess.run((blender, "-c", TITLE), cwd=folder, env=environment, check=True, capture_output=True)
    wait_for_blender(nodes["new"])
    words = ("submit", f"{folder}/title.blend", "--on", "old", "-o", f"{folder}/out/#")
    done = run_mesh(environment, *words, timeout=PATIENCE)
    assert done.returncode == 0, done.stderr
    return folder


def test_it_renders_with_a_colour_configuration_that_it_could_not_resolve_itself(title):
    assert same(title / "out/1.png", title / "expected.png")


@pytest.mark.needs("ffmpeg")
def test_a_vp9_movie_is_transparent_although_the_old_node_would_make_it_opaque(nodes, title):
    with nodes["new"].connect() as client:
        for job in ("title.webm segments", "title.webm"):
            assert client.plan(job).manifest.features & Feature.SOURCE_TAGS
    movie = ffmpeg(
        "-c:v", "libvpx-vp9", "-i", title / "out/title.webm", "-f", "rawvideo", "-pix_fmt", "rgba", "-"
    )
    with Image.open(title / "expected.png") as image:
        expected = np.asarray(image, float)[..., 3].ravel()
    assert (expected.min(), expected.max()) == (0, 255)
    assert np.abs(np.frombuffer(movie, np.uint8)[3::4] - expected).mean() < 2


@pytest.mark.needs("ffmpeg")
def test_tags_and_stems_are_honoured_although_the_old_node_would_ignore_them(nodes, tmp_path):
    upside_down = {"Orientation": 3}
    for frame in range(72):
        write_image(tmp_path / f"shot/a.{frame}.tif", STORED[3](CHART), "uint8", upside_down)
    for name, level in (("L", 0.25), ("R", 0.5)):
        ffmpeg("-f", "lavfi", "-i", f"aevalsrc={level}:s=48000:d=3", tmp_path / f"shot/mix.{name}.wav")
    shot, movie = str(tmp_path / "shot"), tmp_path / "a.mov"
    does(nodes["new"], "encode", shot, "--fps", "24", "--stem", shot, "-o", str(movie))
    frames = np.frombuffer(ffmpeg("-i", movie, "-f", "rawvideo", "-pix_fmt", "rgb24", "-"), np.uint8)
    assert max(map(error, frames.reshape(72, *CHART.shape))) <= 4
    assert np.frombuffer(ffmpeg("-i", movie, "-f", "f32le", "-"), "<f4")[:2].tolist() == [0.25, 0.5]


def test_a_movie_has_its_subtitles_although_the_old_node_would_leave_them_out(nodes, tmp_path):
    (tmp_path / "shot").mkdir()
    Image.new("RGB", (32, 32)).save(tmp_path / "shot/a.1.png")
    words = (
        "encode",
        str(tmp_path / "shot"),
        "--fps",
        "1",
        "--subtitles",
        saved(tmp_path, "a.de.srt", cue("Hallo", "0:00,0 --> 0:01,0")),
    )
    does(nodes["new"], *words, "-o", str(tmp_path / "a.mkv"))
    assert in_movie(tmp_path / "a.mkv") == {"ger": [(0, 1000, "Hallo")]}
    refused = types(nodes["old"], *words, "-o", str(tmp_path / "b.mkv"))
    assert "cannot read the job's options" in refused.stderr


def test_the_edits_of_the_job_graph_do_no_harm_on_the_old_node(nodes, tmp_path):
    """It keeps them, renders the jobs that have them, and refuses none."""
    logged = len(nodes["old"].log())
    with nodes["new"].connect() as client, nodes["old"].connect() as old:
        shot = submit_naps(client, tmp_path, frames=1, milliseconds=10, terms=JobTerms(paused=True))
        held = JobTerms(after=(shot,), paused=True, on=("old",), part_of=shot)
        part = submit_naps(client, tmp_path, frames=2, milliseconds=10, terms=held)
        client.rerender(shot, "1")  # it has not started, so its dependent is unaffected
        client.act(shot, JobAction.RESUME)
        wait_for(client, is_done(part))
        words = (
            "--engine",
            "sleep",
            "--name",
            "comp",
            "--on",
            "old",
            "--after",
            shot,
            "--wait-for-files",
            "--detach",
        )
        does(nodes["new"], "submit", __file__, *words)
        comp = client.wait("comp", PATIENCE).job
        client.rerender(shot, "1")
        assert client.job(comp).status.outdated

        names = ("part-of", "unaffected", "opened")
        wait_for(old, lambda _: all(f"({name})" in does(nodes["old"], "log") for name in names))
        client.rerender(comp, "1")
        wait_for(client, is_done(comp))
        check_every_pixel(old, part, 2)
        events = old.status().events
        assert {one.kind for one in events if "newer release" in one.text} <= {"job-edited"}
        assert not [one for one in events if "refused" in one.kind]
    warnings = [line for line in nodes["old"].log()[logged:].splitlines() if "WARNING" in line]
    assert not [line for line in warnings if "edit" in line or "refus" in line]


def test_it_still_reads_the_profile_of_a_machine_that_installs_blender(nodes):
    assert (
        "Blender 4.5.4 could not"
        in types(nodes["new"], "machine", "install", "local", "--blender=4.5.4").stderr
    )
    assert "new is resumed" in does(nodes["old"], "machine", "resume", "new")
    assert (
        "cannot install Blender" in types(nodes["new"], "machine", "install", "old", "--blender=4.5").stderr
    )


def test_it_lists_a_job_with_reuse_and_keeps_rendering_others(nodes, tmp_path, monkeypatch):
    with nodes["new"].connect() as client, nodes["old"].connect() as old:
        submit = client.submit
        with monkeypatch.context() as patch:
            patch.setattr(
                client, "submit", lambda request: submit(replace(request, traits=Traits(reuses=True)))
            )
            reusing = submit_naps(client, tmp_path, frames=2, milliseconds=10, terms=JobTerms(on=("old",)))
        wait_for(old, lambda mesh: any(job.job == reusing for job in mesh.jobs))

        plain = submit_naps(client, tmp_path, frames=2, milliseconds=10, terms=JobTerms(on=("old",)))
        wait_for(client, is_done(plain))

        status = client.job(reusing).status
        assert (status.machines.able, status.frames_done, status.failures) == (0, 0, ())
        client.act(reusing, JobAction.CANCEL)


def test_it_gets_the_frames_of_pool_workers_that_it_cannot_see(nodes, tmp_path):
    """Only the workers have the tag, so the old node cannot make up for a result that it refuses."""
    old, new = nodes["old"], nodes["new"]
    code = does(new, "pools", "invite", "campus").strip()
    with ExitStack() as stack:
        workers = [
            start_node(name, tmp_path / name, *LOOPBACK, "--tags", "pool", code=code) for name in ("w1", "w2")
        ]
        for worker in workers:
            stack.callback(worker.end)
        wait_for_members(new, 4)
        client, older = stack.enter_context(new.connect()), stack.enter_context(old.connect())
        jobs = [
            submit_naps(submitter, tmp_path, frames=6, milliseconds=100, terms=JobTerms(tags=("pool",)))
            for submitter in (client, older)
        ]
        jobs.append(submit_naps(client, tmp_path, frames=6, milliseconds=500))
        for job in jobs:
            wait_for(older, is_done(job))
        assert {one.name for one in older.nodes()} == {"old", "new"}

        does(old, "remove", "campus")
        for worker in workers:
            assert "pool was revoked" in ended(worker)

        for job in jobs:
            check_every_pixel(older, job, 6)
            check_every_pixel(client, job, 6)
        assert not [one for one in older.status().events if "refused" in one.kind]
