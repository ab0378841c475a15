"""Decides which jobs of a watched file were submitted before, from its status and from the tickets on the farm."""

from __future__ import annotations

import hashlib
import os
import time
from collections import defaultdict
from collections.abc import Container, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.core import JobAction
from mesh.api.client import ApiClient
from mesh.api.errors import RefusedByNode
from mesh.engines.file_map import is_temporary
from mesh.jobs.controls import changed_controls, controls_of
from mesh.jobs.inputs.job_files.reading import JobEntry
from mesh.jobs.planning.submitting import movie_ticket, render_ticket
from mesh.jobs.planning.update_submitting import apply_controls
from mesh.jobs.results.freshness import changed_inputs
from mesh.jobs.results.recipes import Records
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.options import FIELDS, keys_for
from mesh.jobs.spec.parts import terms_of
from mesh.jobs.submission import Prepared
from mesh.lazy.dataclasses import dataclass
from mesh.model.controls import CONTROL_OPTIONS
from mesh.model.delivery import DeliveryState
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.services.watching.status import WatchedJob, WatchState
from mesh.system.real_paths import real_path

_CHANGEABLE = ("priority", "category", "tags", "on", "paused")
"""The keys that are applied to a job that is already on the farm."""
_CONTROLS = {FIELDS[name].flag: name for name in CONTROL_OPTIONS}
"""These are applied only if they were edited. Otherwise a resumed job would pause again, or wait for the next 19:00."""
_PERMISSIVE = (
    "overwrite",
    "update",
    "compare-bytes",
    "skip-existing",
    "wait-for-files",
    "deliver",
    "detach",
    "json",
    "in-order",
)
"""The keys that only affect how a job is submitted. Changing them is no reason to render it again."""
_TAKEN_OVER = (DeliveryState.REPLACED, DeliveryState.PARTIAL)


@dataclass(frozen=True, slots=True)
class JobIdentity:
    """The fields `request`, `keys`, `scene` and `controls` are as in `WatchedJob`."""

    ticket: str
    request: str
    keys: str
    scene: str
    submitted: WatchedJob | None
    """The job that renders this request and this version of the scene, if there is one."""
    may_lack_movie: bool = False
    """The node that submitted the job died before it had written the status, and maybe before it submitted the movie."""
    controls: tuple[str, ...] = ()


