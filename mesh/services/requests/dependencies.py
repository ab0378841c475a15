"""Finds out whether a request has to wait for jobs or for other requests. This needs no attempt, and touches no disk."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from mesh.jobs.shots.history import ShotHistory
from mesh.jobs.shots.loading import history_of_request
from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.delivery import UNDER_WAY
from mesh.model.ids import JobId, short
from mesh.model.problems.problem import Problem, Topic
from mesh.model.requests import BlockerKind, RequestKind
from mesh.model.status import JobState, JobStatus
from mesh.model.status_problems import ref_of
from mesh.model.verdict import Verdict
from mesh.services.requests.host import Jobs
from mesh.services.requests.lifecycle import Block, Fail
from mesh.services.requests.problems import waiting_problem
from mesh.services.requests.request import Request
from mesh.services.requests.views import job_state, job_status

FULL_ID = re.compile("[0-9a-f]{64}")
_STOPPED = {JobState.CANCELLED: BlockerCause.CANCELLED_JOB, JobState.FAILED: BlockerCause.FAILED_JOB}
_UP_TO_THE_USER = (BlockerKind.FILES, BlockerKind.ERROR)


class Dependencies:
    def __init__(self, requests: Mapping[JobId, Request], jobs: Jobs) -> None:
        self._requests, self._jobs = requests, jobs

    def obstacle(self, request: Request) -> Block | Fail | None:
        """Why the request cannot be attempted now, if there is a reason."""
        if request.kind is RequestKind.PRESS:
            return self._earlier_press(request)
        unfinished: list[Blocker] = []
        for awaited in request.after:
            for found in map(self._standing_for, self._writers([awaited])):
                if found is None:
                    if awaited not in request.satisfied:
                        return _after_deletion(request)
                elif isinstance(found, Request):
                    unfinished.append(
                        _awaited(found.job, found.name, job_state(found), [waiting_problem(found)])
                    )
                elif found.state is not JobState.DONE or found.delivery in UNDER_WAY:
                    unfinished.append(_awaited(ref_of(found).id, found.name, found.state, found.problems))
        if unfinished:
            return Block(_worst(unfinished))
        return self._earlier_update(request)

    def newly_satisfied(self, request: Request) -> tuple[JobId, ...]:
        """Return what to add to `Request.satisfied`."""

        def has_written(awaited: JobId) -> bool:
            writers = map(self._standing_for, self._writers([awaited]))
            return all(isinstance(job, JobStatus) and job.verdict is Verdict.CURRENT for job in writers)

        return tuple(job for job in request.after if job not in request.satisfied and has_written(job))

    def resolved(self, after: Iterable[str]) -> tuple[str, ...]:
        """Return the `after` of a new job: each ID becomes that of the job which now stands for it, if there is one."""
        jobs = []
        for text in after:
            if not FULL_ID.fullmatch(text):
                jobs.append(text)
            elif isinstance(found := self._standing_for(self.target(JobId(bytes.fromhex(text)))), JobStatus):
                jobs.append(found.job)
            elif found is not None and found.is_open:
                jobs.append(found.job.hex())
        return tuple(dict.fromkeys(jobs))

    def target(self, job: JobId) -> JobId:
        """The job that a provisional ID leads to by now. Any other ID is returned as it is."""
        request = self._requests.get(job)
        return job if request is None or request.started is None else self.target(request.started)

    def own_jobs(self, request: Request) -> list[JobId]:
        """The jobs that commands reach through the request."""
        return [*request.owned, *(JobId(bytes.fromhex(job)) for job in self.awaited_versions(request))]

    def awaited_versions(self, request: Request) -> tuple[str, ...]:
        """An update may be waiting for the frames of its own movie."""
        if request.kind is not RequestKind.UPDATE:
            return ()
        shot = self.history(request, map(self._jobs.status, request.after))
        return tuple(take.id for take in shot.takes if not take.is_request)

    def would_wait_for_itself(self, request: Request, after: Iterable[JobId]) -> bool:
        reached = list(self._writers(after))
        for job in reached:
            if other := self._requests.get(job):
                reached += [earlier for earlier in self._writers(other.after) if earlier not in reached]
        return request.job in reached

    def updates_of_same_shot(self, request: Request) -> list[Request]:
        """For an update, the other ones that are waiting, in the order of their turns."""
        if request.kind is not RequestKind.UPDATE:
            return []
        others = [
            other
            for other in self._requests.values()
            if other.name == request.name and other.job != request.job
            if other.is_open and other.kind is RequestKind.UPDATE
        ]
        shot = self.history(request, map(self._status, others)) if others else None
        alike = (other for other in others if shot and shot.version_of(other.job.hex()))
        return sorted(alike, key=lambda other: other.turn)

    def _earlier_update(self, request: Request) -> Block | None:
        """The later update must be the last to write. It does not wait for one that may be held up for good."""
        for other in self.updates_of_same_shot(request):
            if other.turn < request.turn and not (other.blocker and other.blocker.kind in _UP_TO_THE_USER):
                message = f"it starts after the earlier update of {other.name} ({short(other.job)})"
                return Block(Blocker(BlockerKind.EARLIER_REQUEST, message))
        return None

    def _earlier_press(self, request: Request) -> Block | None:
        """Presses are submitted one at a time, so that the last one for an output gets its files."""
        presses = (
            other for other in self._requests.values() if other.kind is RequestKind.PRESS and other.is_open
        )
        first = min(presses, key=lambda press: press.as_of_ns)
        if first.job == request.job:
            return None
        return Block(Blocker(BlockerKind.EARLIER_REQUEST, f"waiting for {first.name} to be submitted"))

    def _writers(self, after: Iterable[JobId]) -> Iterator[JobId]:
        """Replace each fulfilled request with the jobs that it has submitted."""
        for job in after:
            request = self._requests.get(job)
            if request is not None and request.is_fulfilled:
                yield from self._writers(JobId(bytes.fromhex(text)) for text in request.awaited)
            else:
                yield job

    def _standing_for(self, job: JobId) -> JobStatus | Request | None:
        """A job or request that has failed, or was cancelled or resubmitted, gives its place to a later job of its shot."""
        if request := self._requests.get(job):
            if request.is_open or request.is_fulfilled:
                return request
            later = map(self._jobs.status, self._jobs.submitted_since(request.name, request.submitted_ms))
            take = self.history(request, later).replacement(job.hex())
            return take.status if take else request
        status = self._jobs.status(job)
        if status is None:
            return None
        if status.successor:
            return self._jobs.status(JobId(bytes.fromhex(status.successor))) or status
        has_stopped = status.state is JobState.CANCELLED or (
            status.state is JobState.FAILED and status.superseded
        )
        replacement = self._jobs.replacement(job) if has_stopped else None
        return (self._jobs.status(replacement) if replacement else None) or status

    def history(self, request: Request, others: Iterable[JobStatus | None]) -> ShotHistory:
        """The request's shot, with those `others` that belong to it."""
        return history_of_request(self._status(request), filter(None, others))

    def _status(self, request: Request) -> JobStatus:
        return job_status(request, self._requests, self._jobs, request.submitted_ms)


