"""Gives a machine with a full disk one problem, whose outlook agrees with that of the jobs that wait for it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from mesh.model.problems.kinds import job_machines, machines
from mesh.model.problems.problem import Problem
from mesh.model.status import JobStatus


def reconcile_full_disks(
    problems: Sequence[Problem], jobs: Callable[[], Iterable[JobStatus]]
) -> Sequence[Problem]:
    """`jobs` is called only if a disk is full."""
    full = {problem.subject.id for problem in problems if problem.kind == machines.disk_full.name}
    if not full:
        return problems
    delivering = {
        node
        for job in jobs()
        for problem in job.problems
        if problem.kind == job_machines.disks_full_delivering.name
        for node in problem.facts["nodes"]
    }
    reconciled = []
    for problem in problems:
        if problem.kind == machines.disk_full.name and problem.subject.id in delivering:
            reconciled.append(machines.disk_full_delivering(problem.subject))
        elif problem.kind != machines.disk_low.name or problem.subject.id not in full:
            reconciled.append(problem)
    return reconciled
