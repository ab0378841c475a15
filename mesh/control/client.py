"""The commands' way to the node of this machine: a small synchronous client of the control API.

Stands on http.client alone, so that a command starts fast. One request at a time; no retries but for a
connection that the server had closed while it was idle.
"""

from __future__ import annotations

import http.client
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import quote, urlencode

from mesh.config.paths import Paths
from mesh.control import errors
from mesh.control.bodies import (
    LONG_WAIT,
    MAX_WAIT,
    AttemptList,
    CheckRequest,
    ErrorAnswer,
    FileMarks,
    FramePage,
    InviteCode,
    InviteEntry,
    InviteList,
    InviteRequest,
    JobAction,
    JobDetail,
    JobList,
    JobPlan,
    KnownBlobs,
    LogEntry,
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
from mesh.control.choosing import EVERY_JOB, JobChoice
from mesh.control.convert import Json, from_json, to_json
from mesh.control.sockets import connected, has_ended
from mesh.control.terms import JobChange
from mesh.errors import SeveralErrors
from mesh.identity.roles import Role
from mesh.model.ids import Digest
from mesh.model.site_status import SitesCheck, SitesStatus
from mesh.model.status import FrameStatus, JobStatus, MeshStatus, NodeStatus
from mesh.model.words import harmless
from mesh.node.errors import UnknownJob, UnknownNode

CHUNK = 256 * 1024
"""Bytes read or sent at a time."""
_CONTROLS = re.compile(r"\\u00[0189]|\\u007f|\\[bfr]|[\x7f-\x9f]")
"""JSON text that may hold control characters."""

_TIMEOUT = 30.0
"""Seconds without any byte from a node of this very machine, beyond what it was asked to wait."""
T = TypeVar("T")


class NodeConnection(http.client.HTTPConnection):
    """HTTP over the Unix socket in `folder`."""

    def __init__(self, folder: Path) -> None:
        super().__init__("mesh", timeout=_TIMEOUT, blocksize=CHUNK)
        self._folder = folder

    def connect(self) -> None:
        try:
            self.sock = connected(self._folder, _TIMEOUT)
        except FileNotFoundError as error:  # it went with its node
            raise ConnectionRefusedError from error


class Client:
    """Mirrors `MeshService` for the user who runs the node. Raises the node's own MeshErrors."""

    def __init__(self, paths: Paths) -> None:
        self._connection = NodeConnection(paths.control)
        self._paths = paths

    @classmethod
    def connect(cls, paths: Paths) -> Client:
        """Raises NoNode where none answers, SomebodyElses where it is not this user's."""
        client = cls(paths)
        try:
            client._connection.connect()
        except PermissionError as error:
            raise errors.SomebodyElses(folder=paths.control) from error
        except OSError as error:
            raise errors.NoNode() from error
        return client

    def close(self) -> None:
        self._connection.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def program(self) -> ProgramInfo:
        return self._get(ProgramInfo, "/v1/program")

    def status(self) -> MeshStatus:
        return self._get(MeshStatus, "/v1/status")

    def wait_status(self, revision: int, seconds: float) -> MeshStatus:
        """The status as soon as its revision differs from `revision`, or after `seconds`."""
        return self._get(MeshStatus, "/v1/status", after=revision, wait=min(seconds, MAX_WAIT))

    def nodes(self) -> tuple[NodeStatus, ...]:
        return self._get(NodeList, "/v1/nodes").nodes

    def sites(self) -> SitesStatus:
        return self._get(SitesStatus, "/v1/sites")

    def check_sites(self) -> SitesCheck:
        return self._post(SitesCheck, "/v1/sites/check")

    def node(self, text: str) -> NodeStatus:
        return self._get(NodeStatus, _node(text))

    def jobs(self, choice: JobChoice = EVERY_JOB) -> tuple[JobStatus, ...]:
        """Those that are meant, newest first."""
        query: dict[str, str | float] = {}
        if choice.states:
            query["state"] = ",".join(choice.states)
        if choice.user:
            query["user"] = choice.user
        if choice.last:
            query["last"] = choice.last
        return self._get(JobList, "/v1/jobs", **query).jobs

    def job(self, text: str) -> JobDetail:
        return self._get(JobDetail, _job(text))

    def frames(self, text: str) -> Iterator[FrameStatus]:
        """How all frames of a job stand, ascending."""
        seen = 0
        while (page := self._get(FramePage, f"{_job(text)}/frames", after=seen)).seen > seen:
            yield from page.frames
            seen = page.seen

    def plan(self, text: str) -> JobPlan:
        """What a job renders; waits until its scene is on the node."""
        target = f"{_job(text)}/plan"
        return self._read(JobPlan, self._request("GET", target, timeout=LONG_WAIT))

    def results(self, job: str, after: int) -> ResultPage:
        return self._get(ResultPage, f"{_job(job)}/results", after=after)

    def attempts(self, job: str, frame: int | None = None) -> AttemptList:
        """All tries at one frame, failed ones first, or every failed try of the job; and those under way."""
        query = {} if frame is None else {"frame": frame}
        return self._get(AttemptList, f"{_job(job)}/attempts", **query)

    def check(self, request: CheckRequest) -> None:
        """Raises all that would keep such a job from being submitted, beside its files."""
        self._post(Nothing, "/v1/checks", request)

    def submit(self, request: SubmitRequest) -> SubmitReceipt:
        return self._post(SubmitReceipt, "/v1/jobs", request)

    def submit_pending(self, request: PendingRequest) -> SubmitReceipt:
        return self._post(SubmitReceipt, "/v1/pending-jobs", request)

    def act(self, job: str, action: JobAction) -> JobStatus:
        return self._post(JobStatus, f"{_job(job)}/{action.value}")

    def change(self, job: str, change: JobChange) -> JobStatus:
        return self._post(JobStatus, f"{_job(job)}/change", change)

    def invite(self, uses: int, hours: float, role: Role = Role.ARTIST) -> str:
        return self._post(InviteCode, "/v1/invites", InviteRequest(role, uses, hours)).code

    def invites(self) -> tuple[InviteEntry, ...]:
        return self._get(InviteList, "/v1/invites").invites

    def withdraw(self, invite: str) -> int:
        """How many invites are taken back: the one that `invite` begins, or all where it is empty."""
        return self._post(Withdrawn, "/v1/invites/withdraw", Withdrawal(invite)).invites

    def remove(self, node: str, *, with_root_key: bool = False) -> Removed:
        return self._post(Removed, f"{_node(node)}/remove", Removal(with_root_key))

    def grant(self, node: str) -> str:
        return self._post(Named, f"{_node(node)}/grant").name

    def revoke(self, node: str) -> str:
        return self._post(Named, f"{_node(node)}/revoke").name

    def log(self) -> tuple[LogEntry, ...]:
        return self._get(MeshLog, "/v1/log").entries

    def rotate_key(self) -> RotatedKey:
        return self._post(RotatedKey, "/v1/rotate-key")

    def leave(self) -> None:
        """Returns once the node has told the others, or is gone."""
        try:
            self._request("POST", "/v1/leave", b"").read()
        except errors.NodeGone:
            return

    def known_blobs(self, marks: tuple[str, ...]) -> tuple[StoredBlob | None, ...]:
        """What is stored already of files with these marks."""
        return self._post(KnownBlobs, "/v1/blobs/known", FileMarks(marks)).blobs

    def put_blob(self, file: Path, name: str, mark: str = "") -> StoredBlob:
        """Store the bytes of `file`, to be known again by `mark`. Raises UnreadableSceneFile, and what the node raises, such as DiskFull."""
        try:
            with file.open("rb") as stream:
                size = file.stat().st_size
                target = f"/v1/blobs?{urlencode({'name': name, 'mark': mark})}"
                response = self._request("POST", target, stream, {"Content-Length": str(size)}, LONG_WAIT)
                return self._read(StoredBlob, response)
        except OSError as error:
            raise errors.UnreadableSceneFile(file=file, reason=error.strerror or error) from error

    def get_blob(self, blob: Digest, job: str, seconds: float = LONG_WAIT) -> Iterator[bytes]:
        """The bytes of a payload, which may take so many `seconds` to come to this machine's node. Raises DownloadBroken
        where they end too early."""
        target = f"/v1/blobs/{blob.hex()}?{urlencode({'job': job, 'wait': seconds})}"
        response = self._request("GET", target, timeout=_TIMEOUT + seconds)
        try:
            while chunk := response.read(CHUNK):
                yield chunk
        except (OSError, http.client.HTTPException) as error:
            self._connection.close()
            raise errors.DownloadBroken(blob=blob.hex()[:8], reason=_why(error)) from error

    def openapi(self) -> Json:
        return json.loads(self._request("GET", "/v1/openapi.json").read())

    def _get(self, kind: type[T], path: str, **query: str | float) -> T:
        """`wait` among the query's parameters is how many seconds the node may take beyond what any answer may."""
        target = f"{path}?{urlencode(query)}" if query else path
        timeout = _TIMEOUT + float(query.get("wait", 0))
        return self._read(kind, self._request("GET", target, timeout=timeout))

    def _post(self, kind: type[T], path: str, body: object = None) -> T:
        data = b"" if body is None else json.dumps(to_json(body)).encode()
        return self._read(kind, self._request("POST", path, data, timeout=LONG_WAIT))

    def _read(self, kind: type[T], response: http.client.HTTPResponse) -> T:
        try:
            return from_json(kind, _shown(response.read().decode()))
        except (OSError, http.client.HTTPException, ValueError) as error:
            self._connection.close()
            raise self._gone(error) from error

    def _gone(self, error: Exception) -> errors.NodeGone:
        if has_ended(self._paths.control):
            return errors.NodeEnded()
        return errors.NodeGone(reason=_why(error), logs=self._paths.logs)

    def _request(
        self,
        method: str,
        target: str,
        body: Any = None,
        headers: dict[str, str] | None = None,
        timeout: float = _TIMEOUT,
    ) -> http.client.HTTPResponse:
        """The response to one request, once it is known not to be a refusal."""
        response = self._exchange(method, target, body, headers or {}, timeout)
        if response.status == 200:
            return response
        answer = self._read(ErrorAnswer, response)
        refusals = [errors.from_node(one.error, one.kind, one.exit_code) for one in answer.each or (answer,)]
        raise refusals[0] if len(refusals) == 1 else SeveralErrors(refusals)

    def _exchange(
        self, method: str, target: str, body: Any, headers: dict[str, str], timeout: float
    ) -> http.client.HTTPResponse:
        if method == "POST":
            self._connection.close()  # a stale connection would leave open whether it was carried out
        for fresh in (self._connection.sock is None, True):
            self._connection.timeout = timeout
            if self._connection.sock is not None:
                self._connection.sock.settimeout(timeout)
            try:
                self._connection.request(method, target, body, headers)
                return self._connection.getresponse()
            except (http.client.HTTPException, ConnectionError, TimeoutError) as error:
                self._connection.close()
                stale = isinstance(error, http.client.RemoteDisconnected | ConnectionError) and not fresh
                if not stale:
                    raise self._gone(error) from error
        raise AssertionError("the second round returns or raises")


def _shown(data: str) -> Json:
    """What JSON text says, fit for a terminal."""
    said = json.loads(data)
    return _harmless(said) if _CONTROLS.search(data) else said


def _harmless(said: Json) -> Json:
    match said:
        case str():
            return harmless(said)
        case list():
            return [_harmless(one) for one in said]
        case dict():
            return {name: _harmless(one) for name, one in said.items()}
    return said


def _job(text: str) -> str:
    """Where a job is asked for. Raises UnknownJob for what no job is called, and no path can say."""
    if not text or "/" in text:
        raise UnknownJob(text)
    return f"/v1/jobs/{quote(text, safe='')}"


def _node(text: str) -> str:
    """As `_job`, for a node. Raises UnknownNode."""
    if not text or "/" in text:
        raise UnknownNode(text)
    return f"/v1/nodes/{quote(text, safe='')}"


def _why(error: Exception) -> str:
    if isinstance(error, http.client.IncompleteRead | http.client.RemoteDisconnected):
        return "it closed the connection"
    if isinstance(error, ConnectionRefusedError):
        return "it no longer accepts connections"
    return getattr(error, "strerror", None) or str(error) or type(error).__name__