def _awaited(job: JobId, name: str, state: JobState, problems: Iterable[Problem | None]) -> Blocker:
    """Describe the wait for one unfinished job or request."""
    if state in _STOPPED:
        cause = _STOPPED[state]
    elif state is JobState.PAUSED:
        cause = BlockerCause.PAUSED_JOB
    elif any(map(_holds_up, problems)):
        cause = BlockerCause.BLOCKED_JOB
    else:
        return Blocker(BlockerKind.JOBS, f"it starts when {name} is done and its frames are written")
    return Blocker(BlockerKind.JOBS, cause=cause, name=name, job=job)


def _holds_up(problem: Problem | None) -> bool:
    if problem is None or problem.topic not in (Topic.WAITING, Topic.DELIVERY):
        return False
    return problem.needs_person


def _worst(blockers: list[Blocker]) -> Blocker:
    for causes in (_STOPPED.values(), [BlockerCause.BLOCKED_JOB]):
        for blocker in blockers:
            if blocker.cause in causes:
                return blocker
    return blockers[0]


def _after_deletion(request: Request) -> Block | Fail:
    if request.kind is RequestKind.UPDATE:
        return Fail("a job that it has waited for was deleted. Run the update again")
    return Block(Blocker(BlockerKind.ERROR, cause=BlockerCause.DELETED_JOB))
