"""Uploads and submits the jobs of a plan."""

from __future__ import annotations

import re
import secrets
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import field, replace

from mesh.api.bodies.core import PendingRequest, SubmitReceipt
from mesh.api.bodies.movies import MovieJobs
from mesh.api.bodies.plans import Fulfilment, NoteKind, PlanNote, ShotPlan
from mesh.api.client import ApiClient
from mesh.api.convert import to_json
from mesh.errors import ExitCode, MeshError
from mesh.jobs.controls import controls_of
from mesh.jobs.files.sending import Progress, can_never_fit, is_out_of_space
from mesh.jobs.kinds.movie.sources import job_frames
from mesh.jobs.kinds.movie.submitting import submit_movie
from mesh.jobs.planning.caller import StoredRequest
from mesh.jobs.planning.plan import PlannedJob, ShotUpdate, shot_plan
from mesh.jobs.planning.shot_recipes import part_recipe, shot_recipe
from mesh.jobs.planning.shot_requests import record_request, shot_request, version_tag
from mesh.jobs.results.outputs import DEFAULT_FOLDER
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.loading import ShotLoader
from mesh.jobs.spec.options import with_absolute_paths
from mesh.jobs.submission import pending_request, submit, submitter
from mesh.lazy.dataclasses import dataclass
from mesh.model.frames import format_frames
from mesh.model.ids import JobId
from mesh.model.kinds import Kind
from mesh.model.requests import RequestKind
from mesh.model.status import JobState, JobStatus
from mesh.system.real_paths import real_path


@dataclass(frozen=True, slots=True)
class SubmittedJob:
    planned: PlannedJob
    receipt: SubmitReceipt
    movies: tuple[MovieJobs, ...] = ()
    notes: tuple[PlanNote, ...] = ()
    """What has come up while it was submitted."""
    package: JobId | None = None

    @property
    def shown(self) -> list[JobId]:
        """The render, the movies and the package, as far as they exist."""
        return [job for job in (self.receipt.job, *(one.movie for one in self.movies), self.package) if job]


