"""The idle side of stealing: whom to ask, what to do with the answers, when to stop asking.

One request is out at a time. Where nobody is known to have work, or after two refusals, the node leaves a request that waits
(`requests.py`) with its home, the keeper that it reports to, which hears of all who have work. A node without a home leaves
it with a few others (lifelines, Saraswat et al., PPoPP 2011): each time with more of them, and ever more rarely, and not at
all where everybody is about to be done. A grant that answers no open request, such as one that comes after its time-out, is
sent back.
"""

from __future__ import annotations

import math

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId, NodeId
from mesh.sched.ledger.intervals import IntervalSet, from_numbers
from mesh.sched.running.runner import Runner
from mesh.sched.running.slots import Slots
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.pace import as_want, own_pace
from mesh.sched.stealing.rules import Candidate, choose_victim
from mesh.sched.stealing.work_hints import WorkHints
from mesh.wire.stealing import (
    GrantTaken,
    StealGrant,
    StealRefused,
    StealRequest,
    Want,
    WorkHint,
    WorkReturned,
)

_REFUSALS = 2
_WANTS = 16
_PEEK_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class Steals:
    """What stealing has cost in this life, for the benchmarks."""

    asked: int
    """Requests for work, those that wait among them."""
    granted: int
    """Those that brought some."""
    seconds: float
    """A steal, as measured of late."""


@dataclass(slots=True)
class Asking:
    request: int
    victim: NodeId
    at: float
    dealt: Job | None = None
    """The new job of which this node's part was asked for, where it was told of it."""


