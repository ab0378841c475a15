"""`--update` for one shot: leaves out what is current, continues identical jobs, and lists what it may not replace."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.client import ApiClient
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.file_states import Comparison, FileState, State
from mesh.jobs.planning.left_files import OtherShots, file_names, left_notes
from mesh.jobs.planning.namesakes import Namesakes
from mesh.jobs.planning.plan import Continued, PlannedJob, ShotUpdate
from mesh.jobs.planning.recognising import rebuild_recipe, recognise_copies, recognise_results
from mesh.jobs.planning.shot_recipes import part_recipe, shot_recipe
from mesh.jobs.results.outputs import OutputPattern, name_key
from mesh.jobs.results.ownership import Owners
from mesh.jobs.results.receipts import look_key, real_file
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.submission import known_builds
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.frames import format_frames, frames_in_words, parse_frames
from mesh.model.kinds import Kind
from mesh.model.rerenders import Rerenders
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.model.words import listed

_NEEDED = (State.MISSING, State.STALE)
_FROM_FILES = (
    "the movie is made from the files, so it does not follow `mesh rerender`. Update again after a rerender"
)


class Updater:
    """Serves one request. It knows the farm's jobs as they were when it was created."""

    def __init__(self, records: Records, owners: Owners, client: ApiClient | None, caller: Caller) -> None:
        self._is_dry_run, resumes = caller.is_dry_run, caller.resumes
        self.records, self._owners, self._client = records, owners, client
        self._others = OtherShots(records)
        self._mesh = client.status() if client else None
        self.jobs = {job.job: job for job in self._mesh.jobs if job.job != resumes} if self._mesh else {}
        self._namesakes = Namesakes(records, owners, client, self.jobs.values())
        self._at: dict[str, list[JobStatus]] = defaultdict(list)
        """This machine's jobs by their destinations, newest first."""
        self._waiting: dict[str, list[JobStatus]] = defaultdict(list)
        """The same for the requests that are not jobs yet, including the one that is being carried out."""
        for job in self._mesh.jobs if self._mesh else ():
            if job.destination:
                (self._at if job.submitter_node else self._waiting)[_key(job.destination)].append(job)

    def has_shot(self, name: str, pattern: OutputPattern) -> bool:
        """Whether a job of this name has written to a destination, or is going to."""
        key = _key(pattern)
        waiting = (job for job in self._waiting.get(key, ()) if job.state not in ENDED)
        is_known = any(job.name == name for job in (*self._at.get(key, ()), *waiting))
        return is_known or bool(self.records.written_by(os.path.realpath(pattern.folder), name))

    def is_waiting(self, job: PlannedJob) -> bool:
        waiting = self._waiting.get(_key(job.pattern), ())
        return any(
            one.name == job.name and one.job in self.jobs and one.state not in ENDED for one in waiting
        )

    def update_later(self, job: PlannedJob) -> PlannedJob:
        """Like `update`, for a scene that cannot be read yet."""
        recipe = JobRecipe(job.name, scene_paths=job.scene.scene_paths)
        own = tuple(self._namesakes.check_frames(job, recipe))
        update = ShotUpdate(recipe, tuple(job.parts), is_waiting=self.is_waiting(job), adopted=own)
        return replace(job, update=update)

    def update(self, job: PlannedJob) -> PlannedJob:
        """Return the job with only the frames, movies and package that have to be submitted. Raises AnotherShot."""
        look = "" if job.scene.files else look_key(job.scene.look)
        shot = Comparison(self.records, self.jobs, shot_recipe(job, self.records), look)
        here = self._at.get(_key(job.pattern), [])
        states, leftovers = self._frame_states(job, shot, here)
        own = self._namesakes.check_frames(job, shot.today, (*states, *leftovers))
        states = self._namesakes.without_neighbours(job, shot.today, own, states)
        leftovers = self._namesakes.without_neighbours(job, shot.today, own, leftovers)
        work = _Work(job, states)
        work.own += own
        self._find_overtaken(work, shot, here)
        identical = [one for one in here if not (one.successor or shot.why_stale(one.job))]
        for status in identical:
            self._continue(work, status)
        source = next((one for one in identical if self._offers(one).issuperset(job.scene.frames)), None)
        outputs = dict.fromkeys((*(movie.output for movie in job.movies), *job.parts))
        parts = [output for output in outputs if self._needs_part(work, shot, output)]
        has_all = source is not None or work.needed == set(job.scene.frames)
        reason = _why_not_from_files(job, parts, work.states) if parts and not has_all else ""
        if reason := reason or _why_not_in_part(job, work):
            work.reasons.append(reason)
            work.needed = set(job.scene.frames)
            work.continued = [one for one in work.continued if not one.frames]
            has_all = True
        movies = tuple(movie for movie in job.movies if movie.output in parts)
        encodes_files = any(not has_all or work.shown_retouches(movie.output) for movie in movies)
        self._continue_shown(work, identical, source if parts else None)
        if job.scene.prepared is not None and not (job.scene.prepared.lacking or self._is_dry_run):
            with suppress(OSError):
                shot.refresh(states)
        current = (one for one in states if one.state in (State.CURRENT, State.RETOUCHED))
        holders = dict.fromkeys(one.receipt.job for one in current if one.receipt)
        stuck = "" if work.is_stale else next(filter(None, map(shot.outdated_source, holders)), "")
        left = [*left_notes(job, work.kept(), leftovers, work.needed)]
        left += self._others.notes_on_inputs(shot.today)
        left += [
            f"{output.name} cannot be made from the files, so --update does not put the retouches of {file_names(files)} into it"
            for output in outputs
            if (files := work.retouches(output)) and not work.shown_retouches(output)
        ]
        left += [f"it stays outdated, because it depends on {stuck}. Update that job too"] if stuck else []
        older = (
            one
            for one in (*here, *self._waiting.get(_key(job.pattern), ()))
            if one.job in self.jobs
            and one.state not in ENDED
            and shot.is_version(one.job)
            and one not in identical
            and (one.job in own or not self._namesakes.is_other_scene(job, shot.today, one.job))
        )
        update = ShotUpdate(
            replace(shot.today, scene_paths=self._namesakes.scene_paths(job, shot.today, work.own)),
            tuple(job.parts),
            listed(dict.fromkeys(work.reasons)),
            work.is_stale,
            tuple(work.continued),
            (
                *(one.job for one in older if set(job.scene.frames).issuperset(parse_frames(one.frames))),
                *work.superseded,
            ),
            source.job if source else "",
            next(iter(holders), ""),
            tuple(left),
            any(one.state is State.PROTECTED for one in work.kept()),
            bool(stuck),
            self._other_build(job, holders),
            is_retouched=any(file.state is State.RETOUCHED for file in states),
            encodes_files=encodes_files,
            replaces_part=work.replaces_part,
            is_waiting=self.is_waiting(job),
            adopted=tuple(work.own),
        )
        written = work.needed - work.blocked
        destination = job.destination and replace(
            job.destination,
            frames="" if written == work.needed else format_frames(written),
            deliver=job.destination.deliver and bool(written or not work.needed),
        )
        return replace(
            job,
            frames=tuple(sorted(work.needed)),
            destination=destination,
            movies=movies,
            notes=(*job.notes, PlanNote(NoteKind.MOVIE, _FROM_FILES, job.name))
            if encodes_files
            else job.notes,
            package=job.package if job.package and job.package.output in parts else None,
            update=update,
        )

    # --- frames ---------------------------------------------------------------------------------------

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
        return self._with_rerenders(job.pattern, states), leftovers

    def _recognise(
        self, name: str, folder: Path, states: Iterable[FileState], versions: Iterable[JobStatus]
    ) -> bool:
        """Returns whether any file was in doubt."""
        doubtful = [one for one in states if one.state is State.PROTECTED]
        for status in versions if doubtful and self._client else ():
            frames = {one.frame for one in doubtful if not (one.receipt and one.receipt.job == status.job)}
            if self._client and (frames := frames.intersection(parse_frames(status.frames))):
                recognise_results(self._client, self._owners, status, frames)
                self.records.refresh()
                doubtful = [one for one in doubtful if self.records.holder(one.path) is None]
                if not doubtful:
                    return True
        if unknown := [one for one in doubtful if self.records.receipts.newest(one.path) is None]:
            with suppress(OSError):
                recognise_copies(self.records, name, os.path.realpath(folder), unknown)
            self.records.refresh()
        return bool(doubtful)

    def _with_rerenders(self, pattern: OutputPattern, states: list[FileState]) -> list[FileState]:
        """A file is stale if its frame has been rendered again since, or was found incorrect."""
        epochs: dict[tuple[str, int], int] = {}
        for job in {one.receipt.job for one in states if one.receipt and one.state is State.CURRENT}:
            status = self.jobs.get(job)
            is_here = status in self._at.get(_key(pattern), ())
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
            one._replace(state=State.STALE, reason="it was rendered again")
            if one.receipt
            and one.state is State.CURRENT
            and one.receipt.epoch < epochs.get((one.receipt.job, one.frame), 0)
            else one
            for one in states
        ]

    def _find_overtaken(self, work: _Work, shot: Comparison, here: Sequence[JobStatus]) -> None:
        """Unfinished jobs are going to write some of the files, and abandoned versions may still own their names."""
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
                if frames and status.delivery in UNDER_WAY:
                    work.take(status, frames, is_due=True)
            elif shot.is_version(job):
                work.needed |= frames - work.blocked
                work.reasons += [shot.why_stale(job)] if frames else []
                work.is_stale |= bool(frames)
            else:
                work.protect(frames, f"the job {status.name} is going to write")

    def _offers(self, job: JobStatus) -> set[int]:
        """The frames that a job has rendered or still can."""
        if job.state is not JobState.CANCELLED:
            return set(parse_frames(job.frames))
        done = self._client.job(job.job).done if self._client else ""
        return set(parse_frames(done) if done else ())

    def _continue(self, work: _Work, job: JobStatus) -> None:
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

    def _needs_part(self, work: _Work, shot: Comparison, output: Path) -> bool:
        """Whether a movie or a package has to be submitted."""
        path = real_file(output.absolute())
        today = part_recipe(work.job, output, self.records)
        part = Comparison(self.records, self.jobs, today, shot=shot, retouched=work.shown_retouches(output))
        if output not in work.job.parts:
            return self._needs_kept_movie(work, part)
        here = self._at.get(_key(path), [])
        for status in here:
            self._adopt_part(status, part.today)
        found = part.state(1, path)
        if self._recognise(
            part.today.name, output.parent, [found], (one for one in here if one.kind is Kind.MOVIE)
        ):
            found = part.state(1, path)
        work.own += self._namesakes.check_part(work.job, shot.today, found)
        if found.state is State.STALE and found.receipt:
            work.replaces_part |= part.is_other_request(found.receipt.job)
        if found.state is State.CURRENT and work.is_stale:
            found = found._replace(state=State.STALE)
        reason = f"{output.name}: {found.reason}" if found.reason else f"{output.name} is missing"
        for status in here:
            is_due = status.delivery in UNDER_WAY
            is_lost = status.state is JobState.CANCELLED or status.successor or part.why_stale(status.job)
            recipe = self.records.recipe(status.job)
            is_unfinished = (status.movie or status).state not in (JobState.DONE, JobState.CANCELLED)
            is_replaced = status.verdict is Verdict.REPLACED or (
                found.state is State.STALE and not is_unfinished
            )
            can_restore = status.kind is Kind.MOVIE or not is_replaced
            can_restore &= is_unfinished or not work.is_stale  # the loss of its shot's files outdates it
            if is_lost and is_unfinished and recipe and self.records.shot_name(recipe) == work.job.name:
                work.superseded.append(status.job)
            if (
                not is_lost
                and not (work.is_stale and work.needed)
                and (is_due or (found.state in _NEEDED and can_restore))
            ):
                work.continued.append(Continued(status, "", is_due))
                if not (is_due or work.is_stale):
                    work.reasons.append(reason)
                return False
        if found.state not in _NEEDED:
            work.parts.append(found)
            return False
        if not work.is_stale and (found.receipt or not work.needed):
            work.reasons.append(reason)
        return True

    def _needs_kept_movie(self, work: _Work, part: Comparison) -> bool:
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

    def _continue_shown(self, work: _Work, identical: Iterable[JobStatus], source: JobStatus | None) -> None:
        """A movie or a package needs every frame of its job, including those whose files are kept."""
        continued = {one.job.job for one in work.continued}
        shown = {recipe.shot for recipe in map(self.records.recipe, continued) if recipe}
        work.continued += [
            Continued(one, "", is_due=True)
            for one in identical
            if one.state not in (JobState.DONE, JobState.CANCELLED) and one.job not in continued
            if one.job in shown or one is source
        ]

    def _adopt_part(self, job: JobStatus, today: JobRecipe) -> None:
        """The options of a movie of an earlier release are not known, so it counts as a stale version."""
        if self.records.recipe(job.job) is None and job.kind is Kind.MOVIE:
            with suppress(OSError):
                self.records.save(
                    job.job,
                    JobRecipe(today.name, folder=today.folder, shot=job.movie.shot if job.movie else ""),
                )


