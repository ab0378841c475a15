"""The process that submits one watched job file. It reads a `WatchRequest`, and prints the outcome as a `FileStatus`."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Iterable, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.api.client import ApiClient
from mesh.api.convert import from_json, to_json
from mesh.blocks.errors import FileChanged
from mesh.config.paths import Paths
from mesh.errors import MeshError, Mistakes
from mesh.jobs.files.sending import is_out_of_space, is_read_only, is_temporary_failure
from mesh.jobs.inputs.job_files.reading import JobEntry, parse_job_file
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.clashes import not_yet_written
from mesh.jobs.planning.error_causes import known_blocker
from mesh.jobs.planning.job_files import plan_entries
from mesh.jobs.planning.needed_drives import reason_to_wait
from mesh.jobs.planning.plan import InspectedScene, PlannedJob
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.submitting import render_ticket
from mesh.jobs.planning.whole import SubmitRoute, Submitted, plan_and_submit
from mesh.jobs.results.outputs import parse_output
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.parts import subtitles_of
from mesh.media.errors import UnusableSound
from mesh.media.sound.plans import stem_files
from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.ids import JobId
from mesh.model.requests import BlockerKind
from mesh.services.watching.history import FileHistory, JobIdentity
from mesh.services.watching.request import WatchRequest
from mesh.services.watching.restrictions import in_terms_of_keys, refusals
from mesh.services.watching.status import FileStatus, WatchedJob, WatchState
from mesh.services.watching.waiting_shots import WaitingShots
from mesh.system.changes import Stamp, stamp_of
from mesh.system.child import end_with_parent


class StillWritten(MeshError):
    """{file} is still being written."""

    kind = FileChanged.kind


_CUT_OFF = "ClipsCutOff"
"""The kind of an engine's error about a file whose copy may still be under way."""


