"""The control API's endpoints: one table that the server routes by and the OpenAPI document is drawn from."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from mesh.control import handlers
from mesh.control.bodies import (
    LONG_WAIT,
    MAX_WAIT,
    AttemptList,
    CheckRequest,
    FileMarks,
    FramePage,
    InviteCode,
    InviteList,
    InviteRequest,
    JobAction,
    JobDetail,
    JobList,
    JobPlan,
    KnownBlobs,
    MeshLog,
    Named,
    NodeList,
    Nothing,
    PendingRequest,
    ProgramInfo,
    Removal,
    Removed,
    ResultPage,
    RotatedKey,
    StoredBlob,
    SubmitReceipt,
    SubmitRequest,
    Withdrawal,
    Withdrawn,
)
from mesh.control.handlers import Call
from mesh.control.legacy.requests import SettingsPendingRequest, SettingsSubmitRequest
from mesh.control.terms import JobChange
from mesh.model.site_status import SitesCheck, SitesStatus
from mesh.model.status import EventStatus, JobState, JobStatus, MeshStatus, NodeStatus

Handler = Callable[[Call], Awaitable[object]]
BYTES = AsyncIterator[bytes]
"""As a route's body or answer: application/octet-stream, not JSON."""


@dataclass(frozen=True, slots=True)
class Query:
    """One query parameter, between `low` and `high` where it is a number. Where `kind` is an enum, it is any number of its
    values, with commas between them."""

    name: str
    kind: type
    default: Any
    about: str
    low: float = 0
    high: float = float(2**53)


@dataclass(frozen=True, slots=True)
class Route:
    operation: str
    """The OpenAPI `operationId`. Generated clients name their methods after it, so a released one never changes."""
    method: str
    path: str
    about: str
    handler: Handler
    answer: Any
    query: tuple[Query, ...] = ()
    body: Any = None
    legacy_body: Any = None
    """The body's form in release b57ee70, which has `settings` in place of `options`."""


_JOB = "a job's id, the beginning of one, or its name"

