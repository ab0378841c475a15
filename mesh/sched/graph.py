"""How jobs relate: which belong to one request, which replaces which, and which are outdated (docs/design/job-graph.md).

Everything here is derived from manifests and edits, which all nodes have. So every node sees the same graph.
"""

from __future__ import annotations

from collections.abc import Iterator

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.kinds import Kind, Succession, kind_of, rules_of
from mesh.sched.fairness.ranking import is_done
from mesh.sched.ledger.verdict import Cause, findings_in
from mesh.sched.state.constraints import after_of, jobs_in
from mesh.sched.state.core import Core
from mesh.sched.state.dependencies import dependencies, lineage_of
from mesh.sched.state.job import Job
from mesh.sched.sync.durations import ended_ms
from mesh.wire.jobs import EditName


@dataclass(frozen=True, slots=True)
class Outdated:
    cause: Cause
    name: str
    """The name of the other job."""


class JobGraph:
    """Unknown jobs have no relations. Any member can name any job in its own, so a part needs its owner's submitter."""

    def __init__(self, core: Core) -> None:
        self.core = core
        self._referrers: dict[JobId, list[JobId]] = {}
        self._indexed = -1
        self._outdated: dict[JobId, Outdated | None] = {}
        self._judged = -1

    # --- resubmissions --------------------------------------------------------------------------------

    def successors(self, job: JobId) -> tuple[JobId, ...]:
        """The jobs that have replaced a job, oldest first."""
        return tuple(one for one in lineage_of(self.core, job)[1:] if one in self.core.jobs)

    def newest(self, job: JobId) -> JobId:
        return (job, *self.successors(job))[-1]

    def predecessors(self, job: JobId) -> tuple[JobId, ...]:
        """The jobs that a job has replaced, nearest first. Only the node that submitted a job can claim that."""
        found = [job] if job in self.core.jobs else []
        for later in found:
            for one in self._referring(later):
                edit = one.edits.get(EditName.SUCCESSOR)
                is_claimed = (
                    edit and later in jobs_in(edit) and edit.author == self.core.jobs[later].submitter
                )
                if is_claimed and one.id not in found:
                    found.append(one.id)
        return tuple(found[1:])

    # --- the jobs of one request ----------------------------------------------------------------------

    def parts(self, job: JobId) -> tuple[JobId, ...]:
        """The jobs that were submitted for this one: a shot's bake and movie, or a movie's segments."""
        owner = self.core.jobs.get(job)
        if owner is None:
            return ()
        found = [one for one in self._referring(job) if job in _named(one, EditName.PART_OF)]
        inputs = owner.manifest.inputs
        if inputs and (inputs.dedicated or kind_of(owner.manifest) is Kind.MOVIE):
            found += filter(None, [self._source(owner)])
        return tuple(dict.fromkeys(one.id for one in found if one.submitter == owner.submitter))

    def owner(self, job: JobId) -> JobId | None:
        """The job that this one is a part of. A bake that several jobs read has the first as its owner."""
        part = self.core.jobs.get(job)
        if part is None:
            return None
        readers = self.readers(job) if part.edits.number(EditName.UNLISTED) else ()
        candidates = (*_named(part, EditName.PART_OF), *readers)
        return next((one for one in candidates if job in self.parts(one)), None)

    def readers(self, job: JobId) -> tuple[JobId, ...]:
        """The jobs whose inputs are the results of this one, oldest first."""
        return tuple(one.id for one in self._referring(job) if (it := one.manifest.inputs) and it.job == job)

    def movies(self, job: JobId) -> tuple[JobId, ...]:
        """The movies of a job's frames, whoever asked for them."""
        found = (movie for one in self.readers(job) for movie in self.readers(one))
        return tuple(movie for movie in found if self.shot(movie) == job)

    def shot(self, movie: JobId) -> JobId | None:
        """The job whose frames a movie shows."""
        join = self.core.jobs.get(movie)
        if join is None or kind_of(join.manifest) is not Kind.MOVIE:
            return None
        segments = self._source(join)
        if segments is None:
            return self.owner(movie)
        return source.id if (source := self._source(segments)) else None

    def shown(self, job: JobId) -> JobId | None:
        """The job whose frames a movie or a package shows."""
        known = self.core.jobs.get(job)
        source = known and kind_of(known.manifest) is Kind.PACKAGE and self._source(known)
        return source.id if source else self.shot(job)

    # --- versions -------------------------------------------------------------------------------------

    def newer_versions(self, job: JobId) -> list[JobId]:
        """The later versions of a shot, as its submitter has reported them. The newest comes last."""
        found = {job: None}
        while (known := self.core.jobs.get(job)) and (
            later := findings_in(known.edits, known.submitter).newer
        ):
            if (
                later in found
                or later not in self.core.jobs
                or self.core.jobs[later].submitter != known.submitter
            ):
                break
            found[job := later] = None
        return list(found)[1:]

    # --- outdated jobs --------------------------------------------------------------------------------

    def downstream(self, job: JobId) -> tuple[JobId, ...]:
        """Every job that may become outdated when this one changes."""
        found = dict.fromkeys(waiting := [job, *self.predecessors(job)])
        while waiting:
            earlier = waiting.pop()
            later = (
                one.id for one in self._referring(earlier) if earlier not in _named(one, EditName.SUCCESSOR)
            )
            fresh = [one for one in (*later, *self.successors(earlier)) if one not in found]
            found.update(dict.fromkeys(fresh))
            waiting += fresh
        return tuple(one for one in found if one != job)

    def opened_ms(self, job: JobId) -> int:
        """When a known job's files were read."""
        known = self.core.jobs[job]
        edit = known.edits.get(EditName.OPENED)
        return max(known.manifest.submitted_ms, edit.counter if edit else 0)

    def outdated(self, job: JobId) -> Outdated | None:
        """Why a job was not made from the current frames of the jobs before it, if that is so."""
        if self._judged != self.core.events:
            self._judged, self._outdated = self.core.events, {}
        # A chain of jobs may be too long for recursion, and edits that cross each other can close it to a cycle.
        stack = [(job, False)]
        while stack:
            current, is_ready = stack.pop()
            known = self.core.jobs.get(current)
            if known is not None and is_ready:
                self._outdated[current] = next(self._reasons(known), None)
            elif known is not None and current not in self._outdated:
                self._outdated[current] = None
                stack += [(current, True), *((one.id, False) for one in self._upstream(known))]
        return self._outdated.get(job)

    def _upstream(self, job: Job) -> list[Job]:
        return list(filter(None, (self._source(job), *map(self.core.jobs.get, dependencies(self.core, job)))))

    def _reasons(self, job: Job) -> Iterator[Outdated]:
        kind, source = kind_of(job.manifest), self._source(job)
        if kind is Kind.BAKE:
            return  # it is found by its content
        reported = findings_in(job.edits, job.submitter)
        if reported.cause is Cause.CHANGED:
            yield Outdated(Cause.CHANGED, reported.name)
        repeats = rules_of(job.manifest).successor is Succession.SAME_INPUTS
        versions = (job.id, *self.predecessors(job.id)) if repeats else (job.id,)
        for version in versions:
            yield from self._changes(
                self.core.jobs[version], None if version == job.id else self.opened_ms(job.id)
            )
        if shown := self.shown(job.id):
            shot = self.core.jobs[shown]
            if shot.edits.written_since((EditName.OVERWRITTEN,), self.opened_ms(job.id)):
                yield Outdated(Cause.CHANGED, shot.manifest.name)
        if kind is Kind.MOVIE and source is not None:
            yield from filter(None, [self._outdated.get(source.id)])
        elif kind is Kind.MOVIE and (owner := self.owner(job.id)):
            shot = self.core.jobs[owner]
            # Without its segments, the movie does not follow a rerender.
            if max(shot.facts.rerenders.newest, _replaced_ms(shot)) > (ended_ms(job) or 0):
                yield Outdated(Cause.CHANGED, shot.manifest.name)
        elif source is not None and not repeats and self._is_replaced_for(job, source):
            yield Outdated(Cause.REPLACED, source.manifest.name)
        for one in self._upstream(job):
            if self._outdated.get(one.id):
                yield Outdated(Cause.INHERITED, one.manifest.name)
        if reported.cause is Cause.INHERITED:
            yield Outdated(Cause.INHERITED, reported.name)

    def _changes(self, job: Job, until: int | None) -> Iterator[Outdated]:
        """The changes to the jobs that `job` comes after, from the time when its files were read."""
        if edit := job.edits.get(EditName.OUTDATED):
            yield Outdated(Cause.CHANGED, "".join(edit.words))
        chain = (one for named in after_of(job) for one in lineage_of(self.core, named))
        for earlier in filter(None, map(self.core.jobs.get, chain)):
            since, spared = self.opened_ms(job.id), earlier.edits.get(EditName.UNAFFECTED)
            if spared and job.id in jobs_in(spared):
                since = max(since, spared.counter)
            times = [one.epoch for one in earlier.facts.rerenders.requests]
            if is_done(self.core, earlier.id):  # otherwise `job` was still waiting for it
                times.append(_replaced_ms(earlier))
            if (overwritten := earlier.edits.get(EditName.OVERWRITTEN)) and overwritten.number:
                times.append(overwritten.counter)
            if any(since < time and (until is None or time < until) for time in times):
                yield Outdated(Cause.CHANGED, earlier.manifest.name)

    def _is_replaced_for(self, reader: Job, source: Job) -> bool:
        """Whether a successor of `source` may have frames that `reader` reads. One that is not known here may have any."""
        frames = reader.manifest.inputs.frames if reader.manifest.inputs else ()
        return bool(frames) and any(
            one is None or (one.manifest.frames[0] <= frames[-1] and frames[0] <= one.manifest.frames[-1])
            for one in map(self.core.jobs.get, lineage_of(self.core, source.id)[1:])
        )

    def _source(self, job: Job) -> Job | None:
        return self.core.jobs.get(job.manifest.inputs.job) if job.manifest.inputs else None

    def _referring(self, job: JobId) -> list[Job]:
        """The jobs that name this one in their manifest or edits, oldest first."""
        jobs = self.core.jobs
        if self._indexed != self.core.links:
            self._indexed, self._referrers = self.core.links, {}
            for one in sorted(jobs.values(), key=lambda one: (one.manifest.submitted_ms, one.id)):
                source = (one.manifest.inputs.job,) if one.manifest.inputs else ()
                named = (*_named(one, EditName.SUCCESSOR), *_named(one, EditName.PART_OF))
                for other in dict.fromkeys((*source, *after_of(one), *named)):
                    self._referrers.setdefault(other, []).append(one.id)
        return [jobs[one] for one in self._referrers.get(job, ()) if one in jobs and one != job]


def _named(job: Job, name: EditName) -> tuple[JobId, ...]:
    edit = job.edits.get(name)
    return () if edit is None else jobs_in(edit)


def _replaced_ms(job: Job) -> int:
    edit = job.edits.get(EditName.SUCCESSOR)
    return 0 if edit is None else edit.counter
