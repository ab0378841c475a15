"""The thief's side of work stealing: which node to ask, how to handle the answers, and when to back off.

A thief has one direct request open at a time. If it knows of no work, or after two refusals, it parks a
request (`requests.py`) with its *home*, the keeper that it reports to, because keepers see all claims. A node
without a home parks the request with a few other nodes (lifelines, Saraswat et al., PPoPP 2011). It uses more
of them each time and backs off exponentially, and it parks none if all nodes are about to finish. A grant
that matches no open request, such as one that arrives after the timeout, is returned.
"""

from __future__ import annotations

import math

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId, NodeId
from mesh.sched.ledger.intervals import IntervalSet, from_numbers
from mesh.sched.running.runner import Runner
from mesh.sched.running.slots import Slots
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.pace import as_want, own_pace
from mesh.sched.state.timer import SchedTimer
from mesh.sched.stealing.rules import VictimCandidate, choose_victim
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

_MAX_REFUSALS = 2
"""After this many refusals, the thief stops asking for the same jobs."""
_MAX_WANTS = 16
"""The most jobs that one request names."""
_PEEK_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class StealStats:
    """Statistics of this process run's steals, for the benchmarks."""

    asked: int
    """The requests that were sent, including parked ones."""
    granted: int
    """The requests that brought work."""
    seconds: float
    """The recently measured duration of a steal."""


@dataclass(slots=True)
class OpenStealRequest:
    """A direct steal request that has not been answered yet."""

    request: int
    victim: NodeId
    sent_at: float
    new_job: Job | None = None
    """The new job, if this asks the parent in its broadcast tree for this node's initial share."""


