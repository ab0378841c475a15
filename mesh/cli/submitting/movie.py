"""Checks the movie that `mesh submit --movie` asks for, and attaches it to the submitted job."""

from __future__ import annotations

from dataclasses import replace

import click

from mesh.api.bodies.movies import MovieJobs
from mesh.cli.options.movies import read_movie
from mesh.cli.submitting.flags import SubmitFlags
from mesh.cli.submitting.orders import JobOrder, ReadyOrder
from mesh.control.client import Client
from mesh.jobs.kinds.movie.sources import FrameSource, job_frames
from mesh.jobs.kinds.movie.submitting import submit_movie
from mesh.jobs.kinds.movie.wish import BadMovie, MovieWish, NoEncoder, check_movie
from mesh.model.ids import JobId


def plan_movie(order: JobOrder, frames: tuple[int, ...], flags: SubmitFlags) -> MovieWish | None:
    """Return the job's movie, if it has one. `frames` are those that will be rendered. Raises every validation error."""
    output = flags.given.get("movie_file")
    if output is None:
        if any(flags.given.get(f"movie_{name}") for name in ("preset", "fps", "sound", "burn_in")):
            raise click.UsageError("--preset, --fps, --sound and --burn-in need --movie FILE.")
        return None
    if not isinstance(order, ReadyOrder):
        raise BadMovie(
            file=output, reason="the job waits for its files. Run `mesh encode` once it has started"
        )
    if frames != order.frames:
        reason = "--skip-existing leaves out some of its frames. Render without --movie, then run `mesh encode` on the folder"
        raise BadMovie(file=output, reason=reason)
    prepared, wish = order.prepared, read_movie(output, flags.given, flags.look)
    local = {file.tree_path: file.local for file in prepared.files}
    playback = prepared.engine.playback(
        prepared.plan.options, lambda name: local[name].read_bytes() if name in local else None
    )
    try:
        check_movie(FrameSource(order.name, frames, prepared.plan.picture, playback.rate), wish)
    except NoEncoder as error:
        click.echo(
            f"Note: {error} The frames are rendered all the same, and `mesh encode` can use them.", err=True
        )
        return None
    return wish


def attach_movie(client: Client, job: JobId, wish: MovieWish | None, ticket: str = "") -> MovieJobs | None:
    if wish is None:
        return None
    frames = job_frames(client, job.hex())
    return submit_movie(client, replace(frames, terms=replace(frames.terms, ticket=ticket)), wish)
