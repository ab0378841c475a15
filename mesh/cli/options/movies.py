"""What `mesh encode` and `mesh submit --movie` share: their options, and waiting for the movie."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar

import click

from mesh.api.bodies.movies import MovieJobs
from mesh.cli.shared.printed import steering_command
from mesh.cli.shared.volume_paths import VolumePath
from mesh.control.client import Client
from mesh.errors import ExitCode
from mesh.jobs.kinds.movie.wish import MovieWish
from mesh.media.settings import PRESETS, parse_rate
from mesh.model.delivery import DeliveryState
from mesh.model.look import Look
from mesh.model.status import JobState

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


def report_submitted(client: Client, jobs: MovieJobs, *, as_json: bool) -> None:
    movie = client.job(jobs.movie.hex()).status
    text = f"{movie.name} is submitted as {movie.short}. While this machine's node runs, it writes the movie to {movie.destination}."
    _report("submitted", text, jobs, movie.destination, as_json=as_json)


def wait_for_movie(client: Client, jobs: MovieJobs, source: str | None, *, as_json: bool) -> ExitCode:
    """Wait until the movie is on the disk or cannot be finished. `source` is the ID of the job that renders its frames."""
    told = ""
    try:
        while True:
            revision = client.status().revision
            segments, movie = (client.job(job.hex()).status for job in (jobs.segments, jobs.movie))
            if movie.delivery is DeliveryState.DELIVERED:
                _report(
                    "written",
                    f"The movie is written to {movie.destination}.",
                    jobs,
                    movie.destination,
                    as_json=as_json,
                )
                return ExitCode.DONE
            frames = [client.job(source).status] if source and segments.state is not JobState.DONE else []
            for job in (*(one for one in frames if one.state is JobState.FAILED), segments, movie):
                if job.state in (JobState.FAILED, JobState.CANCELLED):
                    retry = f" Try again with: {steering_command('retry', job)}" * (
                        job.state is JobState.FAILED
                    )
                    text = f"The movie was not made: {job.name} is {job.state.value}. {' '.join(job.failures[:1])}{retry}"
                    _report("failed", text.strip(), jobs, movie.destination, as_json=as_json)
                    return ExitCode.FRAMES_FAILED
            waiting = movie.delivery_waiting or segments.waiting
            text = f"{movie.name}: {segments.frames_done} of {segments.frames_total} segments encoded"
            text += f"; waiting: {waiting}" if waiting else ""
            if text != told:
                _report("encoding", told := text, jobs, movie.destination, as_json=as_json)
            client.wait_status(revision, 1.0)
    except KeyboardInterrupt:
        client.close()  # discard any response that is still in flight
        report_submitted(client, jobs, as_json=as_json)
        return ExitCode.INTERRUPTED


def _report(state: str, text: str, jobs: MovieJobs, output: str, *, as_json: bool) -> None:
    facts = {"job": jobs.movie.hex(), "segments": jobs.segments.hex(), "output": output, "text": text}
    click.echo(json.dumps({"event": "movie", "state": state, **facts}) if as_json else text)