ROUTES: tuple[Route, ...] = (
    Route(
        "program",
        "GET",
        "/v1/program",
        "The version and process of this node.",
        handlers.program,
        ProgramInfo,
    ),
    Route(
        "status",
        "GET",
        "/v1/status",
        "Everything at one moment; with `wait`, as soon as the revision differs from `after`.",
        handlers.status,
        MeshStatus,
        query=(
            Query("after", int, 0, "the revision already seen"),
            Query("wait", float, 0.0, "seconds to wait for a change at most", high=MAX_WAIT),
        ),
    ),
    Route("nodes", "GET", "/v1/nodes", "Every node known.", handlers.nodes, NodeList),
    Route(
        "node",
        "GET",
        "/v1/nodes/{id}",
        "One node, by name, short id or the beginning of its id.",
        handlers.node,
        NodeStatus,
    ),
    Route(
        "sites",
        "GET",
        "/v1/sites",
        "The sites, who speaks for each, and how others reach it.",
        handlers.sites,
        SitesStatus,
    ),
    Route(
        "check_sites",
        "POST",
        "/v1/sites/check",
        "Try whether this node and those of other sites reach each other.",
        handlers.check_sites,
        SitesCheck,
    ),
    Route(
        "jobs",
        "GET",
        "/v1/jobs",
        "The jobs known, newest first: those that all of the parameters leave.",
        handlers.jobs,
        JobList,
        query=(
            Query("state", JobState, (), "the states of those that are wanted; any where it is missing"),
            Query("user", str, "", "who submitted them: `ada` from anywhere, or `ada@studio`"),
            Query("last", int, 0, "the newest so many; 0 for all"),
        ),
    ),
    Route(
        "check",
        "POST",
        "/v1/checks",
        "Say what is wrong with a job before its files are stored; done where nothing is.",
        handlers.check,
        Nothing,
        body=CheckRequest,
    ),
    Route(
        "submit",
        "POST",
        "/v1/jobs",
        "Submit a job whose files were stored before.",
        handlers.submit,
        SubmitReceipt,
        body=SubmitRequest,
        legacy_body=SettingsSubmitRequest,
    ),
    Route(
        "submit_pending",
        "POST",
        "/v1/pending-jobs",
        "Submit a job as soon as all files of its scene are there, read by the node from where they are said to be.",
        handlers.submit_pending,
        SubmitReceipt,
        body=PendingRequest,
        legacy_body=SettingsPendingRequest,
    ),
    Route("job", "GET", "/v1/jobs/{id}", "One job; `id` is " + _JOB + ".", handlers.job, JobDetail),
    Route(
        "frames",
        "GET",
        "/v1/jobs/{id}/frames",
        "A job frame by frame, a thousand at a time.",
        handlers.frames,
        FramePage,
        query=(Query("after", int, 0, "how many frames were seen already"),),
    ),
    Route(
        "frame_file",
        "GET",
        "/v1/jobs/{id}/frames/{frame}/file",
        "A file of a frame as its renderer wrote it, fetched from other nodes where this one lacks it.",
        handlers.frame_file,
        BYTES,
        query=(
            Query("name", str, "", "which, as the job's `files` name them; the first where it is missing"),
            Query("wait", float, LONG_WAIT, "seconds to wait for it at most", high=LONG_WAIT),
        ),
    ),
    Route(
        "plan",
        "GET",
        "/v1/jobs/{id}/plan",
        "What a job renders and how; its scene's files are blobs of the job.",
        handlers.plan,
        JobPlan,
    ),
    Route(
        "results",
        "GET",
        "/v1/jobs/{id}/results",
        "What was rendered, in the order this node learned of it.",
        handlers.results,
        ResultPage,
        query=(Query("after", int, 0, "the cursor of the page before"),),
    ),
    Route(
        "attempts",
        "GET",
        "/v1/jobs/{id}/attempts",
        "All tries at one frame, failed ones first; without `frame`, every failed try of the job. And those under way.",
        handlers.attempts,
        AttemptList,
        query=(Query("frame", int, -1, "the frame's number", low=-1),),
    ),
    Route(
        "change",
        "POST",
        "/v1/jobs/{id}/change",
        "Change a job's priority, category, tags, nodes or frames while it runs.",
        handlers.change,
        JobStatus,
        body=JobChange,
    ),
    Route(
        "act",
        "POST",
        "/v1/jobs/{id}/{action}",
        "Cancel, pause, resume or retry a job.",
        handlers.act,
        JobStatus,
    ),
    Route(
        "put_blob",
        "POST",
        "/v1/blobs",
        "Store bytes; answers with the name to submit them under.",
        handlers.put_blob,
        StoredBlob,
        query=(
            Query("name", str, "", "the file's name, a hint at its format"),
            Query("mark", str, "", "by which it is to be known again: another one whenever it has changed"),
        ),
        body=BYTES,
    ),
    Route(
        "known_blobs",
        "POST",
        "/v1/blobs/known",
        "Which files need not be stored again, by the marks that they were stored with.",
        handlers.known_blobs,
        KnownBlobs,
        body=FileMarks,
    ),
    Route(
        "get_blob",
        "GET",
        "/v1/blobs/{digest}",
        "A blob's bytes, fetched from other nodes where this one lacks them.",
        handlers.get_blob,
        BYTES,
        query=(
            Query("job", str, "", _JOB + " that the blob belongs to"),
            Query("wait", float, LONG_WAIT, "seconds to wait for it at most", high=LONG_WAIT),
        ),
    ),
    Route(
        "pixels",
        "GET",
        "/v1/blobs/{digest}/pixels",
        "Pixels of a result, one bucket after the other: left, top, width and height (uint32), then the planes of each pixel "
        "(float32), row by row from the top; all little-endian.",
        handlers.pixels,
        BYTES,
        query=(
            Query("job", str, "", _JOB + " that the result belongs to"),
            Query("planes", str, "R,G,B,A", "which, with commas between"),
            Query("wait", float, LONG_WAIT, "seconds to wait for it at most", high=LONG_WAIT),
        ),
    ),
    Route(
        "invite",
        "POST",
        "/v1/invites",
        "Make a code that lets other machines join.",
        handlers.invite,
        InviteCode,
        body=InviteRequest,
    ),
    Route(
        "invites",
        "GET",
        "/v1/invites",
        "The invites that still let somebody in.",
        handlers.invites,
        InviteList,
    ),
    Route(
        "withdraw",
        "POST",
        "/v1/invites/withdraw",
        "Take back invites.",
        handlers.withdraw,
        Withdrawn,
        body=Withdrawal,
    ),
    Route(
        "remove",
        "POST",
        "/v1/nodes/{id}/remove",
        "Put a node out of the mesh for good.",
        handlers.remove,
        Removed,
        body=Removal,
    ),
    Route(
        "grant", "POST", "/v1/nodes/{id}/grant", "Make a node's machine an admin's.", handlers.grant, Named
    ),
    Route(
        "revoke",
        "POST",
        "/v1/nodes/{id}/revoke",
        "Take an admin's right from a node.",
        handlers.revoke,
        Named,
    ),
    Route(
        "log", "GET", "/v1/log", "Who did what to the mesh and to jobs, oldest first.", handlers.log, MeshLog
    ),
    Route(
        "rotate_key",
        "POST",
        "/v1/rotate-key",
        "Replace the key that seals gossip, without a pause.",
        handlers.rotate_key,
        RotatedKey,
    ),
    Route(
        "leave",
        "POST",
        "/v1/leave",
        "Hand back work, tell the others, and stop this node.",
        handlers.leave,
        Nothing,
    ),
)

EVENTS_PATH = "/v1/events"
EVENTS_ABOUT = "A WebSocket that sends every event after number `after` as one JSON object each."
EVENTS_ANSWER = EventStatus
DOCUMENT_PATH = "/v1/openapi.json"

PATH_PATTERNS = {
    "digest": "[0-9a-f]{64}",
    "frame": "[0-9]{1,9}",
    "action": "|".join(action.value for action in JobAction),
}
"""What a path parameter may be; anything without slashes where none is given."""
