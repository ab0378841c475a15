"""The JSON of a stored request. Records of earlier releases are converted here, so all other code knows one format."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.api.convert import from_json, to_json
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.requests import RequestKind, RequestState
from mesh.services.requests.request import Request, kind_of

_ASKED = "asked_ns"
"""The key of `as_of_ns` in any request but a press. Release 0.4.0 takes every record that has `as_of_ns` for a press."""


def encode(request: Request) -> bytes:
    """The body keeps its released key, so that an earlier release can still read the record."""
    fields = to_json(request)
    fields["request"] = fields.pop("body")
    if request.kind is not RequestKind.PRESS and request.as_of_ns:
        fields[_ASKED] = fields.pop("as_of_ns")
    return json.dumps(fields).encode()


def decode(data: bytes) -> Request:
    """Raises ValueError."""
    fields = json.loads(data)
    if isinstance(fields, dict) and "state" in fields:
        if _ASKED in fields:
            fields["as_of_ns"] = fields[_ASKED]
        return from_json(Request, {**fields, "body": fields.get("request")}, "request")
    return _converted(from_json(_ReleasedRecord, fields, "request"))


@dataclass(frozen=True, slots=True)
class _ReleasedRecord:
    """The format up to 0.4.0, in which the kind and the state follow from which fields are set."""

    job: JobId
    submitted_ms: int
    request: PendingRequest
    started: JobId | None = None
    ended_ms: int = 0
    submitted: JobId | None = None
    outcome: ShotPlan | None = None
    awaited: tuple[str, ...] = ()
    as_of_ns: int = 0
    blender: str = ""
    notes: tuple[str, ...] = ()


def _converted(old: _ReleasedRecord) -> Request:
    awaited = old.awaited
    if old.started and old.outcome is None:
        awaited = (old.started.hex(),)
    return Request(
        job=old.job,
        kind=RequestKind.PRESS if old.as_of_ns else kind_of(old.request),
        submitted_ms=old.submitted_ms,
        body=replace(old.request, name_from_file=not old.as_of_ns and _looks_derived(old.request)),
        state=_state(old),
        created=(old.submitted,) if old.submitted else (),
        outcome=old.outcome,
        notes=old.notes,
        started=old.started,
        awaited=awaited,
        ended_ms=old.ended_ms,
        as_of_ns=old.as_of_ns,
        blender=old.blender,
    )


def _state(old: _ReleasedRecord) -> RequestState:
    if old.started:
        return RequestState.STARTED
    if not old.ended_ms:
        return RequestState.BLOCKED
    if old.outcome is None or old.outcome.deferred:
        return RequestState.CANCELLED
    if old.outcome.action is UpdateAction.FAILED:
        return RequestState.FAILED
    return RequestState.STARTED if old.awaited else RequestState.CURRENT


def _looks_derived(body: PendingRequest) -> bool:
    """0.4.0 did not record who chose a name such as `shot-Wide`. In doubt, it may not take over another scene's shot."""
    stem = Path(body.scene).stem
    return body.name != stem and f"-{stem}-" in f"-{body.name}-"
