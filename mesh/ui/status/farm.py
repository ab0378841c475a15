"""The farm as the node last reported it. A message of the feed costs work only for the records that it changes."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from operator import attrgetter
from string import digits
from typing import Generic, TypeVar

from mesh.api.bodies.machines import MachineEntry
from mesh.api.convert import Json, from_json, patched, to_json
from mesh.api.older_nodes import job_with_problems, with_problems
from mesh.lazy.dataclasses import dataclass
from mesh.model.live_status import LiveStatus
from mesh.model.problems.problem import Problem
from mesh.model.status import ActivityStatus, EventStatus, JobStatus, MeshStatus, NodeState, NodeStatus
from mesh.ui.job_rows import as_shown, has_row
from mesh.ui.status.notes import (
    Explanation,
    Urgency,
    explain_job,
    explain_machine,
    job_urgency,
    machine_urgency,
)

Record = TypeVar("Record")

_MAX_EVENTS = 200


@dataclass(frozen=True)
class FarmRow(Generic[Record]):
    """A record, and all that the lists need to sort and filter it."""

    id: str
    record: Record
    urgency: Urgency
    explanations: tuple[Explanation, ...]
    order: tuple[object, ...]
    keywords: str
    received: float
    is_listed: bool = True
    shot: str = ""
    """For a movie, the job below which it is listed."""


JobRow = FarmRow[JobStatus]
NodeRow = FarmRow[NodeStatus]


@dataclass(frozen=True)
class FarmSnapshot:
    status: MeshStatus
    """Its jobs are left out."""
    machine_list: Sequence[NodeRow]
    job_list: Sequence[JobRow]
    nodes: Mapping[str, NodeRow]
    jobs: Mapping[str, JobRow]
    """These include the jobs that lists leave out."""
    entries: Mapping[str, MachineEntry]
    is_complete: bool
    """False while jobs of the first state are still to come."""
    received: float
    """The Unix time of the last message."""

    def job(self, job: str) -> JobStatus | None:
        return self.jobs[job].record if job in self.jobs else None

    def node(self, node: str) -> NodeStatus | None:
        """The feed does not report that a silent node's last sign of life gets older, so that time is added here."""
        row = self.nodes.get(node)
        if row is None:
            return None
        if row.record.state is NodeState.ALIVE:
            return row.record
        return replace(row.record, seen_seconds=row.record.seen_seconds + self.received - row.received)

    def activities(self, job: str) -> list[tuple[NodeStatus, ActivityStatus]]:
        """Return who renders what of a job, by frame."""
        return self._activities.get(job, [])

    @cached_property
    def _activities(self) -> dict[str, list[tuple[NodeStatus, ActivityStatus]]]:
        found = [(node, work) for node in self.status.nodes for work in node.activities]
        by_job: dict[str, list[tuple[NodeStatus, ActivityStatus]]] = {}
        for node, work in sorted(found, key=lambda pair: (pair[1].frame, pair[1].buckets)):
            by_job.setdefault(work.job, []).append((node, work))
        return by_job


def matches(keywords: str, wanted: str) -> bool:
    """Whether each word of a filter occurs in `keywords`, in any case."""
    folded = keywords.casefold()
    return all(word in folded for word in wanted.casefold().split())


def filtered(rows: Sequence[FarmRow[Record]], wanted: str) -> Sequence[FarmRow[Record]]:
    """As `matches`, for rows. Their keywords are folded already, which keeps typing quick with thousands of jobs."""
    for word in wanted.casefold().split():
        rows = [row for row in rows if word in row.keywords]
    return rows


class _Records(Generic[Record]):
    """Applies the feed's patches to one kind of record."""

    def __init__(self, kind: type[Record], table: str, key: str) -> None:
        self._kind, self._table, self._key = kind, table, key
        self.by_id: dict[str, Record] = {}

    def apply(self, message: Json) -> dict[str, Record | None]:
        """Return the records that have changed, and None for each that is gone."""
        changes: dict[str, Record | None] = {}
        for patch in message[self._table]:
            key = patch[self._key]
            known = self.by_id.get(key)
            record = from_json(self._kind, patch) if known is None else patched(known, patch)
            changes[key] = self.by_id[key] = record
        for key in message["removed"][self._table]:
            changes[key] = None
            self.by_id.pop(key, None)
        return changes


class _SortedRows(Generic[Record]):
    """The rows of one list. They are sorted again only if a change can move one."""

    def __init__(self, make_row: Callable[[Record, float], FarmRow[Record]]) -> None:
        self._make_row = make_row
        self.by_id: dict[str, FarmRow[Record]] = {}
        self.listed: list[FarmRow[Record]] = []

    def update(self, changes: Mapping[str, Record | None], now: float) -> None:
        """Both attributes are replaced, not changed, because earlier snapshots have them."""
        rows, has_moved = dict(self.by_id), False
        for key, record in changes.items():
            before = rows.pop(key, None)
            if record is not None:
                rows[key] = self._make_row(record, now)
            has_moved |= _placement(before) != _placement(rows.get(key))
        self.by_id = rows
        self.listed = _in_order(rows.values()) if has_moved else [rows[row.id] for row in self.listed]


def _placement(row: FarmRow[Record] | None) -> object:
    return row and (row.order, row.is_listed, row.shot)


