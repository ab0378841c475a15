"""Nodes come, change and go, this one among them: what each component does about it."""

from __future__ import annotations

from mesh.model.ids import NodeId
from mesh.sched.components import Components
from mesh.sched.events import PeerInfo
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.peers import abilities
from mesh.sched.trust.blocked import reconsider_blocked
from mesh.wire.fields import MAX_SPAN_NUMBERS
from mesh.wire.stealing import WorkReturned


class Presence:
    def __init__(self, core: Core, components: Components) -> None:
        self._core = core
        self._components = components

    def peer_up(self, peer: PeerInfo) -> None:
        core = self._core
        if peer.node == core.me:
            return
        core.knows_others |= not peer.pooled
        if core.out_of_reach.pop(peer.node, peer.boot) != peer.boot:
            self._take_over(peer.node)  # it died out there
        core.peers.put(peer)
        if not peer.pooled:
            core.names[peer.node] = peer.name
        core.gone.pop(peer.node, None)
        self._components.roll_call.greet(peer.node)
        for job in core.jobs.values():
            self._components.replication.compare_soon(job)
            self._components.claims.restate(job, peer.node)
            core.wake((Alarm.APPOINT, job.id), core.now + core.config.rescue_seconds)
            if job.facts.failures.by_node:
                reconsider_blocked(core, job)
        self._components.availability.on_back()
        core.wake((Alarm.COPIES,), core.now + core.config.settle_seconds)

    def peer_changed(self, peer: PeerInfo) -> None:
        core = self._core
        known = core.peers.get(peer.node)
        if known is None:
            self.peer_up(peer)
        elif peer.boot == known.boot:
            core.peers.put(peer)
            if abilities(peer) != abilities(known):
                for job in core.jobs.values():
                    core.touch(job)
        elif peer.boot > known.boot:
            # It died and came back: what it claimed in its earlier life is not in its hands any more, its disk is as it was.
            self.peer_down(peer.node)
            self.peer_up(peer)

    def peer_down(self, node: NodeId) -> None:
        if node in self._core.peers:
            pooled = self._core.peers.is_pooled(node)
            self._take_over(node)
            self._miss(node, pooled=pooled)
        elif self._core.out_of_reach.pop(node, None) is not None:
            self._take_over(node)

    def peer_away(self, node: NodeId) -> None:
        """Nobody can ask it anything, and what it has in hand stays its own as long as others have other work (`Rescue`)."""
        peer = self._core.peers.get(node)
        if peer is not None:
            self._core.out_of_reach[node] = peer.boot
            self._miss(node, pooled=peer.pooled)

    def _take_over(self, node: NodeId) -> None:
        """What it had in hand is to be done by others."""
        self._core.peers.drop(node)
        self._components.rescue.on_peer_down(node)
        self._components.victim.on_peer_down(node)

    def _miss(self, node: NodeId, *, pooled: bool) -> None:
        core = self._core
        core.peers.drop(node)
        since = core.vanished.pop(node, core.now)
        if not pooled:  # a pool's worker is not expected back
            core.gone[node] = since
        self._expect_nothing_of(node)
        for job in core.jobs.values():
            self._components.replication.on_peer_down(job, node)
            if node in job.keepers or node == job.submitter:
                core.wake((Alarm.APPOINT, job.id), core.now + core.config.rescue_seconds)
            if job.facts.failures.by_node:
                reconsider_blocked(core, job)
            core.wake((Alarm.AWAY, job.id), core.now + core.config.settle_seconds)
        core.wake((Alarm.RECOPY, node), core.now + core.config.recopy_seconds)

    def peer_vanished(self, node: NodeId) -> None:
        """It stays a peer, for gossip decides that; but nobody waits for what it has in hand."""
        core = self._core
        if node not in core.peers or node in core.vanished:
            return
        core.vanished[node] = core.now
        self._components.rescue.on_peer_vanished(node)
        self._components.victim.on_peer_down(node)
        self._expect_nothing_of(node)
        for job in core.jobs.values():
            self._components.replication.on_peer_down(job, node)
            core.wake((Alarm.AWAY, job.id), core.now + core.config.settle_seconds)

    def _expect_nothing_of(self, node: NodeId) -> None:
        """It asks for nothing any more, and answers nothing."""
        self._components.requests.on_peer_down(node)
        self._components.thief.on_peer_down(node)
        self._components.copies.on_peer_down(node)

    def leave(self) -> None:
        """Hands everything back that is not rendered yet."""
        core = self._core
        core.leaving = True
        for job in core.jobs.values():
            self._components.runner.stop_all(job, keep=True)
            job.work.release([(position, position + 1) for position in job.work.last_steps])
            owned = job.work.owned.copy()
            receivers = core.live_keepers(job) or [
                node for node in core.peers.nodes() if core.may_keep(job, node)
            ]
            if owned and receivers:
                job.work.release(owned)
                core.send(receivers[0], WorkReturned(job.id, owned.numbers(MAX_SPAN_NUMBERS)))
                core.claims_changed(job)

    def hold(self, *, interrupt: bool) -> None:
        """Take back the units that the engine has not begun, and with `interrupt` also those that it renders."""
        core = self._core
        for job in core.jobs.values():
            for run in [
                run for run in job.work.runs.values() if run.queued or (interrupt and not run.rendered)
            ]:
                self._components.runner.take_back(job, run)
            begun = {run.start for run in job.work.runs.values()}
            if waiting := [
                (position, position + 1) for position in job.work.last_steps if position not in begun
            ]:
                job.work.release(waiting)
                core.claims_changed(job)
        if interrupt:
            self._components.audits.interrupt()

    def slept(self, asleep: float) -> None:
        """The machine slept, and its steady clock with it; the time of day and the age of ended jobs did not."""
        core = self._core
        core.unix_offset_ms += round(asleep * 1000)
        core.woke_at = core.now
        core.heard, core.unread_until = False, core.now + core.config.settle_seconds
        for job in core.jobs.values():
            if job.end.unix_ms is not None:
                core.wake((Alarm.RETAIN, job.id), core.now + core.config.settle_seconds)
        self.woke(0.0)

    def woke(self, seconds: float) -> None:
        """Time has passed unnoticed, `seconds` of it on this clock: others have taken over what was owned here, so
        let go of it first."""
        core = self._core
        self._components.runner.slept(seconds)
        self._components.thief.forget_requests()
        for job in core.jobs.values():
            job.work.let_go()
            self._components.rescue.reset(job)
            self._components.seats.forget(job)
            core.claims_changed(job)
