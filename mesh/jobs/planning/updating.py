"""`--update` for one shot: leaves out what is current, continues identical jobs, and lists what it may not replace."""

from __future__ import annotations

import os
import time
from collections.abc import Container, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.client import ApiClient
from mesh.blocks.errors import FileChanged
from mesh.jobs.controls import Controls, assumed_controls, changed_controls, controls_of, of_parts
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.file_states import STILL_COMING, UNKNOWN_ORIGIN, Comparison, FileState, State
from mesh.jobs.planning.left_files import (
    OtherShots,
    by_machine,
    file_names,
    foreign_notes,
    left_notes,
    likely_writers,
)
from mesh.jobs.planning.namesakes import Namesakes
from mesh.jobs.planning.plan import Continued, PlannedJob, ShotUpdate
from mesh.jobs.planning.recognising import (
    rebuild_recipe,
    recognise_copies,
    recognise_results,
)
from mesh.jobs.planning.shot_locks import POLL_SECONDS
from mesh.jobs.planning.shot_recipes import part_recipe, shot_recipe
from mesh.jobs.planning.update_work import NEEDED, ShotWork, destination_key, why_not_from_files
from mesh.jobs.results.drives import Drives
from mesh.jobs.results.freshness import frame_files
from mesh.jobs.results.job_index import JobIndex
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.ownership import Owners
from mesh.jobs.results.receipts import real_file
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.results.remounts import at_other_mounts
from mesh.jobs.results.resaves import Resaves
from mesh.jobs.submission import known_builds
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.frames import format_frames, parse_frames
from mesh.model.kinds import Kind
from mesh.model.requests import RequestState
from mesh.model.rerenders import Rerenders
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.model.words import listed
from mesh.system.real_paths import real_path

_FROM_FILES = "the movie is encoded from the files on disk, so it does not follow `mesh rerender`. Update again after a rerender"


