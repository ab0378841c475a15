"""The flags of a progressive still, and its figures in the terminal."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import click
import pytest

from mesh.cli.following import follow
from mesh.control.client import Client
from mesh.engines.builtin import Builtin
from mesh.errors import ExitCode
from mesh.jobs.spec.values import Duration
from mesh.model.ids import JobId
from mesh.model.progressive import Progressive, ProgressiveStatus, SampleShare, StillStage, StopReason
from mesh.model.status import JobState
from mesh.services.stills.service import ordinary_job_remedy
from mesh.ui.progress_view import render_progress
from mesh.ui.status_view import render_status
from tests.support.statuses import job_status, mesh_status
from tests.support.terminal_text import text

pytest_plugins = ("tests.support.cli_fixtures",)
SUBMIT = ("submit", "triangle.gltf", "--detach")
SHARES = SampleShare("a", "ada", 140), SampleShare("g", "grace", 72)
STILL = ProgressiveStatus(
    StillStage.SAMPLING, 212, 4096, 0.0131, 80, 600, 0, 10, StopReason.NONE, False, "1", SHARES
)


@pytest.mark.parametrize(
    ("typed", "seconds"), [("600", 600), ("90s", 90), ("10 min", 600), ("1h30m", 5400), ("1.5H", 5400)]
)
def test_times(typed: str, seconds: int) -> None:
    assert Duration(6000, "100 minutes")(typed) == seconds


@pytest.mark.parametrize("typed", ["", "0", "-5", "nan", "1h30", "10ms", "2h"])
def test_bad_times(typed: str) -> None:
    with pytest.raises(ValueError, match="such as 90s"):
        Duration(6000, "100 minutes")(typed)


def test_a_limit_raises_the_total_unless_samples_are_specified(mesh, node) -> None:
    Path("job.toml").write_text(
        'file = "triangle.gltf"\nprogressive = true\nnoise-limit = 0.01\nsamples = 64\n'
    )
    for arguments in (
        (*SUBMIT, "--progressive"),
        (*SUBMIT, "--progressive", "--time-limit", "10m"),
        ("submit", "job.toml", "--detach"),
    ):
        assert mesh(*arguments).code == 0
    assert [(one.terms.progressive, one.traits.samples) for one in node.requests] == [
        (Progressive(), 64),
        (Progressive(time_limit=600), 4096),
        (Progressive(noise_limit=0.01), 64),
    ]


def test_what_cannot_be_progressive_is_refused(mesh, node, monkeypatch) -> None:
    def refusal(*flags):
        outcome = mesh(*SUBMIT, *flags)
        assert outcome.code == ExitCode.USAGE
        return outcome.err

    assert "--time-limit needs --progressive" in refusal("--time-limit", "1m")
    assert "--frames=3" in refusal("--progressive", "--frames", "3-4")
    monkeypatch.setattr(Builtin, "sums_samples", False)
    assert "the renderer builtin does not support that" in refusal("--progressive")
    assert not node.requests


def test_after_ctrl_c_a_still_can_be_finished(mesh, node, monkeypatch) -> None:
    def interrupt_once(*arguments):
        monkeypatch.setattr(follow._Run, "serve", run)
        raise KeyboardInterrupt

    def refining(job):
        detail = describe(job)
        return replace(detail, status=replace(detail.status, state=JobState.RUNNING, progressive=STILL))

    run, describe, finished = follow._Run.serve, node.job, []
    monkeypatch.setattr(follow._Run, "serve", interrupt_once)
    monkeypatch.setattr("mesh.cli.following.interrupting._can_ask", lambda: True)
    monkeypatch.setattr(click, "prompt", lambda *_, **__: "f")
    monkeypatch.setattr(node, "job", refining)
    monkeypatch.setattr(Client, "finish", lambda _self, job: finished.append(job))
    outcome = mesh("submit", "triangle.gltf", "--progressive")
    assert (outcome.code, finished) == (0, [job.hex() for job in node.details])
    assert "[f]inish it" in outcome.out


def test_the_views_show_samples_noise_and_shares() -> None:
    job = replace(job_status(), state=JobState.RUNNING, progressive=STILL)
    status, figures = replace(mesh_status(), jobs=(job,)), "212 of 4096 samples, noise 0.013, 1:20 of 10:00"
    assert f" {figures}" in text(render_progress(job, status, (), 0, "renders", 120), 120)
    assert f" {job.name}: {figures}; by ada 140 and grace 72" in text(render_status(status, 120), 120)


def test_show_names_the_limits_before_the_first_sample(mesh, node) -> None:
    mesh(*SUBMIT, "--progressive")
    ((job, detail),) = node.details.items()
    still = replace(STILL, samples=0, noise=None, seconds=0, shares=())
    node.details[job] = replace(detail, status=replace(detail.status, progressive=still))
    assert "0 of 4096 samples, 0 s of 10:00" in mesh("show", "triangle").out


def test_the_remedy_for_an_ordinary_job_suits_its_state() -> None:
    def remedy(state):
        return ordinary_job_remedy(JobId(bytes(32)), state)

    assert remedy(JobState.RUNNING) == "To stop it, run: mesh cancel 0000-0000"
    assert "mesh resume 0000-0000" in remedy(JobState.PAUSED)
    assert remedy(JobState.DONE).endswith("submit the scene with --progressive.")