@dataclass(slots=True)
class PlanSubmission:
    client: ApiClient
    submitted_by: str = field(default_factory=submitter)
    storing: Callable[[], AbstractContextManager[Progress]] = lambda: nullcontext(lambda _transfer: None)
    """Surrounds the upload of each job, and gives a function that gets its progress."""
    jobs: list[SubmittedJob] = field(default_factory=list)
    """The jobs that exist. After an interruption, these are the ones that stay submitted."""
    shots: dict[PlannedJob, ShotPlan] = field(default_factory=dict)
    """What was done for each shot of an update."""
    may_defer: bool = True
    """Whether the node may update shots later. If not, they are put into `held`."""
    held: list[PlannedJob] = field(default_factory=list)
    too_large: dict[PlannedJob, MeshError] = field(default_factory=dict)
    """The shots that wait although their scenes can never fit on the disk."""
    may_exist: bool = False
    """Whether the node has been sent a job, even if it has not answered."""
    keep_folders: Callable[[], None] = lambda: None
    """Called if any job may exist afterwards, so that no other request gets its version folder."""
    before_sending: Callable[[], None] = lambda: None
    """Called after each upload. If it raises a MeshError, nothing stays submitted."""
    stored: StoredRequest | None = None
    """The waiting request that this submission is an attempt of."""
    _queue: str = field(default="", init=False)
    _namesakes: dict[str, Sequence[JobStatus]] = field(default_factory=dict, init=False)

    @property
    def shown(self) -> list[JobId]:
        """The jobs that write the request's files."""
        updated = (one for shot in self.shots.values() for one in (*shot.jobs, shot.deferred) if one)
        return list(dict.fromkeys((*(job for one in self.jobs for job in one.shown), *map(_job_id, updated))))

    def submit(self, plan: Sequence[PlannedJob]) -> list[SubmittedJob]:
        """Submit the jobs that have anything to render. If one is refused, those before it are deleted again.

        Raises FileChanged and the errors of `mesh.jobs.submission.submit`.
        """
        ids = {job: [job.submitted_as.hex()] for job in plan if job.submitted_as is not None}
        new = [job for job in plan if (job.frames or job.update) and job not in ids]
        # The jobs that an update continues stay in their queue, so its new ones join them there.
        joined = (one.job.queued_with for job in new if job.update for one in job.update.continued)
        self._queue = next(filter(None, joined), "")
        if not self._queue and len(new) + len(ids) > 1:
            self._queue = self.stored.id[:16] if self.stored else secrets.token_hex(8)
        for job in new:
            if job.package is not None:
                self.client.require_this_release("a job's package", since="0.3.0")
            elif job.movies and job.scene.is_late:
                self.client.require_this_release("the movie of a job that waits for its files", since="0.3.0")
            if job.scene.is_late and job.spec.percent:
                self.client.require_this_release("a percentage with --wait-for-files", since="0.4.0")
            if job.scene.prepared is not None and job.frames and not (job.update and job.update.is_deferred):
                job.scene.prepared.check_unchanged()
        try:
            for job in plan:
                if job.submitted_as is not None:
                    self.jobs.append(SubmittedJob(job, SubmitReceipt(job.submitted_as, ())))
                    self._attach_parts()
            for job in new:
                after = [one for other in job.after for one in ids.get(other, ())]
                ids[job] = (
                    self._update_or_wait(job, after, ids, new)
                    if job.update
                    else [self._submit(job, after).hex()]
                )
        except MeshError as error:
            self._withdraw()
            self.may_exist &= bool(self.jobs) or error.exit_code is ExitCode.NO_MESH
            raise
        finally:
            if self.jobs or self.may_exist:
                self.keep_folders()
        record_scenes(new, Records(self.client.paths))
        return self.jobs

    def _update_or_wait(
        self,
        job: PlannedJob,
        after: Sequence[str],
        ids: Mapping[PlannedJob, Sequence[str]],
        plan: Sequence[PlannedJob],
    ) -> list[str]:
        """A film's scenes need not fit on the disk together. A shot without room waits while the others finish."""
        assert job.update is not None
        try:
            return self._update(job, job.update, after, ids)
        except MeshError as error:
            has_others = any(other.has_work for other in plan if other is not job)
            may_get_room = has_others or job.update.is_waiting
            if not (is_out_of_space(error) and may_get_room and job.scene.can_wait):
                raise
            waiting = self._update(job, replace(job.update, is_deferred=True), after, ids)
            self.shots[job] = replace(self.shots[job], reason="waits for disk space")
            if can_never_fit(error):
                self.too_large[job] = error
                reason = "its scene is too large for the disk"
                self.shots[job] = replace(
                    self.shots[job], reason=reason, left=(error.marked_text,), stays_stale=True
                )
            return waiting

    def _update(
        self,
        job: PlannedJob,
        update: ShotUpdate,
        after: Sequence[str],
        ids: Mapping[PlannedJob, Sequence[str]],
    ) -> list[str]:
        """Returns the jobs that render the shot's frames, or the ID under which it waits."""
        from mesh.jobs.planning.update_submitting import (
            awaited_jobs,
            deferred_request,
            fulfil_requests,
            take_up,
        )

        shot, has_all = shot_plan(job, update), len(job.frames) == len(job.scene.frames)
        renders = [
            one.job.job for one in update.continued if one.frames and one.job.state is not JobState.CANCELLED
        ]
        waits, is_deferred, made = awaited_jobs(update, self.shots, ids), update.is_deferred, []
        if not is_deferred:
            needs_files = update.encodes_files and bool(shot.frames)
            now = replace(job, movies=()) if needs_files else job
            is_deferred = needs_files and job.scene.can_wait  # its movie is made once they are written
            take_up(self.client, job, update)
            if job.frames:
                whole = now if has_all else replace(job, movies=(), package=None)
                renders.append(self._submit(whole, after).hex())
                made = self.jobs[-1].shown
            if is_deferred:
                waits = renders
            elif needs_files:
                shot = replace(
                    shot,
                    left=(*shot.left, "its movie is not made yet. Update again when the frames are written"),
                    stays_stale=True,
                )
            if not (is_deferred or has_all) and (now.movies or now.package):
                made += self._attach(now, update)
        shot = self.shots[job] = replace(shot, jobs=(*shot.jobs, *(one.hex() for one in made)))
        if not is_deferred:
            terms = replace(job.scene.terms, attempt=self._attempt)
            fulfil_requests(self.client, update, Fulfilment(shot, terms))
            return renders
        if not self.may_defer:
            self.held.append(job)
            return renders
        self._note_sending()
        deferred = self._submit_pending(deferred_request(job, after, waits, self._queue)).job.hex()
        self.shots[job] = replace(shot, deferred=deferred)
        return [deferred]

    def _attach(self, job: PlannedJob, update: ShotUpdate) -> list[JobId]:
        """Submit the movies and the package of a shot that is not rendered again."""
        from mesh.jobs.planning.update_submitting import apply_controls

        self._note_sending()
        made = [attach_package(self.client, update.source, job)] if job.package else []
        source = "" if update.encodes_files else update.source
        made += [attach_movie(self.client, source, job, index).movie for index in range(len(job.movies))]
        for part in made if update.part_controls else ():
            apply_controls(self.client, part.hex(), update.part_controls, job.scene.terms)
        return made

    def _submit(self, job: PlannedJob, after: Sequence[str]) -> JobId:
        scene, notes = job.scene, list[PlanNote]()
        own = scene.prepared or scene.wish
        assert own is not None, "a planned job is valid"
        terms = replace(
            own.terms,
            after=(*own.terms.after, *after),
            destination=job.destination,
            ticket=job.spec.ticket,
            queued_with=job.spec.queued_with or self._queue,
        )
        if scene.prepared is None:
            assert scene.wish is not None
            spec = replace(job.spec, output=job.output or DEFAULT_FOLDER)
            if not job.movies:  # this machine cannot encode it, as a note has said
                spec = spec.without_movie()
            request = pending_request(scene.wish)
            request = replace(
                request, terms=terms, frames=job.frames, spec=to_json(with_absolute_paths(spec))
            )
            self._note_sending()
            self.jobs.append(SubmittedJob(job, self._submit_pending(request)))
            return self.jobs[-1].receipt.job
        terms = replace(
            terms,
            recipe=draft_recipe(job, Records.of(self.client.paths), self._earlier_jobs(job.name)),
            attempt=self._attempt,
        )
        prepared = replace(scene.prepared, terms=terms, plan=replace(scene.prepared.plan, frames=job.frames))
        with self.storing() as progress:
            receipt = submit(
                self.client,
                prepared,
                submits=self._note_sending,
                warn=lambda text: notes.append(PlanNote(NoteKind.BUILD, text, job.name)),
                warn_of_machines=lambda text: notes.append(
                    PlanNote(NoteKind.BUILD, text, job.name, repeats_machines=True)
                ),
                progress=progress,
                submitted_by=self.submitted_by,
            )
        self.jobs.append(SubmittedJob(job, receipt, notes=tuple(notes)))
        self._attach_parts()
        return receipt.job

    def _earlier_jobs(self, name: str) -> Sequence[JobStatus]:
        """Return the jobs of this name as they were before the request submitted its first one."""
        if name not in self._namesakes:
            self._namesakes[name] = self.client.jobs_named(name)
        return self._namesakes[name]

    def _attach_parts(self) -> None:
        """Submit the package and the movies of the last of `jobs`."""
        job, source = self.jobs[-1].planned, self.jobs[-1].receipt.job.hex()
        if job.package is not None:
            with self._attaching("package"):
                self.jobs[-1] = replace(self.jobs[-1], package=attach_package(self.client, source, job))
        for index in range(len(job.movies)):
            with self._attaching("movie"):
                movie = attach_movie(self.client, source, job, index)
                self.jobs[-1] = replace(self.jobs[-1], movies=(*self.jobs[-1].movies, movie))

    @contextmanager
    def _attaching(self, part: str) -> Iterator[None]:
        """A job that has waited for its files renders its frames even if its movie or package is refused."""
        try:
            yield
        except MeshError as error:
            if not self._is_waiting_job or error.exit_code is ExitCode.NO_MESH:
                raise
            last = self.jobs[-1]
            note = PlanNote(
                NoteKind.MOVIE, f"its {part} is not made. " + error.marked_text, last.planned.name
            )
            self.jobs[-1] = replace(last, notes=(*last.notes, note))

    @property
    def _attempt(self) -> str:
        return self.stored.attempt if self.stored else ""

    @property
    def _is_waiting_job(self) -> bool:
        return self.stored is not None and self.stored.kind is RequestKind.JOB

    def _submit_pending(self, request: PendingRequest) -> SubmitReceipt:
        digest = Records(self.client.paths).digest(real_path(request.scene))
        terms = replace(request.terms, attempt=self._attempt)
        return self.client.submit_pending(replace(request, terms=terms, scene_digest=digest))

    def _note_sending(self) -> None:
        self.before_sending()
        self.may_exist = True

    def _withdraw(self) -> None:
        """If the node cannot be reached, the jobs stay in `jobs`. They also stay once they have replaced a waiting shot."""
        if self._is_waiting_job or any(job.update and job.update.is_waiting for job in self.shots):
            return
        made: list[JobId] = []
        for one in self.jobs:
            if one.planned.submitted_as is None:
                made += [*one.shown, *(movie.segments for movie in one.movies)]
        made += [_job_id(shot.deferred) for shot in self.shots.values() if shot.deferred]
        if made:
            with suppress(MeshError):
                self.client.delete_jobs(*(job.hex() for job in made))
                self.jobs.clear()