class Updater:
    """Serves one request. It knows the farm's jobs as they were when it was created."""

    def __init__(
        self, records: Records, resaves: Resaves, owners: Owners, client: ApiClient | None, caller: Caller
    ) -> None:
        self._resaves = resaves
        self._is_dry_run = caller.is_dry_run
        self._request = caller.stored.id if caller.stored else ""
        self.records, self._owners, self._client = records, owners, client
        self._drives = Drives(caller.paths)
        self._others = OtherShots(records, resaves)
        self._mesh = client.status() if client else None
        self.jobs = (
            {job.job: job for job in self._mesh.jobs if job.job != self._request} if self._mesh else {}
        )
        self._namesakes = Namesakes(records, owners, client, self.jobs.values())
        self._index = JobIndex(
            self._mesh.jobs if self._mesh else (), lambda job: destination_key(job.destination)
        )
        """It includes the request that is being carried out."""

    def _jobs_at(self, destination: OutputPattern | Path) -> list[JobStatus]:
        """Return this machine's jobs there, newest first."""
        key = destination_key(destination)
        return self._index.jobs(key, key, str(destination))

    def _requests_at(self, name: str, pattern: OutputPattern) -> list[JobStatus]:
        return self._index.requests(destination_key(pattern), lambda request: request.name == name)

    def has_missed_submission(self, names: Container[str]) -> bool:
        """Whether this machine's jobs and requests of these names are no longer the ones that this updater knows."""
        if self._client is None:
            return False

        def named(jobs: Iterable[JobStatus]) -> dict[tuple[str, int], RequestState | None]:
            own = (job for job in jobs if job.destination and job.job != self._request)
            return {(job.job, job.submitted_ms): job.request_state for job in own if job.name in names}

        # An attempt releases its lock a moment before the node records its result.
        while RequestState.SUBMITTING in (now := named(self._client.jobs())).values():
            time.sleep(POLL_SECONDS)
        return now.keys() != named(self.jobs.values()).keys()

    def has_shot(self, name: str, pattern: OutputPattern, frames: Sequence[int]) -> bool:
        """Whether a job of this name has written to a destination, or is going to. The folder may have been moved since."""
        waiting = (job for job in self._requests_at(name, pattern) if job.state not in ENDED)
        if any(job.name == name for job in (*self._jobs_at(pattern), *waiting)):
            return True
        folder = real_path(pattern.folder)
        if self.records.written_by(folder, name):
            return True
        # The first and the last frame are enough, because the comparison of the shot recognises the others.
        self._find_copies(name, pattern, [*frames[:1], *frames[1:][-1:]])
        return bool(self.records.written_by(folder, name))

    def has_scene(self, job: PlannedJob, *, finds_copies: bool) -> bool:
        """See `Namesakes.has_scene`. The files of a moved project have no receipts until they are recognised as copies."""
        if finds_copies:
            self._find_copies(job.name, job.pattern, job.frames)
        return self._namesakes.has_scene(job)

    def _find_copies(self, name: str, pattern: OutputPattern, frames: Sequence[int]) -> None:
        present = frame_files(pattern, frames)
        files = [FileState(frame, path, State.PROTECTED) for frame, path in present if os.path.exists(path)]
        self._recognise(name, pattern.folder, files, ())

    def is_waiting(self, job: PlannedJob) -> bool:
        waiting = self._requests_at(job.name, job.pattern)
        return any(request.job in self.jobs and request.state not in ENDED for request in waiting)

    def update_later(self, job: PlannedJob) -> PlannedJob:
        """Like `update`, for a scene that cannot be read yet."""
        recipe = JobRecipe(job.name, scene_paths=job.scene.scene_paths)
        own = tuple(self._namesakes.check_frames(job, recipe))
        update = ShotUpdate(recipe, tuple(job.parts), is_waiting=self.is_waiting(job), adopted=own)
        return replace(job, update=update)

    def wait_for_drive(self, job: PlannedJob, mount: str) -> PlannedJob:
        """Like `update`, for a shot whose files cannot be compared yet. Its recipe tells which other shots it has to wait for."""
        later = self.update_later(job)
        assert later.update is not None
        recipe = later.update.recipe if job.scene.is_late else shot_recipe(job, self.records)
        return replace(
            job, update=replace(later.update, recipe=recipe, is_deferred=True, missing_drive=mount)
        )

    def update(self, job: PlannedJob) -> PlannedJob:
        """Return the job with only the frames, movies and package that have to be submitted. Raises AnotherShot."""
        here = self._jobs_at(job.pattern)
        work = self._compare_frames(job, here)
        if _is_colleagues(work, here):
            return self._leave_to_colleague(work)
        self._find_overtaken(work, here)
        self._continue_identical(work, here)
        self._supersede_older(work, here)
        work.needed_parts = [output for output in work.outputs if self._needs_part(work, output)]
        _render_all_if_required(work)
        self._continue_shown(work)
        self._record_scan(work)
        return _reduced_job(work, self._decision(work))

    # --- the result -----------------------------------------------------------------------------------

    def _leave_to_colleague(self, work: ShotWork) -> PlannedJob:
        """If this machine added the missing frames, neither machine could ever update the whole shot."""
        work.needed.clear()
        return _reduced_job(work, self._decision(work))

    def _decision(self, work: ShotWork) -> ShotUpdate:
        job, today = work.job, work.shot.today
        protected = [file for file in work.kept() if file.state is State.PROTECTED]
        return ShotUpdate(
            recipe=replace(today, scene_paths=self._namesakes.scene_paths(job, today, work.own)),
            parts=tuple(job.parts),
            reason=listed(dict.fromkeys(work.reasons)),
            is_stale=work.is_stale,
            continued=tuple(work.continued),
            controls=tuple(self._new_controls(work)),
            part_controls=self._controls_of_new_parts(work),
            superseded=tuple(work.superseded),
            requests=tuple(work.requests),
            source=work.source.job if work.source else "",
            writer=work.holders[0] if work.holders else "",
            left=tuple(self._notes_on_left_files(work)),
            is_protected=bool(protected),
            rendered_on=self._rendered_on(work, protected),
            is_stuck=bool(_outdated_source(work)) or self._others.reads_leftovers(today),
            other_build=self._other_build(job, work.holders),
            is_retouched=work.is_retouched,
            encodes_files=work.encodes_files,
            replaces_part=work.replaces_part,
            is_waiting=self.is_waiting(job),
            adopted=tuple(work.own),
            alike=tuple(
                dict.fromkeys((*work.holders, *(entry.job.job for entry in work.continued if entry.frames)))
            ),
            resaved=tuple(
                dict.fromkeys(name for job in work.holders for name in work.shot.resaved_files(job))
            ),
        )

    def _rendered_on(self, work: ShotWork, protected: Sequence[FileState]) -> tuple[str, ...]:
        if work.has_own_frames or not protected:
            return ()
        if all(file.foreign for file in protected):
            return tuple(by_machine(protected, self._mesh))
        is_unknown = all(file.reason == UNKNOWN_ORIGIN for file in protected)
        return likely_writers(work.job.name, self._mesh) if is_unknown else ()

    def _notes_on_left_files(self, work: ShotWork) -> Iterator[str]:
        foreign = by_machine((*work.kept(), *work.leftovers), self._mesh)
        is_split = work.has_own_frames and any(file.foreign for file in work.states)
        yield from foreign_notes(foreign, is_split=is_split)
        yield from left_notes(work.job, work.kept(), work.leftovers, work.needed, self._mesh, self.records)
        yield from self._others.notes_on_inputs(work.shot.today)
        for output in work.outputs:
            if (files := work.retouches(output)) and not work.shown_retouches(output):
                yield f"{output.name} is made from the farm's frames, so it does not show your changes to {file_names(files)}"
        if source := _outdated_source(work):
            yield f"it stays outdated, because it was made from {source}, which is outdated. Update that shot too"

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
        recipe = self.records.recipe(job)
        if recipe and recipe.shot and not recipe.controls:
            recipe = self.records.recipe(recipe.shot)
        before = recipe.controls if recipe else {}
        if not before and job in self.jobs:
            before = assumed_controls(self.jobs[job])
        return changed_controls(before, controls_of(work.job.scene.terms), time.time_ns() // 1_000_000)

    def _record_scan(self, work: ShotWork) -> None:
        prepared = work.job.scene.prepared
        if prepared is not None and not (prepared.lacking or self._is_dry_run):
            with suppress(OSError, FileChanged):
                prepared.check_unchanged()  # or the scan would be recorded for a later save
                work.shot.refresh(work.states)

    # --- frames ---------------------------------------------------------------------------------------

    def _compare_frames(self, job: PlannedJob, here: Sequence[JobStatus]) -> ShotWork:
        """Find out which files are current, missing, stale or protected. Raises AnotherShot."""
        compare = (
            None
            if job.spec.compare_bytes
            else partial(self._resaves.compare, snapshot=job.spec.snapshot or "")
        )
        today = shot_recipe(job, self.records)
        shot = Comparison(self.records, self.jobs, today, job.scene.look_key, compare_scene=compare)
        states, leftovers = self._frame_states(job, shot, here)
        own = self._namesakes.check_frames(job, shot.today, (*states, *leftovers))
        states = self._namesakes.without_neighbours(job, shot.today, own, states)
        leftovers = self._namesakes.without_neighbours(job, shot.today, own, leftovers)
        return ShotWork(job, shot, states, leftovers, own)

    def _continue_identical(self, work: ShotWork, here: Sequence[JobStatus]) -> None:
        """Jobs with today's recipe provide the frames that they have or can still render."""
        current = (job for job in here if not (job.successor or work.shot.why_stale(job.job)))
        # The scene of an ended job may have been evicted, and a later save cannot take its place.
        work.identical = [
            job for job in current if not (job.state in ENDED and work.shot.resaved_files(job.job))
        ]
        for job in work.identical:
            self._continue(work, job)
        whole = (job for job in work.identical if self._offers(job).issuperset(work.job.scene.frames))
        work.source = next(whole, None)

    def _supersede_older(self, work: ShotWork, here: Sequence[JobStatus]) -> None:
        """The shot's other unfinished jobs and requests give way, unless they have frames that this one lacks."""
        job, shot = work.job, work.shot
        for older in (*here, *self._requests_at(job.name, job.pattern)):
            if older.job == self._request or older.state in ENDED or older in work.identical:
                continue
            is_own = shot.is_version(older.job) and (
                older.job in work.own or not self._namesakes.is_other_scene(job, shot.today, older.job)
            )
            if not (is_own and set(job.scene.frames).issuperset(parse_frames(older.frames))):
                continue
            if older.is_request:
                work.requests.append(older)
            else:
                work.superseded.append(older.job)

    def _frame_states(
        self, job: PlannedJob, shot: Comparison, here: Sequence[JobStatus]
    ) -> tuple[list[FileState], list[FileState]]:
        if self._client is not None:
            for status in here:
                if status.name == job.name and self.records.recipe(status.job) is None:
                    rebuild_recipe(self._client, self.records, status, shot.today)
        states, leftovers = shot.frame_states(job.pattern, job.scene.frames)
        if self._recognise(
            shot.today.name, job.pattern.folder, states, (one for one in here if shot.is_version(one.job))
        ):
            states, leftovers = shot.frame_states(job.pattern, job.scene.frames)
        states = [self._unless_overwritten(file, shot, here) for file in states]
        return self._with_rerenders(job.pattern, states), leftovers

    def _unless_overwritten(self, file: FileState, shot: Comparison, here: Sequence[JobStatus]) -> FileState:
        """A changed file is no retouch if a later job has written it. Its receipts are lost if the data folder is restored."""
        if file.state is not State.RETOUCHED or file.receipt is None:
            return file
        recorded = {receipt.job for receipt in self.records.receipts.own_history(file.path)}
        own = self.jobs.get(file.receipt.job)
        for other in here:
            is_later = other.job not in recorded and (own is None or other.submitted_ms > own.submitted_ms)
            has_written = other.frames_delivered == other.frames_total and file.frame in parse_frames(
                other.frames
            )
            if is_later and has_written and shot.why_stale(other.job):
                reason = f"the later job {other.short} may have written"
                return file._replace(state=State.PROTECTED, reason=reason)
        return file

    def _recognise(
        self, name: str, folder: Path, states: Sequence[FileState], versions: Iterable[JobStatus]
    ) -> bool:
        """Returns whether any file was in doubt."""
        changed = [file for file in states if self._was_changed(file)]
        if changed:  # an update may have written them while the drive had another mount point
            with suppress(OSError):
                origins = at_other_mounts(real_path(folder), self._drives.known())
                recognise_copies(self.records, name, real_path(folder), changed, origins)
            self.records.refresh()
        doubtful = [one for one in states if one.state is State.PROTECTED]
        for status in versions if doubtful and self._client else ():
            frames = {one.frame for one in doubtful if not (one.receipt and one.receipt.job == status.job)}
            if self._client and (frames := frames.intersection(parse_frames(status.frames))):
                recognise_results(self._client, self._owners, status, frames)
                self.records.refresh()
                doubtful = [one for one in doubtful if self.records.holder(one.path) is None]
                if not doubtful:
                    return True
        if unknown := [file for file in doubtful if self._may_be_copy(file.path)]:
            with suppress(OSError):
                recognise_copies(self.records, name, real_path(folder), unknown)
            self.records.refresh()
        return bool(doubtful or changed)

    def _was_changed(self, file: FileState) -> bool:
        is_kept = file.state in (State.PROTECTED, State.RETOUCHED)
        return is_kept and file.receipt is not None and self.records.holder(file.path) is None

    def _may_be_copy(self, path: str) -> bool:
        """On a shared volume, a moved folder brings receipts of this machine's jobs with it. Those alone prove nothing."""
        if self.records.receipts.own(path):
            return False
        shared = self.records.receipts.newest(path)
        return shared is None or self.records.recipe(shared.job) is not None

    def _with_rerenders(self, pattern: OutputPattern, states: list[FileState]) -> list[FileState]:
        """A file is stale if its frame has been rendered again since, or was found incorrect."""
        epochs: dict[tuple[str, int], int] = {}
        for job in {one.receipt.job for one in states if one.receipt and one.state is State.CURRENT}:
            status = self.jobs.get(job)
            is_here = status in self._jobs_at(pattern)
            if (
                status is None
                or self._client is None
                or (is_here and status.delivery is DeliveryState.DELIVERED)
            ):
                continue
            frames = set(parse_frames(status.frames))
            if is_here:
                written = self._client.delivery(job).written
                frames.difference_update(parse_frames(written) if written else ())
            rerenders = Rerenders(self._client.results(job, 0).rerenders)
            epochs |= {(job, frame): rerenders.epoch(frame) for frame in frames}
        return [
            one._replace(state=State.STALE, reason="the farm has newer results for some frames")
            if one.receipt
            and one.state is State.CURRENT
            and one.receipt.epoch < epochs.get((one.receipt.job, one.frame), 0)
            else one
            for one in states
        ]

    def _find_overtaken(self, work: ShotWork, here: Sequence[JobStatus]) -> None:
        """Unfinished jobs are going to write some of the files, and abandoned versions may still own their names."""
        shot = work.shot
        busy = {one.job: one for one in here if one.state not in ENDED or one.delivery in UNDER_WAY}
        has_rivals = busy or here[1:] or any(status.lost_files for status in here)
        owners = (
            self._owners.of("", work.job.pattern, work.job.scene.frames, strict=False).others
            if has_rivals
            else {}
        )
        for job, frames in owners.items():
            if (status := busy.get(job)) is None or self._client is None:
                if self.records.recipe(job) and shot.is_version(job) and shot.why_stale(job):
                    work.abandoned |= frames - work.blocked - work.needed
                continue
            written = self._client.delivery(job).written
            frames.difference_update(parse_frames(written) if written else ())
            if not shot.why_stale(job):
                frames.intersection_update(self._offers(status))  # it may have been cancelled a moment ago
                if frames and status.delivery in UNDER_WAY:
                    work.take(status, frames, is_due=True)
            elif shot.is_version(job):
                work.needed |= frames - work.blocked
                work.reasons += [shot.why_stale(job)] if frames and not work.is_stale else []
                work.is_stale |= bool(frames)
            else:
                work.protect(frames, f"the job {status.name} {STILL_COMING}")

    def _offers(self, job: JobStatus) -> set[int]:
        """The frames that a job has rendered or still can."""
        if job.state is not JobState.CANCELLED:
            return set(parse_frames(job.frames))
        done = self._client.job(job.job).done if self._client else ""
        return set(parse_frames(done) if done else ())

    def _continue(self, work: ShotWork, job: JobStatus) -> None:
        held = (file.frame for file in work.states if file.receipt and file.receipt.job == job.job)
        wanted = work.needed | work.abandoned.intersection(held)
        if wanted and (frames := wanted & self._offers(job)):
            work.abandoned -= frames
            work.take(job, frames, is_due=False)

    def _other_build(self, job: PlannedJob, holders: Iterable[str]) -> str:
        builds = known_builds(job.scene.engine.name, (), self._mesh) if self._mesh else ()
        recipes = filter(None, map(self.records.recipe, holders))
        return next((one.build for one in recipes if builds and one.build not in ("", *builds)), "")

    # --- movies and packages --------------------------------------------------------------------------

    def _needs_part(self, work: ShotWork, output: Path) -> bool:
        """Whether a movie or a package has to be submitted."""
        today = part_recipe(work.job, output, self.records)
        retouched = work.shown_retouches(output)
        part = Comparison(self.records, self.jobs, today, shot=work.shot, retouched=retouched)
        if output not in work.job.parts:
            return self._needs_kept_movie(work, part)
        here = self._jobs_at(output.absolute())
        file = self._compare_part(work, part, output, here)
        if any(self._continues_part(work, part, file, job) for job in here):
            return False
        if file.state not in NEEDED:
            work.parts.append(file)
            return False
        if not work.is_stale and (file.receipt or not work.needed):
            work.reasons.append(_why_part_is_needed(file))
        return True

    def _compare_part(
        self, work: ShotWork, part: Comparison, output: Path, here: Sequence[JobStatus]
    ) -> FileState:
        """Raises AnotherShot."""
        path = real_file(output.absolute())
        for job in here:
            self._adopt_part(job, part.today)
        file = part.state(1, path)
        movies = (job for job in here if job.kind is Kind.MOVIE)
        if self._recognise(part.today.name, output.parent, [file], movies):
            file = part.state(1, path)
        work.own += self._namesakes.check_part(work.job, work.shot.today, file)
        if file.state is State.STALE and file.receipt:
            work.replaces_part |= part.is_other_request(file.receipt.job)
        if file.state is State.CURRENT and work.is_stale:
            return file._replace(state=State.STALE)
        return file

    def _continues_part(self, work: ShotWork, part: Comparison, file: FileState, job: JobStatus) -> bool:
        """Continue an existing job for this file if it will do, and supersede it if it is stale and unfinished."""
        is_unfinished = (job.movie or job).state not in (JobState.DONE, JobState.CANCELLED)
        if job.state is JobState.CANCELLED or job.successor or part.why_stale(job.job):
            recipe = self.records.recipe(job.job)
            if is_unfinished and recipe and self.records.shot_name(recipe) == work.job.name:
                work.superseded.append(job.job)
            return False
        if work.is_stale and work.needed:  # the new frames need a new one
            return False
        is_due = job.delivery in UNDER_WAY
        is_replaced = job.verdict is Verdict.REPLACED or (file.state is State.STALE and not is_unfinished)
        can_restore = job.kind is Kind.MOVIE or not is_replaced
        can_restore &= is_unfinished or not work.is_stale  # the loss of its shot's files outdates it
        if not (is_due or (file.state in NEEDED and can_restore)):
            return False
        work.continued.append(Continued(job, "", is_due))
        if not (is_due or work.is_stale):
            work.reasons.append(_why_part_is_needed(file))
        return True

    def _needs_kept_movie(self, work: ShotWork, part: Comparison) -> bool:
        """A movie that stays on the farm has no file, so only its job can be current."""
        for status in self.jobs.values() if not (work.is_stale and work.needed) else ():
            if status.movie is None or status.movie.state is JobState.CANCELLED or status.successor:
                continue
            if part.is_version(status.job) and not part.why_stale(status.job):
                if status.movie.state is not JobState.DONE:
                    work.continued.append(Continued(status, "", is_due=True))
                return False
        work.reasons = work.reasons or [f"the farm has no current {part.today.name}"]
        return True

    def _continue_shown(self, work: ShotWork) -> None:
        """A movie or a package needs every frame of its job, including those whose files are kept."""
        continued = {one.job.job for one in work.continued}
        shown = {recipe.shot for recipe in map(self.records.recipe, continued) if recipe}
        work.continued += [
            Continued(one, "", is_due=True)
            for one in work.identical
            if one.state not in (JobState.DONE, JobState.CANCELLED) and one.job not in continued
            if one.job in shown or (one is work.source and work.needed_parts)
        ]

    def _adopt_part(self, job: JobStatus, today: JobRecipe) -> None:
        """The options of a movie of an earlier release are not known, so it counts as a stale version."""
        if self.records.recipe(job.job) is None and job.kind is Kind.MOVIE:
            with suppress(OSError):
                self.records.save(
                    job.job,
                    JobRecipe(today.name, folder=today.folder, shot=job.movie.shot if job.movie else ""),
                )


def _is_colleagues(work: ShotWork, here: Sequence[JobStatus]) -> bool:
    """Whether another machine has written the shot, and this one neither has frames there nor is about to write some."""
    is_writing = any(job.delivery in UNDER_WAY for job in here)
    return any(file.foreign for file in work.states) and not (work.has_own_frames or is_writing)


def _render_all_if_required(work: ShotWork) -> None:
    """A package, some movies and a simulation need one job with all frames."""
    job, reason = work.job, ""
    if work.needed_parts and not work.has_whole_job:
        reason = why_not_from_files(job, work.needed_parts, work.states)
    if reason := reason or _why_not_in_part(job, work):
        work.reasons.append(reason)
        work.needed = set(job.scene.frames)
        work.continued = [entry for entry in work.continued if not entry.frames]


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


def _outdated_source(work: ShotWork) -> str:
    """The name of an outdated job that the current frames were made from. Rendering them again would not help."""
    return "" if work.is_stale else next(filter(None, map(work.shot.outdated_source, work.holders)), "")


def _why_part_is_needed(file: FileState) -> str:
    name = os.path.basename(file.path)
    return f"{name}: {file.reason}" if file.reason else f"{name} is missing"


def _why_not_in_part(job: PlannedJob, work: ShotWork) -> str:
    """A new job may bake the simulations again, and two bakes can differ."""
    engine, prepared = job.scene.engine, job.scene.prepared
    if prepared is None or not work.needed or work.needed | work.blocked >= set(job.scene.frames):
        return ""
    options = prepared.plan.options
    simulates = engine.without_bake(options) != options or engine.traits(options).in_order
    return "all frames must come from one simulation" if simulates else ""
