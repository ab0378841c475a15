"""Plans the movie that a scene's own output asks for."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import click

from mesh.cli.submitting.flags import SubmitFlags
from mesh.cli.submitting.orders import JobOrder, ReadyOrder
from mesh.errors import MeshError
from mesh.jobs.files.outside import inside_test
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.jobs.kinds.movie.wish import BadMovie, MovieWish, NoEncoder, check_movie
from mesh.media.codecs import HOW_TO_INSTALL, codec_version


def plan_scene_movie(
    order: JobOrder, frames: tuple[int, ...], flags: SubmitFlags, folder: Path
) -> MovieWish | None:
    """Return the scene's own movie, which is written to `folder`. If it cannot be made, the frames are still rendered."""
    if not isinstance(order, ReadyOrder) or flags.terms.unlisted or (flags.detach and not flags.deliver):
        return None
    plan = order.prepared.plan
    if plan.movie is None or plan.movie.movie is None:
        return None
    try:
        if not codec_version():
            raise NoEncoder(file=f"of {order.name}", remedy=HOW_TO_INSTALL)
        if frames != order.frames:
            raise BadMovie(file=f"of {order.name}", reason="the frames that already exist are skipped")
        movie = plan.movie.movie(_scratch_folder())
        if movie is None:
            return None
        if flags.readable and not all(map(inside_test((flags.readable,)), movie.mixed)):
            raise BadMovie(file=f"of {order.name}", reason=f"it has sounds from outside {flags.readable}")
        output = folder / movie.output.name
        wish = MovieWish(
            output, sound=movie.sound, overwrite=flags.given["overwrite"], settings=movie.settings
        )
        check_movie(FrameSource(order.name, frames, plan.picture, movie.settings.rate), wish)
    except MeshError as error:
        click.echo(f"Note: {error} Only the frames are rendered.", err=True)
        return None
    for note in (f"the frames are kept as images, and encoded as {output}", *movie.notes):
        click.echo(f"Note: {note}", err=True)
    return wish


def notes_to_show(order: JobOrder, movie: MovieWish | None) -> list[str]:
    """Return the job's notes, without the one on encoding by hand if the farm makes the movie."""
    export = order.prepared.plan.movie if movie and isinstance(order, ReadyOrder) else None
    return [note for note in order.warnings if export is None or note != export.manual_note]


def _scratch_folder() -> Path:
    """Return a folder that exists until the command ends."""
    return Path(click.get_current_context().with_resource(TemporaryDirectory(prefix="mesh-movie-")))
