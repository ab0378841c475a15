"""What becomes of peers that were asked for blocks and say nothing, or cannot be reached.

A silent peer's blocks are soon asked of others too; later it is left alone for a while, and in the end it no longer counts as a
holder. Over a slow link a block takes its time, so silence is measured by what was asked for: with a fixed limit, what has almost
arrived is asked for again and again, and the link carries nothing else.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import islice

from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR
from mesh.blocks.swarm import Swarm
from mesh.blocks.wants import WantState
from mesh.model.ids import NodeId
from mesh.wire.base import Message
from mesh.wire.blocks import BlockRequest, PullThrough
from mesh.wire.effects import SetTimer

_USUAL_BLOCK = 256 << 10
"""Bytes that are supposed of a block that is pulled through, before the same peer is asked for it again; others are asked
sooner. Who has it pulled through does not say how long it is."""


@dataclass(frozen=True, slots=True)
class PeerTimer:
    """Token of the one timer that is expected for a peer."""

    peer: NodeId
    serial: int


class Patience:
    def __init__(self, swarm: Swarm, config: FetchConfig) -> None:
        self._swarm = swarm
        self._config = config
        self._serial = 0

    def unsent(self, to: NodeId, message: Message, now: float) -> None:
        """`to` could not be asked."""
        if to not in self._swarm.peers:
            return
        if isinstance(message, PullThrough):
            self._pass_over(to)
        elif isinstance(message, BlockRequest):
            for digest in message.digests:
                self._swarm.take_back(to, digest)
            if self._swarm.peers[to].rest_until <= now:  # one broken connection fails several requests
                self._strike(to, now)

    def time_passed(self, token: PeerTimer, now: float) -> None:
        peer = self._swarm.peers.get(token.peer)
        if peer is None or peer.timer != token.serial:
            return
        peer.timer = 0
        silence = now - peer.heard
        allowed = self._allowed(token.peer)
        if peer.pulled and silence >= self._config.timeout:
            self._pass_over(token.peer)
        if peer.asked and silence >= self._allowed(token.peer, _USUAL_BLOCK) + self._config.timeout:
            for digest in list(peer.asked):
                self._swarm.take_back(token.peer, digest)
            self._strike(token.peer, now)
        elif peer.asked and silence >= allowed:
            peer.rest_until = max(peer.rest_until, peer.heard + allowed + self._config.timeout)
            for digest in peer.asked:
                if self._swarm.wants[digest].state is WantState.ASKED:
                    self._swarm.requeue(self._swarm.wants[digest])
            self._swarm.turn_to_mates_of(token.peer)

    def set_timer(self, node: NodeId, now: float) -> SetTimer | None:
        """Keeps the timer of a peer running while something is expected of it, or it is left alone."""
        peer = self._swarm.peers[node]
        if peer.timer or not (peer.busy or peer.rest_until > now):
            return None
        self._serial += 1
        peer.timer = self._serial
        if not peer.busy:
            return SetTimer(PeerTimer(node, self._serial), peer.rest_until)
        allowed = self._allowed(node) if peer.asked else self._config.timeout
        over = peer.heard + allowed
        return SetTimer(PeerTimer(node, self._serial), over if over > now else now + self._config.timeout)

    def _allowed(self, node: NodeId, unknown: int = 0) -> float:
        """How long a peer may be silent, where blocks of which no length is known have so many bytes."""
        peer = self._swarm.peers[node]
        first = islice(
            peer.asked, self._config.window_first
        )  # who is asked for more has shown that it is fast
        size = sum(self._swarm.wants[digest].part.length or unknown for digest in first)
        near = self._swarm.neighbours.distance(node) == NEAR
        slowest = self._config.slowest_near if near else self._config.slowest_far
        return self._config.patience + 2 * peer.wait + size / slowest

    def _strike(self, node: NodeId, now: float) -> None:
        peer = self._swarm.peers[node]
        peer.strikes += 1
        peer.window = max(1, peer.window // 2)
        peer.rest_until = now + self._config.rest_first * 2.0 ** (peer.strikes - 1)
        self._swarm.turn_to_mates_of(node)
        if peer.strikes >= self._config.strikes_most:
            self._swarm.lose(node)

    def _pass_over(self, agent: NodeId) -> None:
        """It does not answer: the next in order is to pull through what it was to."""
        self._swarm.mute[agent] = None
        peer = self._swarm.peers[agent]
        for digest in list(peer.pulled):
            self._swarm.take_back(agent, digest)
        self._swarm.place_again(peer.errands)
