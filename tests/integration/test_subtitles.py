"""Subtitles reach the movie and the package by every route, on a real node. Its shots have 8 frames at 25 fps."""

# ruff: noqa: F811 - the fixtures are imported

import io
import os
from pathlib import Path
from zipfile import ZipFile

import pytest
from PIL import Image

from mesh.api.bodies.exports import PackageExportRequest, PackageStandard
from mesh.api.bodies.movies import MovieRequest
from mesh.api.errors import RefusedByNode
from mesh.media.subtitles.request import SubtitleRequest
from mesh.model.delivery import DeliveryState
from mesh.packages.reading.package import read_package
from mesh.packages.subtitle_tracks import subtitle_tracks
from mesh.packages.verifying import verify
from mesh.services.watching.status import WatchState
from tests.integration.test_commands import mesh_command
from tests.integration.test_planning import BG, BG_SPEC, WORDS, WatchedFile, client, delivered, node  # noqa: F401
from tests.support.manual_pages import page
from tests.support.real_nodes import wait_for
from tests.support.subtitles import cue, in_movie, plain

HELLO, BYE = cue("Hallo", "0:00,040 --> 0:00,120"), cue("Tschüs", "0:00,200 --> 0:00,280")
CUES = [(40, 120, "Hallo"), (200, 280, "Tschüs")]
SHOT = ("bg.txt", *WORDS[:-1], "32x32", "--with", "colour.png", "--frames", "3-10", "--fps", "25")


@pytest.fixture
def mesh(node, client):
    Image.new("RGB", (32, 32)).save("colour.png")
    Path("a.de.srt").write_text(HELLO + BYE, "cp1252")
    Path("b.srt").write_text(HELLO)

    def run(*words, code=0):
        done = mesh_command(node.home, *words)
        assert done.returncode == code, done.stderr
        return done.stdout + done.stderr

    return run


def in_package(folder, *originals):
    assert verify(Path(folder), originals).passed
    package = read_package(Path(folder), originals)
    return {track.title: plain(track.cues) for track in subtitle_tracks(package, package.versions())[0]}


def later(cues, milliseconds):
    return [(start + milliseconds, end + milliseconds, text) for start, end, text in cues]


def wait_until_delivered(client, count):
    def is_done(mesh):
        jobs = [one for one in mesh.jobs if one.kind in ("movie", "package") and not one.successor]
        return sum(one.delivery is DeliveryState.DELIVERED for one in jobs) == count

    wait_for(client, is_done)


@pytest.mark.parametrize("waits", [(), ("--wait-for-files",)], ids=["at once", "waiting"])
def test_a_shot_s_subtitles_stay_on_their_frames_when_it_is_resubmitted(mesh, client, waits):
    texts = ("--subtitles", "a.de.srt", "--captions", "b.srt", "--caption-language", "en")
    printed = mesh("submit", *SHOT, *waits, *texts, "--movie", "a.mp4", "--imf", "imf")
    assert waits or "a.de.srt is not Unicode, and was read as cp1252" in printed
    assert waits or "Warning from" not in printed, "the package repeats what the planner has noted"
    assert in_movie("a.mp4") == {"deu": CUES, "eng": CUES[:1]}
    assert in_package("imf") == {"de subtitles": CUES, "en captions": CUES[:1]}
    if not waits:
        Path("b.srt").write_text(HELLO + BYE)
        mesh("resubmit", "bg", "--frames", "1-10")
        wait_until_delivered(client, 2)
        assert in_movie("a.mp4")["deu"] == in_package("imf")["de subtitles"] == later(CUES, 80)
        wait_for(client, lambda _: "a newer b.srt than a.mp4" in str(client.job("imf").status.warnings))


def test_submitting_again_takes_a_corrected_file(mesh):
    for text in (HELLO, HELLO + BYE):
        Path("b.srt").write_text(text)
        mesh(
            "submit",
            *SHOT,
            "--subtitles",
            "b.srt",
            "--subtitle-language",
            "de",
            "--imf",
            "imf",
            "--overwrite",
        )
    assert in_package("imf") == {"de subtitles": CUES}


