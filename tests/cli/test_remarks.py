"""A picture that is black or white comes with a sentence: why, and what to do. Once, not for each frame."""

from __future__ import annotations

import pytest

from mesh.cli.following.remarks import remark_sentence
from mesh.jobs.results.collection import FrameWritten
from mesh.jobs.results.outputs import Format
from mesh.model.look import Look, Metering, Remark, View
from tests.support.command_line import Mesh
from tests.support.fake_service import FakeService
from tests.support.joining_writer import JoiningWriter

pytest_plugins = ("tests.support.cli_fixtures",)


def sentence(remark: Remark, suits: float | None = -9.5, job: str = "7f3a-91c2") -> str:
    look = Look(View.FILMIC, 2.0, metering=Metering.NEVER)
    return remark_sentence(FrameWritten(3, (), (), remark, suits), job, "out", (Format.PNG,), look)


def test_what_is_black_for_want_of_light_is_told_apart_from_what_sees_nothing() -> None:
    assert sentence(Remark.UNLIT).startswith(
        "frame 3 is black: no light reaches the surfaces that the camera sees. Add a light"
    )
    assert sentence(Remark.EMPTY).startswith("frame 3 is black: the camera sees no surface")


def test_an_exposure_that_nobody_asked_for_is_told_with_the_way_back() -> None:
    assert "are darkened by 9.5 stops, because they would otherwise be white. Use --exposure 0" in sentence(
        Remark.METERED
    )
    assert "are brightened by 9.0 stops, because they would otherwise be black" in sentence(
        Remark.METERED, 9.0
    )


def test_a_picture_without_tones_comes_with_the_command_that_gives_it_some() -> None:
    command = "mesh collect 7f3a-91c2 -o out --format png --view filmic --exposure auto --overwrite-older"
    assert sentence(Remark.WHITE).startswith("frame 3 is white")
    assert sentence(Remark.WHITE).endswith(f": {command}")
    # where the node ends with the command there is nothing to collect
    assert sentence(Remark.DARK, job="").endswith(" automatically with: --exposure auto")
    assert sentence(Remark.DARK, None).endswith("change it with --exposure STOPS")


def test_it_is_told_once_for_all_frames(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "mesh.cli.following.follow.WriterClient", lambda **_: JoiningWriter(remark=Remark.UNLIT)
    )
    outcome = mesh("submit", "triangle.gltf", "--frames", "1-3")
    assert outcome.out.count("is black: no light reaches") == 1
    assert outcome.out.count("written (") == 3
