"""A frame without progress is reported in the views and by one notification, while that is true. The nodes run in this process."""

from __future__ import annotations

import json
import math
import re
import sys
import time
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest

from mesh.model.alerts import SendResult
from mesh.node.journal import service
from mesh.node.machines import sched_config
from mesh.sched.config import SchedConfig
from tests.support.one_process import one_process
from tests.support.real_nodes import wait_for
from tools.harness import fork_server
from tools.harness.processes import running_mesh

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

NOTICE_SECONDS = 20.0


@pytest.fixture
def farm(tmp_path, monkeypatch, request):
    """The node `desk` submits, and the others render. A frame takes `seconds`, or until `may_finish` is set."""
    farm = SimpleNamespace(may_finish=False, seconds=math.inf, sent=[])
    names = ("desk", *getattr(request, "param", ("ada",)))

    def render(output):
        waited = 0
        while not farm.may_finish and waited < farm.seconds:
            time.sleep(1)  # of the virtual clock
            waited += 1
        Path(output).write_text("frame")

    async def send(targets, notification):
        farm.sent.append(notification)
        return [SendResult("test", "") for _ in targets]

    def mesh(*words):
        done = fork_server.run_mesh(farm.nodes["desk"].environment, *words, timeout=600)
        assert done.returncode == 0, done.stderr
        return done.stdout

    monkeypatch.setattr(service, "send_to_all", send)
    monkeypatch.setattr(sched_config, "SchedConfig", partial(SchedConfig, notice_seconds=NOTICE_SECONDS))
    fork_server.enable()
    run = json.dumps([sys.executable, "-IS", __file__, "{output}"])
    for name in names:
        (tmp_path / name).mkdir()
        (tmp_path / name / "mesh.toml").write_text(
            '[notify]\nurls = ["json://127.0.0.1:9"]\nevents = ["job-stalled"]\nstalled_minutes = 0.3\n'
            f'[engines.command.slow]\nrun = {run}\noutput = ".bin"\n'
        )
    (tmp_path / "shot").write_text("scene")
    with (
        one_process(scripts={__file__: render}),
        running_mesh(tmp_path, names, {"desk": ("--no-render",)}) as farm.nodes,
        farm.nodes["desk"].connect() as farm.client,
    ):
        wait_for(farm.client, lambda status: not any(node.exploring for node in status.nodes))
        options = ("--engine=command", "--template=slow", "--resolution=8x8", "--detach")
        farm.submit = partial(mesh, "submit", tmp_path / "shot", *options)
        farm.mesh = mesh
        yield farm


def alerts(farm):
    """Return whether each alert about a stall is resolved, after the nodes have had time to check."""
    time.sleep(3 * service.POLL_SECONDS)
    listed = json.loads(farm.mesh("notify", "--json"))["alerts"]
    return [alert["resolved"] for alert in listed if alert["title"] == "shot shows no progress"]


@pytest.mark.parametrize("end", ["the frame finishes", "the advice is followed", "the machine dies"])
def test_a_frame_without_progress_is_reported_until(farm, end):
    farm.submit("--frames=7")
    (job,) = wait_for(farm.client, lambda status: any(job.warnings for job in status.jobs), 600).jobs
    assert job.warnings[0].startswith("ada: frame 7 has shown no progress")
    assert "no progress" in " ".join(farm.mesh("show", "shot").split())
    assert alerts(farm) == [False]

    if end == "the frame finishes":
        farm.may_finish = True
    elif end == "the advice is followed":
        farm.mesh(*re.search(r"run `mesh (.+)`", job.warnings[0])[1].split())
    else:
        farm.nodes["ada"].kill()

    wait_for(farm.client, lambda status: not status.jobs[0].warnings, 600)
    assert alerts(farm) == [True]
    assert [(one.title, one.job) for one in farm.sent if "no progress" in one.title] == [
        ("shot shows no progress", job.job)
    ]


def test_an_unlisted_job_is_notified_too(farm):
    farm.submit("--frames=7", "--unlisted")

    wait_for(farm.client, lambda status: any(job.warnings for job in status.jobs), 600)

    assert alerts(farm) == [False]


@pytest.mark.parametrize("farm", [("ada", "bob")], indirect=True)
def test_a_second_try_causes_no_second_notification(farm):
    farm.submit("--frames=7")

    wait_for(farm.client, lambda status: any(len(job.warnings) == 2 for job in status.jobs), 600)

    assert alerts(farm) == [False]
    assert len(farm.sent) == 1


def test_frames_that_are_all_quiet_do_not_cause_a_notification_each(farm, monkeypatch):
    monkeypatch.setattr(time, "perf_counter", time.monotonic)  # so that frames are timed by the virtual clock
    farm.seconds = NOTICE_SECONDS + 2 * service.POLL_SECONDS
    farm.submit("--frames=1-3")

    wait_for(farm.client, lambda status: any(job.frames_done == 3 for job in status.jobs), 600)

    assert alerts(farm) == [True, True], "one for the first frame, and one for all that take no longer"
