"""Makes problems from the fields that nodes of 0.5.0 and earlier report. No other code may look into a message."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import fields, is_dataclass, replace
from typing import Any, TypeVar, cast

from mesh.model.delivery import DeliveryState
from mesh.model.problems.fix import ANY_ADMIN
from mesh.model.problems.kinds import job_controls, job_results, machines, network, reported
from mesh.model.problems.problem import FARM, Problem, ProblemSubject, SubjectKind, Topic, message_of
from mesh.model.requests import BlockerKind
from mesh.model.site_status import site_words
from mesh.model.status import (
    NO_DISK_SPACE,
    EventStatus,
    JobState,
    JobStatus,
    MeshStatus,
    NodeState,
    NodeStatus,
)
from mesh.model.status_problems import problem_of, ref_of, with_problem, without_obsolete_problems

T = TypeVar("T")

_ROUTINE_BLOCKERS = (None, BlockerKind.JOBS, BlockerKind.EARLIER_REQUEST, BlockerKind.NODE)
_ROUTINE_STARTS = ("it starts at ", "it starts when ")
_SHORT_ID = re.compile(r"([0-9a-f]{4}-[0-9a-f]{4})\)?$")
"""Ends each entry of `JobStatus.after`."""


def with_problems(answer: T) -> T:
    """Return an answer of the control API in which every status has its problems."""
    return cast(T, _adapted(answer))


def _adapted(value: Any) -> Any:
    if isinstance(value, JobStatus):
        return job_with_problems(value)
    if isinstance(value, MeshStatus):
        problems = (*farm_problems(value.alone), *machine_problems(value.nodes))
        return replace(value, jobs=_adapted(value.jobs), problems=problems)
    if isinstance(value, tuple):
        return tuple(map(_adapted, value))
    if is_dataclass(value) and not isinstance(value, type):
        return replace(value, **{field.name: _adapted(getattr(value, field.name)) for field in fields(value)})
    return value


def failure_reason(event: EventStatus) -> str:
    return event.reason or event.text.partition(": ")[2]


def farm_problems(alone: str) -> tuple[Problem, ...]:
    return (reported.alone(FARM, message=alone),) if alone else ()


def machine_problems(nodes: Sequence[NodeStatus]) -> Iterator[Problem]:
    admins = "" if any(node.is_me and node.role == "admin" for node in nodes) else ANY_ADMIN
    unreachable: dict[str, list[str]] = {}
    for node in nodes:
        machine = ProblemSubject(SubjectKind.MACHINE, node.node, node.name)
        yield from (reported.ban(machine, message=message) for message in node.distrusted)
        if node.key_trouble:
            yield reported.key_trouble(machine, message=node.key_trouble)
        if node.preparing == NO_DISK_SPACE:
            yield machines.disk_full(machine)
        if node.pool:
            continue
        if node.out_of_reach:
            unreachable.setdefault(node.site, []).append(node.name)
        elif node.state is NodeState.DEAD and node.offline:
            yield machines.not_back(machine, "", finding="", admins=admins)
        elif node.state is NodeState.DEAD:
            yield machines.lost(machine, "", finding="")
    for site, names in sorted(unreachable.items()):
        subject = ProblemSubject(SubjectKind.SITE, site, f"The site {site_words(site)}")
        yield network.site_unreachable(subject, machines=tuple(sorted(names)))


def job_with_problems(job: JobStatus) -> JobStatus:
    """Make a problem of each message that has none. The released fields stay as they are."""
    if job.after and not job.after_ids:
        job = replace(job, after_ids=tuple(found[1] for found in map(_SHORT_ID.search, job.after) if found))
    adapted = job
    for topic, message, make in (
        (Topic.WAITING, (job.movie or job).waiting, _waiting),
        (Topic.DELIVERY, job.delivery_waiting, _delivery),
        (Topic.OUTDATED, job.outdated, _outdated),
    ):
        if message != message_of(problem_of(job, topic)):
            adapted = with_problem(adapted, topic, make(job, message) if message else None)
    if job.frames_failed and problem_of(job, Topic.FRAMES) is None:
        adapted = with_problem(
            adapted, Topic.FRAMES, job_results.frames_failed(ref_of(job), count=job.frames_failed)
        )
    if adapted is not job:
        job = replace(job, problems=adapted.problems)
    return without_obsolete_problems(job)


def _waiting(job: JobStatus, message: str) -> Problem:
    if job.is_request:
        is_routine = job.blocker in _ROUTINE_BLOCKERS
    elif job.state is JobState.PAUSED and not (job.scouting and job.scouting.finished):
        return replace(job_controls.paused(ref_of(job)), message=message)
    else:
        is_routine = job.awaits_turn or message.startswith(_ROUTINE_STARTS)
    if is_routine:
        return reported.wait(ref_of(job), message=message)
    fixes = job.machines.fixes if job.machines and not job.machines.able else ()
    if job.scouting and job.scouting.finished:
        fixes = (ref_of(job).resume().offer("Render the rest"),)
    elif ref_of(job).for_anyone().retry().placed_command in message:
        # The message only selects the action, which is built here.
        may_retry = ref_of(job) if ref_of(job).retry().placed_command in message else ref_of(job).for_anyone()
        fixes = (may_retry.retry().offer("Try again"),)
    return reported.obstacle(ref_of(job), fixes, message=message)


def _delivery(job: JobStatus, message: str) -> Problem:
    is_under_way = job.delivery is DeliveryState.PENDING
    return (reported.delivery_wait if is_under_way else reported.delivery_obstacle)(
        ref_of(job), message=message
    )


def _outdated(job: JobStatus, message: str) -> Problem:
    return reported.outdated(ref_of(job), message=message)