def _job_id(text: str) -> JobId:
    return JobId(bytes.fromhex(text))


def draft_recipe(job: PlannedJob, records: Records, farm_jobs: Sequence[JobStatus] = ()) -> str:
    """Return `JobTerms.recipe`. A single frame of the add-on belongs to no film."""
    if job.spec.unlisted:
        return ""
    recipe = job.update.recipe if job.update else shot_recipe(job, records)
    recipe = replace(recipe, request=shot_request(job), version=version_tag(job, recipe, records, farm_jobs))
    files = job.scene.prepared.files if job.scene.prepared else ()
    stored = ((file.tree_path, file.local) for file in files)
    return records.draft(replace(recipe, controls=controls_of(job.scene.terms)), stored)


def attach_movie(client: ApiClient, source: str, job: PlannedJob, index: int) -> MovieJobs:
    """Submit one of a job's movies. `source` is the job that has its frames, or empty if only their files do."""
    wish, ticket = job.movies[index], job.spec.ticket
    recipe = part_recipe(job, wish.output, Records.of(client.paths))
    if source:
        frames = job_frames(
            client, source, format_frames(job.scene.frames) if job.update else "", is_new=True
        )
        frames = replace(frames, whole=(frames.frames[0], frames.frames[-1]))
    else:
        from mesh.jobs.planning.update_submitting import written_frames

        frames, wish = written_frames(job, wish)
        recipe = replace(recipe, shot=job.update.writer if job.update else "")
    terms = replace(frames.terms, ticket=ticket and movie_ticket(ticket, len(job.movies) - 1 - index))
    return submit_movie(client, replace(frames, terms=terms), wish, attached=True, recipe=recipe)


