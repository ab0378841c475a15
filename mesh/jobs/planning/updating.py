"""`--update` for one shot: leaves out what is current, continues identical jobs, and lists what it may not replace."""

from __future__ import annotations

import os
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.client import ApiClient
from mesh.blocks.errors import FileChanged
from mesh.errors import marked
from mesh.jobs.controls import Controls, assumed_controls, changed_controls, controls_of, of_parts
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.file_states import Comparison, Protection, State
from mesh.jobs.planning.known_jobs import KnownJobs
from mesh.jobs.planning.left_files import (
    is_all_changed,
    left_notes,
    outdated_notes,
    rendered_on,
    unwritten_files,
)
from mesh.jobs.planning.namesakes import Namesakes
from mesh.jobs.planning.other_shots import OtherShots, input_notes
from mesh.jobs.planning.plan import PlannedJob, ShotUpdate
from mesh.jobs.planning.shot_recipes import shot_recipe
from mesh.jobs.planning.shot_requests import within_its_shot
from mesh.jobs.planning.update_files import FileSurvey
from mesh.jobs.planning.update_jobs import RenderChoice, is_idle
from mesh.jobs.planning.update_parts import PartChoice
from mesh.jobs.planning.update_work import ShotWork
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.ownership import Owners
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.results.resaves import Resaves
from mesh.jobs.shots.loading import ShotLoader
from mesh.jobs.submission import known_builds
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.frames import format_frames
from mesh.model.status import JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.model.words import listed
from mesh.system.real_paths import real_path

_FROM_FILES = marked(
    "the movie is encoded from the files on disk"
    "{@after-rerender:, so it does not follow `mesh rerender`. Update again after a rerender}"
)


