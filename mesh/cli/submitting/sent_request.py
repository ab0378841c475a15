"""Collects what a command learns about the shots of its request, and makes their summary."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from mesh.api.bodies.plans import ShotPlan
from mesh.cli.following.ended_jobs import EndedJobs
from mesh.cli.following.waiting import Awaited
from mesh.control.client import Client
from mesh.errors import ExitCode
from mesh.jobs.planning.plan import PlannedJob
from mesh.model.problems.fix import command_line

if TYPE_CHECKING:
    from mesh.cli.submitting.updating import AwaitedFilm

_INSTEAD_OF_UPDATE = ("--overwrite", "--skip-existing")


class SentRequest:
    def __init__(self, typed: Sequence[str]) -> None:
        """`typed` are the words after `mesh submit`."""
        self._typed = typed
        self._planned: Sequence[PlannedJob] = ()
        self._began_ms = 0
        self.as_json = False
        self.has_summary = False
        """Whether it has several shots and no JSON. A single update has one too, but only if it does not succeed."""
        self.jobs: dict[PlannedJob, Awaited] = {}
        self.ended = EndedJobs()
        self.shots: Mapping[PlannedJob, ShotPlan] = {}
        self.film: AwaitedFilm | None = None
        """Set once the command waits for the shots of an update."""
        self.summary: list[str] = []
        """The lines that end the command. `summarize` sets them while the node still runs."""

    def begin(self, planned: Sequence[PlannedJob]) -> None:
        """Call this before the first job is sent."""
        self._planned, self._began_ms = planned, time.time_ns() // 1_000_000
        self.as_json = any(job.spec.as_json for job in planned)
        self.has_summary = len(planned) > 1 and not self.as_json

    def summarize(self, client: Client | None, code: ExitCode, *, needs_node: bool) -> None:
        """`client` is None if nothing was submitted, and `needs_node` means that no node runs after this command."""
        has_failed_update = bool(self.shots) and code is not ExitCode.DONE
        if self.as_json or not (self.has_summary or has_failed_update):
            return
        from mesh.cli.submitting.outcomes import ShotOutcome, ShotOutcomes, ShotResult, UpdatedShot
        from mesh.cli.submitting.summary import summary_lines

        is_interrupted = code is ExitCode.INTERRUPTED
        updates = {
            job: self.film.shot(job) if self.film and not job.spec.detaches else UpdatedShot([plan])
            for job, plan in self.shots.items()
        }
        outcomes = ShotOutcomes(
            client,
            self._as_update(),
            updates.values(),
            self.ended,
            began_ms=self._began_ms,
            is_interrupted=is_interrupted,
        )

        def outcome(job: PlannedJob) -> ShotOutcome:
            if job in updates:
                return outcomes.of_update(updates[job])
            if job not in self.jobs:
                return ShotOutcome(ShotResult.SKIPPED)
            awaited = self.jobs[job]
            lacks_parts = bool((job.movies and not awaited.movies) or (job.package and not awaited.package))
            return outcomes.of_job(awaited, lacks_parts=lacks_parts)

        shots = [(job.name, outcome(job)) for job in self._planned]
        self.summary = ["", *summary_lines(shots, is_interrupted=is_interrupted, needs_node=needs_node)]

    def _as_update(self) -> str:
        """The command that repeats the request, and renders only what is missing."""
        words = list(self._typed)
        if not all(job.update for job in self._planned):
            words = ["--update", *(word for word in words if word not in _INSTEAD_OF_UPDATE)]
        return command_line(["submit", *words])
