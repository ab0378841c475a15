"""Presents a request in the responses of the control API. Until it is fulfilled, it looks like a job that has not started."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from mesh.api.bodies.core import FramePage, JobDetail
from mesh.api.bodies.plans import InboxOutcome, ShotPlan, UpdateAction
from mesh.model.controls import JobControls
from mesh.model.delivery import DeliveryState
from mesh.model.frames import covers, format_frames
from mesh.model.ids import JobId, short
from mesh.model.problems.problem import message_of
from mesh.model.requests import RequestKind, RequestState
from mesh.model.start_time import read_start
from mesh.model.status import FrameStatus, JobState, JobStatus
from mesh.node.status.job_subject import subject_fields
from mesh.services.requests.host import Jobs
from mesh.services.requests.problems import refusal, waiting_problem
from mesh.services.requests.request import Request


def job_state(request: Request) -> JobState:
    if request.state is RequestState.FAILED:
        return JobState.FAILED
    if request.state is RequestState.CANCELLED:
        return JobState.CANCELLED
    return JobState.PAUSED if request.terms.paused else JobState.WAITING


def destination_of(request: Request) -> str:
    destination = request.body.terms.destination
    return destination.output if destination else ""


def job_status(request: Request, requests: Mapping[JobId, Request], jobs: Jobs, now_ms: int) -> JobStatus:
    body, terms = request.body, request.terms
    width, height = body.size or (0, 0)
    delivers = request.is_open and terms.destination is not None and terms.destination.deliver
    has_failed = request.state is RequestState.FAILED
    waiting = waiting_problem(request)
    is_superseded = _is_superseded(request, requests, jobs)
    problem = None if is_superseded else waiting or refusal(request)
    return JobStatus(
        job=request.job.hex(),
        short=short(request.job),
        name=body.name,
        submitter=body.submitter,
        submitted_ms=request.submitted_ms,
        state=job_state(request),
        request_state=request.state,
        blocker=request.blocker.kind if request.blocker else None,
        waiting=message_of(waiting),
        problems=(problem,) if problem else (),
        engine=body.engine,
        frames=format_frames(body.frames),
        frames_total=len(body.frames),
        frames_done=0,
        frames_failed=0,
        buckets_total=len(body.frames),
        buckets_done=0,
        fraction=0.0,
        elapsed_seconds=max(0.0, (request.ended_ms or now_ms) - request.submitted_ms) / 1000,
        eta_seconds=None,
        durable=False,
        shares=(),
        width=width,
        height=height,
        **subject_fields(body.engine, body.options, body.scene),
        failures=(request.outcome.reason,) if request.outcome and has_failed else (),
        failure_parts=request.parts_of(request.outcome.reason) if request.outcome and has_failed else (),
        priority=terms.priority,
        category=terms.category,
        tags=terms.tags,
        on=terms.on,
        excluded=request.edits.change.exclude,
        limit=request.edits.change.frames or "",
        after_ids=tuple(job.hex() for job in request.after),
        order=terms.order.value,
        after=tuple(_label(job, requests, jobs) for job in request.after),
        delivery=DeliveryState.PENDING if delivers else DeliveryState.NONE,
        destination=destination_of(request),
        unlisted=terms.unlisted,
        **JobControls.of(terms, start_ms=_start_ms(terms.start_at)).as_fields(),
        superseded=is_superseded,
    )


def job_detail(request: Request, status: JobStatus, awaited_versions: tuple[str, ...]) -> JobDetail:
    return JobDetail(
        status,
        done="",
        failed="",
        failures=status.failures,
        scene_path=request.body.scene,
        scene_digest=request.body.scene_digest,
        awaited_versions=awaited_versions,
    )


def frame_page(request: Request, after: int) -> FramePage:
    frames = request.body.frames
    waiting = FrameStatus(format_frames(frames), done=False, failed=False, nodes=(), fraction=0.0)
    return FramePage((waiting,) if after < len(frames) else (), len(frames))


def update_outcome(request: Request) -> ShotPlan:
    """The response of `/v1/updates`."""
    shot = request.outcome or ShotPlan(request.name, UpdateAction.WAIT, "")
    if request.is_open:
        return replace(shot, action=UpdateAction.WAIT, reason=_waiting(request), deferred=request.job.hex())
    if request.state is RequestState.CANCELLED:
        shot = replace(shot, action=UpdateAction.FAILED, reason="it was cancelled", stays_stale=True)
    return replace(shot, deferred="")


def press_outcome(request: Request) -> InboxOutcome:
    """The response of `/v1/inbox`."""
    shot = request.outcome
    job = shot.jobs[0] if shot and shot.jobs else ""
    return InboxOutcome(not request.is_open, _waiting(request), job, shot, request.notes, request.parts)


def _waiting(request: Request) -> str:
    return message_of(waiting_problem(request))


def _label(job: JobId, requests: Mapping[JobId, Request], jobs: Jobs) -> str:
    name = requests[job].name if job in requests else jobs.name(job)
    return f"{name} ({short(job)})" if name else short(job)


def _is_superseded(request: Request, requests: Mapping[JobId, Request], jobs: Jobs) -> bool:
    """A request that has failed or was cancelled stays in the lists until the same is requested again."""
    if request.is_open or request.kind is RequestKind.JOB:
        return False
    if request.kind is not RequestKind.PRESS:
        later = (other for other in requests.values() if other.submitted_ms > request.submitted_ms)
        is_repeated = any((other.name, other.kind) == (request.name, request.kind) for other in later)
        return is_repeated or bool(jobs.submitted_since(request.name, request.submitted_ms))
    body = request.body
    return any(
        press.kind is RequestKind.PRESS
        and press.as_of_ns > request.as_of_ns
        and (press.name, press.body.scene) == (body.name, body.scene)
        and (body.spec is None or covers(press.body.frames, body.frames))  # an unreadable press has no frames
        for press in requests.values()
    )


def _start_ms(text: str) -> int:
    try:
        return read_start(text)
    except ValueError:  # the clock was set back by more than a year
        return 0
