"""Finds the node or job that people mean: by its name, its short id, or the beginning of its id."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import PurePosixPath

from mesh.config.names import composed
from mesh.control.pending import PendingJobs
from mesh.migration.format1_job_ids import former_id
from mesh.model.ids import JobId, NodeId, short
from mesh.model.status import ENDED, JobState
from mesh.node.errors import AmbiguousJob, AmbiguousNode, JobWasDeleted, UnknownJob, UnknownNode
from mesh.node.runtime import Node

_FULL_ID = re.compile("[0-9a-f]{64}")
_SHORT_ID = 8
"""Hex digits."""


def find_node(node: Node, text: str) -> NodeId:
    """By name, short id or hex prefix. Raises UnknownNode, AmbiguousNode."""
    members = node.core.membership.members()
    found = [one.node for one in members if one.name == text]
    found = found or [one.node for one in members if _begins(one.node, text)]
    if not found:
        raise UnknownNode(text, (one.name for one in members))
    if len(found) > 1:
        raise AmbiguousNode(text=text, candidates=", ".join(map(short, found)))
    return found[0]


def find_member(node: Node, text: str, removed: Collection[NodeId] = ()) -> NodeId:
    """Like `find_node`, but also finds members that have been off for long, and those in `removed`."""
    text, standing = composed(text), node.roster.standing
    try:
        return find_node(node, text)
    except UnknownNode:
        known = {one.node: one.name for one in node.core.membership.members()}
    admitted = (one for one in standing.admitted if one in removed or one not in standing.removed)
    members = {one: node.directory.node_name(one) for one in admitted}
    found = [one for one in members if text in (members[one], standing.admitted[one].name)]
    found = found or [one for one in members if _begins(one, text)]
    if not found:
        raise UnknownNode(text, (members | known).values())
    if len(found) > 1:
        raise AmbiguousNode(text=text, candidates=", ".join(map(short, found)))
    return found[0]


def find_job(node: Node, pending: PendingJobs, text: str) -> JobId:
    """By short id, hex prefix, exact name, or the id that a migrated job used to have. Raises UnknownJob, AmbiguousJob."""
    if _FULL_ID.fullmatch(text) and node.core.scheduler.views.manifest(job := JobId(bytes.fromhex(text))):
        return _current_id(node, pending.become(job))  # the web page asks this way, many times a second
    jobs, waiting = node.core.scheduler.views.jobs(), pending.ids()
    matches = (pending.become(job) for job in (*jobs, *waiting) if _begins(job, text))
    found = list(dict.fromkeys(_current_id(node, job) for job in matches))
    if not found or len(text) < _SHORT_ID:  # a short prefix that fits both kinds of id is ambiguous
        found += [job for job in jobs if job not in found and _began(node, job, text)]
    found = found or _listed_first(node, [job for job in jobs if node.directory.job_name(job) == text])
    found = found or [job for job in waiting if pending.name(job) == text]
    found = found or [job for job in jobs if _is_scene_of(node, job, text)]
    if not found:
        _check_not_deleted(node, text)
        names = (pending.name(job) or "" for job in waiting)
        raise UnknownJob(text, (*map(node.directory.job_name, jobs), *names))
    if len(found) > 1:
        raise AmbiguousJob(text=text, candidates=", ".join(_candidate(node, job) for job in found))
    return found[0]


def _is_scene_of(node: Node, job: JobId, text: str) -> bool:
    """Whether the job is named after the file `text` and one of its scenes, as `shot-Night` is for `shot`."""
    manifest = node.core.scheduler.views.manifest(job)
    return (
        manifest is not None
        and PurePosixPath(manifest.entry).stem == text
        and manifest.name.startswith(f"{text}-")
    )


def _check_not_deleted(node: Node, text: str) -> None:
    """Raises JobWasDeleted."""
    for job, tombstone in reversed(list(node.core.scheduler.views.tombstones().items())):
        if text == tombstone.name or (len(text) >= _SHORT_ID and _begins(job, text)):
            raise JobWasDeleted(
                tombstone.name, short(job), node.directory.node_name(tombstone.deletion.author)
            )


def _listed_first(node: Node, jobs: list[JobId]) -> list[JobId]:
    """Finished single frames from the add-on have the name of their animation, and must not make it ambiguous."""
    views = (node.core.scheduler.views.job(job) for job in jobs)
    return [view.job for view in views if view and not (view.unlisted and view.state in ENDED)] or jobs


def _candidate(node: Node, job: JobId) -> str:
    """`7f3a-91c2 (running)`: of two jobs of one name people mean the one in that state."""
    view = node.core.scheduler.views.job(job)
    state = JobState.WAITING if view is None else view.state
    return f"{short(job)} ({state.value})"


def _current_id(node: Node, job: JobId) -> JobId:
    """A pending job that started under data format 1 refers to its job by the old id."""
    views = node.core.scheduler.views
    if views.manifest(job) is not None:
        return job
    return next((one for one in views.jobs() if _began(node, one, job.hex())), job)


def _began(node: Node, job: JobId, text: str) -> bool:
    """Whether `text` is the beginning of the id that the job had in data format 1."""
    manifest = node.core.scheduler.views.manifest(job)
    former = None if manifest is None else former_id(manifest)
    return former is not None and _begins(former, text)


def _begins(name: bytes, text: str) -> bool:
    """Whether `text` is the beginning of an id in hex, with or without the dash of its short form."""
    typed = text.replace("-", "").lower()
    return len(typed) >= 2 and name.hex().startswith(typed)