class Thief:
    def __init__(self, core: Core, slots: Slots, runner: Runner, work_hints: WorkHints) -> None:
        self._core = core
        self._slots = slots
        self._runner = runner
        self._work_hints = work_hints
        self._asking: Asking | None = None
        self._parts_due: dict[JobId, None] = {}
        """Jobs whose `tree.parent` may still have to be asked for this node's part: looking through all jobs takes too long."""
        self._waiting: list[int] = []
        """Numbers of the requests that wait with others, since something was last worth asking for."""
        self._refusals = 0
        self._refused_by: dict[NodeId, None] = {}
        self._waits_until = 0.0
        """Before then it asks nobody by itself."""
        self._peek_at = 0.0
        self._pause = core.config.wait_seconds
        self._waits = 0
        """How often it has begun to wait since something was last worth asking for."""
        self._skipped = 0
        """So many of the best jobs have had no work. A request names only a few."""
        self._asked = 0
        self._granted = 0

    def steals(self) -> Steals:
        return Steals(self._asked, self._granted, self._core.costs.latest)

    def expect_part(self, job: Job) -> None:
        """Where the job is being dealt out, this node will ask for its part."""
        if job.tree.parent is not None and not job.layout.has_inputs:
            self._parts_due[job.id] = None

    def look_again(self) -> None:
        """Something changed that makes asking worth while again."""
        self._waits_until = 0.0
        self._pause = self._core.config.wait_seconds
        self._waits = self._skipped = 0
        self._refusals = 0
        self._refused_by.clear()

    def seek(self) -> None:
        """Asks somebody for work where this node is idle or about to be, or could do more deserving work
        than what it has."""
        core = self._core
        if self._asking is not None or core.leaving or self._ask_tree_parent():
            return
        is_idle = self._is_idle()
        if not (is_idle or self._slots.free_within(core.ahead())):
            return
        jobs, busy_anyway = self._runner.wanted()
        jobs = [job for job in jobs if not job.stored.is_backlogged]
        if busy_anyway:
            jobs = [job for job in jobs if job.trade.refused_until <= core.now][:1]
        elif core.now < self._waits_until:
            self._peek(jobs)
            # An earlier alarm of this name may have taken the place of the one for the end of the wait.
            if jobs:
                core.wake((Alarm.SEEK,), self._waits_until)
            return
        if not jobs:
            return
        self._skipped = 0 if busy_anyway or self._skipped >= len(jobs) else self._skipped
        rest = jobs[self._skipped :]
        victim = choose_victim(self._candidates(rest), core.rng) if self._refusals < _REFUSALS else None
        if victim is not None:
            self._ask(victim.node, self._wants(rest), is_idle)
        elif busy_anyway:
            jobs[0].trade.refused_until = core.now + core.config.wait_seconds
            self._try_others()
        elif len(rest) > _WANTS and self._may_ask(owner := rest[_WANTS - 1].submitter):
            self._ask(owner, self._wants(rest), is_idle)  # it has the jobs that no node has begun
        elif len(rest) > _WANTS:
            self._skipped += _WANTS
            self._try_others()
        elif is_idle:
            self._skipped = 0
            self._wait(self._wants(jobs))

    def _is_idle(self) -> bool:
        """A second try of an overdue unit gives way to any other work, so this node keeps asking for some."""
        return self._slots.idle() or bool(self._runner.second_tries())

    def _try_others(self) -> None:
        self._refusals = 0
        self._refused_by.clear()
        if self._slots.idle():
            self._core.wake((Alarm.SEEK,), self._core.now)

    def _peek(self, jobs: list[Job]) -> None:
        """A node that waits and keeps a ledger sees by itself when somebody has come to have work."""
        core = self._core
        known = [job for job in jobs if core.follows(job)]
        if known and core.now >= self._peek_at and self._refusals < _REFUSALS:
            self._peek_at = core.now + _PEEK_SECONDS
            victim = choose_victim(self._candidates(known), core.rng)
            if victim is not None:
                self._ask(victim.node, self._wants(known), self._is_idle())

    def on_grant(self, job: Job | None, sender: NodeId, grant: StealGrant) -> None:
        core = self._core
        asking = self._asking
        expected = asking is not None and (asking.victim, asking.request) == (sender, grant.request)
        waited = grant.request in self._waiting
        if grant.boot != core.boot or not (expected or waited) or job is None or job.ended or core.leaving:
            core.send(sender, WorkReturned(grant.job, grant.spans, is_second_try=grant.speculative))
            return
        if grant.speculative and not self._can_help(job, grant, is_expected=expected):
            core.send(sender, WorkReturned(grant.job, grant.spans, is_second_try=grant.speculative))
            if expected and asking is not None:
                self._refused(asking)
            else:  # the grant has used up the request that waited there
                self._waits_until = min(self._waits_until, core.now + self._pause)
                core.wake((Alarm.SEEK,), self._waits_until)
            return
        if expected and asking is not None:
            self._answered(asking)
            if asking.dealt is None:
                core.costs.measured(core.peers.get(sender), core.now - asking.at)
        self._granted += 1
        job.trade.heard_pace = grant.pace or job.trade.heard_pace
        self.look_again()
        spans = job.facts.missing.common(from_numbers(grant.spans, job.layout.total))
        taken = job.work.receive(spans)
        job.trade.overdue.remove_all(spans)
        if grant.is_overdue:
            job.trade.overdue.add_all(taken)
        if grant.speculative:
            job.trade.speculative.setdefault(sender, IntervalSet()).add_all(taken)
        else:
            job.replica.disclaim(sender, spans)
        core.send(sender, GrantTaken(job.id, grant.request))
        core.claims_changed(job)

    def _can_help(self, job: Job, grant: StealGrant, *, is_expected: bool) -> bool:
        """Return whether this node would start a unit that it is asked to render again."""
        if any(job.work.holds(start) for start, _ in from_numbers(grant.spans, job.layout.total)):
            return False  # two slow nodes would be each other's helpers, and no other node would get the unit
        # After a long wait, its engine or its link may have become busy.
        return is_expected or (self._slots.idle() and not job.stored.uploads)

    def on_refused(self, sender: NodeId, refused: StealRefused) -> None:
        asking = self._asking
        if refused.boot == self._core.boot and asking is not None and asking.request == refused.request:
            self._work_hints.forget(sender)
            self._work_hints.hear(sender, refused.hints)
            self._refused(asking)

    def on_hint(self, sender: NodeId, told: WorkHint) -> None:
        """Where this node waits somebody knows of work elsewhere."""
        core, hint = self._core, told.hint
        if told.boot != core.boot or told.request not in self._waiting:
            return
        if not told.late:
            self._work_hints.hear(sender, (hint,))
            self._waits_until = 0.0
            self._refusals = _REFUSALS - 1  # nobody knows more than who told of it
        elif hint.job in core.jobs and hint.node in core.peers and self._slots.idle():
            job = core.jobs[hint.job]
            if self._runner.ready(job):
                self._leave_request(hint.node, told.request, self._wants([job]))

    def on_timeout(self, request: int) -> None:
        if self._asking is not None and self._asking.request == request:
            self._refused(self._asking)

    def on_peer_down(self, node: NodeId) -> None:
        self._work_hints.forget(node)
        for job in self._core.jobs.values():
            if job.trade.speculative.pop(node, None):
                self._core.claims_changed(job)  # others may have some of it now
        if any(job.replica.home == node for job in self._core.jobs.values()):
            self._waits_until = 0.0  # this node may have waited there
        if self._asking is not None and self._asking.victim == node:
            self._refused(self._asking)

    def forget_requests(self) -> None:
        """After a sleep: whatever was asked for is not wanted any more."""
        self._asking = None
        self._waiting.clear()
        self._work_hints.forget_all()
        self.look_again()

    def _ask_tree_parent(self) -> bool:
        """Asks whoever told of a new job for this node's part of it, and for those that it told of it."""
        for job_id in list(self._parts_due):
            job = self._core.jobs.get(job_id)
            if job is None or job.tree.parent is None:
                del self._parts_due[job_id]
            elif self._runner.ready(job):
                if job.tree.parent in self._core.peers and (self._is_idle() or job.work):
                    self._ask(job.tree.parent, self._wants([job]), self._is_idle(), dealt=job)
                    return True
                job.tree.asked()
        return False

    def _answered(self, asking: Asking) -> None:
        self._asking = None
        if asking.dealt is not None:
            asking.dealt.tree.asked()
            self._core.touch(asking.dealt)

    def _refused(self, asking: Asking) -> None:
        self._answered(asking)
        if asking.dealt is None:
            self._refusals += 1
        self._refused_by[asking.victim] = None

    def _wants(self, jobs: list[Job]) -> tuple[Want, ...]:
        return tuple(as_want(job, own_pace(self._core, job)) for job in jobs[:_WANTS])

    def _candidates(self, jobs: list[Job]) -> list[Candidate]:
        """Nodes that are known to have work; where none is known, those who should know more."""
        core = self._core
        spare: dict[NodeId, int] = {}
        for job in jobs[:_WANTS]:
            for hint in self._work_hints.victims(job):
                spare[hint.node] = spare.get(hint.node, 0) + hint.spare
        known = [node for node in spare if self._may_ask(node)]
        if not known:
            known = [node for job in jobs[:_WANTS] for node in self._slow_senders(job) if self._may_ask(node)]
        if not known:
            askable = [node for job in jobs[:_WANTS] for node in self._who_may_know(job)]
            known = [node for node in dict.fromkeys(askable) if self._may_ask(node)]
        return [Candidate(node, spare.get(node, 0), core.cost(node)) for node in known]

    def _slow_senders(self, job: Job) -> list[NodeId]:
        """The submitter asks for their unsent units ahead of time, because a round trip on a full link is long."""
        if job.submitter != self._core.me:
            return []
        return [
            node
            for node, claim in job.replica.claims.items()
            if any(not job.work.holds(job.layout.span(upload.unit)[0]) for upload in claim.uploads)
        ]

    def _who_may_know(self, job: Job) -> list[NodeId]:
        if self._work_hints.informed(job) or (self._waits and self._home(job) is not None):
            return []  # nobody has anything to spare, or this node will be told
        return [job.submitter, *job.keepers]

    def _may_ask(self, node: NodeId) -> bool:
        return node != self._core.me and node in self._core.peers and node not in self._refused_by

    def _ask(self, victim: NodeId, wants: tuple[Want, ...], idle: bool, dealt: Job | None = None) -> None:
        core = self._core
        request = next(core.numbers)
        self._asked += 1
        self._asking = Asking(request, victim, core.now, dealt)
        core.send(victim, StealRequest(request, core.boot, wants, wait=False, idle=idle))
        patience = core.config.steal_seconds + 4 * core.cost(victim)
        core.wake((Alarm.STEAL, request), core.now + patience)

    def _wait(self, wants: tuple[Want, ...]) -> None:
        """Leaves a request where this node will be told of work, and sleeps. It is left again after a long pause, in case
        that it was lost."""
        core = self._core
        number = next(core.numbers)
        if self._waits == 0:
            self._waiting.clear()
        self._waiting.append(number)
        self._waits += 1
        places: dict[NodeId, tuple[Want, ...]] = {}
        unheard: list[Want] = []
        for want in wants:
            home = self._home(core.jobs[want.job])
            if home is None:
                unheard.append(want)
            else:
                places[home] = (*places.get(home, ()), want)
        hopeful = tuple(want for want in unheard if self._work_hints.goes_on(core.jobs[want.job]))
        for node in self._neighbours(hopeful) if hopeful else ():
            places[node] = (*places.get(node, ()), *hopeful)
        for node, wanted in places.items():
            self._leave_request(node, number, wanted)
        self._refusals = 0
        self._refused_by.clear()
        self._work_hints.forget_all()
        pause = self._pause if unheard else core.config.wait_most_seconds
        self._waits_until = core.now + pause * core.rng.uniform(0.75, 1.25)
        if places:  # else it looks again soon: somebody may be late by then
            self._pause = min(2 * self._pause, core.config.wait_most_seconds)
        core.wake((Alarm.SEEK,), self._waits_until)

    def _leave_request(self, node: NodeId, number: int, wants: tuple[Want, ...]) -> None:
        self._asked += 1
        self._core.send(node, StealRequest(number, self._core.boot, wants, wait=True, idle=True))

    def _home(self, job: Job) -> NodeId | None:
        """The keeper that hears what this node claims, where that is there: it will hear of work first."""
        core, home = self._core, job.replica.home
        return home if not core.follows(job) and home in core.live_keepers(job) else None

    def _neighbours(self, wants: tuple[Want, ...]) -> list[NodeId]:
        """Where to leave a request: nodes that have work to give, then those who know, then anybody. A node that follows the
        ledgers sees by itself who has work, and needs one place only, to hear of stragglers."""
        core = self._core
        most = core.config.lifelines + int(math.log2(len(core.peers) + 1))
        count = min(1 + (self._waits - 1) * core.config.lifelines, most)
        if all(core.follows(core.jobs[want.job]) for want in wants):
            count = 1
        worth: dict[NodeId, int] = {}
        for want in wants:
            job = core.jobs[want.job]
            for hint in self._work_hints.victims(job):
                worth[hint.node] = hint.spare + 1
            for node in (job.submitter, *job.keepers):
                worth.setdefault(node, 0)
        live = [node for node in worth if node in core.peers]
        core.rng.shuffle(live)
        live.sort(key=lambda node: -worth[node])
        chosen = live[:count]
        for node in core.peers.sample(core.rng, count):
            if len(chosen) >= count:
                break
            if node not in chosen:
                chosen.append(node)
        return chosen
