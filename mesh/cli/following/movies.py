"""Waits for a movie, and reports its progress."""

from __future__ import annotations

import json
from dataclasses import replace

import click

from mesh.api.bodies.movies import MovieJobs
from mesh.cli.following.stuck import newest, why_stopped
from mesh.control.client import Client
from mesh.errors import ExitCode
from mesh.model.delivery import DeliveryState
from mesh.model.ids import JobId
from mesh.model.status import JobState, JobStatus


def report_submitted(client: Client, jobs: MovieJobs, *, as_json: bool) -> None:
    movie = client.job(jobs.movie.hex()).status
    text = f"{movie.name} is submitted as {movie.short}. While this machine's node runs, it writes the movie to {movie.destination}."
    _report("submitted", text, jobs, movie.destination, as_json=as_json)


def wait_for_movie(
    client: Client, jobs: MovieJobs, source: str | None, *, as_json: bool, is_old: bool = False
) -> ExitCode:
    """Wait until the movie is on the disk or cannot be finished. `source` is the ID of the job that renders its frames.
    `is_old` means that the user has named a job that was already outdated or resubmitted."""
    told = ""
    try:
        while True:
            revision = client.status().revision
            segments, movie = (newest(client, job.hex()) for job in (jobs.segments, jobs.movie))
            jobs = replace(
                jobs, segments=JobId(bytes.fromhex(segments.job)), movie=JobId(bytes.fromhex(movie.job))
            )
            if movie.delivery is DeliveryState.DELIVERED and (is_old or not movie.outdated):
                if movie.outdated:
                    click.echo(f"Note: {movie.name} is outdated: {movie.outdated}", err=True)
                _report(
                    "written",
                    f"The movie is written to {movie.destination}.",
                    jobs,
                    movie.destination,
                    as_json=as_json,
                )
                return ExitCode.DONE
            if reason := _why_not(client, source, segments, movie):
                _report("failed", reason, jobs, movie.destination, as_json=as_json)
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


def _why_not(client: Client, source: str | None, segments: JobStatus, movie: JobStatus) -> str:
    """Explain why a current movie cannot arrive any more. Returns an empty string if it still can."""
    if movie.delivery is DeliveryState.REPLACED:
        return (
            f"The movie was not written, because another job took over {movie.destination}. "
            f"Fetch it with: mesh collect {movie.short} -o FOLDER"
        )
    if movie.delivery is DeliveryState.DELIVERED:
        return f"The movie {movie.destination} is outdated: {movie.outdated}"
    shot = newest(client, source) if source and segments.state is not JobState.DONE else None
    reason = why_stopped(client, shot, segments, movie)
    return reason and f"The movie was not made: {reason}"


def _report(state: str, text: str, jobs: MovieJobs, output: str, *, as_json: bool) -> None:
    facts = {"job": jobs.movie.hex(), "segments": jobs.segments.hex(), "output": output, "text": text}
    click.echo(json.dumps({"event": "movie", "state": state, **facts}) if as_json else text)
