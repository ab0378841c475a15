"""The state machine of a request. Everything that can happen to one is an event in this file.

blocked -> planning -> submitting -> started | current | failed | cancelled
"""

from __future__ import annotations

from dataclasses import replace

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.edits import RequestEdits
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.errors import marks_of
from mesh.jobs.controls import changed_controls, controls_of
from mesh.lazy.dataclasses import dataclass
from mesh.model.blockers import Blocker
from mesh.model.ids import JobId
from mesh.model.requests import BlockerKind, RequestState
from mesh.services.requests.request import Request

# --- what the user does -----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Amend:
    edits: RequestEdits


@dataclass(frozen=True, slots=True)
class Reorder:
    """`mesh edit --after` names other jobs to wait for."""

    after: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Repeat:
    """The same frames are updated again. The newer request wins, and keeps the ID that others may be waiting for."""

    body: PendingRequest
    turn: int = 0


@dataclass(frozen=True, slots=True)
class Cancel:
    pass


# --- what the node does -----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Block:
    blocker: Blocker


@dataclass(frozen=True, slots=True)
class Satisfy:
    """Some of the jobs and requests that it comes after have written their files."""

    jobs: tuple[JobId, ...]


@dataclass(frozen=True, slots=True)
class Begin:
    attempt: str


@dataclass(frozen=True, slots=True)
class Create:
    """The attempt is about to create a job."""

    job: JobId


@dataclass(frozen=True, slots=True)
class Revise:
    """The attempt has found more to wait for, such as the frames of its own movie. It ends with `Defer`."""

    body: PendingRequest


@dataclass(frozen=True, slots=True)
class Result:
    """What an attempt has done. The fields are those of `Request`."""

    outcome: ShotPlan
    notes: tuple[str, ...] = ()
    awaited: tuple[str, ...] = ()
    started: JobId | None = None


@dataclass(frozen=True, slots=True)
class Defer:
    result: Result


@dataclass(frozen=True, slots=True)
class Start:
    result: Result


@dataclass(frozen=True, slots=True)
class Skip:
    """The attempt has found nothing to render."""

    result: Result


@dataclass(frozen=True, slots=True)
class Fail:
    reason: str


Command = Amend | Reorder | Repeat | Cancel
Event = Command | Block | Satisfy | Begin | Create | Revise | Defer | Start | Skip | Fail

TRANSITIONS: dict[RequestState, dict[type[Event], RequestState]] = {
    RequestState.BLOCKED: {
        Amend: RequestState.BLOCKED,
        Reorder: RequestState.BLOCKED,
        Repeat: RequestState.BLOCKED,
        Cancel: RequestState.CANCELLED,
        Block: RequestState.BLOCKED,
        Satisfy: RequestState.BLOCKED,
        Begin: RequestState.PLANNING,
        Start: RequestState.STARTED,  # a watcher or a later update has done the work
        Skip: RequestState.CURRENT,
        Fail: RequestState.FAILED,
    },
    RequestState.PLANNING: {
        Amend: RequestState.PLANNING,
        Reorder: RequestState.BLOCKED,
        Repeat: RequestState.BLOCKED,
        Cancel: RequestState.CANCELLED,
        Block: RequestState.BLOCKED,
        Create: RequestState.SUBMITTING,
        Revise: RequestState.SUBMITTING,
        Start: RequestState.STARTED,  # with jobs that exist already
        Skip: RequestState.CURRENT,
        Fail: RequestState.FAILED,
    },
    RequestState.SUBMITTING: {
        Amend: RequestState.SUBMITTING,
        Reorder: RequestState.BLOCKED,
        Repeat: RequestState.BLOCKED,
        Cancel: RequestState.CANCELLED,
        Block: RequestState.BLOCKED,
        Create: RequestState.SUBMITTING,
        Revise: RequestState.SUBMITTING,
        Defer: RequestState.BLOCKED,
        Start: RequestState.STARTED,
        Fail: RequestState.FAILED,
    },
    RequestState.STARTED: {},
    RequestState.CURRENT: {},
    RequestState.FAILED: {},
    RequestState.CANCELLED: {},
}

