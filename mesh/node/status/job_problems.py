"""Gathers the problems of one job that the scheduler knows of."""

from __future__ import annotations

from dataclasses import replace

from mesh.model.job_machines import JobMachines
from mesh.model.kinds import Kind, kind_of
from mesh.model.problems.kind import with_proposals
from mesh.model.problems.kinds import job_machines as kinds
from mesh.model.problems.kinds.job_results import frames_failed
from mesh.model.problems.problem import Problem
from mesh.node.status.job_context import JobContext, commonest_error
from mesh.node.status.undelivered import delivery_problem
from mesh.node.status.wait_reasons import wait_problem
from mesh.sched.view_types import JobView

_FOR_AN_ABSENT_MACHINE = (
    kinds.machines_off.name,
    kinds.machine_unreachable.name,
    kinds.machine_off_and_drained.name,
)
"""Bringing that machine back is better than changing what the job asks for."""
_FOR_WANT_OF_MACHINES = (
    *_FOR_AN_ABSENT_MACHINE,
    kinds.no_machine.name,
    kinds.build_gone.name,
    kinds.template_missing.name,
    kinds.renderer_missing.name,
)
_SOFTWARE = ("install", "switch", "mix")


def job_problems(context: JobContext, view: JobView, machines: JobMachines | None) -> list[Problem]:
    waiting = wait_problem(context, view)
    lacking = None
    if machines and waiting and waiting.kind in _FOR_WANT_OF_MACHINES:
        waiting = _with_fixes_of(machines, waiting)
    elif machines and machines.able and any(fix.action in _SOFTWARE for fix in machines.fixes):
        lacking = kinds.machines_lack_software(
            context.ref(view),
            machines.fixes,
            able=machines.able,
            total=machines.total,
            reasons=machines.reasons,
        )
    failed = _failed(context, view) if view.frames_failed else None
    return [problem for problem in (waiting, delivery_problem(context, view), failed, lacking) if problem]


def _failed(context: JobContext, view: JobView) -> Problem:
    """`FrameEvidence` adds the error of a render, for which it reads every attempt."""
    job, count = context.ref(view), view.frames_failed
    if kind_of(view.manifest) is Kind.RENDER:
        return frames_failed(job, count=count)
    is_only_error = len({failure.reason for failure in view.failures}) == 1
    return frames_failed(job, count=count, error=commonest_error(view), is_only_error=is_only_error)


def _with_fixes_of(machines: JobMachines, problem: Problem) -> Problem:
    """The fixes of `machines` were tried against each machine, so they replace the problem's own for the same action."""
    covered = {fix.action for fix in machines.fixes if fix.action}
    own = [fix for fix in problem.fixes if fix.action not in covered]
    commands = [fix for fix in machines.fixes if fix.command]
    notes = [fix for fix in machines.fixes if not fix.command and fix not in own]
    # The notes are about single machines, and would make one line too long.
    best = (*own, *commands) if problem.kind in _FOR_AN_ABSENT_MACHINE else (*commands, *own)
    return replace(problem, fixes=(*best, *notes), message=with_proposals(problem.sentence, best))
