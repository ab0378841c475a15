"""A job is replaced, partly rendered again and deleted, on an admin's machine and an artist's."""

from __future__ import annotations

import json
import re
import wave

import pytest

from tests.journeys.computers import computers
from tests.support.real_nodes import is_done, wait_for

SUBMIT = "mesh submit scene.glb --resolution 48x32 --samples 1 --format png --detach"


@pytest.fixture(scope="module")
def studio(tmp_path_factory):
    with computers(tmp_path_factory.mktemp("studio"), "admin", "desk", forking=True) as (admin, desk):
        admin.joins("mesh join --create")
        desk.is_let_in(admin.types("mesh invite"), "--no-render")
        desk.sees(2)
        yield admin, desk


def until(computer, name, state):
    with computer.client() as client:
        wait_for(client, lambda status: any((job.name, job.state) == (name, state) for job in status.jobs))


def test_a_resubmitted_job_takes_over_the_dependents_of_every_submitter(studio):
    admin, desk = studio
    desk.does(f"{SUBMIT} --name lay --frames 1-2 --paused --priority 3")
    desk.does(f"{SUBMIT} --name comp --after lay")
    until(admin, "lay", "paused")
    admin.does(f"{SUBMIT} --name grade --after lay")
    until(desk, "grade", "waiting")

    # The job cannot be deleted while others wait for it.
    refused = desk.types("mesh delete lay")
    assert refused.code == 4
    assert "waits for it" in refused.text

    # The desk may not edit the admin's job, which follows all the same.
    resubmitted = desk.types("mesh resubmit lay")
    assert "comp and grade will start after it" in resubmitted.text
    desk.does(resubmitted.proposed("collect"))
    assert len(desk.files("renders")) == 4
    until(admin, "comp", "done")
    until(admin, "grade", "done")
    with desk.client() as client:
        lays = [(job.state, job.priority) for job in client.jobs() if job.name == "lay"]
    assert lays == [("done", 3), ("cancelled", 3)]

    # The name follows the chain of resubmissions on every machine, also from a finished job.
    third = json.loads(admin.does("mesh resubmit lay --json 2>/dev/null"))["job"]
    with desk.client() as client:
        wait_for(
            client,
            lambda status: [job.successor for job in status.jobs if job.name == "lay"] == ["", third, third],
        )
        assert client.job("lay").status.job == third

    for command in ("delete grade", "rerender grade --frames 1"):
        assert "Only that node and admin nodes" in desk.types(f"mesh {command}").text


def test_an_admins_resubmit_makes_the_artists_movie_again_and_marks_a_separate_one(studio):
    admin, desk = studio
    with wave.open(str(desk.folder / "mix.wav"), "wb") as sound:
        sound.setparams((1, 2, 48_000, 0, "NONE", ""))
        sound.writeframes(bytes(8000))
    # The folder has another name than the job, because `mesh encode` prefers a folder that exists.
    submit = SUBMIT.replace("--detach", "--deliver --name cut --frames 1-2 -o frames")
    desk.does(f"{submit} --movie cut.mp4 --fps 24 --sound mix.wav")
    desk.does("mesh encode cut -o other.mp4 --fps 24")

    def wait_for_movie(name, other_than=""):
        with desk.client() as client:
            wait_for(
                client,
                lambda _status: (now := client.job(name).status).job != other_than and now.frames_delivered,
            )
            return client.job(name).status.job

    first, separate = wait_for_movie("cut.mp4"), wait_for_movie("other.mp4")
    until(admin, "other.mp4", "done")
    (desk.folder / "cut.mp4").unlink()
    resubmitted = admin.types("mesh resubmit cut")
    with desk.client() as client:  # until then, two unrelated jobs have the movie's name
        wait_for(client, lambda _status: client.job(first).status.successor)

    wait_for_movie("cut.mp4", first)
    assert b"soun" in (desk.folder / "cut.mp4").read_bytes()
    with desk.client() as client:
        wait_for(client, lambda _status: client.job(separate).status.outdated)
    assert re.search(r"└ other.mp4 +outdated", desk.does("mesh jobs"))
    desk.does(resubmitted.proposed("resubmit"))
    latest = wait_for_movie("other.mp4", separate)
    with admin.client() as client:
        wait_for(client, is_done(latest))
    assert "together with cut.mp4" in admin.does("mesh delete cut")
    assert (desk.folder / "cut.mp4").exists()


def test_a_delivered_frame_is_replaced_by_a_rerender_and_outlasts_its_job(studio):
    admin, desk = studio
    desk.does(SUBMIT.replace("--detach", "--deliver --name night --frames 1-2 -o night"))
    with admin.client() as client:
        wait_for(client, lambda status: any(job.name == "night" and job.delivered_ms for job in status.jobs))
        before = client.job("night").status.delivered_ms
    good = desk.files("night")
    (desk.folder / "night/night.0002.png").write_bytes(good["night.0001.png"] + b"spoiled")

    admin.does("mesh rerender night --frames 2")
    with desk.client() as client:
        wait_for(client, lambda _status: client.job("night").status.delivered_ms > before)
    assert desk.files("night") == good
    desk.does("mesh delete night")
    assert desk.files("night") == good


def test_frames_are_rendered_again_and_a_deleted_job_leaves_a_machine_that_was_off(studio):
    admin, desk = studio
    desk.does(f"{SUBMIT} --name shot --frames 1-4")
    until(admin, "shot", "done")
    until(desk, "shot", "done")
    admin.does("mesh collect shot -o shot --format png")
    first = admin.files("shot")

    assert "has no frame 5-7" in desk.types("mesh rerender shot --frames 3-7").text
    again = desk.types("mesh rerender shot --frames 2-3 --exclude desk")
    desk.does(f"{again.proposed('collect')} -o again --format png")
    assert desk.files("again") == {name: first[name] for name in ("shot.0002.png", "shot.0003.png")}
    with desk.client() as client:
        assert [len(client.attempts("shot", frame).attempts) for frame in (1, 2, 3, 4)] == [1, 2, 2, 1]
        assert client.job("shot").status.excluded == ("desk",)
    assert "desk asked to render shot again (frames 2-3)" in admin.does("mesh log")

    desk.does("mesh submit late.glb --wait-for-files --frames 1 --detach")
    assert [job["name"] for job in json.loads(desk.does("mesh delete late --json"))] == ["late"]
    desk.dies()
    admin.does("mesh delete shot")
    desk.joins()
    with desk.client() as client:
        wait_for(client, lambda status: not {"shot", "late"} & {job.name for job in status.jobs})
    assert "was deleted on admin" in desk.types("mesh collect shot").text
    assert "admin deleted shot" in desk.does("mesh log")
    assert admin.files("shot") == first
