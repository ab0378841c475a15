"""The encode command."""

from __future__ import annotations

import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from mesh.cli.completers import complete_jobs
from mesh.cli.look import check_look, look_options, read_look
from mesh.cli.misuse import MeshCommand
from mesh.cli.movies import movie_options, read_movie, report_submitted, wait_for_movie
from mesh.cli.solo import any_node
from mesh.cli.submitting.storing import storing_progress
from mesh.config.paths import Paths
from mesh.control.movies.sources import folder_frames, job_frames
from mesh.control.movies.submitting import submit_movie
from mesh.control.movies.wish import check_movie
from mesh.media.settings import ViewTransform
from mesh.model.look import Look

_NO_VIEW = (
    "Note: this job's view transform is not known here, so its EXR frames are shown as plain sRGB. "
    "To use the scene's own view transform, submit it with --movie."
)


@click.command(cls=MeshCommand)
@click.argument("source", metavar="JOB|FOLDER", shell_complete=complete_jobs)
@click.option(
    "-o",
    "--output",
    required=True,
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="The movie to write.",
)
@click.option(
    "--frames", default="", metavar="SET", help="Encode only this range, such as 1-48. Default: all."
)
@movie_options
@look_options
@click.option("--overwrite", is_flag=True, help="Replace the movie if it already exists.")
@click.option(
    "--detach", is_flag=True, help="Submit the work and exit. This machine's node writes the movie."
)
@click.option(
    "--json", "as_json", is_flag=True, help="Print progress as one JSON object per line, for scripts."
)
def encode(source: str, output: Path, frames: str, detach: bool, as_json: bool, **given: Any) -> None:
    """Encode a job's frames, or a folder of images, as a movie.

    The nodes encode the movie in segments, each as soon as its frames exist. If frames of the job are rendered again, the
    movie is updated. A folder takes precedence over a job of the same name, and is copied to every node that can encode.

    \b
    Examples:
      mesh encode still-life -o shot.mp4
      mesh encode renders -o shot.mov --fps 23.976 --preset prores4444 --sound mix.wav
    """
    look = read_look(given)
    wish = read_movie(output, given, look)
    images = folder_frames(Path(source), frames) if Path(source).is_dir() else None
    if images is not None:
        if images.picture.files == ("*.exr",):
            wish = replace(wish, view=ViewTransform(look.view, look.exposure))
            look = replace(look, view=Look().view, exposure=0.0, metering=Look().metering)
        check_look(look, images.picture.files)
        check_movie(images, wish)
    with any_node(Paths.locate()) as (client, _temporary):
        found = images or job_frames(client, source, frames)
        check_look(look, found.picture.files)
        if found.job and found.picture.files[:1] == ("*.exr",) and found.view == ViewTransform():
            click.echo(_NO_VIEW, err=True)
        with storing_progress() as progress:
            jobs = submit_movie(client, found, wish, progress)
        if detach:
            report_submitted(client, jobs, as_json=as_json)
            return
        code = wait_for_movie(client, jobs, found.job.hex() if found.job else None, as_json=as_json)
    sys.exit(code)
