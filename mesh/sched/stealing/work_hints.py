"""Who is believed to have work to give: by the claims, where this node follows the job's ledger, and otherwise by hints.

A keeper knows the claims of all. In every summary and every refusal it names a few nodes with much work that are near the
receiver, so a thief knows whom to ask before it runs dry.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from dataclasses import replace

from mesh.model.ids import NodeId
from mesh.sched.state.core import Core
from mesh.sched.state.estimates import delivery_speed, inverse, speed_of, under_way
from mesh.sched.state.job import Job
from mesh.sched.state.pace import has_better_device, own_pace
from mesh.sched.state.replica import WorkClaim
from mesh.sched.stealing.rules import worth_asking
from mesh.wire.ledger import Hint

_FEW = 64
"""So many claims are looked through whenever somebody asks."""
_DRAWN = 8
"""Of so many rich nodes drawn by chance the richest are named: not the same to everybody."""
_FAR = 2
"""Nodes of other sites among those named where there are enough near ones."""
_HEARSAY = 32
_HALF_SECONDS = 0.5
"""After so long others have taken half of what somebody was said to have."""
_WEIGHED = 8
"""Rich nodes that are weighed against each other."""
_NAMED_SECONDS = 0.2
_TABLE_SECONDS = 5e-5
"""For each claim, between two tables of who is rich: ten thousand are looked through twice a second."""
_CAUTION = 4.0


class WorkHints:
    def __init__(self, core: Core) -> None:
        self._core = core
        self._heard: dict[NodeId, tuple[Hint, float]] = {}
        """By node: what was said, and when."""
        self._named: dict[NodeId, float] = {}
        """When each rich node was last named to somebody who waits."""

    # --- hints of others ----------------------------------------------------------------------------

    def hear(self, sender: NodeId, hints: Iterable[Hint]) -> None:
        """What `sender` said; it was on the way for a while."""
        at = self._core.now - self._core.cost(sender)
        for hint in hints:
            if hint.node != self._core.me:
                self._heard.pop(hint.node, None)
                self._heard[hint.node] = hint, at
        while len(self._heard) > _HEARSAY:
            del self._heard[next(iter(self._heard))]

    def forget(self, node: NodeId) -> None:
        self._heard.pop(node, None)
        self._named.pop(node, None)

    def forget_all(self) -> None:
        self._heard.clear()

    def informed(self, job: Job) -> bool:
        """Whether this node knows who has work as well as anybody whom it could ask."""
        core = self._core
        if core.follows(job) and job.replica.claims:
            return True
        return core.now - job.replica.hinted_at < core.config.pulse_seconds

    # --- what is worth asking for -------------------------------------------------------------------

    def victims(self, job: Job) -> list[Hint]:
        """Nodes that this one might ask, and would hardly be refused by."""
        core = self._core
        speed = replace(own_pace(core, job), lanes=1).speed
        return [
            hint
            for hint in self.hints(job, core.me, _WEIGHED)
            if self._pays(hint, speed, core.cost(hint.node))
        ]

    def hint_for(self, job: Job, thief: NodeId, speed: float) -> Hint | None:
        """Somebody with work that an idle `thief`, of so many buckets a second, has not heard of yet; each is
        named once in a while, for whoever is named first will take it."""
        core = self._core
        info = core.peers.get(thief)
        if info is None or not core.follows(job):
            return None
        for hint in self.hints(job, thief, _WEIGHED):
            victim = core.peers.get(hint.node)
            named = self._named.get(hint.node, -1.0)
            if victim is None or core.now - named < _NAMED_SECONDS:
                continue
            if self._pays(hint, speed, core.costs.between(info.site, victim.site)):
                self._named[hint.node] = core.now
                return hint
        return None

    def anything(self, job: Job, thief: NodeId, pace: float) -> bool:
        """Whether somebody is believed to have work that is worth a steal to `thief`, of so many seconds a
        bucket."""
        core = self._core
        return any(
            self._pays(hint, inverse(pace), core.cost(hint.node)) for hint in self.hints(job, thief, _WEIGHED)
        )

    def goes_on(self, job: Job) -> bool:
        """Whether it is worth waiting for work of this job: somebody is busy with it for long enough to share what he has.
        Also where this node cannot tell, since it keeps no ledger or the work is just changing hands."""
        core = self._core
        working = {
            node: claim for node, claim in job.replica.claims.items() if claim.spans and node in core.peers
        }
        if not working or not core.follows(job):
            return True
        if any(has_better_device(core, job, core.me, node) for node in working):
            return True  # this node would render that unit again
        return not all(self._ends(job, claim, core.cost(node)) for node, claim in working.items())

    def _ends(self, job: Job, claim: WorkClaim, cost: float) -> bool:
        """Whether a node, by its claim, is rendering and will have finished everything too soon for a steal of `cost` seconds."""
        now, seconds = self._core.now, self._core.config.grain_seconds(cost)
        pace = inverse(claim.speed) or job.facts.effort.pace
        if pace <= 0 or not claim.activities:
            return False
        spare = self._left(job, claim.spare, now - claim.at, inverse(pace))
        return (
            not claim.uploads
            and spare * pace < seconds
            and all(left < seconds for _, left in under_way(job, claim, now))
        )

    def _pays(self, hint: Hint, speed: float, cost: float) -> bool:
        seconds = self._core.config.grain_seconds(cost)
        return worth_asking(hint.spare, hint.speed, speed, seconds) or self._lies_about(hint)

    def _lies_about(self, hint: Hint) -> bool:
        """Whether it is work of a node that may not render it, or prefers another job: however little and however far, somebody has to fetch that."""
        core = self._core
        job, info = core.jobs.get(hint.job), core.peers.get(hint.node)
        if hint.spare <= 0 or job is None or info is None:
            return False
        is_left = not hint.speed and len(core.awake) > 1
        return is_left or not (core.can_render(job, info) and core.has_seat(job, hint.node))

    # --- what is believed ---------------------------------------------------------------------------

    def hints(self, job: Job, thief: NodeId, count: int) -> list[Hint]:
        """A few nodes that `thief` might ask, near ones first."""
        core = self._core
        info = core.peers.get(thief)
        site = core.capacity.site if info is None else info.site
        avoid = (thief, core.me)
        if not core.follows(job):
            return [
                self._by_now(job, hint, core.now - at)
                for hint, at in self._heard.values()
                if hint.job == job.id and hint.node not in avoid and hint.node in core.peers
            ][-count:]
        by_site = self._rich(job)
        near = self._draw(job, by_site.get(site, ()), avoid, count)
        others = [each for each in by_site if each != site]
        if not others:
            return near
        room = max(count - len(near), min(_FAR, count))
        far: list[Hint] = []
        for each in core.rng.sample(others, min(len(others), room)):
            far += self._draw(job, by_site[each], avoid, 1)
        return near[: count - len(far)] + far

    def _by_now(self, job: Job, hint: Hint, age: float) -> Hint:
        """What is probably left of what was said so long ago: the node works on, and others were sent there too."""
        speed = hint.speed or speed_of(job, self._core.me, self._core.now)
        left = self._left(job, hint.spare, age, speed)
        return replace(hint, spare=round(left * 0.5 ** (age / _HALF_SECONDS)) or int(self._lies_about(hint)))

    def _left(self, job: Job, spare: int, age: float, speed: float) -> int:
        """What a node has at least left of `spare`, for it works on: all of it where nobody can tell how long
        the job's units take."""
        sure = max(0.0, 1.0 - _CAUTION * job.facts.effort.unevenness)
        return max(0, spare - int(sure * age * speed))

    def _speed(self, claim: WorkClaim) -> float:
        """0 for a node that has turned to another job."""
        return (
            delivery_speed(claim) if claim.activities or claim.uploads or len(self._core.awake) < 2 else 0.0
        )

    def _draw(self, job: Job, rich: Sequence[NodeId], avoid: Container[NodeId], count: int) -> list[Hint]:
        """The richest of a few, by what they say now: the table is older."""
        core = self._core
        drawn = rich if len(rich) <= _DRAWN else core.rng.sample(rich, _DRAWN)
        found = []
        for node in drawn:
            claim = job.replica.claims.get(node)
            if claim is not None and claim.spare and node not in avoid and node in core.peers:
                # Who is at another job has all of it still.
                pace = delivery_speed(claim) if claim.activities else 0.0
                left = self._left(job, claim.spare, core.now - claim.at + core.cost(node), pace)
                found.append(Hint(job.id, node, left, speed=self._speed(claim)))
        found.sort(key=lambda hint: -hint.spare)
        return found[:count]

    def _rich(self, job: Job) -> dict[str, list[NodeId]]:
        """Nodes with spare work, by site. Claims come gathered over the flushing time, so a table of that age is as
        good as new; that of very many claims is made less often, for it costs as much as they are many."""
        core = self._core
        fresh = max(core.config.flush_seconds, len(job.replica.claims) * _TABLE_SECONDS)
        if core.now - job.trade.rich_at >= fresh or len(job.replica.claims) <= _FEW:
            job.trade.rich, job.trade.rich_at = {}, core.now
            for node, claim in job.replica.claims.items():
                info = core.peers.get(node) if claim.spare else None
                if info is not None and self._pays(
                    Hint(job.id, node, claim.spare, self._speed(claim)), 0.0, core.config.steal_cost_seconds
                ):
                    job.trade.rich.setdefault(info.site, []).append(node)
        return job.trade.rich
