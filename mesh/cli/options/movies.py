"""The options that `mesh encode` and `mesh submit --movie` share."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar

import click

from mesh.cli.shared.volume_paths import VolumePath
from mesh.jobs.kinds.movie.wish import MovieWish
from mesh.media.settings import PRESETS, parse_rate
from mesh.model.look import Look

Command = TypeVar("Command", bound=Callable[..., Any])


def movie_options(command: Command) -> Command:
    """Add --preset, --fps, --sound and --burn-in."""
    presets = "; ".join(f"{name}: {about}" for name, about in PRESETS.items())
    for decorate in (
        click.option("--burn-in", "movie_burn_in", is_flag=True, help="Show frame numbers in the movie."),
        click.option(
            "--sound",
            "movie_sound",
            type=VolumePath(path_type=Path),
            metavar="FILE",
            help="The movie's sound. It must be as long as the frames.",
        ),
        click.option(
            "--fps",
            "movie_fps",
            metavar="RATE",
            help="The movie's frame rate, such as 23.976. Default: the job's.",
        ),
        click.option(
            "--preset",
            "movie_preset",
            metavar="NAME",
            help=f"The movie's codec ({presets}). Default: chosen by the file extension.",
        ),
    ):
        command = decorate(command)
    return command


def read_movie(output: Path, given: Mapping[str, Any], look: Look) -> MovieWish:
    """Parse the options above. An engine's own options may have replaced some of them."""
    rate = given.get("movie_fps")
    return MovieWish(
        output,
        given.get("movie_preset"),
        None if rate is None else parse_rate(rate),
        given.get("movie_sound"),
        bool(given.get("movie_burn_in")),
        given["overwrite"],
        look=look,
    )
