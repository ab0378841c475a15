"""A job ends with files in the right folder, and stays done when the machines leave."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from mesh.api.errors import RefusedByNode
from mesh.model.status import NodeState
from tests.journeys.computers import CTRL_C, ENTER, Computer, computers, wait_until
from tests.support.command_lab import as_toml, settings_for, write_program
from tests.support.real_nodes import wait_for

SUBMIT = "mesh submit scene.txt --engine command --template scribble --frames 1-6"


def teach_scribbling(folder: Path, *machines: Computer) -> None:
    """Give each computer a quick renderer, and a scene for it."""
    settings = as_toml(settings_for(write_program(folder)))
    for computer in machines:
        with (computer.home / "mesh.toml").open("a") as file:
            file.write(settings)
        (computer.folder / "scene.txt").write_text("this")


def status(computer: Computer, job: str) -> dict:
    return json.loads(computer.does(f"mesh show {job} --json"))["status"]


def until(computer: Computer, name: str, **wanted: object) -> None:
    """Wait until the job's status on this computer has these values."""

    def has(job: object) -> bool:
        return all(getattr(job, key) == value for key, value in {"name": name, **wanted}.items())

    with computer.client() as client:
        wait_for(client, lambda mesh: any(map(has, mesh.jobs)))


def test_frames_arrive_in_the_morning_after_the_desk_was_switched_off(tmp_path: Path) -> None:
    with computers(tmp_path, "farm", "desk", forking=True) as (farm, desk):
        teach_scribbling(tmp_path, farm, desk)
        farm.joins("mesh join --found")
        desk.is_let_in(farm.types("mesh invite"), "--no-render")
        desk.sees(2)
        # given a job that has delivered two frames when its machine loses power
        assert f"writes its frames to {desk.folder}/out/" in desk.does(f"{SUBMIT} -o out --deliver --paused")
        desk.does("mesh edit scene --frames 1-2 && mesh resume scene")
        until(farm, "scene", frames_delivered=2)
        desk.dies()

        # when the farm renders the rest, then it shows the job as rendered and not as delivered
        farm.does("mesh edit scene --frames all")
        until(farm, "scene", state="done")
        assert "6/6 2/6 0" in " ".join(farm.does("mesh jobs").split())

        # and in the morning the frames arrive without any command
        desk.joins("mesh join --no-render")
        until(farm, "scene", delivery="delivered")
        frames = desk.files("out")
        assert sorted(frames) == sorted(path.name for path in (desk.folder / "out").iterdir())
        assert len(frames) == 6
        assert "6/6 ✓" in farm.does("mesh jobs")
        same = ("elapsed_seconds", "ended_ms", "delivered_ms")
        here, there = status(desk, "scene"), status(farm, "scene")
        assert [here[key] for key in same] == [there[key] for key in same]
        assert there["destination"] == ""

        # and a frame that is deleted later comes back with the command that is proposed
        (desk.folder / "out" / "scene.0003.txt").unlink()
        desk.does(desk.types("mesh show scene").proposed("collect"))
        until(desk, "scene", delivery="delivered")
        assert desk.files("out") == frames

        # and Ctrl-C can leave the writing of another job to the node
        submit = desk.starts(f"{SUBMIT} -o later --name second --paused")
        submit.until("it is paused")
        submit.press(CTRL_C)
        submit.until("[w]rite")
        submit.press("w" + ENTER)
        assert "node writes its frames to" in submit.ended().text
        until(farm, "second")
        farm.does("mesh resume second")
        wait_until(lambda: len(desk.files("later")) == 6, lambda: desk.does("mesh jobs"))

        # and if an admin resubmits a job, the frames of the new one arrive, and the waiting command follows it
        submit = desk.starts(f"{SUBMIT} -o again --name third --paused")
        submit.until("it is paused")
        until(farm, "third")
        farm.does("mesh resubmit third")
        said = submit.ended()
        assert "was resubmitted as" in said.text
        assert (said.code, len(desk.files("again"))) == (0, 6)


def test_a_delivered_job_stays_done_until_a_frame_is_asked_for(tmp_path: Path) -> None:
    with computers(tmp_path, "server", "anna", "ben", "cleo", forking=True) as (server, anna, ben, cleo):
        teach_scribbling(tmp_path, server, anna, ben, cleo)
        server.joins("mesh join --found --no-render")
        anna.is_let_in(server.types("mesh invite"))
        cleo.is_let_in(server.types("mesh invite"), "--no-render")
        cleo.sees(3)
        # given a job whose frames a waiting command has written, and whose results only anna and cleo hold
        # (It starts paused, or it could end before the server has been asked to keep its scene.)
        cleo.does(f"{SUBMIT} --paused --detach")
        with cleo.client() as client:
            wait_for(client, lambda now: any(one.job and "server" in one.text for one in now.events))
        cleo.does("mesh resume scene && mesh collect scene -o out")
        until(server, "scene", state="done", delivery="delivered")
        before = status(server, "scene")

        # when both are switched off, and another render node joins
        anna.dies()
        cleo.dies()
        ben.is_let_in(server.types("mesh invite"))

        # then the job is still done, and a client that polls for a frame learns that nothing is on its way
        with server.client() as client:
            wait_for(client, lambda now: sum(node.state is NodeState.DEAD for node in now.nodes) == 2)
            assert status(server, "scene")["state"] == "done"
            second = next(one for one in client.results(before["job"], 0).entries if one.frame == 2)
            reason = "it is on .*anna, away|.*It is being rendered again"  # the latter after ten seconds
            with pytest.raises(RefusedByNode, match=f"Frame 2 is not available now: ({reason})"):
                list(client.get_blob(second.pixels, before["job"], 0.1))

        # and only the frame that is asked for is rendered again
        assert server.starts("mesh collect scene --frames 2 -o again").ended().code == 0
        assert server.files("again") == {"scene.0002.txt": b"this is 0002"}
        after = status(server, "scene")
        assert (after["state"], after["elapsed_seconds"]) == ("done", before["elapsed_seconds"])
        assert [share["buckets"] for share in after["shares"] if share["name"] == "ben"] == [1]
