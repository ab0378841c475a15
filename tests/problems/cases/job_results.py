"""Frames that have failed, look wrong, have stalled or are outdated."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from unittest.mock import patch

import trio

from mesh.model.previews import CELL_BYTES, ImageStatistics
from mesh.model.problems.kinds import job_results as kinds
from mesh.model.stalls import stall_limits
from mesh.model.status import ENDED, JobState
from mesh.node.previews.background import ThumbnailQueue
from mesh.sched.events import ReportThumbnail
from mesh.sched.notifications import ResultKnown
from mesh.wire.ledger import ThumbnailFact
from tests.problems.job_steps import for_good, status_of, wait_for_problem
from tests.problems.lab import Lab, until
from tests.problems.machine_steps import restart
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK
from tools.harness.ports import free_port
from tools.harness.processes import wait_for_members


@case(kinds.frames_failed)
def a_frame_fails(lab: Lab) -> Situation:
    lab.break_frames(2)
    job = lab.submit()
    lab.wait_for_state(job, JobState.FAILED)
    _wait_until_error_is_quoted(lab, job)
    assert "submit it again" in status_of(lab, job).problems[0].message
    return Situation(job, prepare=lab.break_frames)


def _wait_until_error_is_quoted(lab: Lab, job: str) -> None:
    def is_quoted() -> bool:
        errors = [attempt.failure for attempt in lab.client().attempts(job).attempts if attempt.failure]
        sentences = [problem.sentence for problem in status_of(lab, job).problems]
        return any(f'the error is "{error.rstrip(".")}"' in text for error in errors for text in sentences)

    until(is_quoted, lab.client().problems)


@case(kinds.frames_timed_out)
def a_frame_exceeds_the_timeout(lab: Lab) -> Situation:
    lab.break_frames(2)
    job = lab.submit("--frame-timeout", "30s", hangs=True)
    lab.wait_for_state(job, JobState.FAILED)
    problem = wait_for_problem(lab, job, kinds.frames_timed_out.name)
    assert problem.fixes[0].arguments[-2:] == ("--frame-timeout", "2m")
    return Situation(job, prepare=lab.break_frames)


FAULTY = "faulty"
_GOOD = ImageStatistics(bytes([128]) * CELL_BYTES, 200, 0)
_BLACK = ImageStatistics(bytes(CELL_BYTES), 0, 0)


def _add_renderer(lab: Lab) -> None:
    """Start `FAULTY`, with the settings of `RACK`."""
    home, rack = lab.farm.root / FAULTY, lab.farm.nodes[RACK]
    home.mkdir()
    settings = re.sub(r'listen = "\d+"', f'listen = "{free_port()}"', (rack.home / "mesh.toml").read_text())
    (home / "mesh.toml").write_text(settings)
    node = lab.add(FAULTY, code=lab.client(RACK).invite(1, 1.0), environment=rack.environment)
    wait_for_members(node, len(lab.farm.nodes))
    lab.farm.wait_for_renderer()


def _two_frames_on_each_renderer(lab: Lab, meanwhile: Callable[[], object] = lambda: None) -> str:
    """`RACK` renders frames 1 and 2, and after `meanwhile`, `FAULTY` renders 3 and 4."""
    _add_renderer(lab)
    lab.mesh("machine", "drain", RACK, FAULTY, on=RACK)
    job = lab.submit(frames="1-4")
    lab.mesh("edit", job, "--frames", "1-2")
    lab.mesh("machine", "resume", RACK, on=RACK)
    until(lambda: lab.client().job(job).status.frames_done == 2, lab.client().jobs)
    lab.mesh("machine", "drain", RACK, on=RACK)
    meanwhile()
    lab.mesh("machine", "resume", FAULTY, on=RACK)
    lab.mesh("edit", job, "--frames", "all")
    until(lambda: lab.client().job(job).status.state in ENDED, lab.client().jobs)
    lab.mesh("machine", "resume", RACK, on=RACK)
    return job


@case(kinds.frames_failed_on_machine)
def frames_fail_on_one_machine(lab: Lab) -> Situation:
    job = _two_frames_on_each_renderer(lab, lambda: lab.break_frames(3, 4))
    _wait_until_error_is_quoted(lab, job)
    return Situation(job, prepare=lab.break_frames)


@case(kinds.frames_failed_everywhere)
def a_frame_fails_on_two_machines(lab: Lab) -> Situation:
    for machine in (RACK, DESK):
        settings = lab.farm.nodes[machine].home / "mesh.toml"
        settings.write_text(settings.read_text().replace("attempts = 1", "attempts = 2"))
        restart(lab, machine)
    _add_renderer(lab)
    lab.break_frames(2)
    job = lab.submit()
    lab.wait_for_state(job, JobState.FAILED)
    _wait_until_error_is_quoted(lab, job)
    return Situation(job, prepare=lab.break_frames)


def _measure_frames(lab: Lab, is_black: Callable[[str, int], bool]) -> None:
    """Stand in for the decoder, which is a process. `is_black` gets the name of the machine and the frame."""
    lab.is_spent = True

    def hear(queue: ThumbnailQueue, news: ResultKnown) -> None:
        node, number = queue._node, news.result.unit.frame
        if news.result.renderer == node.me and (frame := node.jobs.frame_ledger(news.job).finished(number)):
            statistics = _BLACK if is_black(node.directory.node_name(node.me), number) else _GOOD
            fact = ThumbnailFact(number, frame.epoch, frame.version, news.result.pixels, statistics)
            trio.lowlevel.current_trio_token().run_sync_soon(node.feed, ReportThumbnail(news.job, fact))

    lab.keep(patch.object(ThumbnailQueue, "hear", hear))


@case(kinds.frames_flagged)
def the_only_machine_renders_a_black_frame(lab: Lab) -> Situation:
    black = {2}
    _measure_frames(lab, lambda _machine, frame: frame in black)
    job = lab.submit()
    lab.wait_for_state(job, JobState.DONE)
    return Situation(job, prepare=black.clear)


@case(kinds.frames_flagged_on_machine)
def one_machine_renders_black_frames(lab: Lab) -> Situation:
    _measure_frames(lab, lambda machine, _frame: machine == FAULTY)
    return Situation(_two_frames_on_each_renderer(lab))


def _rendered_chain(lab: Lab, length: int) -> list[str]:
    """Render jobs that each come after the one before, and then a frame of the first again."""
    jobs = [lab.submit()]
    while len(jobs) < length:
        jobs.append(lab.submit("--after", jobs[-1]))
    lab.wait_for_state(jobs[-1], JobState.DONE)
    until(
        lambda: not lab.client().problems(), lab.client().problems
    )  # the collector now counts them as finished
    lab.mesh("rerender", jobs[0], "--frames", "1")
    return jobs


@case(kinds.outdated)
def the_job_before_is_rendered_again(lab: Lab) -> Situation:
    _, comp = _rendered_chain(lab, 2)
    return Situation(comp, otherwise=lambda: lab.mesh("resubmit", comp))


@case(kinds.depends_on_outdated)
def the_job_before_is_outdated(lab: Lab) -> Situation:
    *_, grade = _rendered_chain(lab, 3)
    return Situation(grade, otherwise=lambda: lab.mesh("resubmit", grade))


@case(kinds.frame_late)
def one_frame_hangs_after_quick_ones(lab: Lab) -> Situation:
    lab.break_frames(3)
    job = lab.submit(hangs=True)
    wait_for_problem(lab, job, kinds.frame_late.name)
    assert status_of(lab, job).eta_seconds is None
    return Situation(job, prepare=lab.break_frames, otherwise=lambda: lab.mesh("cancel", job))


@case(kinds.frame_late)
def the_first_frame_is_overdue(lab: Lab) -> Situation:
    def soon_overdue(*settings: float):
        return replace(stall_limits(*settings), overdue=10.0)

    for_good(lab, patch("mesh.sched.state.stalls.stall_limits", soon_overdue))
    lab.break_frames(1)
    job = lab.submit(frames="1", hangs=True)
    return Situation(job, otherwise=lambda: lab.mesh("cancel", job))


@case(kinds.frame_stalled)
def a_frame_shows_no_progress(lab: Lab) -> Situation:
    """The half hour until the notice is cut to some seconds, because the nodes would tick through all of it."""
    for_good(lab, patch("mesh.sched.state.stalls.stall_limits", partial(_limits_with_notice, 10.0)))
    lab.break_frames(1)
    job = lab.submit(frames="1", hangs=True)
    return Situation(job, otherwise=lambda: lab.mesh("cancel", job))


def _limits_with_notice(notice: float, stall: float, timeout: float, longest: float, *_settings: float):
    return stall_limits(stall, timeout, longest, notice)
