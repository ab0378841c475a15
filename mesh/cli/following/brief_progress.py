"""Prints the progress of many jobs that the node writes: what holds one up, and now and then a line for all of them."""

from __future__ import annotations

import time
from collections.abc import Callable, Hashable, Sequence
from typing import NamedTuple

import click

from mesh.cli.shared.notices import print_notices
from mesh.model.problems.problem import Problem, Topic
from mesh.model.words import harmless
from mesh.ui.problems import NewProblems, identity, notice_of, shared_notices

_EVERY = 10.0
"""The minimum number of seconds between two lines of progress."""
_SHOWN = 4


class JobProgress(NamedTuple):
    name: str
    stage: str
    problems: Sequence[Problem] = ()
    awaits_shot: bool = False
    """It is a movie or a package whose frames are not rendered yet, so it has nothing to report."""


class BriefProgress:
    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        self._printed_at = now()
        self._last: Hashable = None
        self._problems = NewProblems()

    def update(self, jobs: Sequence[JobProgress], finished: int) -> None:
        """`jobs` are the unfinished ones."""
        self._print_obstacles(jobs)
        if self._now() - self._printed_at < _EVERY:
            return
        key: Hashable
        routine = [problem for job in jobs for problem in job.problems if not _is_obstacle(problem)]
        if active := [f"{job.name}: {job.stage}" for job in jobs if _is_active(job)]:
            more = f" and {len(active) - _SHOWN} more" if len(active) > _SHOWN else ""
            line = key = "; ".join(active[:_SHOWN]) + more
        elif routine:
            line, key = notice_of(routine[0]).text, identity(routine[0])
        else:
            return
        if key != self._last:
            self._last, self._printed_at = key, self._now()
            total = finished + len(jobs)
            click.echo(harmless(f"{line} ({finished} of {total} jobs finished)" if total > 1 else line))

    def _print_obstacles(self, jobs: Sequence[JobProgress]) -> None:
        obstacles = [problem for job in jobs for problem in job.problems if _is_obstacle(problem)]
        print_notices(shared_notices((new.subject.name, new) for new in self._problems.among(obstacles)))


def _is_obstacle(problem: Problem) -> bool:
    """A pause is routine, but the command would wait for it for ever."""
    return problem.needs_person or not problem.is_routine


def _is_active(job: JobProgress) -> bool:
    is_held_up = any(problem.topic in (Topic.WAITING, Topic.DELIVERY) for problem in job.problems)
    return not (is_held_up or job.awaits_shot)
