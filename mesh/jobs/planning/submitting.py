"""Uploads and submits the jobs of a plan."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import field, replace

from mesh.api.bodies.core import SubmitReceipt
from mesh.api.bodies.movies import MovieJobs
from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.client import ApiClient
from mesh.api.convert import to_json
from mesh.errors import ExitCode, MeshError
from mesh.jobs.files.sending import Progress
from mesh.jobs.kinds.movie.sources import job_frames
from mesh.jobs.kinds.movie.submitting import submit_movie
from mesh.jobs.kinds.movie.wish import MovieWish
from mesh.jobs.planning.plan import PlannedJob, PlannedPackage
from mesh.jobs.results.outputs import DEFAULT_FOLDER
from mesh.jobs.spec.options import with_absolute_paths
from mesh.jobs.submission import pending_request, submit, submitter
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.kinds import Kind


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
    may_exist: bool = False
    """Whether the node has been sent a job, even if it has not answered."""
    keep_folders: Callable[[], None] = lambda: None
    """Called if any job may exist afterwards, so that no other request gets its version folder."""

    def submit(self, plan: Sequence[PlannedJob]) -> list[SubmittedJob]:
        """Submit the jobs that have anything to render. If one is refused, those before it are deleted again.

        Raises FileChanged and the errors of `mesh.jobs.submission.submit`.
        """
        ids = {job: job.submitted_as for job in plan if job.submitted_as is not None}
        new = [job for job in plan if job.frames and job not in ids]
        for job in new:
            if job.package is not None:
                self.client.require_this_release("a job's package", since="0.3.0")
            elif job.movies and job.scene.is_late:
                self.client.require_this_release("the movie of a job that waits for its files", since="0.3.0")
            if job.scene.prepared is not None:
                job.scene.prepared.check_unchanged()
        try:
            for job in new:
                ids[job] = self._submit(job, [ids[other].hex() for other in job.after if other in ids])
        except MeshError as error:
            self._withdraw()
            self.may_exist &= bool(self.jobs) or error.exit_code is ExitCode.NO_MESH
            raise
        finally:
            if self.jobs or self.may_exist:
                self.keep_folders()
        return self.jobs

    def _submit(self, job: PlannedJob, after: Sequence[str]) -> JobId:
        scene, warnings = job.scene, list[str]()
        own = scene.prepared or scene.wish
        assert own is not None, "a planned job is valid"
        terms = replace(
            own.terms, after=(*own.terms.after, *after), destination=job.destination, ticket=job.spec.ticket
        )
        if scene.prepared is None:
            assert scene.wish is not None
            spec = replace(job.spec, output=job.output or DEFAULT_FOLDER)
            if not job.movies:  # this machine cannot encode it, as a note has said
                spec = spec.without_movie()
            wish = replace(scene.wish, terms=terms, wish=replace(scene.wish.wish, frames=job.frames))
            request = replace(pending_request(wish), spec=to_json(with_absolute_paths(spec)))
            self._note_sending()
            self.jobs.append(SubmittedJob(job, self.client.submit_pending(request)))
            return self.jobs[-1].receipt.job
        prepared = replace(scene.prepared, terms=terms, plan=replace(scene.prepared.plan, frames=job.frames))
        with self.storing() as progress:
            receipt = submit(
                self.client,
                prepared,
                submits=self._note_sending,
                warn=warnings.append,
                progress=progress,
                submitted_by=self.submitted_by,
            )
        notes = tuple(PlanNote(NoteKind.BUILD, text, job.name) for text in warnings)
        self.jobs.append(SubmittedJob(job, receipt, notes=notes))
        if job.package is not None:
            self.jobs[-1] = replace(
                self.jobs[-1], package=attach_package(self.client, receipt.job, job.package, terms.ticket)
            )
        for index in range(len(job.movies)):
            movie = attach_movie(self.client, receipt.job, job.movies, index, terms.ticket)
            self.jobs[-1] = replace(self.jobs[-1], movies=(*self.jobs[-1].movies, movie))
        return receipt.job

    def _note_sending(self) -> None:
        self.may_exist = True

    def _withdraw(self) -> None:
        """If the node cannot be reached, the jobs stay in `jobs`."""
        made: list[JobId] = []
        for one in self.jobs:
            made += [*one.shown, *(movie.segments for movie in one.movies)]
        if made:
            with suppress(MeshError):
                self.client.delete_jobs(*(job.hex() for job in made))
                self.jobs.clear()


def attach_movie(
    client: ApiClient, job: JobId, wishes: Sequence[MovieWish], index: int, ticket: str
) -> MovieJobs:
    """Submit one of a job's movies. `ticket` is that of the job."""
    frames = job_frames(client, job.hex(), is_new=True)
    terms = replace(frames.terms, ticket=ticket and movie_ticket(ticket, len(wishes) - 1 - index))
    return submit_movie(client, replace(frames, terms=terms), wishes[index], attached=True)


def movie_ticket(ticket: str, later: int = 0) -> str:
    """`later` counts the job's movies that are submitted after this one. So the plain ticket shows that all of them exist."""
    return f"{ticket}/{later}/movie" if later else f"{ticket}/movie"


def attach_package(client: ApiClient, job: JobId, package: PlannedPackage, ticket: str = "") -> JobId:
    """Have the node submit a job's package, unless it has done so before. `ticket` is that of the job."""
    request = replace(package.request, ticket=ticket and package_ticket(ticket))
    return JobId(bytes.fromhex(client.attach_package(job.hex(), request).job))


def package_ticket(ticket: str) -> str:
    return f"{ticket}/package"


def render_ticket(ticket: str) -> str:
    """Return the ticket of the job that a movie or a package belongs to. Other tickets are returned unchanged."""
    return re.sub(r"(/\d+)?/movie$|/package$", "", ticket)


def with_late_parts(client: ApiClient, job: SubmittedJob) -> SubmittedJob:
    """Add the movies and the package that the node has attached to a job that waited for its files, and has started."""
    started = client.job(job.receipt.job.hex()).status.job
    jobs = client.jobs()
    parts = {(one.part_of, one.kind): JobId(bytes.fromhex(one.job)) for one in jobs}
    movies = tuple(
        MovieJobs(segments, JobId(bytes.fromhex(one.job)))
        for one in jobs
        if (one.part_of, one.kind) == (started, Kind.MOVIE)
        and (segments := parts.get((one.job, Kind.SEGMENTS)))
    )
    return replace(job, movies=movies, package=parts.get((started, Kind.PACKAGE)))
