"""Who renders which frame, and what is said where the frames' disk is full."""

from __future__ import annotations

import errno
from pathlib import Path

import pytest

from mesh.api.bodies.core import SubmitRequest
from mesh.cli.following.follow import follow
from mesh.cli.following.following import FolderGone, Following, NoRoomForFrames
from mesh.cli.following.line_report import LineReport
from mesh.cli.jobs.actions import frame_rows
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.engines.builtin.settings import RenderSettings
from mesh.jobs.results.outputs import parse_output
from mesh.model.ids import JobId
from mesh.model.look import Look, View
from mesh.model.status import FrameStatus
from tests.support.fake_service import FakeService, serving
from tests.support.joining_writer import JoiningWriter
from tests.support.statuses import activity, job_status, node_status
from tools.harness.jobs import traced_parts

FILM = job_status("film", done=1, total=5)


def test_each_frame_tells_how_far_it_is_and_who_is_at_it() -> None:
    frames = (
        FrameStatus("1", True, False, ("ada", "grace"), 1.0),
        FrameStatus("2", False, True, (), 0.0),
        FrameStatus("3", False, False, ("ada",), 0.5),
        FrameStatus("4", False, False, ("ada",), 0.25),
        FrameStatus("5", False, False, (), 0.0),
        FrameStatus("6-4000", False, False, (), 0.0),
    )
    half = activity(3, 0.5, job=FILM.job, buckets=(20, 40))
    other = activity(5, 0.5)
    nodes = (node_status("grace", activities=(half,)), node_status("linus", activities=(other,)))
    assert frame_rows(FILM.job, frames, nodes) == [
        ("1", "done", "100 %", "ada and grace"),
        ("2", "failed", "  0 %", ""),
        ("3", "rendering", " 75 %", "ada and grace"),
        ("4", "begun", " 25 %", "ada"),
        ("5", "waiting", "  0 %", ""),
        ("6-4000", "waiting", "  0 %", ""),
    ]


def test_a_frame_that_is_not_done_is_never_shown_as_whole() -> None:
    begun = FrameStatus("3", False, False, (), 0.0)
    whole = activity(3, 1.0, job=FILM.job)
    assert frame_rows(FILM.job, [begun], (node_status("ada", activities=(whole,)),)) == [
        ("3", "rendering", " 99 %", "ada")
    ]


@pytest.mark.parametrize(("own", "first"), [(False, ""), (True, " and start a node with `mesh join`")])
@pytest.mark.parametrize(
    ("error", "said"),
    [
        (OSError(errno.ENOSPC, "No space left on device"), "The disk that holds {} is full. Free some space"),
        (
            FileNotFoundError(errno.ENOENT, "No such file or directory"),
            "Frames can no longer be written to {}: No such file or directory. Fix that",
        ),
    ],
)
def test_frames_that_find_no_place_are_told_with_the_command_that_writes_the_rest_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, error: OSError, said: str, own: bool, first: str
) -> None:
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", lambda **_: JoiningWriter(error=error))
    paths, output = Paths(tmp_path / "home", tmp_path / "home"), str(tmp_path / "out")
    job = JobId(bytes(range(32)))
    settings = RenderSettings(width=16, height=16)
    service = FakeService()
    service.render(job, SubmitRequest("shot", "ada", (), "shot.glb", (1, 2), **traced_parts(settings)))
    pattern = parse_output(output, "shot", (), 2)
    with serving(service, paths), Client.connect(paths) as client:
        following = Following(
            client,
            job.hex(),
            (1, 2),
            pattern,
            LineReport("out", 2),
            output,
            (),
            Look(View.FILMIC),
            own_node=own,
        )
        with pytest.raises((NoRoomForFrames, FolderGone)) as told:
            follow(following)
    command = f"`mesh collect 0001-0203 -o {output} --view filmic --skip-existing`."
    assert str(told.value) == f"{said.format(output)}{first}, then fetch the missing frames with {command}"
