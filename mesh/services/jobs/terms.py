"""Validates a job's terms and changes, and converts them to the scheduler's policy and edits."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TypeVar

from mesh.api.terms import HERE, JobChange, JobTerms
from mesh.config.names import composed
from mesh.config.settings import read_site
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.model.controls import CONTROL_RANGES, JobControls
from mesh.model.frames import are_few, format_frames, parse_frames, parse_ranges
from mesh.model.ids import JobId, NodeId
from mesh.model.policy import MOST_JOBS, MOST_NODES, MOST_PRIORITY, MOST_TAGS, JobPolicy
from mesh.model.start_time import read_start
from mesh.sched import events as sched
from mesh.wire.jobs import EditName, Participation

T = TypeVar("T")

MAX_LIMIT = 1000


class BadTerms(MeshError):
    """The job's settings are not valid: {reason}. See `mesh submit --help` and `mesh edit --help` for what is allowed."""

    kind = "BadTerms"
    exit_code = ExitCode.USAGE


class TermsResolver:
    """`find_node` and `find_job` resolve a name to an ID, and raise if it is unknown."""

    def __init__(
        self, me: NodeId, find_node: Callable[[str], NodeId], find_job: Callable[[str], JobId]
    ) -> None:
        self._me = me
        self._find_node = find_node
        self._find_job = find_job

    def policy(self, terms: JobTerms) -> JobPolicy:
        """Raises every error together: BadTerms, UnknownNode, AmbiguousNode, UnknownJob, AmbiguousJob."""
        mistakes = Mistakes()
        policy = JobPolicy(order=terms.order, paused=terms.paused)
        with mistakes:
            policy = replace(policy, priority=_priority(terms.priority))
        with mistakes:
            policy = replace(policy, category=_category(terms.category))
        with mistakes:
            policy = replace(policy, tags=_tags(terms.tags))
        with mistakes:
            policy = replace(policy, site=_site(terms.site))
        with mistakes:
            policy = replace(policy, on=self._nodes(terms.on))
        with mistakes:
            policy = replace(policy, after=self.jobs(terms.after))
        with mistakes:
            policy = replace(policy, chunk=_chunk(terms.chunk), memory_bytes=_memory(terms.memory_bytes))
        with mistakes:
            policy = replace(policy, controls=_controls(terms))
        mistakes.tell()
        return policy

    def edits(self, job: JobId, change: JobChange, frames: Sequence[int]) -> list[sched.EditJobRegister]:
        """Return one edit for each changed setting. `frames` are the job's frames.

        Raises what `policy` raises, BadFrameSet, and BadTerms if the change is empty.
        """
        mistakes = Mistakes()
        edits: list[sched.EditJobRegister] = []
        with mistakes:
            if change.priority is not None:
                edits.append(sched.EditJobRegister(job, EditName.PRIORITY, number=_priority(change.priority)))
        with mistakes:
            if change.category is not None:
                edits.append(
                    sched.EditJobRegister(job, EditName.CATEGORY, words=(_category(change.category),))
                )
        with mistakes:
            if change.tags is not None:
                edits.append(sched.EditJobRegister(job, EditName.TAGS, words=_tags(change.tags)))
        with mistakes:
            if change.on is not None:
                edits.append(sched.EditJobRegister(job, EditName.ON, nodes=self._nodes(change.on)))
        with mistakes:
            if change.frames is not None:
                edits.append(sched.EditJobRegister(job, EditName.LIMIT, words=_limit(change.frames, frames)))
        with mistakes:
            if change.after is not None:
                words = tuple(other.hex() for other in self.jobs(change.after))
                edits.append(sched.EditJobRegister(job, EditName.AFTER, words=words))
        with mistakes:
            edits += _control_edits(job, change)
        if change.first:
            edits.append(sched.EditJobRegister(job, EditName.FIRST))
        for names, part in (
            (change.exclude, Participation.EXCLUDED),
            (change.include, Participation.INCLUDED),
        ):
            with mistakes:
                edits += [
                    sched.EditJobRegister(job, EditName.EXCLUDED, subject=node, number=part.value)
                    for node in self._nodes(names)
                ]
        mistakes.tell()
        if not edits:
            raise BadTerms(reason="no change was requested")
        return edits

    def jobs(self, names: tuple[str, ...]) -> tuple[JobId, ...]:
        if len(names) > MOST_JOBS:
            raise BadTerms(reason=f"it can wait for at most {MOST_JOBS} jobs")
        return _each(self._find_job, names)

    def _nodes(self, names: tuple[str, ...]) -> tuple[NodeId, ...]:
        if len(names) > MOST_NODES:
            raise BadTerms(reason=f"more than {MOST_NODES} nodes are named; use tags instead")
        return _each(lambda name: self._me if name == HERE else self._find_node(name), names)


