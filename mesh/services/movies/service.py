"""Submits movies on a real node, and finds and reads the finished ones."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from functools import partial
from pathlib import Path

import trio

from mesh.api.bodies.core import LONG_WAIT, JobDetail, JobPlan, SceneFile
from mesh.api.bodies.movies import MovieJobs, MovieRequest
from mesh.blocks.walk import read_plain_blob
from mesh.engines.movie_options import ENGINE, MovieOptions
from mesh.engines.options import unpack
from mesh.engines.playback_files import shared_look
from mesh.engines.registry import engine
from mesh.engines.sandbox.launch import node_environment
from mesh.errors import MeshError
from mesh.jobs.kinds.movie.looks import check_colorspace, with_look
from mesh.jobs.kinds.movie.planning import ENTRY, ENTRY_TEXT, MoviePlan
from mesh.jobs.kinds.movie.sources import planned_frames
from mesh.jobs.kinds.movie.wish import BadMovie, MovieWish, checked_movie, finding_encoder
from mesh.jobs.submission import choose_build
from mesh.media.codecs import MEDIA_TYPES
from mesh.media.settings import MovieSettings, parse_rate, usual_extension
from mesh.media.sound.plans import movie_sound
from mesh.model.ids import Digest, JobId, short
from mesh.model.manifest import Manifest
from mesh.model.status import JobState
from mesh.node.runtime import Node
from mesh.sched.events import ReportWarning, Watch
from mesh.sched.view_types import JobView
from mesh.sched.views import Views
from mesh.services.farm import Farm
from mesh.services.file_chunks import file_chunks
from mesh.services.frame_files import first_file
from mesh.services.movies.interface import StoredMovie
from mesh.services.payloads import Payloads
from mesh.services.sound_check import check_sound_in_child
from mesh.services.subtitle_check import read_subtitles_in_child
from mesh.services.upload_paths import without_folder

_LEDGER_SECONDS = 10.0
"""How long to wait for the ledger of a job that this node has not followed so far."""


class UnknownMovie(MeshError):
    """{name} has no finished movie that browsers can play. Make one with: mesh encode {job} -o review.mp4"""

    kind = "UnknownMovie"


class MovieNotReady(MeshError):
    """The movie {name} is not available on the farm. See why with: mesh show {job}"""

    kind = "MovieNotReady"


def playable_movie(views: Views, job: JobId) -> JobId | None:
    """Return the newest finished movie that browsers can play, if it is this job or is made of its frames."""
    for candidate in views.jobs(ENGINE):
        manifest = views.manifest(candidate)
        if manifest is None or manifest.inputs is None:
            continue
        segments = views.manifest(manifest.inputs.job)
        if job == candidate or (segments and segments.inputs and segments.inputs.job == job):
            settings, view = _movie_settings(manifest), views.job(candidate)
            if settings and settings.plays_in_browsers and view and view.state is JobState.DONE:
                return candidate
    return None


def _movie_settings(manifest: Manifest) -> MovieSettings | None:
    """Return None unless the job's result is a whole movie."""
    if manifest.engine != ENGINE:
        return None
    try:
        options = unpack(MovieOptions, manifest.options, ENGINE)
    except MeshError:  # a later release submitted it
        return None
    return options.settings if options.joins else None


