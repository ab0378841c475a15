"""The rule that the terminal's views agree with the collector of problems."""

from __future__ import annotations

import io
from collections.abc import Iterator, Mapping

from rich.console import Console

from mesh.control.client import Client
from mesh.model.problems.problem import Topic
from mesh.ui.problems import identity
from mesh.ui.status_view import print_once


def views_show_the_problems(clients: Mapping[str, Client]) -> Iterator[str]:
    """The collector skips finished jobs, so it can miss what a status has. The status is drawn only if there are problems."""
    for name, client in clients.items():
        status, collected = client.status(), client.problems()
        if differing := set(map(identity, collected)) ^ set(map(identity, status.all_problems)):
            yield f"the collector and the status of {name} differ in {differing}"
        queued = {job.job for job in status.jobs if job.is_queued}
        expected = [
            problem
            for problem in status.all_problems
            if not (problem.topic == Topic.WAITING and problem.subject.id in queued)
        ]
        if not expected:
            continue
        printed = io.StringIO()
        print_once(Console(file=printed, width=80), status)
        for problem in expected:
            if problem.sentence not in printed.getvalue():
                yield f"`mesh status` on {name} lacks {problem.kind} of {problem.subject.name}"
