"""Audits: other nodes render a piece of a result again. Which results, when, and what is done about a difference.

Every keeper of a ledger throws its own dice over each result of another node (`verdicts.audit_chance`). Of those that it
picks it renders one bucket again, for at most the budgeted share of all work, and writes into the ledger what it found.
Where the pixels differ, all keepers that can render the same bucket again do so, and `Verdicts` says who was wrong. That
node gets no more work here, and what it rendered is rendered again.

Two kinds of results are audited whatever the budget: all that a convicted node rendered for other jobs, and those that may
take the place of another (`rivals.py`).

Pixels are compared to the bit where an engine is exact on every machine, and else within the tolerance that its
engine declares; of those that declare none nothing is audited (`mesh/model/traits.py`).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.stalls import StallClock
from mesh.model.tolerance import EXACT
from mesh.model.units import Unit
from mesh.sched.ledger.verdicts import ResultKey, audit_chance
from mesh.sched.notifications import AuditDiffers
from mesh.sched.rights import Rights
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.constraints import participation
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.peers import rendezvous
from mesh.sched.state.stalls import limits_of
from mesh.sched.state.stored import SceneState
from mesh.sched.sync.recorder import Recorder
from mesh.sched.trust.convictions import ConvictionBook
from mesh.sched.trust.rivals import Rivals
from mesh.wire.effects import (
    Attempt,
    Compare,
    Compared,
    Effect,
    Fetch,
    Render,
    RenderDone,
    RenderEvent,
    RenderFailed,
    RenderProgress,
    RenderWorking,
    StopRender,
)
from mesh.wire.jobs import EditName, Participation
from mesh.wire.ledger import AuditFact, Entry, ResultFact

_MOST_WAITING = 64


@dataclass(frozen=True, slots=True)
class Check:
    """A piece of a result that is to be rendered again here."""

    job: JobId
    renderer: NodeId
    pixels: Digest
    unit: Unit
    piece: Unit

    @property
    def key(self) -> ResultKey:
        return self.renderer, self.pixels


class Audits:
    def __init__(self, core: Core, recorder: Recorder, convictions: ConvictionBook, rights: Rights) -> None:
        self._core = core
        self._recorder = recorder
        self._convictions = convictions
        self._rights = rights
        self._waiting: deque[Check] = deque()
        self._running: dict[Attempt, Check] = {}
        self._clocks: dict[Attempt, StallClock] = {}
        self._comparing: dict[Digest, list[tuple[Check, Digest]]] = {}
        """Rendered again; the result's own pixels are on their way here."""
        self._seen: dict[JobId, int] = {}
        """How many results of each job were considered."""
        self._taken: dict[tuple[JobId, NodeId, Digest], Check | None] = {}
        """The results whose checks were made or planned here, each with its check if that is a routine one."""
        self._planned: dict[JobId, int] = {}
        """How many of these were chosen by dice."""
        self._distrusted: dict[JobId, frozenset[NodeId]] = {}
        """Of each job, nodes caught elsewhere whose results were all considered."""
        self._rivals: dict[JobId, Rivals] = {}

    # --- choosing -----------------------------------------------------------------------------------

    def choose(self, job: Job) -> None:
        """Called whenever something happened to the job."""
        core = self._core
        self._pardon(job)
        if job.cancelled or not job.manifest.audited or core.config.audit_share <= 0:
            return
        if not core.keeps(job) or job.stored.scene is not SceneState.HERE or not core.i_can_render(job):
            return
        first = self._seen.get(job.id, 0)
        self._seen[job.id] = len(job.facts.results)
        for author, fact in job.facts.results[first:]:
            if author != core.me and self._comparable(job, author, fact):
                self._consider(job, author, fact)
        self._look_at_rivals(job, first)
        self._look_again(job, first)
        for (renderer, pixels), ballot in job.facts.verdicts.disputes():
            # Nothing of a convicted node counts anyway.
            if job.facts.verdicts.counts(renderer, pixels) and core.me not in (renderer, *ballot.votes):
                unit = _unit_of(job, (renderer, pixels), ballot.piece.frame)
                if unit is not None and not job.layout.is_last_step(unit.stop - 1):
                    self._plan(Check(job.id, renderer, pixels, unit, ballot.piece), urgent=True)

    def _look_at_rivals(self, job: Job, first: int) -> None:
        """Whoever publishes what was done already may want to have it replaced by something false."""
        facts, rivals = job.facts, self._rivals.setdefault(job.id, Rivals())
        for index in range(first, len(facts.results)):
            if self._comparable(job, *facts.results[index]):
                for rival in rivals.found(facts, job.layout, index, self._core.rng):
                    self._see_to(job, *facts.results[rival])

    def _look_again(self, job: Job, first: int) -> None:
        """Whoever was caught in another job may have lied in this one. `first` is the first result that is new here."""
        fresh = job.barred.distrusted - self._distrusted.get(job.id, frozenset())
        self._distrusted[job.id] = job.barred.distrusted
        for author, fact in job.facts.results[0 if fresh else first :]:
            if author in job.barred.distrusted:
                self._see_to(job, author, fact)

    def _see_to(self, job: Job, author: NodeId, fact: ResultFact, *, urgent: bool = True) -> None:
        """Has one keeper look at a result that nobody has looked at, whatever the budget."""
        if (author, fact.pixels) in job.facts.verdicts.ballots:
            return
        mine = rendezvous(fact.pixels, self._auditors(job, author), 1) == [self._core.me]
        if mine and self._comparable(job, author, fact):
            self._plan(self._throw(job, author, fact), urgent=urgent)

    def _comparable(self, job: Job, author: NodeId, fact: ResultFact) -> bool:
        """Whether it counts, and is of pixels: what a last step makes are files."""
        finished = job.layout.is_last_step(fact.unit.stop - 1)
        if job.facts.is_replaced(fact):
            return False
        return not finished and job.facts.verdicts.counts(author, fact.pixels)

    def _throw(self, job: Job, author: NodeId, fact: ResultFact) -> Check:
        """Which bucket of it is looked at, nobody can foresee."""
        unit = fact.unit
        bucket = self._core.rng.randrange(unit.start, unit.stop)
        return Check(job.id, author, fact.pixels, unit, Unit(unit.frame, bucket, bucket + 1))

    def _auditors(self, job: Job, author: NodeId) -> list[NodeId]:
        """The keepers that could render a piece of `author`'s again."""
        core = self._core
        able = {core.me, *core.other_able(job)}
        return [node for node in job.keepers if node in able and node != author]

    def _consider(self, job: Job, author: NodeId, fact: ResultFact) -> None:
        core = self._core
        if core.config.audit_share >= 1:  # every keeper's dice could skip the same result
            self._see_to(job, author, fact, urgent=False)
        budget = core.config.audit_share * job.facts.effort.buckets
        keepers = [node for node in job.keepers if node == core.me or core.alive(node)]
        # Everybody keeps to a part of the budget, whatever others say that they have looked at: that may be a liar's word.
        if self._planned.get(job.id, 0) >= max(1.0, budget / len(keepers)):
            return
        auditors = len(keepers) - (author in keepers)
        known = self._trust(author)
        if core.rng.random() < audit_chance(core.config.audit_share, fact.unit.size, 1, known, auditors):
            self._planned[job.id] = self._planned.get(job.id, 0) + 1
            self._plan(self._throw(job, author, fact), urgent=False)

    def _trust(self, node: NodeId) -> int:
        """Audits that found a node right, over all jobs known; none where it was once outvoted."""
        verdicts = [job.facts.verdicts for job in self._core.jobs.values()]
        if any(one.outvoted(node) for one in verdicts):
            return 0
        return sum(one.confirmed.get(node, 0) for one in verdicts)

    def _plan(self, check: Check, *, urgent: bool) -> None:
        taken = (check.job, *check.key)
        routine = self._taken.get(taken)
        if urgent and routine is not None and routine in self._waiting:
            self._waiting.remove(routine)
            del self._taken[taken]
        may_skip = not urgent and self._core.config.audit_share < 1
        if taken in self._taken or (may_skip and len(self._waiting) >= _MOST_WAITING):
            return
        self._taken[taken] = None if urgent else check
        if urgent:
            self._waiting.appendleft(check)
        else:
            self._waiting.append(check)

    # --- rendering again ----------------------------------------------------------------------------

    def start(self, room: Callable[[], bool], fetch_frame: Callable[[Job, int], bool]) -> None:
        """Begins the next check where there is room for it: before other work, for audits are few. Also of a
        paused job, or all that a liar publishes meanwhile would count unseen.

        `fetch_frame(job, frame)` fetches the files of a frame, and returns whether they are here.
        """
        core = self._core
        while self._waiting and room():
            check = self._waiting.popleft()
            job = core.jobs.get(check.job)
            if (
                job is None
                or job.cancelled
                or not core.i_can_render(job)
                or not job.facts.verdicts.counts(*check.key)
                or job.stored.parts.failed & job.stored.parts.needed_by(check.piece.frame)
            ):
                self._taken.pop((check.job, *check.key), None)
                continue
            if not fetch_frame(job, check.piece.frame):
                self._waiting.append(check)
                return
            attempt = core.next_attempt()
            self._running[attempt] = check
            core.audits_running += 1
            parts = job.stored.parts.to_unpack(check.piece.frame)
            core.out.append(
                Render(job.id, job.current_manifest, check.piece, attempt, job.submitter, parts=parts)
            )
            self._clocks[attempt] = StallClock(core.now)
            self.on_stall(job, attempt)
            return

    def on_render(self, event: RenderEvent) -> bool:
        """What the engine says of a check; False where the attempt is none."""
        check = self._running.get(event.attempt)
        if check is None:
            return False
        if isinstance(event, RenderWorking):
            self._clocks[event.attempt].note_activity(self._core.now, is_progress=event.is_progress)
        if isinstance(event, RenderProgress):
            self._clocks[event.attempt].note_fraction(self._core.now, event.fraction)
        if isinstance(event, RenderDone | RenderFailed):
            self._end(event.attempt)
        if isinstance(event, RenderDone):
            self._compare(check, event.pixels)
        return True

    def on_stall(self, job: Job, attempt: Attempt) -> None:
        """Give up an audit that the stall rule ends, or plan its next check."""
        core, clock = self._core, self._clocks.get(attempt)
        if clock is None:
            return
        limits = limits_of(core, job, is_audit=True)
        if clock.stall(limits, core.now):
            self._stop(job, attempt)
        else:
            core.wake((Alarm.AUDIT, job.id, attempt), clock.next_check(limits, core.now))

    def _stop(self, job: Job, attempt: Attempt) -> None:
        check = self._running.get(attempt)
        if check is not None:
            self._end(attempt)
            stop: Effect = StopRender(job.id, check.piece, attempt)
            self._core.out.append(stop)

    def interrupt(self) -> None:
        """Stop the running checks. They may be planned again."""
        for attempt, check in list(self._running.items()):
            self._taken.pop((check.job, *check.key), None)
            self._stop(self._core.jobs[check.job], attempt)

    def drop(self, job: Job) -> None:
        """The job is cancelled or forgotten."""
        for attempt, check in list(self._running.items()):
            if check.job == job.id:
                self._stop(job, attempt)
        self._waiting = deque(check for check in self._waiting if check.job != job.id)
        self._taken = {taken: check for taken, check in self._taken.items() if taken[0] != job.id}
        self._seen.pop(job.id, None)
        self._planned.pop(job.id, None)
        self._distrusted.pop(job.id, None)
        self._rivals.pop(job.id, None)

    def _end(self, attempt: Attempt) -> None:
        del self._running[attempt]
        del self._clocks[attempt]
        self._core.audits_running -= 1

    # --- comparing ----------------------------------------------------------------------------------

    def _compare(self, check: Check, again: Digest) -> None:
        job = self._core.jobs.get(check.job)
        result = None if job is None else job.facts.result_of(check.pixels)
        if job is None or result is None:
            return
        self._comparing.setdefault(check.pixels, []).append((check, again))
        holders = tuple(node for node in result.holders if node != self._core.me)
        self._core.out.append(Fetch(check.pixels, holders))

    def on_blob(self, root: Digest, *, here: bool) -> None:
        """A result's pixels are here, or cannot be had: then there is nothing to compare with."""
        for check, again in self._comparing.pop(root, ()):
            job = self._core.jobs.get(check.job)
            if here and job is not None:
                tolerance = job.manifest.traits.tolerance or EXACT
                most = job.manifest.picture.payload_bytes
                compare = Compare(check.job, *check.key, check.unit, again, check.piece, most, tolerance)
                self._core.out.append(compare)

    def on_compared(self, event: Compared) -> None:
        job = self._core.jobs.get(event.job)
        if job is not None:
            self._vote(job, event)

    def _vote(self, job: Job, found: Compared) -> None:
        said = job.edits.get(EditName.EXCLUDED, found.renderer)
        after = 0 if said is None else said.counter
        fact = AuditFact(found.renderer, found.pixels, found.piece, found.equal, after)
        self._recorder.append(job, Entry(audit=self._rights.sign_finding(job.id, job.submitter, fact)))

    # --- what follows -------------------------------------------------------------------------------

    def judged(self, job: Job, auditor: NodeId, fact: AuditFact) -> None:
        """An audit has come into the ledger, from here or elsewhere."""
        core, verdicts = self._core, job.facts.verdicts
        core.touch(job)
        ballot = verdicts.ballots.get((fact.renderer, fact.pixels))
        settled = {auditor, fact.renderer} & verdicts.convicted
        if not fact.equal and ballot is not None and ballot.disputed and not settled:
            core.notify(AuditDiffers(job.id, fact.renderer, auditor, fact.unit))
        if ballot is not None and ballot.against():
            self._convictions.found(job, fact.renderer, ballot)

    def apply_distrust(self) -> None:
        """A node convicted in one job gets no work of any, until people let it in again."""
        for job in self._core.jobs.values():
            self._distrust(job)

    def _distrust(self, job: Job) -> None:
        distrusted = (self._convictions.distrusted - self._let_in(job)) | self._core.removed
        if self._core.removed:
            distrusted |= {node for node in job.logs.workers if self._core.is_removed(job, node)}
        if distrusted == job.barred.distrusted:
            return
        job.barred.distrusted = distrusted
        self._core.touch(job)
        for node in distrusted:
            job.replica.lapse(node)

    def _pardon(self, job: Job) -> None:
        """Takes account of whom people let in again."""
        for subject in job.edits.subjects(EditName.EXCLUDED):
            edit = job.edits.get(EditName.EXCLUDED, subject)
            if edit is not None:
                self._convictions.pardon(job, NodeId(subject), edit)
        included = self._let_in(job)
        if included != job.facts.verdicts.pardoned:
            self._recorder.pardon(job, included)
        self._distrust(job)

    def _let_in(self, job: Job) -> frozenset[NodeId]:
        """Who takes part whatever it did elsewhere, and whatever it did here before people let it in."""
        nodes = map(NodeId, job.edits.subjects(EditName.EXCLUDED))
        return frozenset(
            node
            for node in nodes
            if participation(job, node) is Participation.INCLUDED and not self._convictions.bars(job.id, node)
        )


def _unit_of(job: Job, key: ResultKey, frame: int) -> Unit | None:
    """What somebody published as these pixels; None where that is not known here."""
    try:
        indices = job.facts.results_of(job.layout.place(frame))
    except KeyError:
        return None
    found = (job.facts.results[index] for index in indices)
    return next((fact.unit for author, fact in found if (author, fact.pixels) == key), None)