def _each(find: Callable[[str], T], names: tuple[str, ...]) -> tuple[T, ...]:
    """Resolve the names, without duplicates. Raises the errors of all unknown names together."""
    mistakes = Mistakes()
    found: dict[T, None] = {}
    for name in names:
        with mistakes:
            found[find(name)] = None
    mistakes.tell()
    return tuple(found)


def _controls(given: JobTerms | JobChange) -> JobControls:
    mistakes, start_ms = Mistakes(), 0
    for name, (what, limit) in CONTROL_RANGES.items():
        with mistakes:
            if not 0 <= (number := getattr(given, name) or 0) <= limit:
                raise BadTerms(reason=f"its {what} must be from 0 to {limit}, not {number}")
    with mistakes:
        try:
            start_ms = read_start(given.start_at or "")
        except ValueError as error:
            raise BadTerms(reason=f"its start time {error}") from None
    mistakes.tell()
    return JobControls.of(given, start_ms=start_ms)


def _control_edits(job: JobId, change: JobChange) -> list[sched.EditJobRegister]:
    new = _controls(change)
    start = (str(new.start_ms),) if new.start_ms else ()
    edits = {
        name: sched.EditJobRegister(job, EditName[name.upper()], number=getattr(new, name))
        for name in CONTROL_RANGES
    }
    edits["start_at"] = sched.EditJobRegister(job, EditName.START_AT, words=start)
    return [edit for name, edit in edits.items() if getattr(change, name) is not None]


def _chunk(frames: int) -> int:
    if not 0 <= frames <= 1_000_000:
        raise BadTerms(reason=f"its chunk must be from 0 to 1000000 frames, not {frames}")
    return frames


def _site(path: str) -> str:
    try:
        return str(read_site(path))
    except ValueError as error:
        raise BadTerms(reason=f"the site {path!r} is not {error}") from None


def _memory(size: int) -> int:
    if size < 0:
        raise BadTerms(reason="its memory requirement cannot be negative")
    return size


def _priority(number: int) -> int:
    if not 1 <= number <= MOST_PRIORITY:
        raise BadTerms(reason=f"its priority must be from 1 to {MOST_PRIORITY}, not {number}")
    return number


def _category(name: str) -> str:
    if len(name) > 64 or not name.isprintable():
        raise BadTerms(reason="its category must be at most 64 printable characters")
    return name


def _limit(frames: str, own: Sequence[int]) -> tuple[str, ...]:
    """Raises BadFrameSet, and BadTerms if the job has none of these frames."""
    if not frames:
        return ()
    chosen = parse_frames(frames)
    text = format_frames(chosen)
    if not set(chosen) & set(own):
        raise BadTerms(reason=f"it has none of the frames {text} (its frames are {format_frames(own)})")
    if own[0] >= 0:  # release 0.1.0 cannot read negative frames
        text = format_frames(frame for frame in chosen if frame >= 0)
    if len(text) > MAX_LIMIT or not are_few(parse_ranges(text)):
        raise BadTerms(reason="the frame set has too many separate frames; choose fewer, or a range")
    return (text,)


def _tags(tags: tuple[str, ...]) -> tuple[str, ...]:
    tags = tuple(map(composed, tags))
    if len(tags) > MOST_TAGS or any(not 0 < len(tag) <= 32 for tag in tags):
        raise BadTerms(reason=f"it can require at most {MOST_TAGS} tags of 1 to 32 characters")
    return tuple(dict.fromkeys(tags))
