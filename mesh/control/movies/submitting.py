"""Submits the two jobs of a movie. The node delivers the second one like a frame, so the file appears only when it is whole."""

from __future__ import annotations

import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from mesh.control.bodies import SubmitRequest
from mesh.control.client import Client
from mesh.control.movies.sources import FrameSource
from mesh.control.movies.wish import MovieWish, check_movie
from mesh.control.submission import find_build, submitter
from mesh.control.uploads.sending import Progress, store_scene
from mesh.engines.movie_options import ENGINE, MovieOptions
from mesh.engines.options import pack
from mesh.engines.registry import engine
from mesh.model.delivery import Destination
from mesh.model.ids import JobId
from mesh.model.inputs import Inputs
from mesh.model.traits import MAX_PIECES, Picture
from mesh.scenes.pack import SceneFile as LocalFile

_ENTRY = "movie.txt"
"""Every job needs a scene of at least one file."""


@dataclass(frozen=True, slots=True)
class MovieJobs:
    segments: JobId
    movie: JobId


def submit_movie(
    client: Client, source: FrameSource, wish: MovieWish, progress: Progress = lambda _transfer: None
) -> MovieJobs:
    """Raises the errors of `check_movie`, NoBuild, and the node's errors."""
    settings, count = check_movie(source, wish), len(source.frames)
    segment = max(wish.segment, -(-count // MAX_PIECES))  # the join reads all segments at once
    options = MovieOptions(
        settings,
        source.frames[0],
        count,
        segment,
        view=wish.view or source.view,
        look=wish.look,
        burn_in=wish.burn_in,
        extension=source.picture.files[0][1:] if source.files else "",
    )
    picture = Picture(source.picture.width, source.picture.height, files=(f"*{settings.extension}",))
    units = tuple(range(1, 1 + -(-count // segment)))
    build, _ = find_build(engine(ENGINE), options, (), client)
    name = wish.output.name
    with tempfile.TemporaryDirectory() as folder:
        entry = written_file(Path(folder), _ENTRY, b"movie\n")

        def request(title: str, options: MovieOptions, files: Sequence[LocalFile]) -> SubmitRequest:
            stored = store_scene(client, (entry, *files), lambda _size: None, progress)
            listed, root = ((), stored) if isinstance(stored, bytes) else (stored, None)
            return SubmitRequest(
                title, submitter(), listed, _ENTRY, units, picture, ENGINE, build, pack(options), scene=root
            )

        tables = wish.extra_files if wish.view else view_files(client, source, Path(folder))
        encoding = request(f"{name} segments", options, (*source.files, *tables))
        sound = [LocalFile("sound", wish.sound, wish.sound.stat().st_size)] if wish.sound else []
        joining = request(name, replace(options, joins=True, sound="sound" if sound else ""), sound)
    inputs = None if source.job is None else Inputs(source.job, source.frames, source.picture, segment)
    segments = client.submit(replace(encoding, terms=replace(source.terms, unlisted=True), inputs=inputs)).job
    terms = replace(
        source.terms, destination=Destination(str(wish.output.absolute()), overwrite=wish.overwrite)
    )
    joining = replace(joining, frames=(1,), terms=terms, inputs=Inputs(segments, units, picture, len(units)))
    return MovieJobs(segments, client.submit(joining).job)


def view_files(client: Client, source: FrameSource, folder: Path) -> tuple[LocalFile, ...]:
    """Copy the files of the source's view transform out of its scene."""
    if source.job is None or not source.view.files:
        return ()
    job = source.job.hex()
    needed = [file for file in client.plan(job).files if file.path in source.view.files]
    return tuple(
        written_file(folder, file.path, b"".join(client.get_blob(file.blob, job))) for file in needed
    )


def written_file(folder: Path, name: str, content: bytes) -> LocalFile:
    return LocalFile(name, folder / name, (folder / name).write_bytes(content))
