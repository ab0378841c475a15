"""The record of one request. Only `lifecycle.advance` changes it."""

from __future__ import annotations

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.edits import NO_EDITS, RequestEdits
from mesh.api.bodies.plans import ShotPlan
from mesh.api.terms import JobTerms
from mesh.errors import MarkedText, MessagePart
from mesh.lazy.dataclasses import dataclass
from mesh.model.blockers import Blocker
from mesh.model.ids import JobId
from mesh.model.requests import RequestKind, RequestState


@dataclass(frozen=True, slots=True)
class Request:
    job: JobId
    """Its provisional ID. A job's own ID is derived from its scene, so it is not known yet."""
    kind: RequestKind
    submitted_ms: int
    body: PendingRequest
    """What the user has submitted."""
    edits: RequestEdits = NO_EDITS
    """What the user has changed since."""
    state: RequestState = RequestState.BLOCKED
    blocker: Blocker | None = None
    attempt: str = ""
    """The token of the running attempt. The jobs and the result of any other attempt are refused."""
    created: tuple[JobId, ...] = ()
    """The render jobs that its attempts have created. Each is recorded before it exists."""
    outcome: ShotPlan | None = None
    """What it has done so far, or why it has failed."""
    notes: tuple[str, ...] = ()
    started: JobId | None = None
    """The job that the provisional ID now leads to."""
    awaited: tuple[str, ...] = ()
    """The jobs that write its files. A request that waits for this one waits for them too."""
    satisfied: tuple[JobId, ...] = ()
    """Those of `after` that have written their files. They may be deleted or expire without harm."""
    ended_ms: int = 0
    turn: int = 0
    """The waiting updates of one shot are carried out in this order."""
    as_of_ns: int = 0
    """When the user asked for it, if `submitted_ms` does not say that. The files of a press must not have changed since."""
    blender: str = ""
    """The Blender in which the button was pressed."""
    job_file: str = ""
    """The path of a watched job file."""
    key: str = ""
    """Identifies the shot within that file."""
    parts: tuple[tuple[MessagePart, ...], ...] = ()
    """The pieces of each text in `notes` and `outcome` that has marks, because JSON stores those texts as plain strings."""

    OMITTED_IF_EMPTY = ("parts",)

    def parts_of(self, text: str) -> tuple[MessagePart, ...]:
        return next((parts for parts in self.parts if MarkedText(parts) == text), ())

    @property
    def name(self) -> str:
        return self.body.name

    @property
    def asked_ns(self) -> int:
        """When the user asked for it. Of two requests for one shot, the later one wins."""
        return self.as_of_ns or self.submitted_ms * 1_000_000

    @property
    def terms(self) -> JobTerms:
        return self.edits.applied_to(self.body.terms)

    @property
    def after(self) -> tuple[JobId, ...]:
        """The jobs and requests that must have written their files first."""
        texts = dict.fromkeys((*self.body.terms.after, *(self.edits.change.after or ())))
        return tuple(JobId(bytes.fromhex(text)) for text in texts)

    @property
    def owned(self) -> tuple[JobId, ...]:
        """The jobs that are cancelled with it.

        A job that an update has reported in its outcome is on its own, because another update may continue it. An attempt that was
        interrupted has reported none of its jobs.
        """
        if self.kind is not RequestKind.UPDATE or self.state is RequestState.SUBMITTING:
            return self.created
        reported = self.outcome.jobs if self.outcome else ()
        return tuple(job for job in self.created if job.hex() not in reported)

    @property
    def is_open(self) -> bool:
        return self.state in (RequestState.BLOCKED, RequestState.PLANNING, RequestState.SUBMITTING)

    @property
    def is_fulfilled(self) -> bool:
        """Whether it has submitted its jobs, or needed none. It then has no row in the job list."""
        return self.state in (RequestState.STARTED, RequestState.CURRENT)


def kind_of(body: PendingRequest) -> RequestKind:
    """The kind of a request that was posted to the control API."""
    return RequestKind.UPDATE if body.spec and body.spec.get("update") else RequestKind.JOB


def ticket_of(request: Request) -> str:
    """A press shares its ticket with the updates that it leaves waiting."""
    return str((request.body.spec or {}).get("ticket") or "")