def movie_ticket(ticket: str, later: int = 0) -> str:
    """`later` counts the job's movies that are submitted after this one. So the plain ticket shows that all of them exist."""
    return f"{ticket}/{later}/movie" if later else f"{ticket}/movie"


def attach_package(client: ApiClient, source: str, job: PlannedJob) -> JobId:
    """Have the node submit a job's package, unless it has done so before. `source` is the job that has its frames."""
    assert job.package is not None
    records, request, ticket = Records.of(client.paths), job.package.request, job.spec.ticket
    recipe = records.draft(replace(part_recipe(job, job.package.output, records), shot=source))
    if job.update and not job.package.frames:  # the source may be longer than the shot is now
        request = replace(request, options=(*request.options, f"frames={format_frames(job.scene.frames)}"))
    request = replace(request, ticket=ticket and package_ticket(ticket), recipe=recipe)
    return _job_id(client.attach_package(source, request).job)


def package_ticket(ticket: str) -> str:
    return f"{ticket}/package"


def render_ticket(ticket: str) -> str:
    """Return the ticket of the job that a movie or a package belongs to. Other tickets are returned unchanged."""
    return re.sub(r"(/\d+)?/movie$|/package$", "", ticket)


def with_late_parts(client: ApiClient, job: SubmittedJob) -> SubmittedJob:
    """Add the movies and the package that the node has attached to a job that waited for its files, and has started."""
    started = client.job(job.receipt.job.hex()).status.job
    jobs = client.jobs_with_parts([started])
    parts = {(one.part_of, one.kind): JobId(bytes.fromhex(one.job)) for one in jobs}
    movies = tuple(
        MovieJobs(segments, JobId(bytes.fromhex(one.job)))
        for one in jobs
        if (one.part_of, one.kind) == (started, Kind.MOVIE)
        and (segments := parts.get((one.job, Kind.SEGMENTS)))
    )
    return replace(job, movies=movies, package=parts.get((started, Kind.PACKAGE)))


def record_scenes(jobs: Sequence[PlannedJob], records: Records) -> None:
    """Give each updated shot the paths of today's scene, and today's request. Call it only when the whole request has been accepted."""
    loader = ShotLoader(records, ())  # it shares the recipes with `records`, and nothing else changes here
    for job in jobs:
        if job.update:
            records.set_scene(job.update.adopted, job.update.recipe.scene_paths)
            record_request(job, job.update, records, loader)