class Thief:
    def __init__(self, core: Core, slots: Slots, runner: Runner, work_hints: WorkHints) -> None:
        self._core = core
        self._slots = slots
        self._runner = runner
        self._work_hints = work_hints
        self._open_request: OpenStealRequest | None = None
        self._shares_due: dict[JobId, None] = {}
        """The jobs whose `tree.parent` may still have to be asked for the initial share. Scanning all jobs
        would take too long."""
        self._parked_requests: list[int] = []
        """The numbers of the requests that were parked with other nodes. The first back-off after a
        reset clears the list."""
        self._refusals = 0
        self._refused_by: dict[NodeId, None] = {}
        self._backoff_until = 0.0
        """The end of the back-off. Until then an idle node asks only if the claims or a hint show work."""
        self._peek_at = 0.0
        self._backoff_seconds = core.config.wait_seconds
        self._backoffs = 0
        """How often this node has backed off since the last reset."""
        self._skipped = 0
        """How many of the best-ranked jobs to skip because they had no work. A request can name only a few jobs."""
        self._asked = 0
        self._granted = 0

    def steals(self) -> StealStats:
        return StealStats(self._asked, self._granted, self._core.costs.average)

    def expect_initial_share(self, job: Job) -> None:
        """Note that this node has to ask its parent in the broadcast tree for its share of a new job."""
        if job.tree.parent is not None and not job.layout.has_inputs:
            self._shares_due[job.id] = None

    def reset_backoff(self) -> None:
        """Reset the back-off and the refusals, because something has changed that may make work available."""
        self._backoff_until = 0.0
        self._backoff_seconds = self._core.config.wait_seconds
        self._backoffs = self._skipped = 0
        self._refusals = 0
        self._refused_by.clear()

    def seek_work(self) -> None:
        """Look for work to steal if this node is idle, is about to be, or has only lower-ranked work."""
        core = self._core
        if self._open_request is not None or core.leaving or self._ask_tree_parent():
            return
        is_idle = self._is_idle()
        if not (is_idle or self._slots.free_within(core.prefetch_seconds())):
            return
        jobs, has_other_work = self._runner.jobs_to_steal()
        jobs = [job for job in jobs if not job.stored.is_backlogged]
        if has_other_work:
            jobs = [job for job in jobs if job.stealing.refused_until <= core.now][:1]
        elif core.now < self._backoff_until:
            self._peek(jobs)
            # An earlier SEEK timer may have replaced the one for the end of the back-off.
            if jobs:
                core.set_timer((SchedTimer.SEEK,), self._backoff_until)
            return
        if jobs:
            self._ask_or_move_on(jobs, is_idle=is_idle, has_other_work=has_other_work)

    def _ask_or_move_on(self, jobs: list[Job], *, is_idle: bool, has_other_work: bool) -> None:
        """Ask a victim for work of the best of these jobs, or move on to later jobs if there is none.

        An idle node that has tried all of them parks a request and backs off.
        """
        core = self._core
        self._skipped = 0 if has_other_work or self._skipped >= len(jobs) else self._skipped
        rest = jobs[self._skipped :]
        victim = choose_victim(self._candidates(rest), core.rng) if self._refusals < _MAX_REFUSALS else None
        if victim is not None:
            self._ask(victim.node, self._wants(rest), is_idle)
        elif has_other_work:
            jobs[0].stealing.refused_until = core.now + core.config.wait_seconds
            self._try_others()
        elif len(rest) > _MAX_WANTS and self._may_ask(owner := rest[_MAX_WANTS - 1].submitter):
            self._ask(owner, self._wants(rest), is_idle)  # it has the jobs that no node has begun
        elif len(rest) > _MAX_WANTS:
            self._skipped += _MAX_WANTS
            self._try_others()
        elif is_idle:
            self._skipped = 0
            self._park_and_back_off(self._wants(jobs))

    def _is_idle(self) -> bool:
        """Return whether a slot is free. A speculative run of an overdue unit yields to any other work, so it
        counts as idle too."""
        return self._slots.idle() or bool(self._runner.overdue_speculation())

    def _try_others(self) -> None:
        """Forget the refusals, and look for work again at once if a slot is free."""
        self._refusals = 0
        self._refused_by.clear()
        if self._slots.idle():
            self._core.set_timer((SchedTimer.SEEK,), self._core.now)

    def _peek(self, jobs: list[Job]) -> None:
        """During a back-off, ask a victim anyway if the claims of a job that this node follows show spare work."""
        core = self._core
        known = [job for job in jobs if core.follows_ledger(job)]
        if known and core.now >= self._peek_at and self._refusals < _MAX_REFUSALS:
            self._peek_at = core.now + _PEEK_SECONDS
            victim = choose_victim(self._candidates(known), core.rng)
            if victim is not None:
                self._ask(victim.node, self._wants(known), self._is_idle())

    def on_grant(self, job: Job | None, sender: NodeId, grant: StealGrant) -> None:
        """Take ownership of the granted positions that are still missing, and confirm the grant.

        The work is returned if the grant matches no request of this boot, if the job is unknown or over, if
        this node is leaving, or if it cannot start a speculative unit.
        """
        core = self._core
        open_request = self._open_request
        expected = open_request is not None and (open_request.victim, open_request.request) == (
            sender,
            grant.request,
        )
        was_parked = grant.request in self._parked_requests
        if (
            grant.boot != core.boot
            or not (expected or was_parked)
            or job is None
            or job.ended
            or core.leaving
        ):
            core.send(sender, WorkReturned(grant.job, grant.spans, is_second_try=grant.speculative))
            return
        if grant.speculative and not self._can_help(job, grant, is_expected=expected):
            core.send(sender, WorkReturned(grant.job, grant.spans, is_second_try=grant.speculative))
            if expected and open_request is not None:
                self._count_refusal(open_request)
            else:  # the grant has used up the request that was parked there
                self._backoff_until = min(self._backoff_until, core.now + self._backoff_seconds)
                core.set_timer((SchedTimer.SEEK,), self._backoff_until)
            return
        if expected and open_request is not None:
            self._close_request(open_request)
            if open_request.new_job is None:
                core.costs.add_sample(core.peers.get(sender), core.now - open_request.sent_at)
        self._granted += 1
        job.stealing.peer_pace = grant.pace or job.stealing.peer_pace
        self.reset_backoff()
        spans = job.facts.missing.intersection(from_numbers(grant.spans, job.layout.total))
        taken = job.work.receive(spans)
        job.stealing.overdue.remove_all(spans)
        if grant.is_overdue:
            job.stealing.overdue.add_all(taken)
        if grant.speculative:
            job.stealing.speculative.setdefault(sender, IntervalSet()).add_all(taken)
        else:
            job.replica.remove_from_claim(sender, spans)
        core.send(sender, GrantTaken(job.id, grant.request))
        core.claims_changed(job)

    def _can_help(self, job: Job, grant: StealGrant, *, is_expected: bool) -> bool:
        """Return whether this node would start a unit that it is asked to render again."""
        if any(job.work.holds(start) for start, _ in from_numbers(grant.spans, job.layout.total)):
            return False  # two slow nodes would be each other's helpers, and no other node would get the unit
        # After a long wait, its engine or its link may have become busy.
        return is_expected or (self._slots.idle() and not job.stored.uploads)

    def on_refused(self, sender: NodeId, refused: StealRefused) -> None:
        """Count a refusal of the open request, and remember the hints that came with it."""
        open_request = self._open_request
        if (
            refused.boot == self._core.boot
            and open_request is not None
            and open_request.request == refused.request
        ):
            self._work_hints.forget(sender)
            self._work_hints.receive(sender, refused.hints)
            self._count_refusal(open_request)

    def on_hint(self, sender: NodeId, message: WorkHint) -> None:
        """Handle a hint from a node that holds a parked request of this one.

        A hint about spare work ends the back-off. If the hint names a straggler, the request is parked with
        that node too.
        """
        core, hint = self._core, message.hint
        if message.boot != core.boot or message.request not in self._parked_requests:
            return
        if not message.late:
            self._work_hints.receive(sender, (hint,))
            self._backoff_until = 0.0
            self._refusals = _MAX_REFUSALS - 1  # one try, because no node knows more than the sender
        elif hint.job in core.jobs and hint.node in core.peers and self._slots.idle():
            job = core.jobs[hint.job]
            if self._runner.ready(job):
                self._park_request(hint.node, message.request, self._wants([job]))

    def on_timeout(self, request: int) -> None:
        if self._open_request is not None and self._open_request.request == request:
            self._count_refusal(self._open_request)

    def on_peer_down(self, node: NodeId) -> None:
        """Forget a dead node as a victim and as a straggler. The back-off ends if it was this node's home."""
        self._work_hints.forget(node)
        for job in self._core.jobs.values():
            if job.stealing.speculative.pop(node, None):
                self._core.claims_changed(job)  # that work may now be granted to others
        if any(job.replica.home_keeper == node for job in self._core.jobs.values()):
            self._backoff_until = 0.0  # a request may have been parked there
        if self._open_request is not None and self._open_request.victim == node:
            self._count_refusal(self._open_request)

    def forget_requests(self) -> None:
        """Forget all requests and hints after a sleep, because they are out of date."""
        self._open_request = None
        self._parked_requests.clear()
        self._work_hints.forget_all()
        self.reset_backoff()

    def _ask_tree_parent(self) -> bool:
        """Ask the parent in a new job's broadcast tree for the share of this node and its subtree. Returns
        whether a request was sent."""
        for job_id in list(self._shares_due):
            job = self._core.jobs.get(job_id)
            if job is None or job.tree.parent is None:
                del self._shares_due[job_id]
            elif self._runner.ready(job):
                if job.tree.parent in self._core.peers and (self._is_idle() or job.work):
                    self._ask(job.tree.parent, self._wants([job]), self._is_idle(), dealt=job)
                    return True
                job.tree.clear_parent()
        return False

    def _close_request(self, open_request: OpenStealRequest) -> None:
        self._open_request = None
        if open_request.new_job is not None:
            open_request.new_job.tree.clear_parent()
            self._core.touch(open_request.new_job)

    def _count_refusal(self, open_request: OpenStealRequest) -> None:
        self._close_request(open_request)
        if open_request.new_job is None:
            self._refusals += 1
        self._refused_by[open_request.victim] = None

    def _wants(self, jobs: list[Job]) -> tuple[Want, ...]:
        return tuple(as_want(job, own_pace(self._core, job)) for job in jobs[:_MAX_WANTS])

    def _candidates(self, jobs: list[Job]) -> list[VictimCandidate]:
        """Return the possible victims: the nodes with spare work, or else those with slow uploads, or else
        those that may know of work."""
        core = self._core
        spare: dict[NodeId, int] = {}
        for job in jobs[:_MAX_WANTS]:
            for hint in self._work_hints.victims(job):
                spare[hint.node] = spare.get(hint.node, 0) + hint.spare
        known = [node for node in spare if self._may_ask(node)]
        if not known:
            known = [
                node for job in jobs[:_MAX_WANTS] for node in self._slow_senders(job) if self._may_ask(node)
            ]
        if not known:
            askable = [node for job in jobs[:_MAX_WANTS] for node in self._informed_nodes(job)]
            known = [node for node in dict.fromkeys(askable) if self._may_ask(node)]
        return [VictimCandidate(node, spare.get(node, 0), core.steal_cost(node)) for node in known]

    def _slow_senders(self, job: Job) -> list[NodeId]:
        """On the submitter, return the nodes that are still uploading units that this node could render again.

        The submitter asks for those units ahead of time, because a round trip on a full link is long.
        """
        if job.submitter != self._core.me:
            return []
        return [
            node
            for node, claim in job.replica.claims.items()
            if any(not job.work.holds(job.layout.span(upload.unit)[0]) for upload in claim.uploads)
        ]

    def _informed_nodes(self, job: Job) -> list[NodeId]:
        """Return the submitter and the keepers, unless asking them would reveal nothing new."""
        if self._work_hints.is_informed(job) or (self._backoffs and self._home(job) is not None):
            return []  # no node has spare work, or the home will send a hint
        return [job.submitter, *job.keepers]

    def _may_ask(self, node: NodeId) -> bool:
        return node != self._core.me and node in self._core.peers and node not in self._refused_by

    def _ask(self, victim: NodeId, wants: tuple[Want, ...], idle: bool, dealt: Job | None = None) -> None:
        """Send a direct steal request, and set its timeout."""
        core = self._core
        request = next(core.numbers)
        self._asked += 1
        self._open_request = OpenStealRequest(request, victim, core.now, dealt)
        core.send(victim, StealRequest(request, core.boot, wants, wait=False, idle=idle))
        patience = core.config.steal_seconds + 4 * core.steal_cost(victim)
        core.set_timer((SchedTimer.STEAL, request), core.now + patience)

    def _park_and_back_off(self, wants: tuple[Want, ...]) -> None:
        """Park a request for these jobs, and back off. The request is repeated after the pause, in case it was lost.

        Each job's request goes to this node's home for that job. Jobs without a home go to the lifelines,
        unless they are about to finish.
        """
        core = self._core
        number = next(core.numbers)
        if self._backoffs == 0:
            self._parked_requests.clear()
        self._parked_requests.append(number)
        self._backoffs += 1
        wants_by_node: dict[NodeId, tuple[Want, ...]] = {}
        homeless: list[Want] = []
        for want in wants:
            home = self._home(core.jobs[want.job])
            if home is None:
                homeless.append(want)
            else:
                wants_by_node[home] = (*wants_by_node.get(home, ()), want)
        promising = tuple(
            want for want in homeless if self._work_hints.is_worth_waiting_for(core.jobs[want.job])
        )
        for node in self._lifelines(promising) if promising else ():
            wants_by_node[node] = (*wants_by_node.get(node, ()), *promising)
        for node, wanted in wants_by_node.items():
            self._park_request(node, number, wanted)
        self._refusals = 0
        self._refused_by.clear()
        self._work_hints.forget_all()
        pause = self._backoff_seconds if homeless else core.config.wait_max_seconds
        self._backoff_until = core.now + pause * core.rng.uniform(0.75, 1.25)
        if wants_by_node:  # otherwise check again soon, because a node may be late by then
            self._backoff_seconds = min(2 * self._backoff_seconds, core.config.wait_max_seconds)
        core.set_timer((SchedTimer.SEEK,), self._backoff_until)

    def _park_request(self, node: NodeId, number: int, wants: tuple[Want, ...]) -> None:
        self._asked += 1
        self._core.send(node, StealRequest(number, self._core.boot, wants, wait=True, idle=True))

    def _home(self, job: Job) -> NodeId | None:
        """Return the live keeper that this node reports to, or None if this node follows the ledger itself."""
        core, home = self._core, job.replica.home_keeper
        return home if not core.follows_ledger(job) and home in core.live_keepers(job) else None

    def _lifelines(self, wants: tuple[Want, ...]) -> list[NodeId]:
        """Choose the nodes to park a request with: those with spare work, then the submitter and the keepers,
        then random peers.

        Each back-off uses more of them, up to a limit. A node that follows the ledgers sees spare work in the
        claims, so it needs only one, to learn of stragglers.
        """
        core = self._core
        limit = core.config.lifelines + int(math.log2(len(core.peers) + 1))
        count = min(1 + (self._backoffs - 1) * core.config.lifelines, limit)
        if all(core.follows_ledger(core.jobs[want.job]) for want in wants):
            count = 1
        scores: dict[NodeId, int] = {}
        for want in wants:
            job = core.jobs[want.job]
            for hint in self._work_hints.victims(job):
                scores[hint.node] = hint.spare + 1
            for node in (job.submitter, *job.keepers):
                scores.setdefault(node, 0)
        live = [node for node in scores if node in core.peers]
        core.rng.shuffle(live)
        live.sort(key=lambda node: -scores[node])
        chosen = live[:count]
        for node in core.peers.sample(core.rng, count):
            if len(chosen) >= count:
                break
            if node not in chosen:
                chosen.append(node)
        return chosen
