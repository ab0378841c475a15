"""One attempt to submit a job file. A child process does the work, because a scene may make it hang or crash."""

from __future__ import annotations

import json
import secrets
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from mesh.api.convert import from_json, to_json
from mesh.config.watch import WatchConfig
from mesh.services.watching.claims import SeenClaim, take_claim
from mesh.services.watching.request import WatchRequest
from mesh.services.watching.status import FileStatus, WatchState, read_status, write_status
from mesh.system.child import Child

_RENEW_SECONDS = 1.0
_MAX_MESSAGES = 100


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
    """Submit a job file, unless its status or claim is no longer as `seen`. `begun` names this node and the file's version,
    and has the ticket, the jobs and the attempts so far.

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
        begun = replace(begun, ticket=begun.ticket or secrets.token_hex(12), attempts=begun.attempts + 1)
        write_status(file, begun)
        is_retry = before is not None and (before.sha256, before.modified) == (begun.sha256, begun.modified)
        request = WatchRequest(config, str(file), content, begun.ticket, begun.jobs, is_retry)
        outcome = submit(request, claim.renew)
        if outcome is None or not claim.renew():
            return None
        errors, notes = outcome.errors[:_MAX_MESSAGES], outcome.notes[:_MAX_MESSAGES]
        status = replace(
            begun,
            state=outcome.state,
            errors=errors,
            notes=notes,
            jobs=outcome.jobs if outcome.jobs or outcome.state.is_submitted else begun.jobs,
        )
        write_status(file, status)
        return status
    finally:
        claim.release()


def submit_in_child(request: WatchRequest, renew: Callable[[], bool]) -> FileStatus | None:
    """See `Submitter`."""
    minutes = request.config.timeout_minutes
    deadline = time.monotonic() + 60 * minutes
    command = (sys.executable, "-P", "-m", "mesh.services.watching.submission")
    sent = json.dumps(to_json(request)).encode() + b"\n"
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as log:
        with Child(command, send=sent, keep_input_open=True, stdout=output, stderr=log) as child:
            while (code := child.wait(_RENEW_SECONDS)) is None:
                if not renew():
                    return None
                if time.monotonic() > deadline:
                    reason = f"It could not be submitted within {minutes:g} minutes (timeout_minutes under [[watch]])."
                    return FileStatus(WatchState.REFUSED, (reason,))
        if code < 0:  # killed, for example for lack of memory
            return FileStatus(WatchState.WAITING, (f"The submission was killed by signal {-code}.",))
        last = log if code else output
        last.seek(0)
        line = "".join(last.read().decode("utf-8", "replace").splitlines()[-1:])
        if code:
            return FileStatus(WatchState.REFUSED, (f"The submission has crashed: {line}",))
        return from_json(FileStatus, json.loads(line))
