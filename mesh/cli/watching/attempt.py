"""One attempt to submit a job file. A child process does the work, because a scene may make it hang or crash."""

from __future__ import annotations

import json
import secrets
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from mesh.api.convert import from_json, to_json
from mesh.cli.watching.claims import SeenClaim, take_claim
from mesh.cli.watching.status import FileStatus, WatchState, read_status, write_status
from mesh.config.watch import WatchConfig
from mesh.system import processes

_RENEW_SECONDS = 1.0
_MAX_MESSAGES = 100
_NOTE = "Note: "


@dataclass(frozen=True, slots=True)
class WatchRequest:
    """The input of the child process."""

    config: WatchConfig
    file: str
    content: bytes
    """The job file as it was when it had settled."""
    ticket: str


Submitter = Callable[[WatchRequest, Callable[[], bool]], FileStatus | None]
"""Submits a file while calling a function that renews the claim. Returns None once that says the claim is lost."""


def attempt(
    config: WatchConfig,
    file: Path,
    content: bytes,
    seen: tuple[FileStatus | None, SeenClaim],
    begun: FileStatus,
    submit: Submitter,
) -> FileStatus | None:
    """Submit a job file, unless its status or claim is no longer as `seen`. `begun` names this node and the file's version.

    Returns the status that was written, or None if another node deals with the file. Raises OSError.
    """
    before, seen_claim = seen
    claim = take_claim(file, seen_claim, begun.node_id)
    if claim is None:
        return None
    try:
        if read_status(file) != before:
            return None
        # The ticket is on the share before any job exists, so a node that takes over finds the jobs that were submitted.
        ticket = before.ticket if before and before.ticket else secrets.token_hex(12)
        attempts = before.attempts if before and before.sha256 == begun.sha256 else 0
        begun = replace(begun, ticket=ticket, attempts=attempts + 1)
        write_status(file, begun)
        outcome = submit(WatchRequest(config, str(file), content, ticket), claim.renew)
        if outcome is None or not claim.renew():
            return None
        errors, notes = outcome.errors[:_MAX_MESSAGES], outcome.notes[:_MAX_MESSAGES]
        status = replace(begun, state=outcome.state, errors=errors, notes=notes, jobs=outcome.jobs)
        write_status(file, status)
        return status
    finally:
        claim.release()


def submit_in_child(request: WatchRequest, renew: Callable[[], bool]) -> FileStatus | None:
    """See `Submitter`."""
    minutes = request.config.timeout_minutes
    deadline = time.monotonic() + 60 * minutes
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as log:
        command = (sys.executable, "-P", "-m", "mesh.cli.watching.submission")
        process = processes.start(command, stdin=subprocess.PIPE, stdout=output, stderr=log, detached=True)
        assert process.stdin is not None
        try:
            process.stdin.write(json.dumps(to_json(request)).encode() + b"\n")
            process.stdin.flush()
            while process.poll() is None:
                if not renew():
                    return None
                if time.monotonic() > deadline:
                    reason = f"It could not be submitted within {minutes:g} minutes (timeout_minutes under [[watch]])."
                    return FileStatus(WatchState.REFUSED, (reason,))
                with suppress(subprocess.TimeoutExpired):
                    process.wait(_RENEW_SECONDS)
        finally:
            with suppress(ProcessLookupError):
                processes.kill_group(process.pid)
            process.stdin.close()
        log.seek(0)
        lines = log.read().decode("utf-8", "replace").splitlines()
        if process.returncode < 0:  # killed, for example for lack of memory
            return FileStatus(
                WatchState.WAITING, (f"The submission was killed by signal {-process.returncode}.",)
            )
        if process.returncode:
            return FileStatus(WatchState.REFUSED, (f"The submission has crashed: {''.join(lines[-1:])}",))
        output.seek(0)
        notes = tuple(line.removeprefix(_NOTE) for line in lines if line.startswith(_NOTE))
        return replace(from_json(FileStatus, json.loads(output.read())), notes=notes)