class WatchedRoute(SubmitRoute):
    """Adds the folder's restrictions, and the tickets by which a later attempt finds the jobs of this one."""

    may_defer = False
    """The node would update a shot later without those restrictions. The scanner tries again instead."""

    def __init__(self, request: WatchRequest, client: ApiClient, paths: Paths) -> None:
        self._request, self._client = request, client
        self._history = FileHistory(request.ticket, request.jobs, client)
        self._waiting = WaitingShots(client, request)
        self._notes: list[str] = []
        root = None if request.config.allow_outside else Path(request.config.folder).expanduser()
        super().__init__(
            Caller(
                paths,
                lambda _spec: nullcontext(client),
                lambda note: self._notes.append(note.text),
                readable=root,
                writable=root,
                may_guess=False,
                origin=Path(request.config.folder).expanduser(),
                # Others may write to the configuration, and could read the node's variables through it.
                environment={
                    name: os.environ[name] for name in ("OCIO", "BLENDER_OCIO") if name in os.environ
                },
            )
        )
        self._entries: dict[str, JobEntry] = {}
        self._identities: dict[str, JobIdentity] = {}
        """Both by the tickets of the planned jobs."""
        self._unfinished: dict[JobEntry, str] = {}
        """The entries whose frames are not all written, each with the name of such a job."""
        self._held: dict[JobEntry, str] = {}
        """The entries that cannot be inspected yet, each with the reason."""
        self._stamps: dict[Path, Stamp | None] = {}
        self._expects_files = False
        """Whether the errors may only mean that files have yet to arrive."""
        self._is_refused = False

    def run(self) -> FileStatus:
        status = self._attempt()
        if status.state is not WatchState.REFUSED:  # the scanner reports that, as it does after a crash
            self._waiting.report()
        return status

    def _attempt(self) -> FileStatus:
        try:
            jobs = self._jobs_of_file(plan_and_submit(self))
        except MeshError as error:
            waits = (self._expects_files or is_temporary_failure(error)) and not self._is_refused
            if not waits:
                return self._status(WatchState.REFUSED, (one.marked_text for one in error.each))
            self._hold_all(error)
            return self._status(WatchState.WAITING, dict.fromkeys(map(reason_to_wait, error.each)))
        listed = {job.job for job in jobs}
        unread = (entry for entry in self._held if entry not in self._entries.values())
        jobs += (
            job for entry in unread for job in self._history.jobs_of_entry(entry) if job.job not in listed
        )
        return self._status(
            WatchState.WAITING if self._held else WatchState.SUBMITTED, self._held.values(), jobs
        )

    def _hold_all(self, error: MeshError) -> None:
        """A file is submitted whole or not at all, so each entry without a job waits."""
        blocker = known_blocker(error, BlockerKind.FILES) or self._blocker_of(error)
        for entry in self._waiting.entries:
            if not (self._waiting.keep(entry, blocker) or self._history.jobs_of_entry(entry)):
                with suppress(MeshError):  # the status has the errors of its keys
                    self._waiting.hold(entry, None, blocker)

    def _blocker_of(self, error: MeshError) -> Blocker:
        message = f"it cannot start yet: {in_terms_of_keys(reason_to_wait(error.each[0])).rstrip('.')}"
        if is_out_of_space(error):
            return Blocker(BlockerKind.DISK_SPACE, message)
        awaits_files = self._expects_files and not is_read_only(error)
        return Blocker(BlockerKind.FILES, message, None if awaits_files else BlockerCause.OTHER_ERROR)

    def _status(
        self, state: WatchState, errors: Iterable[str], jobs: Sequence[WatchedJob] = ()
    ) -> FileStatus:
        return FileStatus(
            state,
            tuple(map(in_terms_of_keys, errors)),
            tuple(map(in_terms_of_keys, self._notes)),
            tuple(jobs),
        )

    def plan(self, planner: Planner) -> list[PlannedJob]:
        """Raises every error together, or StillWritten."""
        request, mistakes = self._request, Mistakes()
        # It is planned again if another update has submitted one of its shots meanwhile.
        for found in (self._notes, self._unfinished, self._held, self._waiting):
            found.clear()
        if request.is_retry:
            self._history.cancel_unlisted(self._waiting.stopped_names)
        entries = parse_job_file(Path(request.file), request.content, self._notes.append)
        planned = plan_entries(planner, entries, partial(self._plan_entry, planner), mistakes)
        if self._stamps and not self._is_refused:
            time.sleep(request.config.settle_seconds)
            if changed := [file for file, stamp in self._stamps.items() if _stamp(file) != stamp]:
                raise StillWritten(file=changed[0])
        mistakes.tell()
        return planned

    def connect(self, _plan: Sequence[PlannedJob]) -> ApiClient:
        return self._client

    def _plan_entry(
        self, planner: Planner, entry: JobEntry, spec: JobSpec, after: Sequence[JobEntry], mistakes: Mistakes
    ) -> list[PlannedJob]:
        for refusal in refusals(entry, spec, self._request.config):
            mistakes.add(refusal)
        if mistakes:
            self._is_refused = True
            return []
        self._waiting.add(entry, spec)
        if stopped := self._stopped_job(entry, spec):
            remedy = f"Save {Path(self._request.file).name} again to continue"
            message = f"{stopped} has failed or was cancelled. {remedy}"
            self._waiting.keep(entry, Blocker(BlockerKind.JOBS, message, BlockerCause.JOB_FILE))
            self._unfinished[entry] = stopped
            self._held[entry] = (
                f"{entry.place}: {stopped} has failed or was cancelled. Save this file again to continue."
            )
            return []
        if other := self._awaited_job(spec, after):
            if not self._waiting.keep(entry, Blocker(BlockerKind.JOBS, _starts_after(other))):
                self._waiting.hold(entry, None, Blocker(BlockerKind.JOBS, _starts_after(other)))
            self._unfinished[entry] = other
            self._held[entry] = (
                f"{entry.place}: This job is submitted once the frames of {other} are written."
            )
            return []
        # The node would wait for files without our restrictions, and on a share that may hang. The scanner tries again instead.
        waits, spec = spec.wait_for_files, replace(spec, wait_for_files=False, deliver=True)
        if not spec.checks_out:
            self._remember(spec.scenes)
            waits = waits or not all(scene.exists() for scene in spec.scenes)
        scenes = planner.inspect(spec, mistakes)
        problems = (problem for scene in scenes if scene.refused for problem in scene.refused.problems)
        waits = waits or any(problem.kind == _CUT_OFF for problem in problems)
        placed = [self._place(planner, entry, scene, mistakes) for scene in scenes]
        self._expects_files |= waits and bool(mistakes)
        return [job for job in placed if job is not None]

    def _stopped_job(self, entry: JobEntry, spec: JobSpec) -> str:
        """Name a job or a waiting shot that was stopped, and that only saving the file may continue."""
        if not self._request.is_retry:
            return ""
        return self._waiting.stopped(entry) or (self._history.stopped_job() if spec.update else "")

    def _awaited_job(self, spec: JobSpec, after: Sequence[JobEntry]) -> str:
        """Name a job that must have written its frames before this scene is read, because it may use them."""
        if name := next((self._unfinished[one] for one in after if one in self._held), ""):
            return name
        if not spec.wait_for_files:
            return ""
        on_farm = not_yet_written(self._client.job(name).status for name in spec.after)
        return next(
            (self._unfinished[one] for one in after if one in self._unfinished),
            on_farm.name if on_farm else "",
        )

    def _place(
        self, planner: Planner, entry: JobEntry, scene: InspectedScene, mistakes: Mistakes
    ) -> PlannedJob | None:
        if scene.prepared is None:
            return planner.place(scene, mistakes)
        self._remember(file.local for file in scene.prepared.files)
        sounds = [Path(one) for one in (scene.spec.sound, *scene.spec.stems) if one]
        with suppress(UnusableSound):  # the planner reports that
            sounds += [Path(one) for one in stem_files(scene.spec.stems) if one not in scene.spec.stems]
        others = [*sounds, *map(Path, subtitles_of(scene.spec).files), *scene.prepared.plan.consulted]
        self._remember(others)
        identity = self._history.identify(entry, scene.prepared, others)
        self._identities[identity.ticket], self._entries[identity.ticket] = identity, entry
        scene = replace(
            scene, spec=replace(scene.spec, ticket=identity.ticket, queued_with=self._history.queue)
        )
        scene = self._waiting.with_edits(entry, scene)
        job = (
            planner.place(scene, mistakes)
            if identity.submitted is None or scene.spec.update
            else self._kept(planner, scene, identity, mistakes)
        )
        is_written = (
            identity.submitted.state is WatchState.DONE if identity.submitted else job and not job.frames
        )
        if not is_written or (job and job.update and job.has_work):
            self._unfinished[entry] = scene.name
        return job

    def _kept(
        self, planner: Planner, scene: InspectedScene, identity: JobIdentity, mistakes: Mistakes
    ) -> PlannedJob | None:
        """Plan a job that was submitted before, and whose own files may be there already."""
        assert identity.submitted is not None
        job_id = (
            JobId(bytes.fromhex(identity.submitted.job))
            if self._history.is_known(identity.submitted)
            else None
        )
        if job_id is not None and identity.may_lack_movie:
            with mistakes:
                return planner.place_remaining(scene, job_id.hex())
            return None
        pattern = parse_output(
            scene.spec.output, scene.name, scene.spec.formats, len(scene.frames), scene.files
        )
        return PlannedJob(scene, replace(pattern, others=scene.beside), (), submitted_as=job_id)

    def _is_left_running(self, job: PlannedJob, identity: JobIdentity) -> bool:
        """An update applies its controls to the jobs that it continues. It cannot continue those of another watching node."""
        listed = identity.submitted
        if job.update is None or listed is None or not self._history.is_known(listed):
            return False
        return all(continued.job.job != listed.job for continued in job.update.continued)

    def _remember(self, files: Iterable[Path]) -> None:
        self._stamps = {file: _stamp(file) for file in files} | self._stamps

    def _jobs_of_file(self, submitted: Submitted) -> list[WatchedJob]:
        """Apply the changed terms of the jobs that existed already, and return all jobs for the file's status."""
        plan = submitted.plan
        for new in submitted.jobs:
            self._notes += (f"{note.job}: " + note.text for note in (*new.planned.notes, *new.notes))
        for job in plan:
            identity = self._identities[job.spec.ticket]
            self._history.record_save(identity, job.spec)
            if (
                job.update and job.frames and job not in submitted.held
            ):  # a new job takes the listed one's place
                self._identities[job.spec.ticket] = replace(identity, submitted=None)
            elif job.submitted_as is not None or self._is_left_running(job, identity):
                self._history.apply_changes(identity, job.spec)
            elif not (job.frames or job.update) and identity.submitted is None:
                self._notes.append(f"every frame is already in {job.pattern}")
        jobs = self._history.jobs_of([self._identities[job.spec.ticket] for job in plan])
        for job, shot in submitted.shots.items():
            self._notes += (f"{shot.name}: " + text for text in (shot.reason, *shot.left))
            ticket, is_held = self._identities[job.spec.ticket].ticket, job in submitted.held
            jobs = [one for one in jobs if not _is_obsolete(one, ticket, shot, is_held=is_held)]
            continued = (one for one in shot.jobs if all(one != listed.job for listed in jobs))
            jobs += [WatchedJob.of(self._client.job(one).status) for one in continued]
            if shot.stays_stale:
                jobs.append(WatchedJob(shot.name, "", WatchState.FAILED, 0, 0, 0, "; ".join(shot.left), ""))
            if is_held:
                awaited = (
                    shot.reason if shot.action is UpdateAction.WAIT else "waits for the frames of its movie"
                )
                self._held[self._entries[job.spec.ticket]] = f"{shot.name} {awaited}."
                if not shot.jobs:
                    counts = len(job.scene.frames), 0, 0
                    jobs.append(WatchedJob(shot.name, "", WatchState.WAITING, *counts, f"it {awaited}", ""))
        for job in plan:
            self._report_shot(job, submitted, jobs)
        return jobs

    def _report_shot(self, job: PlannedJob, submitted: Submitted, listed: Sequence[WatchedJob]) -> None:
        """Once a shot has a job, commands reach that, even if its movie still has to wait."""
        entry, shot = self._entries[job.spec.ticket], submitted.shots.get(job)
        if job.update and shot and job in submitted.held and not shot.jobs:
            if job.update.is_deferred:
                self._waiting.hold(entry, job.scene, Blocker(BlockerKind.JOBS, f"it {shot.reason}"))
            elif job in submitted.too_large:
                too_large = Blocker(
                    BlockerKind.DISK_SPACE,
                    str(submitted.too_large[job]).rstrip("."),
                    BlockerCause.SCENE_TOO_LARGE,
                )
                self._waiting.hold(entry, job.scene, too_large)
            else:
                self._waiting.hold(
                    entry, job.scene, Blocker(BlockerKind.DISK_SPACE, "it waits for more room on the disk")
                )
            return
        own = [watched.job for watched in listed if watched.ticket == job.spec.ticket]
        self._waiting.release(entry, job.scene, dict.fromkeys((*own, *(shot.jobs if shot else ()))))