def _in_order(rows: Iterable[FarmRow[Record]]) -> list[FarmRow[Record]]:
    """A shot and its movies stay together, at the place of the most urgent of them."""
    groups: dict[str, list[FarmRow[Record]]] = {}
    for row in sorted((row for row in rows if row.is_listed), key=attrgetter("order")):
        if row.shot:
            groups.setdefault(row.shot, []).append(row)
        else:
            groups.setdefault(row.id, []).insert(0, row)
    return [row for group in groups.values() for row in group]


class FarmMirror:
    """Follows one connection to the feed."""

    def __init__(self) -> None:
        self._jobs, self._job_rows = _Records(JobStatus, "jobs", "job"), _SortedRows(_job_row)
        self._nodes = _Records(NodeStatus, "nodes", "node")
        self._node_rows: _SortedRows[NodeStatus] = _SortedRows(self._node_row)
        self._entries = _Records(MachineEntry, "machines", "node")
        self._events: deque[EventStatus] = deque(maxlen=_MAX_EVENTS)
        self._problems: tuple[Problem, ...] = ()

    def apply(self, message: Json, now: float) -> FarmSnapshot:
        """`message` is a `FeedMessage` as JSON, and `now` is a Unix time."""
        summary = message["farm"]
        jobs, nodes = self._jobs.apply(message), self._nodes.apply(message)
        if "problems" in summary:
            problems = tuple(from_json(Problem, problem) for problem in summary["problems"])
        else:  # a node of 0.5.0
            jobs = {key: job and job_with_problems(job) for key, job in jobs.items()}
            problems = with_problems(_summary_status(summary, self._nodes.by_id.values())).problems
        for problem in set(problems) ^ set(self._problems):
            if node := self._nodes.by_id.get(problem.subject.id):
                nodes[node.node] = node
        self._problems = problems
        self._job_rows.update(jobs, now)
        self._node_rows.update(nodes, now)
        self._entries.apply(message)
        self._events.extend(from_json(EventStatus, event) for event in message["events"])
        status = _summary_status(summary, (row.record for row in self._node_rows.listed))
        status = replace(status, events=tuple(self._events), problems=problems)
        return FarmSnapshot(
            status=status,
            machine_list=self._node_rows.listed,
            job_list=self._job_rows.listed,
            nodes=self._node_rows.by_id,
            jobs=self._job_rows.by_id,
            entries=dict(self._entries.by_id),
            is_complete=message["complete"],
            received=now,
        )

    def _node_row(self, node: NodeStatus, now: float) -> NodeRow:
        """The feed does not update `seen_seconds`, so a row that is made again for a new problem keeps its age."""
        before = self._node_rows.by_id.get(node.node)
        return _node_row(node, before.received if before and before.record is node else now, self._problems)


def _summary_status(summary: Json, nodes: Iterable[NodeStatus]) -> MeshStatus:
    return MeshStatus(
        mesh="",
        name=summary["name"],
        me="",
        revision=0,
        nodes=tuple(nodes),
        jobs=(),
        events=(),
        cache_bytes=summary.get("cache_bytes", 0),
        cache_limit_bytes=summary.get("cache_limit_bytes", 0),
        frames_a_minute=summary["frames_a_minute"],
        alone=summary["alone"],
        live=tuple(from_json(LiveStatus, session) for session in summary.get("live", ())),
    )


def snapshot_of(status: MeshStatus, now: float) -> FarmSnapshot:
    """Make a snapshot from a whole status, for a node that has no feed."""
    fields = to_json(status)
    removed = dict.fromkeys(("jobs", "nodes", "machines"), ())
    return FarmMirror().apply(
        {**fields, "farm": fields, "machines": (), "removed": removed, "complete": True}, now
    )


def _labels(explanations: Iterable[Explanation]) -> list[str]:
    """A filter finds them without their counts, which would match the numbers in names."""
    return [explanation.label.lstrip(digits) for explanation in explanations]


def _job_row(status: JobStatus, now: float) -> JobRow:
    job = as_shown(status)
    explanations = explain_job(job, now)
    urgency = job_urgency(job, explanations)
    keywords = (job.name, job.short, job.state, job.verdict.word, job.submitter, job.category, job.file)
    return FarmRow(
        id=job.job,
        record=job,
        urgency=urgency,
        explanations=explanations,
        order=(int(urgency), job.queue.place if job.queue else 0, -job.submitted_ms),
        keywords=" ".join(
            (*keywords, "failed" if job.frames_failed else "", *_labels(explanations))
        ).casefold(),
        received=now,
        is_listed=has_row(job),
        shot=job.movie.shot if job.movie else "",
    )


def _node_row(node: NodeStatus, now: float, problems: Sequence[Problem]) -> NodeRow:
    explanations = explain_machine(node, problems)
    urgency = machine_urgency(node, explanations)
    keywords = (
        *(node.name, node.short, node.state, node.site, node.system, node.hold, *node.tags, *node.cards),
        *(work.job_name for work in node.activities),
        "offline" if node.offline else "",
        *_labels(explanations),
    )
    padded_name = re.sub(r"\d+", lambda number: number[0].zfill(9), node.name)  # render-9 before render-10
    return FarmRow(
        id=node.node,
        record=node,
        urgency=urgency,
        explanations=explanations,
        order=(int(urgency), not node.is_me, node.offline, node.site, padded_name, node.node),
        keywords=" ".join(keywords).casefold(),
        received=now,
    )