def test_a_package_and_its_supplement_pass_their_subtitles_on_to_a_movie(mesh):
    Path("shot").mkdir()
    for frame in range(1, 9):
        os.link("colour.png", f"shot/a.{frame}.png")
    printed = mesh(
        "package", "shot", "--imf", "v1", "--fps", "25", "--segment-length", "2", "--subtitles", "a.de.srt"
    )
    assert "de subtitles (2 cues), with frame 1 at 00:00:00.000" in printed
    french = ("--subtitles", "b.srt", "--subtitle-language", "fr", "--subtitle-start", "3")
    printed = mesh("package", "shot", "--imf", "v2", "--supplement-to", "v1", *french)
    assert ("the original's de subtitles" in printed, "every frame differs" in printed) == (True, False)
    other = ("--supplement-to", "v1", "--source-colorspace", "linear")
    assert "every frame differs" in mesh("package", "shot", "--imf", "v3", *other)
    mesh("encode", "v2", "--original", "v1", "-o", "a.mkv", "--frames", "3-8", "--fps", "50")
    assert in_movie("a.mkv") == {"ger": [(0, 20, "Hallo"), (60, 100, "Tschüs")], "fre": [(20, 60, "Hallo")]}


def test_a_watched_job_file_takes_a_corrected_file_but_none_from_outside(mesh, node, client):
    file, keys = (
        WatchedFile(node),
        f'{BG}resolution = "32x32"\nframes = "1-8"\nfps = 25\nmovie = "a.mkv"\noverwrite = true\n',
    )
    for text in (HELLO, HELLO + BYE):
        Path("b.srt").write_text(text)
        delivered(client, file.save(f'{keys}subtitles = ["b.srt"]\nsubtitle-language = "de"').jobs[1].job)
    assert in_movie("a.mkv") == {"ger": CUES}
    assert file.save(f'{keys}subtitles = "../b.srt"').state is WatchState.REFUSED


def test_the_api_takes_uploads_but_no_paths(mesh, node, client, monkeypatch):
    shot = client.submit_spec(BG_SPEC | {"name": "shot", "frames": "1-8", "resolution": [32, 32]}).jobs[0].job
    Path("c.en.srt").write_text("nothing")
    for texts, message in (
        ((os.path.abspath("b.srt"),), "upload"),
        ((client.upload_project("c.en.srt").id,), ": c.en.srt has no cues"),
    ):
        with pytest.raises(RefusedByNode, match=message):
            client.make_movie(shot, MovieRequest(fps="25", timed_text=SubtitleRequest(texts)))

    monkeypatch.setenv("MESH_HOME", str(node.home))
    os.link("a.de.srt", "film.de.srt")
    exec(*page("docs/subtitles.md").section("Other routes").blocks("python"), names := {})
    movie = b"".join(client.movie(client.wait(names["jobs"].movie.hex()).job))
    assert in_movie(io.BytesIO(movie)) == {"deu": CUES}
    (warning,) = client.job(names["jobs"].movie.hex()).status.warnings
    assert "film.de.srt is not Unicode" in warning

    upload = client.upload_project("a.de.srt").id
    texts = SubtitleRequest((upload,), captions=(upload,))
    export = client.export_package(
        PackageExportRequest(shot, PackageStandard.IMF, fps="25", timed_text=texts)
    )
    client.save_export(export.id, "imf.zip")
    ZipFile("imf.zip").extractall()
    assert in_package("shot_imf") == {"de subtitles": CUES, "de captions": CUES}


def test_subtitles_without_a_movie_or_a_package_are_refused(mesh):
    assert "need --movie, --dcp or --imf" in mesh("submit", *SHOT[:-2], "--subtitles", "a.de.srt", code=2)
