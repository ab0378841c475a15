"""Scans a watched folder: starts an attempt at each job file that is due, and updates the status of submitted ones."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.core import JobAction
from mesh.api.bodies.watched import WatchReport
from mesh.api.errors import RefusedByNode
from mesh.config.watch import OTHER_TOML, WatchConfig
from mesh.control.client import Client
from mesh.jobs.inputs.job_files.reading import MAX_BYTES
from mesh.model.litter import is_litter
from mesh.model.status import ENDED, MeshStatus, NodeState
from mesh.services.watching.attempt import Submitter, attempt, submit_in_child
from mesh.services.watching.claims import LEASE_SECONDS, SeenClaim, current_claim
from mesh.services.watching.conditions import FolderCondition, without_folders
from mesh.services.watching.status import (
    FileStatus,
    WatchState,
    is_about,
    read_regular,
    read_status,
    status_file,
    write_status,
)
from mesh.system.path_faults import broken_part

_MAX_RETRY_SECONDS = 300.0
_MAX_ERROR = 400
_MAX_REFUSED = 100


class FolderScanner:
    def __init__(
        self,
        config: WatchConfig,
        client: Client,
        pool: Executor,
        report: Callable[[str, bool], None],
        submit: Submitter = submit_in_child,
    ) -> None:
        """`report` gets a message and whether it is a warning. An empty message only shows that the scan is advancing."""
        self._config, self._client, self._pool = config, client, pool
        self._report, self._submit = report, submit
        self._root = Path(config.folder).expanduser()
        self._attempts: dict[Path, Future[FileStatus | None]] = {}
        self._seen: dict[Path, tuple[object, float]] = {}
        """What each unsubmitted file looked like, and since when."""
        self._warnings: dict[Path, str] = {}
        self._root_error = ""
        self._refused: dict[Path, str] = {}
        """The first error of each file that was refused."""
        self._inaccessible: dict[Path, str] = {}
        """The system's error for each job file or subfolder whose last access has failed."""

    @property
    def condition(self) -> FolderCondition:
        """As of the last scan."""
        refused = sorted((file.name, reason) for file, reason in self._refused.items())[:_MAX_REFUSED]
        reason = without_folders(refused[0][1], self._root) if refused else ""
        return FolderCondition(
            self._root_error,
            tuple(name for name, _ in refused),
            first_error=" ".join(reason.split())[:_MAX_ERROR].rstrip("."),
            inaccessible=min(
                ((path.name, cause) for path, cause in self._inaccessible.items()), default=None
            ),
        )

    def scan(self, now: float) -> None:
        """`now` is in seconds on a clock that only runs forward."""
        self._root_error, self._refused = "", {}
        before, self._inaccessible = self._inaccessible, {}
        found = set(self._job_files(self._root, self._config.depth))
        # A file is not tried at every scan, so its error lasts until an attempt has worked.
        self._inaccessible |= {file: cause for file, cause in before.items() if file in found}
        self._seen = {file: seen for file, seen in self._seen.items() if file in found}
        self._check_listed_shots()
        if not found and not self._attempts:
            return
        mesh = self._client.status()
        for file in sorted(found | self._attempts.keys()):
            try:
                if file in self._attempts:
                    self._finish(file)
                else:
                    self._check(file, mesh, now)
            except OSError as error:
                self._warn(file, f"{file} cannot be handled: {error.strerror} ({error.filename})")
                self._inaccessible[file] = error.strerror or type(error).__name__
            self._report("", False)

    def _check_listed_shots(self) -> None:
        """The node lists waiting shots until their job file is removed, or another node has taken it over."""
        for file in {Path(shot.file) for shot in self._client.watched_shots()}:
            if not file.is_relative_to(self._root) or file in self._attempts or self._root in self._warnings:
                continue
            with suppress(OSError):
                exists = file.exists()
                status = read_status(file) if exists else None
                is_own = status is not None and status.node_id == self._client.farm_status().me
                state = status.state if status and is_own else None
                if state is WatchState.REFUSED:
                    self._client.report_watched(WatchReport(str(file), is_refused=True))
                elif state not in (WatchState.WAITING, WatchState.SUBMITTING):
                    report = WatchReport(str(file), starts_afresh=status is not None, is_missing=not exists)
                    self._client.report_watched(report)

    def _job_files(self, folder: Path, depth: int) -> Iterator[Path]:
        """Hidden files, litter, and links to files or folders, are skipped."""
        self._report("", False)
        try:
            with os.scandir(folder) as listing:
                entries = [
                    entry for entry in listing if not (entry.name.startswith(".") or is_litter(entry.name))
                ]
                folders = [entry.path for entry in entries if depth and entry.is_dir(follow_symlinks=False)]
        except OSError as error:
            self._warn(folder, f"{folder} cannot be scanned for job files: {error.strerror}")
            if folder == self._root:
                self._root_error = (
                    broken_part(folder, lambda path: path.name) or error.strerror or type(error).__name__
                )
            else:
                self._inaccessible[folder] = error.strerror or type(error).__name__
            return
        self._warnings.pop(folder, None)
        names = (entry.name for entry in entries)
        yield from (
            folder / name for name in names if name.lower().endswith(".toml") and name not in OTHER_TOML
        )
        for inner in folders:
            yield from self._job_files(Path(inner), depth - 1)

    def _check(self, file: Path, mesh: MeshStatus, now: float) -> None:
        found = read_regular(file, MAX_BYTES + 1)
        if found is None or not found[0]:
            return
        content, modified = found[0], int(found[1].st_mtime)
        digest, stored = hashlib.sha256(content).hexdigest(), read_status(file)
        status = stored if stored is not None and is_about(stored, file, self._root) else None
        current = status if status is not None and status.sha256 == digest else None
        is_unsaved = current is not None and current.modified == modified
        if current is not None and is_unsaved and current.state is not WatchState.SUBMITTING:
            stored = self._follow(file, current, mesh)
            self._inaccessible.pop(file, None)
            if current.state is WatchState.REFUSED:
                self._refused[file] = "".join(current.errors[:1])
            if current.state is not WatchState.WAITING:
                return
        claim = current_claim(file)
        looks = (digest, found[1].st_mtime_ns, stored and replace(stored, jobs=()), claim)
        if file not in self._seen or self._seen[file][0] != looks:
            self._seen[file] = (looks, now)
        if now - self._seen[file][1] >= self._delay(current if is_unsaved else None, claim, mesh):
            del self._seen[file]
            begun = FileStatus(
                WatchState.SUBMITTING,
                jobs=status.jobs if status else (),
                node=next(node.name for node in mesh.nodes if node.is_me),
                node_id=mesh.me,
                sha256=digest,
                modified=modified,
                ticket=status.ticket if status else "",
                attempts=current.attempts if current else 0,
                file=file.relative_to(self._root).as_posix(),
            )
            arguments = (self._config, file, content, (stored, claim), begun, self._submit)
            self._attempts[file] = self._pool.submit(attempt, *arguments)

    def _delay(self, status: FileStatus | None, claim: SeenClaim, mesh: MeshStatus) -> float:
        """Return how long a file, its status and its claim must stay unchanged before this node makes an attempt."""
        settle = self._config.settle_seconds
        if claim.number and claim.node_id != mesh.me:  # our own claim is left over from before a restart
            return max(settle, LEASE_SECONDS)
        if status is not None and status.state is WatchState.WAITING:
            peers = (node.node for node in mesh.nodes if not node.is_me and node.state is NodeState.ALIVE)
            if status.node_id in peers:  # that node has the edits of its waiting shots, so it goes first
                return max(settle, _MAX_RETRY_SECONDS) + 2 * LEASE_SECONDS
            return max(settle, min(_MAX_RETRY_SECONDS, settle * 1.5 ** min(status.attempts, 32)))
        return settle

    def _finish(self, file: Path) -> None:
        if not self._attempts[file].done() or (status := self._attempts.pop(file).result()) is None:
            return
        self._warnings.pop(file, None)
        self._inaccessible.pop(file, None)
        if status.state is WatchState.REFUSED:
            self._report(f"{file} was refused. The reasons are in {status_file(file).name}", True)
        elif status.state.is_submitted:
            self._report(f"{file} was submitted", False)

    def _follow(self, file: Path, status: FileStatus, mesh: MeshStatus) -> FileStatus:
        """Write the progress if this node submitted the file, and return the status that is stored.

        Also cancels any second copy of the jobs. There is one if a node submitted a job and was cut off before any other heard of it.
        """
        jobs = {job.job: job for job in mesh.jobs}
        updated = status.with_progress(jobs)
        listed = {
            job.ticket: jobs[job.job]
            for job in updated.jobs
            if job.job in jobs and job.ticket.startswith(f"{status.ticket}/")
        }
        for job in mesh.jobs:
            # A resubmitted job has the same ticket as its successor.
            is_copy = listed.get(job.ticket, job).submitter_node != job.submitter_node and not job.successor
            if is_copy and job.destination and job.state not in ENDED:
                with suppress(RefusedByNode):  # it has just ended
                    self._client.act(job.job, JobAction.CANCEL)
                    self._report(
                        f"{job.name} ({job.short}) is cancelled, because another node has submitted {file}",
                        False,
                    )
        updated = replace(updated, file=file.relative_to(self._root).as_posix())
        if status.node_id != mesh.me or updated == status or current_claim(file).node_id not in ("", mesh.me):
            return status
        write_status(file, updated)
        return updated

    def _warn(self, path: Path, text: str) -> None:
        if self._warnings.get(path) != text:
            self._warnings[path] = text
            self._report(text, True)