NODE_IS_STARTING = Block(Blocker(BlockerKind.NODE, "it starts when this machine's node is ready"))

_ATTEMPTING = (RequestState.PLANNING, RequestState.SUBMITTING)
_LASTING = (BlockerKind.DISK_SPACE, BlockerKind.ERROR)
"""Only an attempt can show that these have cleared, so they stay on display while it runs."""


class IllegalTransition(AssertionError):
    pass


def advance(request: Request, event: Event, now_ms: int) -> Request:
    """Return the request after an event. Raises IllegalTransition."""
    state = TRANSITIONS[request.state].get(type(event))
    if state is None:
        raise IllegalTransition(f"{type(event).__name__} in the state {request.state}")
    request = replace(_with_event(request, event, now_ms), state=state)
    if state not in _ATTEMPTING:
        request = replace(request, attempt="")
    if not request.is_open:
        request = replace(request, blocker=None, ended_ms=now_ms)
    check(request)
    return request


def check(request: Request) -> None:
    assert bool(request.attempt) == (request.state in _ATTEMPTING)
    assert request.started is None or request.state is RequestState.STARTED
    assert request.is_open or request.blocker is None


def _with_event(request: Request, event: Event, now_ms: int) -> Request:
    match event:
        case Amend(edits):
            return replace(request, edits=request.edits.followed_by(edits))
        case Reorder(after):
            return _reordered(request, after)
        case Repeat(body, turn):
            changed = changed_controls(controls_of(request.body.terms), controls_of(body.terms), now_ms)
            edits = request.edits.without(changed)
            # Its jobs still count, but the new request may have to render the same frames once more.
            outcome = request.outcome and replace(request.outcome, frames="")
            return replace(
                request, body=body, edits=edits, outcome=outcome, submitted_ms=now_ms, as_of_ns=0, turn=turn
            )
        case Cancel():
            return request
        case Block(blocker):
            return replace(request, blocker=blocker)
        case Satisfy(jobs):
            return replace(request, satisfied=(*request.satisfied, *jobs))
        case Begin(attempt):
            is_lasting = request.blocker is not None and request.blocker.kind in _LASTING
            return replace(request, attempt=attempt, blocker=request.blocker if is_lasting else None)
        case Create(job):
            return replace(request, created=tuple(dict.fromkeys((*request.created, job))), blocker=None)
        case Revise(body):
            # Its own jobs must not count as later versions of the shot, but it still yields to a later request.
            return replace(request, body=body, submitted_ms=now_ms, as_of_ns=request.asked_ns, blocker=None)
        case Defer(result) | Skip(result):
            return _with_result(request, result)
        case Start(result):
            return replace(_with_result(request, result), started=result.started)
        case Fail(reason):
            failure = ShotPlan(request.name, UpdateAction.FAILED, reason, stays_stale=True)
            return _with_result(request, Result(failure))


def _reordered(request: Request, after: tuple[str, ...]) -> Request:
    body = replace(request.body, terms=replace(request.body.terms, after=()))
    edits = replace(request.edits, change=replace(request.edits.change, after=after))
    return replace(request, body=body, edits=edits, blocker=None)


def _with_result(request: Request, result: Result) -> Request:
    """An update may take several attempts, and the jobs of all of them count."""
    earlier = request.outcome.jobs if request.outcome else ()
    outcome = replace(result.outcome, jobs=tuple(dict.fromkeys((*earlier, *result.outcome.jobs))))
    awaited = tuple(dict.fromkeys((*request.awaited, *result.awaited)))
    parts = tuple(filter(None, map(marks_of, (outcome.reason, *outcome.left, *result.notes))))
    return replace(request, outcome=outcome, notes=result.notes, awaited=awaited, parts=parts)