class _Work:
    """What is to be done for one shot, as far as that is decided."""

    def __init__(self, job: PlannedJob, states: list[FileState]) -> None:
        self.job, self.states = job, states
        self.parts: list[FileState] = []
        self.continued: list[Continued] = []
        self.superseded: list[str] = []
        self.own: list[str] = []
        """The jobs at its destinations that are of the same shot."""
        self.replaces_part = False
        self.abandoned: set[int] = set()
        """The current frames whose names an ended version has claimed. The jobs that wrote them take them back."""
        self._due: set[int] = set()
        self.needed = {one.frame for one in states if one.state in _NEEDED}
        self.blocked = {one.frame for one in states if one.state is State.PROTECTED} - self.needed
        """The frames of which no file may be written."""
        self.is_stale = any(one.reason for one in states if one.state in _NEEDED)
        self.reasons = [one.reason for one in states if one.state in _NEEDED and one.reason][:1]
        if self.needed and not self.reasons:
            is_new = self.needed == set(job.scene.frames) and not any(one.receipt for one in states)
            verb = "is" if len(self.needed) == 1 else "are"
            self.reasons = [
                "not rendered yet" if is_new else f"{frames_in_words(self.needed)} {verb} missing"
            ]

    def take(self, job: JobStatus, frames: set[int], *, is_due: bool) -> None:
        self.continued.append(Continued(job, format_frames(frames), is_due))
        self.needed -= frames
        self._due |= frames if is_due else set()

    def protect(self, frames: set[int], reason: str) -> None:
        self.needed, self.blocked = self.needed - frames, self.blocked | frames
        self.states = [
            one._replace(state=State.PROTECTED, reason=reason) if one.frame in frames else one
            for one in self.states
        ]

    def retouches(self, output: Path) -> list[FileState]:
        """The retouched files that belong in a movie or a package. Each view of a scene has its own movie."""
        job, pattern = self.job, self.job.pattern
        view = next((index for index, movie in enumerate(job.movies) if movie.output == output), 0)
        endings = [file[1:] for file in job.scene.files[view : view + 1]]
        endings = endings or ([".png"] if ".png" in pattern.endings else list(pattern.endings))
        return [
            file
            for file in self.states
            if file.state is State.RETOUCHED
            if any(file.path == real_file(f"{pattern.name(file.frame)}{ending}") for ending in endings)
        ]

    def shown_retouches(self, output: Path) -> list[str]:
        """The real paths of the `retouches`, if `output` can be made from files."""
        paths = [os.path.realpath(file.path) for file in self.retouches(output)]
        return paths if paths and not _why_not_from_files(self.job, [output], self.states) else []

    def kept(self) -> list[FileState]:
        """The files that stay as they are, although they are not current."""
        frames = (one for one in self.states if one.frame not in self._due)
        return [one for one in (*frames, *self.parts) if one.state in (State.RETOUCHED, State.PROTECTED)]


def _why_not_from_files(job: PlannedJob, parts: Sequence[Path], states: Iterable[FileState]) -> str:
    """No job has all frames. A movie can be made from their files instead, but a package follows a job."""
    is_package = job.package is not None and job.package.output in parts
    has_pictures = bool(job.scene.files) or ".png" in job.pattern.endings
    if is_package or not has_pictures or any(one.state is State.PROTECTED for one in states):
        return f"{parts[-1].name} needs a job with all frames"
    return ""


def _why_not_in_part(job: PlannedJob, work: _Work) -> str:
    """A new job may bake the simulations again, and two bakes can differ."""
    engine, prepared = job.scene.engine, job.scene.prepared
    if prepared is None or not work.needed or work.needed | work.blocked >= set(job.scene.frames):
        return ""
    options = prepared.plan.options
    simulates = engine.without_bake(options) != options or engine.traits(options).in_order
    return "all frames must come from one simulation" if simulates else ""


def _key(destination: object) -> str:
    return name_key(real_file(str(destination)))
