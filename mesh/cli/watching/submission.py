"""The process that submits one watched job file. It reads a `WatchRequest`, and prints the outcome as a `FileStatus`."""

from __future__ import annotations

import hashlib
import json
import sys
import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

import click

from mesh.api.convert import from_json, to_json
from mesh.blocks.errors import DiskFull, FileChanged
from mesh.blocks.marks import mark_from
from mesh.cli.job_files.planning import entry_flags, entry_scenes, plan_entries
from mesh.cli.job_files.reading import JobEntry, parse_job_file
from mesh.cli.rendering.submit import submit
from mesh.cli.submitting.movie import attach_movie
from mesh.cli.submitting.orders import ReadyOrder
from mesh.cli.submitting.planning import PlannedJob, plan_jobs
from mesh.cli.submitting.scene_movie import notes_to_show
from mesh.cli.submitting.sending import send_job
from mesh.cli.watching.attempt import WatchRequest
from mesh.cli.watching.lifetime import end_with_parent
from mesh.cli.watching.restrictions import refusals
from mesh.cli.watching.status import FileStatus, WatchedJob, WatchState
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.model.ids import JobId
from mesh.model.status import JobState


class StillWritten(MeshError):
    """{file} is still being written."""


_TEMPORARY = (StillWritten.kind, FileChanged.kind, DiskFull.kind)


class WatchedSubmission:
    """Run it in a context of the submit command."""

    def __init__(self, request: WatchRequest, client: Client) -> None:
        self._request, self._client = request, client
        jobs = sorted(client.status().jobs, key=lambda job: job.state is not JobState.CANCELLED)
        self._earlier = {
            job.ticket: JobId(bytes.fromhex(job.job))
            for job in jobs
            if job.ticket.startswith(f"{request.ticket}/")
            and not (job.unlisted and job.ticket.endswith("/movie"))
        }
        """The jobs of earlier attempts and of earlier versions of the file, by ticket."""
        self._marks: dict[Path, str] = {}
        self._expects_files = False
        """Whether the errors may only mean that files have yet to arrive."""
        self._is_refused = False
        self._jobs: list[JobId] = []

    def run(self) -> FileStatus:
        try:
            planned = self._plan()
            self._send(planned)
        except MeshError as error:
            is_temporary = error.exit_code is ExitCode.NO_MESH or error.kind in _TEMPORARY
            waits = (self._expects_files or is_temporary) and not self._is_refused
            return FileStatus(
                WatchState.WAITING if waits else WatchState.REFUSED, tuple(map(str, error.each))
            )
        jobs = (self._client.job(job.hex()).status for job in self._jobs)
        return FileStatus(WatchState.SUBMITTED, jobs=tuple(map(WatchedJob.of, jobs)))

    def _plan(self) -> list[PlannedJob]:
        """Raises every error together, or StillWritten."""
        request, mistakes = self._request, Mistakes()
        entries = parse_job_file(Path(request.file), request.content, _note)
        planned = plan_entries(entries, (), mistakes, self._plan_entry)
        for job in planned:
            assert isinstance(job.order, ReadyOrder)
            self._remember(file.local for file in job.order.prepared.files)
        if self._marks and not self._is_refused:
            time.sleep(request.config.settle_seconds)
            if changed := [file for file, mark in self._marks.items() if _mark(file) != mark]:
                raise StillWritten(file=changed[0])
        mistakes.tell()
        return planned

    def _plan_entry(self, entry: JobEntry, context: click.Context, mistakes: Mistakes) -> list[PlannedJob]:
        config, given = self._request.config, context.params
        for refusal in refusals(entry, context, config):
            mistakes.add(refusal)
        if mistakes:
            self._is_refused = True
            return []
        keys = repr(sorted((name, key.value) for name, key in entry.keys.items()))
        ticket = f"{self._request.ticket}/{hashlib.sha256(keys.encode()).hexdigest()[:16]}"
        if any(earlier.startswith(ticket) for earlier in self._earlier):
            given["overwrite"] = not given["skip_existing"]  # its own frames may be there already
        # The node would wait for files without our restrictions, and on a share that may hang. The scanner tries again instead.
        waits, given["wait_for_files"], given["deliver"] = given["wait_for_files"], False, True
        flags = entry_flags(entry, context, mistakes)
        root = None if config.allow_outside else Path(config.folder).expanduser()
        flags = replace(flags, terms=replace(flags.terms, ticket=ticket), confined_to=root, may_guess=False)
        scenes = entry_scenes(context, flags)
        if not flags.checks_out:
            self._remember(scenes)
            waits = waits or not all(scene.exists() for scene in scenes)
        planned = plan_jobs(scenes, flags, mistakes)
        self._expects_files |= waits and bool(mistakes)
        return planned

    def _remember(self, files: Iterable[Path]) -> None:
        self._marks = {file: _mark(file) for file in files} | self._marks

    def _send(self, jobs: Sequence[PlannedJob]) -> None:
        ids: dict[PlannedJob, JobId] = {}
        for planned in jobs:
            ticket = f"{planned.flags.terms.ticket}/{planned.order.name}/frames"
            if ticket not in self._earlier and not planned.frames:
                _note(f"every frame is already in {planned.pattern}")
                continue
            for note in notes_to_show(planned.order, planned.movie):
                _note(f"{planned.order.name}: {note}")
            ids[planned] = self._earlier.get(ticket) or send_job(self._client, planned, ids, ticket).job
            self._jobs.append(ids[planned])
            ticket = f"{ticket}/movie"
            if ticket in self._earlier:
                self._jobs.append(self._earlier[ticket])
            elif movie := attach_movie(self._client, ids[planned], planned.movie, ticket):
                self._jobs.append(movie.movie)


def _mark(file: Path) -> str:
    try:
        return mark_from(file.stat())
    except OSError:
        return ""


def _note(text: str) -> None:
    click.echo(f"Note: {text}", err=True)


def submit_watched(request: WatchRequest) -> FileStatus:
    program = click.Context(click.Command("mesh"), info_name="mesh")
    try:
        with program, click.Context(submit, program, "submit"), Client.connect(Paths.locate()) as client:
            return WatchedSubmission(request, client).run()
    except MeshError as error:  # the node has stopped
        return FileStatus(WatchState.WAITING, (str(error),))


def main() -> None:
    request = from_json(WatchRequest, json.loads(sys.stdin.readline()))
    end_with_parent()
    click.echo(json.dumps(to_json(submit_watched(request))))


if __name__ == "__main__":
    main()
