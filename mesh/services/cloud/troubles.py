"""Remembers what has gone wrong with a pool of cloud machines, until the same step has worked."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum

from mesh.errors import marked
from mesh.model.ids import JobId
from mesh.model.problems.kinds.machines import machine_subject
from mesh.model.problems.kinds.services import cloud_failing
from mesh.model.problems.problem import Problem
from mesh.model.words import harmless, listed
from mesh.node.runtime import Node


class PoolStep(Enum):
    """The value is the remedy for a step that fails."""

    CONFIGURE = "Complete [site.cloud] in mesh.toml"
    LIST = "Repair the cluster's commands. The node keeps trying"
    START = "Repair what starts the machines. The node tries again while jobs need them"
    JOIN = "Check that a new machine starts its node with the invite, and can reach this one within `boot_minutes`"
    STOP = "Stop the machine at its provider, and repair what stops the machines"


class PoolTroubles:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._failures: dict[tuple[PoolStep, str], str] = {}
        self._passed_over: dict[JobId, None] = {}

    def failed(self, step: PoolStep, text: str, machine: str = "") -> None:
        """Name a `machine` if the step's success for another one would not end the trouble."""
        self._failures[step, machine] = harmless(text).rstrip(".")

    def worked(self, step: PoolStep, machine: str = "") -> None:
        if self._failures.pop((step, machine), None):
            self._node.revision.bump()

    def passed_over(self, jobs: Sequence[JobId]) -> None:
        self._passed_over |= dict.fromkeys(jobs)

    def problems(self) -> Iterator[Problem]:
        node = self._node
        me = machine_subject(node.me, node.config.name)
        if not node.identity.can_issue:
            grant = marked("Run `mesh grant {name} admin` on the machine that has the root key", name=me.name)
            yield cloud_failing(me, grant, reason="only an admin can start the machines of [site.cloud]")
        for (step, _), text in self._failures.items():
            yield cloud_failing(me, step.value, reason=text)
        self._passed_over = {
            job: None for job in self._passed_over if node.jobs.manifest(job) and not node.jobs.has_ended(job)
        }
        if self._passed_over:
            names = listed(map(node.directory.job_name, self._passed_over))
            remedy = "Check that the machines have the job's renderer, and enough memory and time"
            yield cloud_failing(
                me,
                remedy,
                reason=f"a cloud machine rendered nothing of {names}, so no more are started for that",
            )