class NodeMovies:
    def __init__(self, node: Node, service: Farm, view: Callable[[JobId], JobView]) -> None:
        """`view` looks a job up, and raises if it is unknown or too new."""
        self._node, self._service, self._view = node, service, view
        self._payloads = Payloads(node)

    async def submit(self, job: JobId, request: MovieRequest, sounds: Sequence[Path] = ()) -> MovieJobs:
        """The request's subtitles are paths. Raises the errors of `checked_movie`, NoBuild, and those of `Farm.plan` and `submit`."""
        service = self._service
        source = await service.plan(job)
        plan = await trio.to_thread.run_sync(self._plan, service.job(job), source, request, sounds)
        with finding_encoder(plan.wish.output):
            build = choose_build(engine(ENGINE), plan.options, (), service.status())
        entry = SceneFile(ENTRY, *await service.put_blob(_chunks(ENTRY_TEXT), ENTRY))
        tables = (file for file in source.all_files if file.path in plan.options.view.files)
        stored = [
            SceneFile(name, *await service.put_blob(file_chunks(file), file.name))
            for name, file in plan.sounds.items()
        ]
        stored += [
            SceneFile(name, *await service.put_blob(_chunks(data), name))
            for name, data in (await trio.to_thread.run_sync(lambda: plan.subtitles)).items()
        ]
        segments = (await service.submit(plan.encoding(build, (entry, *tables)))).job
        movie = (await service.submit(plan.joining(build, (entry, *stored), segments))).job
        for warning in plan.wish.warnings:  # only those about the sound have paths
            text = without_folder(warning, str(sounds[0].parent)) if sounds else warning
            self._node.feed(ReportWarning(movie, text))
        return MovieJobs(segments, movie)

    def _plan(
        self, detail: JobDetail, source: JobPlan, request: MovieRequest, sounds: Sequence[Path]
    ) -> MoviePlan:
        """This runs in a thread, because it checks the output folder and may list a million frames."""

        async def read(blob: Digest) -> bytes:
            return b"".join([chunk async for chunk in self._service.get_blob(blob, source.job, LONG_WAIT)])

        if request.output and (not Path(request.output).is_absolute() or "\0" in request.output):
            raise BadMovie(file=request.output, reason="the node needs an absolute path")
        frames = planned_frames(detail, source, request.frames, lambda blob: trio.from_thread.run(read, blob))
        wish = MovieWish(
            Path(request.output or frames.name + usual_extension(request.preset)),
            request.preset or None,
            parse_rate(request.fps) if request.fps else None,
            movie_sound(None, sounds, request.channel_order, request.sound_start),
            burn_in=request.burn_in,
            overwrite=request.overwrite,
            deliver=bool(request.output),
            look=request.look,
            overrides=request.source,
            timed_text=request.timed_text,
        )
        check_colorspace(request.source, shared_look(request.look))
        frames = with_look(frames.overridden(request.source), shared_look(request.look))
        environment = node_environment(self._node.paths, self._node.config.engines)
        readers = partial(check_sound_in_child, environment), partial(read_subtitles_in_child, environment)
        return MoviePlan.of(frames, checked_movie(frames, wish, *readers))

    async def open(self, job: JobId) -> StoredMovie:
        """Fetch the movie to this node if necessary. Raises UnknownMovie, MovieNotReady, and what `Payloads.read` raises."""
        views = self._node.jobs
        view = self._view(playable_movie(views, job) or job)
        name, settings = view.manifest.name, _movie_settings(view.manifest)
        if settings is None:
            raise UnknownMovie(name=name, job=short(job))
        self._node.feed(Watch(view.job))
        frame, revision = view.manifest.frames[0], self._node.revision
        with trio.move_on_after(_LEDGER_SECONDS):
            while view.state is JobState.DONE and views.newest_end_of(view.job, frame) is None:
                await revision.wait_change(revision.number)
        result = views.newest_end_of(view.job, frame)
        if result is None:
            raise MovieNotReady(name=name, job=short(view.job))
        file = await first_file(self._payloads.read(result.pixels, view, LONG_WAIT), result.size)
        read = partial(self._read, result.pixels, file.start)
        return StoredMovie(name, MEDIA_TYPES[settings.container], file.size, result.pixels.hex(), read)

    async def _read(self, blob: Digest, offset: int, part: range) -> AsyncGenerator[bytes, None]:
        chunks, left = read_plain_blob(self._node.disk.store, blob, offset + part.start), len(part)
        while left > 0 and (chunk := await trio.to_thread.run_sync(next, chunks, None)) is not None:
            yield chunk[:left]
            left -= len(chunk)


async def _chunks(data: bytes) -> AsyncIterator[bytes]:
    yield data
