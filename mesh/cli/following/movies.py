"""Waits for a movie, and reports its progress."""

from __future__ import annotations

import json

import click

from mesh.api.bodies.movies import MovieJobs
from mesh.cli.shared.printed import steering_command
from mesh.control.client import Client
from mesh.errors import ExitCode
from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState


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