class FileHistory:
    def __init__(self, ticket: str, jobs: Sequence[WatchedJob], client: ApiClient) -> None:
        """`ticket` and `jobs` are those of the file's status."""
        self.queue = _digest(ticket)
        """The same for all jobs of the file, whichever scan submits them."""
        self._ticket, self._client, self._records = ticket, client, Records.of(client.paths)
        self._known = {job.job: job for job in client.status().jobs}
        # Anybody may have written the status, so it cannot name a job that belongs to no watched file.
        own = (job for job in jobs if self._known.get(job.job, job).ticket.startswith(f"{ticket}/"))
        self._listed = [job.with_progress(self._known) for job in own]

    def is_known(self, job: WatchedJob) -> bool:
        return job.job in self._known

    def stopped_job(self) -> str:
        """The name of a job that an update would continue, which only a person should ask for."""
        known = filter(None, (self._known.get(job.job) for job in self._listed))
        return next((job.name for job in known if job.verdict in (Verdict.FAILED, Verdict.CANCELLED)), "")

    def cancel_unlisted(self, names: Container[str]) -> None:
        """Cancel the jobs of these shots that an interrupted attempt has created. Their rows were all that the user could cancel."""
        listed = {job.job for job in self._listed}
        for job in self._known.values():
            is_unlisted = job.ticket.startswith(f"{self._ticket}/") and job.job not in listed
            if is_unlisted and job.name in names and job.state not in ENDED:
                with suppress(RefusedByNode):  # it has just ended
                    self._client.act(job.job, JobAction.CANCEL)

    def identify(self, entry: JobEntry, prepared: Prepared, others: Sequence[Path]) -> JobIdentity:
        """A change to one of the `others`, such as a sound or a colour configuration, makes a new version too."""
        flags = [key.flag for key in keys_for(prepared.engine) if key.flag in _CONTROLS and not key.of_engine]
        controls = tuple(f"{flag}={entry.keys[flag].value}" for flag in flags if flag in entry.keys)
        # The jobs of a batch differ in their names, so a longer list changes none of them.
        lists = [
            key.flag
            for key in keys_for(prepared.engine)
            if key.name in ("cameras", "scene_names") and not key.of_engine
        ]
        found = self._identify(entry, prepared, others, _request_digest(entry, [*flags, *lists]))
        return replace(found, controls=controls)

    def _identify(
        self, entry: JobEntry, prepared: Prepared, others: Sequence[Path], request: str
    ) -> JobIdentity:
        keys, scene = _keys_digest(entry, ()), _scene_digest(prepared)
        with suppress(OSError):  # the planner reports that
            for other in map(os.stat, others):
                scene = _digest((scene, other.st_size, other.st_mtime_ns // 10**6))
        for job in self._listed:
            is_same = job.request == request and job.name == prepared.name and job.ticket.endswith("/frames")
            is_same |= (
                job.ticket == f"{self._ticket}/{keys}/{prepared.name}/frames"
            )  # as release 0.2.0 wrote it
            known = self._known.get(job.job)
            is_current = not known.outdated if known else job.state is WatchState.DONE
            if is_same and is_current and self._has_same_inputs(job, prepared, others, scene):
                return JobIdentity(job.ticket, request, keys, scene, job)
        ticket, found = (
            f"{self._ticket}/{keys}.{scene}/{prepared.name}/frames",
            _by_ticket(self._known.values()),
        )
        if (
            (unlisted := found.get(ticket)) is None
            or unlisted.outdated
            or unlisted.verdict is Verdict.REPLACED
            or unlisted.delivery in _TAKEN_OVER
        ):
            return JobIdentity(ticket, request, keys, scene, None)
        return JobIdentity(
            ticket,
            request,
            keys,
            scene,
            WatchedJob.of(unlisted),
            movie_ticket(ticket) not in found,
        )

    def _has_same_inputs(
        self, job: WatchedJob, prepared: Prepared, others: Sequence[Path], scene: str
    ) -> bool:
        """The recipes decide as for --update. Only the machine that has submitted a job has them, so others compare `scene`."""
        parts = (one for one in self._listed if render_ticket(one.ticket) == job.ticket)
        recipes = [self._records.recipe(one.job) for one in parts]
        if prepared.terms.source is None and all(recipes):
            inputs = [one for recipe in recipes if recipe for one in recipe.inputs if one.name]
            read = [*(file.local for file in prepared.files if not is_temporary(file.local)), *others]
            if {file.path for file in inputs}.issuperset(real_path(file) for file in read if file.is_file()):
                return not any(changed_inputs(self._records, inputs))
        return job.scene in ("", scene)

    def apply_changes(self, identity: JobIdentity, spec: JobSpec) -> None:
        """If the job's keys were edited, apply those that can be changed while it runs, as an update does."""
        job = identity.submitted
        if (
            job is None
            or job.keys in ("", identity.keys)
            or self._known[job.job].state in (JobState.DONE, JobState.CANCELLED)
        ):
            return
        terms, recipe = terms_of(spec), self._records.recipe(job.job, reread=True)
        stated = controls_of(terms)
        if recipe and recipe.controls:
            changed = changed_controls(recipe.controls, stated, time.time_ns() // 1_000_000)
        else:  # another node or 0.4.0 has submitted it, and its status has only some of the earlier values
            edited = {text.partition("=")[0] for text in set(job.controls) ^ set(identity.controls)}
            names = (*_CHANGEABLE, *(name for flag, name in _CONTROLS.items() if flag in edited))
            changed = {name: stated[name] for name in names}
        apply_controls(self._client, job.job, changed, terms)

    def record_save(self, identity: JobIdentity, spec: JobSpec) -> None:
        """Let `mesh shots` know that the job still serves the file as it is now. An update records that itself."""
        if identity.submitted and spec.film and not spec.update:
            self._records.set_film(identity.submitted.job, spec.film)

    def jobs_of(self, identities: Sequence[JobIdentity]) -> list[WatchedJob]:
        """Return these render jobs and their movies and packages as they are now."""
        now = {job.job: job for job in self._client.status().jobs}
        found = {ticket: WatchedJob.of(job) for ticket, job in _by_ticket(now.values()).items()}
        kept = {one.ticket for one in identities if one.submitted}
        found |= {
            job.ticket: job.with_progress(now) for job in self._listed if render_ticket(job.ticket) in kept
        }
        tickets = defaultdict(list)
        for ticket in sorted(found):
            tickets[render_ticket(ticket)].append(ticket)
        return [
            replace(found[ticket], request=one.request, keys=one.keys, scene=one.scene, controls=one.controls)
            for one in identities
            for ticket in tickets[one.ticket]
        ]

    def jobs_of_entry(self, entry: JobEntry) -> list[WatchedJob]:
        """Return the jobs that the status lists for an entry which is not inspected now."""
        requests = entry_digest(entry), _request_digest(entry, ())  # its engine is not known
        return [job for job in self._listed if job.request in requests]


def _by_ticket(jobs: Iterable[JobStatus]) -> dict[str, JobStatus]:
    """Of several jobs with one ticket, the newest that is not cancelled counts. A movie's segments have its ticket too."""
    current = (
        job for job in jobs if not job.successor and not (job.unlisted and job.ticket.endswith("/movie"))
    )
    return {
        job.ticket: job
        for job in sorted(current, key=lambda job: (job.state is not JobState.CANCELLED, job.submitted_ms))
    }


def entry_digest(entry: JobEntry) -> str:
    """A digest of the keys that decide what an entry renders."""
    return _request_digest(entry, _CONTROLS)


def _request_digest(entry: JobEntry, controls: Iterable[str]) -> str:
    return _keys_digest(entry, (*_CHANGEABLE, *_PERMISSIVE, *controls))


def _keys_digest(entry: JobEntry, without: Sequence[str]) -> str:
    return _digest(sorted((name, key.value) for name, key in entry.keys.items() if name not in without))


def _scene_digest(prepared: Prepared) -> str:
    """It is the same on every machine that mounts the share."""
    if prepared.terms.source is not None:
        return _digest(prepared.terms.source.revision)
    files = (
        (file, prepared.versions.known.get(file.local))
        for file in prepared.files
        if not is_temporary(file.local)
    )
    return _digest(
        sorted(
            (file.local.name, file.size, version and version.modified_ns // 10**6) for file, version in files
        )
    )


def _digest(value: object) -> str:
    return hashlib.sha256(repr(value).encode()).hexdigest()[:16]