def _starts_after(name: str) -> str:
    return f"it starts when {name} is done and its frames are written"


def _is_obsolete(job: WatchedJob, ticket: str, shot: ShotPlan, *, is_held: bool) -> bool:
    """Whether an earlier job of a shot has stopped or was replaced, and the update does without it.

    A finished one no longer stands for a shot that waits to be compared again.
    """
    has_stopped = job.state in (WatchState.FAILED, WatchState.CANCELLED)
    has_stopped |= is_held and not shot.jobs and job.state is WatchState.DONE
    return has_stopped and render_ticket(job.ticket) == ticket and job.job not in shot.jobs


def _stamp(file: Path) -> Stamp | None:
    try:
        return stamp_of(file.stat())
    except OSError:
        return None


def submit_watched(request: WatchRequest, paths: Paths) -> FileStatus:
    try:
        with ApiClient.connect(paths) as client:
            return WatchedRoute(request, client, paths).run()
    except MeshError as error:  # the node has stopped
        return FileStatus(WatchState.WAITING, (str(error),))


def main() -> None:
    request = from_json(WatchRequest, json.loads(sys.stdin.readline()))
    end_with_parent()
    sys.stdout.write(f"\n{json.dumps(to_json(submit_watched(request, Paths.locate())))}\n")


if __name__ == "__main__":
    main()
