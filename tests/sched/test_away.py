"""Nodes of a site that is out of reach keep what they have in hand, until the others would have nothing else to do."""

from __future__ import annotations

from dataclasses import dataclass, field

import pytest

from mesh.gossip import events as gossip
from mesh.gossip.events import SiteLost
from mesh.model.ids import Boot, JobId, NodeId
from mesh.node.machines.core import NodeCore
from mesh.sched.events import PeerAway, PeerDown, PeerInfo, PeerUp
from mesh.sched.notifications import WorkReassigned
from mesh.wire.effects import Notify
from mesh.wire.ledger import ClaimSet, LedgerDelta
from mesh.wire.stealing import GrantTaken, StealGrant
from tests.support.sched_bench import A, B, Bench, request, sent, told
from tools.sim.farm import ENGINE, manifest


def vouch(bench: Bench, job: JobId, node: NodeId, spans: tuple[int, ...], spare: int, stamp: int = 1) -> None:
    claim = ClaimSet(node, Boot(1), stamp, 0.0, spans, spare, 4.0)
    bench.hear(node, LedgerDelta(job, (), (claim,)))


def cut_off(spare: int) -> tuple[Bench, JobId, int]:
    """A keeper that renders nothing itself, and has granted half of a job to A, which is out of reach now. B has the rest
    and could give away so much of it."""
    bench = Bench(slots=0)
    job = bench.submit(manifest(frames=8, buckets=4))
    bench.peer(A)
    bench.peer(B)
    (grant,) = sent(bench.hear(A, request(job)), StealGrant)
    bench.hear(A, GrantTaken(job, grant.request))
    vouch(bench, job, A, grant.spans, 12)
    number = 1
    while sent(bench.hear(B, request(job, number)), StealGrant):
        bench.hear(B, GrantTaken(job, number))
        number += 1
    vouch(bench, job, B, (0, grant.spans[0]), spare)
    bench.tell(PeerAway(A))
    bench.effects.clear()
    return bench, job, grant.spans[0]


def test_it_stays_theirs_while_there_is_other_work_however_long_that_takes() -> None:
    bench, job, rest = cut_off(spare=12)
    for stamp in range(2, 12):
        vouch(bench, job, B, (0, rest), 12, stamp)
        bench.wait(4.0)
    assert not told(bench.effects, WorkReassigned)


def test_it_is_adopted_once_nothing_else_is_left() -> None:
    bench, _, _ = cut_off(spare=0)
    (taken,) = told(bench.wait(3.0), WorkReassigned)
    assert (taken.node, taken.frames) == (A, 4)


def test_it_is_adopted_at_once_where_a_node_turns_out_to_be_dead() -> None:
    bench, _, _ = cut_off(spare=12)
    assert told(bench.tell(PeerDown(A)) + bench.wait(1.0), WorkReassigned)


@pytest.mark.parametrize(("boot", "adopted"), [(1, False), (2, True)], ids=["went on", "died there"])
def test_who_comes_back_has_it_still_unless_it_died_meanwhile(boot: int, adopted: bool) -> None:
    bench, _, _ = cut_off(spare=12)
    effects = bench.tell(PeerUp(PeerInfo(A, Boot(boot), engines=(ENGINE,)))) + bench.wait(1.0)
    assert bool(told(effects, WorkReassigned)) is adopted


@dataclass
class Machine:
    """Remembers what it is told."""

    answer: list[object] = field(default_factory=list)
    heard: list[object] = field(default_factory=list)
    awaits_work = False

    def handle(self, event: object, _now: float) -> list[object]:
        self.heard.append(event)
        return self.answer

    def live_in_site(self, _site: str) -> list[NodeId]:
        return [A, B]


def test_a_node_takes_nobody_of_a_lost_site_for_dead() -> None:
    membership, scheduler, rest = Machine([Notify(SiteLost("paris"))]), Machine(), Machine()
    core = NodeCore(membership, scheduler, rest, rest, rest, rest, rest, rest)  # type: ignore[arg-type]
    core.handle(gossip.Leave(), 0.0)
    assert scheduler.heard == [PeerAway(A), PeerAway(B)]
