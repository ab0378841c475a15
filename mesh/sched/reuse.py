"""Decides which earlier result a frame may be copied from, and when to check that by rendering (docs/design/reuse.md)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import islice, starmap, takewhile
from operator import eq

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId, NodeId, short
from mesh.model.reuse import ORIGIN_BYTES, FrameReuse, ReuseOutcome, single_keys
from mesh.sched.state.constraints import excluded_nodes, may_receive_data
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.stored import SceneState
from mesh.wire.ledger import ResultFact
from mesh.wire.records import StoredRecord

SPOT_CHECK_EVERY = 50
MAX_FOLLOWED = 8
"""How many earlier jobs' ledgers a node fetches for one job, if it does not keep them anyway."""
_MAX_CANDIDATES = 3
_MAX_EXAMINED = 64


@dataclass(frozen=True, slots=True)
class HeldBlob:
    root: Digest
    holders: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class EarlierResult:
    """A result with the frame's key."""

    pixels: HeldBlob
    reuse: FrameReuse
    label: str


@dataclass(frozen=True, slots=True)
class Advice:
    candidates: tuple[EarlierResult, ...] = ()
    must_check: bool = False
    reason: str = ""
    """Why the frame is rendered if no candidate arrives. If this is empty, the frame has changed."""
    earlier_parts: HeldBlob | None = None
    """The parts of the same frame in the most similar job."""
    compared_with: str = ""
    """The name of that job, which may be another shot."""


class ReuseAdvisor:
    def __init__(
        self, core: Core, unpublished: Callable[[Job], list[StoredRecord]], watch: Callable[[Job], None]
    ) -> None:
        self._core, self._unpublished, self._watch = core, unpublished, watch
        self._followed_at: dict[JobId, float] = {}

    def follow(self, job: Job) -> None:
        """While this node has the job's scene, subscribe to the ledgers that `advise` reads: the job's own, and those
        of the most similar jobs. The subscriptions are renewed after a third of their lifetime."""
        core = self._core
        if not (job.manifest.traits.reuses and job.stored.scene is SceneState.HERE):
            return
        since = core.now - core.config.watch_seconds / 3
        self._followed_at = {job_id: at for job_id, at in self._followed_at.items() if at > since}
        if job.id not in self._followed_at:
            self._followed_at[job.id] = core.now
            for followed in (job, *self._relatives(job)[:MAX_FOLLOWED]):
                self._watch(followed)

    def advise(self, job_id: JobId, frame: int, key: bytes) -> Advice:
        """Return the earlier results that a frame with this key may be copied from, or the reason why it must be
        rendered.

        Candidates come from this node's unpublished results, the job's ledger and the ledgers of related jobs. They
        must be trusted and have an online holder, and local ones come first. The advice also says whether a spot
        check is due.
        """
        job = self._core.jobs.get(job_id)
        if job is None or not job.manifest.traits.reuses:
            return Advice()
        own = [(record, record.reuse) for record in self._unpublished(job) if record.reuse]
        outcomes = job.facts.reuse.outcomes + Counter(reuse.outcome for _, reuse in own)
        if job.facts.rerenders.epoch(frame):
            return Advice(reason="the frame was to be rendered again")
        relatives = self._relatives(job)
        matches = [
            (source, index) for source in (job, *relatives) for index in source.facts.reuse.by_key.of(key)
        ]
        # A copy may have another saved key than the result that it came from. They share the probed key, which comes last.
        keys = {key, *(_keys(source.facts.results[index][1])[-1] for source, index in matches)}
        sharing = [source for source in (job, *relatives) if any(map(source.facts.reuse.by_key.of, keys))]
        if outcomes[ReuseOutcome.REFUTED] or any(source.facts.reuse.is_refuted for source in sharing):
            return Advice(reason="a spot check of this shot has failed")
        found = [
            _candidate(job, record, (self._core.me,))
            for record, reuse in own
            if key in single_keys(reuse.key) and record.epoch >= job.facts.rerenders.epoch(record.unit.frame)
        ]
        if not (found or matches):
            return next(self._comparisons(relatives, frame), Advice())
        suspect = {origin for source in sharing for origin in self._suspect_origins(job, source, keys)}
        found = [earlier for earlier in found if earlier.reuse.origin not in suspect]
        trusted = (
            (source, index)
            for source, index in matches
            if _origin(source.facts.results[index][1]) not in suspect
        )
        found += starmap(self._published, islice(trusted, _MAX_EXAMINED))
        if not found:
            return Advice(reason="the earlier result was rejected, or its machine was excluded")
        found = [earlier for earlier in found if earlier.pixels.holders]
        found.sort(key=lambda earlier: self._core.me not in earlier.pixels.holders)
        must_check = _is_spot_check_due(outcomes)
        return Advice(tuple(found[:_MAX_CANDIDATES]), must_check, "the earlier result could not be fetched")

    def _relatives(self, job: Job) -> list[Job]:
        """Return the same user's other jobs with reuse. Versions of the same file come first, and then similar names."""
        mine, me = job.manifest, self._core.myself()

        def similarity(other: Job) -> tuple[bool, int, int]:
            theirs = other.manifest
            # The common prefix of the names, without trailing digits such as a version number.
            length = sum(takewhile(bool, map(eq, mine.name, theirs.name)))
            shared = mine.name[:length].rstrip("0123456789")
            return theirs.traits.series == mine.traits.series, len(shared), theirs.submitted_ms

        others = (
            candidate
            for candidate in self._core.jobs.values()
            if candidate.manifest.traits.reuses and candidate is not job
        )
        return sorted(
            (
                candidate
                for candidate in others
                if (candidate.submitter, candidate.manifest.submitter) == (job.submitter, mine.submitter)
                and may_receive_data(candidate, me)
            ),
            key=similarity,
            reverse=True,
        )

    def _suspect_origins(self, job: Job, source: Job, keys: set[bytes]) -> Iterator[bytes]:
        """Yield the origins of the results of `source` with these keys that must not be copied, because they were
        replaced or rejected, or their author is barred from either job."""
        facts, barred = source.facts, {*self._barred(job), *self._barred(source)}
        if not (barred or facts.rerenders or facts.rejections):
            return
        for index in (index for key in sorted(keys) for index in facts.reuse.by_key.of(key)):
            author, fact = facts.results[index]
            if author in barred or facts.is_replaced(fact) or not facts.is_trusted(author, fact):
                yield _origin(fact)

    def _barred(self, job: Job) -> Iterator[NodeId]:
        yield from excluded_nodes(job)
        yield from (node for node in job.barred.banned if not self._core.is_removed(job, node))

    def _published(self, source: Job, index: int) -> EarlierResult:
        holders = filter(self._core.is_online, source.facts.result(index).holders)
        return _candidate(source, source.facts.results[index][1], tuple(holders))

    def _comparisons(self, relatives: list[Job], frame: int) -> Iterator[Advice]:
        """For a frame that matches no earlier result, yield the parts of the same frame in similar jobs, so that the
        engine can report what has changed."""
        same = [
            (relative, relative.facts.results[index])
            for relative in relatives[:MAX_FOLLOWED]
            if frame in relative.manifest.frames
            for index in relative.facts.results_of(relative.layout.place(frame))
        ]
        for relative, (author, fact) in same:
            holders = tuple(filter(self._core.is_online, dict.fromkeys((author, relative.submitter))))
            if fact.reuse and fact.reuse.parts and holders:
                name = f"{relative.manifest.name} ({short(relative.id)})"
                yield Advice(earlier_parts=HeldBlob(fact.reuse.parts, holders), compared_with=name)


