"""Commands that take long say what they wait for: once for each reason, and now and then that it goes on."""

from __future__ import annotations

import queue
from dataclasses import replace
from functools import partial

import pytest

from mesh.cli.following.line_report import LineReport
from mesh.cli.shared import common
from mesh.cli.shared.common import telling
from mesh.errors import ExitCode
from mesh.jobs.results.collection import Collector, Looked
from mesh.model.problems.kinds.job_controls import paused
from mesh.model.problems.kinds.job_data import frames_offline
from mesh.model.problems.problem import Topic
from mesh.model.status import JobState
from mesh.model.status_problems import ref_of, with_problem
from mesh.ui.progress_view import render_progress
from tests.support.clocks import collect_on_a_sleep_clock
from tests.support.command_line import Mesh
from tests.support.fake_service import FakeService
from tests.support.real_nodes import PATIENCE
from tests.support.statuses import activity, job_status, mesh_status, node_status
from tests.support.terminal_text import text

pytest_plugins = ("tests.support.cli_fixtures",)


def test_collect_says_what_it_cannot_have_and_ends_with_the_command_that_fetches_the_rest(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    # given a job that is done, whose pixels nobody has at the moment
    mesh("submit", "triangle.gltf", "--frames", "1-2", "--detach")
    node.gone = True
    collect_on_a_sleep_clock(monkeypatch)
    monkeypatch.setattr("mesh.cli.following.follow.Collector", partial(Collector, patience=0.5))
    # when it is collected
    outcome = mesh("collect", "triangle", "-o", "out")
    # then that is said, and not that all is done
    assert (
        "waiting: Frame 1 is not available now: its holders are gone. The same applies to frame 2."
        in outcome.out
    )
    assert "Retrying for another " in outcome.out
    assert "100 % done" not in outcome.out
    (said,) = outcome.err.splitlines()
    assert said.startswith("mesh: 2 frames of triangle could not be fetched")
    assert said.endswith(" -o out --skip-existing")
    assert outcome.code == ExitCode.REFUSED


def said_by(report: LineReport, looks: list[Looked], capsys: pytest.CaptureFixture[str]) -> list[str]:
    for look in looks:
        report.update(look)
    return [line.partition("  ")[2] for line in capsys.readouterr().out.splitlines()]


def test_a_reason_is_told_once_while_its_seconds_count_on(capsys: pytest.CaptureFixture[str]) -> None:
    clock = iter(range(100))
    film = job_status("film", done=1)
    away = partial(frames_offline, ref_of(film), count=1, machines="ada")
    problems = [*(away(away_seconds=seconds) for seconds in range(5)), paused(ref_of(film))]
    looks = [Looked(with_problem(film, Topic.WAITING, problem), mesh_status(), 0) for problem in problems]
    said = said_by(LineReport("out", 3, now=lambda: next(clock)), looks, capsys)
    assert [line for line in said if line.startswith("[")] == [
        f"[needs you] waiting: {problems[0].sentence}",
        "[needs you] waiting: it is paused",
    ]


def test_a_job_that_is_done_and_not_here_tells_how_much_is_written(
    capsys: pytest.CaptureFixture[str],
) -> None:
    clock = iter(range(0, 1000, 11))
    done = job_status("film", done=3, total=3, state=JobState.DONE)
    look = Looked(done, mesh_status(), 1, "Frame 2 is being transferred from ada.")
    said = said_by(LineReport("out", 3, now=lambda: next(clock)), [look, look], capsys)
    assert said[-1] == "1 of 3 frames written, waiting: Frame 2 is being transferred from ada."


def test_a_node_that_is_at_another_job_is_not_called_idle() -> None:
    at_work = node_status("render2", activities=(activity(12, 0.5),))
    other = job_status("shore", done=0, job="0" * 64)
    lines = text(render_progress(other, mesh_status(nodes=(at_work,)), (), 0, "out", 80), 80)
    assert any("render2" in line and "still-life · frame 12" in line for line in lines)


def test_what_takes_longer_than_a_moment_is_said_and_what_does_not_is_not(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(common, "_MOMENT", PATIENCE)
    with telling("Scanning beach.glb."):
        pass
    assert capsys.readouterr().err == ""
    monkeypatch.setattr(common, "_MOMENT", 0.0)
    printed = queue.SimpleQueue()  # capsys loses what another thread prints while it is read
    monkeypatch.setattr(common.click, "echo", lambda line, **options: printed.put((line, options)))
    with telling("Scanning beach.glb."):
        assert printed.get(timeout=PATIENCE) == ("Scanning beach.glb.", {"err": True})


def test_collect_names_a_cut_off_site_that_rendered_part_of_the_job(mesh: Mesh, node: FakeService) -> None:
    # given two sites that are already out of reach, only one of which has worked on the job
    mesh("submit", "triangle.gltf", "--frames", "1-2", "--detach")
    berlin = node_status("berlin1", node=node.shown.me, site="berlin", out_of_reach=True)
    node.shown = replace(node.shown, nodes=(berlin, node_status("rome1", site="rome", out_of_reach=True)))
    # when the frames that are available are collected
    said = mesh("collect", "triangle").out
    # then that site is named once, before the first frame
    assert "the site berlin is out of reach" in said.partition("frame 1 written")[0]
    assert said.count("is out of reach") == 1