class Updater:
    """Serves one request."""

    def __init__(
        self, records: Records, resaves: Resaves, owners: Owners, client: ApiClient | None, caller: Caller
    ) -> None:
        self._records, self._resaves, self._is_dry_run = records, resaves, caller.is_dry_run
        self.jobs = KnownJobs(client, caller.stored.id if caller.stored else "")
        self._others = OtherShots(records, resaves, self.jobs.by_id.values())
        self._loader = ShotLoader(records, self.jobs.by_id.values())
        self._namesakes = Namesakes(records, owners, self.jobs)
        self._files = FileSurvey(records, owners, self.jobs)
        self._job_choice = RenderChoice(records, owners, self.jobs, self._namesakes)
        self._part_choice = PartChoice(records, self._files, self.jobs, self._namesakes)

    def update(self, job: PlannedJob) -> PlannedJob:
        """Return the job with only the frames, movies and package that have to be submitted. Raises AnotherShot."""
        job = within_its_shot(job, self._loader)
        here = self.jobs.at(job.pattern)
        work = self._compare_frames(job, here)
        if _is_colleagues(work, here):
            work.needed.clear()  # if this machine added frames, neither machine could ever update the whole shot
        else:
            self._job_choice.choose(work, here)
            self._part_choice.choose(work)
            self._record_scan(work)
        return _reduced_job(work, self._decision(work))

    def update_later(self, job: PlannedJob) -> PlannedJob:
        """Like `update`, for a scene that cannot be read yet."""
        recipe = JobRecipe(job.name, scene_paths=job.scene.scene_paths)
        own = tuple(self._namesakes.check_frames(job, recipe))
        update = ShotUpdate(recipe, tuple(job.parts), is_waiting=self._is_waiting(job), adopted=own)
        return replace(job, update=update)

    def wait_for_drive(self, job: PlannedJob, mount: str) -> PlannedJob:
        """Like `update`, for a shot whose files cannot be compared yet. Its recipe tells which other shots it has to wait for."""
        later = self.update_later(job)
        assert later.update is not None
        recipe = later.update.recipe if job.scene.is_late else shot_recipe(job, self._records)
        return replace(
            job, update=replace(later.update, recipe=recipe, is_deferred=True, missing_drive=mount)
        )

    def has_shot(self, name: str, pattern: OutputPattern, frames: Sequence[int]) -> bool:
        """Whether a shot has files in a folder, or a take that still counts. The folder may have been moved since."""
        folder = real_path(pattern.folder)
        if self._records.written_by(folder, name) or self.jobs.requests_at(pattern, name):
            return True
        if any(take.folder == folder for take in self._loader.at(name, folder, pattern.stem).standing):
            return True
        # The first and the last frame are enough, because the comparison of the shot recognises the others.
        self._files.find_copies(name, pattern, [*frames[:1], *frames[1:][-1:]])
        return bool(self._records.written_by(folder, name))

    def unstarted_jobs(self, job: PlannedJob) -> tuple[str, ...]:
        """The jobs that an update cancels, if they have rendered nothing and the shot has nothing else in their folder."""
        assert job.update is not None
        folder = real_path(job.pattern.folder)
        takes = [
            take
            for take in self._loader.at(job.name, folder, job.pattern.stem).standing
            if take.folder == folder
        ]
        is_unstarted = all(
            take.id in job.update.superseded
            and take.status
            and is_idle(take.status)
            and not take.status.frames_done
            for take in takes
        )
        return tuple(take.id for take in takes) if is_unstarted else ()

    def has_scene(self, job: PlannedJob, *, finds_copies: bool) -> bool:
        """See `Namesakes.has_scene`."""
        if finds_copies:
            self._files.find_copies(job.name, job.pattern, job.frames)
        return self._namesakes.has_scene(job)

    def _compare_frames(self, job: PlannedJob, here: Sequence[JobStatus]) -> ShotWork:
        """Find out which files are current, missing, stale or protected. Raises AnotherShot."""
        compare = None
        if not job.spec.compare_bytes:
            compare = partial(self._resaves.compare, snapshot=job.spec.snapshot or "")
        today = shot_recipe(job, self._records)
        shot = Comparison(
            self._records,
            self.jobs.by_id,
            today,
            job.scene.look_key,
            compare_scene=compare,
            without_mere_saves=self._resaves.without_mere_saves,
        )
        states, leftovers = self._files.frames(job, shot, here)
        own = self._namesakes.check_frames(job, today, (*states, *leftovers))
        states = self._namesakes.without_neighbours(job, today, own, states)
        leftovers = self._namesakes.without_neighbours(job, today, own, leftovers)
        return ShotWork(job, shot, states, leftovers, own)

    def _record_scan(self, work: ShotWork) -> None:
        prepared = work.job.scene.prepared
        if prepared is not None and not (prepared.lacking or self._is_dry_run):
            with suppress(OSError, FileChanged):
                prepared.check_unchanged()  # or the scan would be recorded for a later save
                work.shot.refresh(work.states)

    # --- the result -----------------------------------------------------------------------------------

    def _decision(self, work: ShotWork) -> ShotUpdate:
        job, today = work.job, work.shot.today
        stale_inputs = self._others.stale((file.path for file in today.inputs), today.name)
        providers = (entry.job.job for entry in work.continued if entry.frames)
        resaved = (name for holder in work.holders for name in work.shot.resaved_files(holder))
        all_changed = is_all_changed(work, self._records, self._loader)
        notes = left_notes(work, self.jobs.mesh, self._records, is_all_changed=all_changed)
        outdated = outdated_notes(work, {origin.shot for origin in stale_inputs if not origin.is_edited})
        return ShotUpdate(
            recipe=replace(today, scene_paths=self._namesakes.scene_paths(job, today, work.own)),
            parts=tuple(job.parts),
            reason=listed(dict.fromkeys(work.reasons)),
            changes=work.shot.changes_behind("".join(work.reasons[:1])),
            missing_frames=work.missing_frames,
            is_stale=work.is_stale,
            continued=tuple(work.continued),
            controls=tuple(self._new_controls(work)),
            part_controls=self._controls_of_new_parts(work),
            superseded=tuple(work.superseded),
            requests=tuple(work.requests),
            source=work.source.job if work.source else "",
            writer=work.holders[0] if work.holders else "",
            left=(*notes, *outdated, *input_notes(stale_inputs)),
            unwritten=unwritten_files(work, self._loader),
            protected=tuple(
                os.path.basename(file.path) for file in work.kept() if file.state is State.PROTECTED
            ),
            doubted=tuple(self._doubted_jobs(work)),
            rendered_on=rendered_on(work, self.jobs.mesh),
            is_stuck=bool(work.outdated_source) or self._others.has_leftovers(stale_inputs, today.inputs),
            other_build=self._other_build(job, work.holders),
            is_retouched=work.is_retouched,
            is_all_changed=all_changed,
            encodes_files=work.encodes_files,
            replaces_part=work.replaces_part,
            is_waiting=self._is_waiting(job),
            adopted=tuple(dict.fromkeys((*work.own, *self._undelivered_jobs(work)))),
            alike=tuple(dict.fromkeys((*work.holders, *providers))),
            resaved=tuple(dict.fromkeys(resaved)),
        )

    def _undelivered_jobs(self, work: ShotWork) -> Iterator[str]:
        """The shot's jobs whose frames stay on the farm. No claim or receipt leads to them, but its name may stand for one."""
        today = work.shot.today
        for job in self.jobs.by_id.values():
            if job.name != today.name or job.delivery is not DeliveryState.NONE:
                continue
            recipe = self._records.recipe(job.job)
            is_here = recipe is not None and recipe.folder == today.folder
            if is_here and not self._namesakes.is_other_scene(work.job, today, job.job):
                yield job.job

    def _doubted_jobs(self, work: ShotWork) -> set[str]:
        receipts = (file.receipt for file in work.kept() if file.protection is Protection.UNRECORDED)
        writers = (self.jobs.by_id.get(receipt.job) for receipt in receipts if receipt)
        return {job.job for job in writers if job and job.verdict is Verdict.CURRENT}

    def _is_waiting(self, job: PlannedJob) -> bool:
        return any(
            request.job != self.jobs.request for request in self.jobs.requests_at(job.pattern, job.name)
        )

    def _other_build(self, job: PlannedJob, holders: Iterable[str]) -> str:
        builds = known_builds(job.scene.engine.name, (), self.jobs.mesh) if self.jobs.mesh else ()
        recipes = filter(None, map(self._records.recipe, holders))
        return next((recipe.build for recipe in recipes if builds and recipe.build not in ("", *builds)), "")

    def _new_controls(self, work: ShotWork) -> Iterator[tuple[str, Controls]]:
        """Yield each unfinished job that is continued, if the request now states other controls than it did."""
        for job in {entry.job.job: entry.job for entry in work.continued}.values():
            if (job.movie or job).state not in (JobState.DONE, JobState.CANCELLED):
                changed = self._changed_controls(work, job.job)
                if changed := changed if job in work.identical else of_parts(changed):
                    yield job.job, changed

    def _controls_of_new_parts(self, work: ShotWork) -> Controls:
        render = work.source.job if work.source else "".join(work.holders[:1])
        return of_parts(self._changed_controls(work, render)) if render and not work.needed else {}

    def _changed_controls(self, work: ShotWork, job: str) -> Controls:
        """A movie or a package that was submitted with its frames has the controls of their job."""
        recipe = self._records.recipe(job)
        if recipe and recipe.shot and not recipe.controls:
            recipe = self._records.recipe(recipe.shot)
        before = recipe.controls if recipe else {}
        if not before and job in self.jobs.by_id:
            before = assumed_controls(self.jobs.by_id[job])
        return changed_controls(before, controls_of(work.job.scene.terms), time.time_ns() // 1_000_000)


def _is_colleagues(work: ShotWork, here: Sequence[JobStatus]) -> bool:
    """Whether another machine has written the shot, and this one neither has frames there nor is about to write some."""
    is_writing = any(job.delivery in UNDER_WAY for job in here)
    return any(file.foreign for file in work.states) and not (work.has_own_frames or is_writing)


def _reduced_job(work: ShotWork, update: ShotUpdate) -> PlannedJob:
    job, written = work.job, work.needed - work.blocked
    destination = job.destination and replace(
        job.destination,
        frames="" if written == work.needed else format_frames(written),
        deliver=job.destination.deliver and bool(written or not work.needed),
    )
    notes = job.notes
    if update.encodes_files:
        notes += (PlanNote(NoteKind.MOVIE, _FROM_FILES, job.name),)
    return replace(
        job,
        frames=tuple(sorted(work.needed)),
        destination=destination,
        movies=tuple(movie for movie in job.movies if movie.output in work.needed_parts),
        package=job.package if job.package and job.package.output in work.needed_parts else None,
        notes=notes,
        update=update,
    )