def twins_of_replaced(core: Core, job: Job) -> dict[JobId, set[int]]:
    """Return the frames, of any job, that still have the very pixels that a rerender of this job has rejected."""
    replaced = [fact for _, fact in job.facts.results if job.facts.is_replaced(fact)]
    keys = {key for fact in replaced for key in _keys(fact)}
    origins, twins = set(map(_origin, replaced)), dict[JobId, set[int]]()
    for other in (
        candidate
        for candidate in core.jobs.values()
        if candidate.submitter == job.submitter and not candidate.cancelled
    ):
        for index in (index for key in keys for index in other.facts.reuse.by_key.of(key)):
            fact = other.facts.results[index][1]
            if _origin(fact) in origins and other.facts.counts(index):
                twins.setdefault(other.id, set()).add(fact.unit.frame)
    return twins


def _is_spot_check_due(outcomes: Counter[ReuseOutcome]) -> bool:
    """Return whether to render the next unchanged frame anyway. That is the first, and about one in `SPOT_CHECK_EVERY`."""
    checked = outcomes[ReuseOutcome.CONFIRMED]
    return checked * SPOT_CHECK_EVERY <= checked + outcomes[ReuseOutcome.COPIED] + 1


def _keys(result: ResultFact) -> list[bytes]:
    return single_keys(result.reuse.key) if result.reuse else []


def _origin(result: ResultFact | StoredRecord) -> bytes:
    """Return the start of the digest of the result that was actually rendered, which all copies of it share."""
    return (result.reuse and result.reuse.origin) or result.pixels[:ORIGIN_BYTES]


def _candidate(job: Job, result: ResultFact | StoredRecord, holders: tuple[NodeId, ...]) -> EarlierResult:
    assert result.reuse is not None
    label = f"frame {result.unit.frame} of job {short(job.id)}"
    return EarlierResult(
        HeldBlob(result.pixels, holders), replace(result.reuse, origin=_origin(result)), label
    )
