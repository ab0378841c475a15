"""Handles peers that do not answer block requests or cannot be reached.

A silent peer's blocks are soon requested from other peers too. Later the peer is backed off, and finally
it no longer counts as a holder. The timeout grows with the requested size. With a fixed timeout, blocks
that have almost arrived over a slow link would be requested again and again, and would saturate the link.
"""

from __future__ import annotations

from itertools import islice

from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR
from mesh.blocks.swarm import Swarm
from mesh.blocks.wants import WantState
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.wire.base import Message
from mesh.wire.blocks import BlockRequest, PullThrough
from mesh.wire.effects import SetTimer

_USUAL_BLOCK = 256 << 10
"""Assumed size of a pulled-through block, whose length the requester does not state. It applies before the
same peer is asked again; other peers are asked sooner."""


@dataclass(frozen=True, slots=True)
class PeerTimer:
    """Token of a peer's timer. Only the latest serial number is valid."""

    peer: NodeId
    serial: int


class PeerTimeouts:
    def __init__(self, swarm: Swarm, config: FetchConfig) -> None:
        self._swarm = swarm
        self._config = config
        self._serial = 0

    def on_send_failed(self, to: NodeId, message: Message, now: float) -> None:
        """Handle a request that could not be sent to `to`: pass over an agent, or requeue the blocks and
        back the peer off."""
        if to not in self._swarm.peers:
            return
        if isinstance(message, PullThrough):
            self._pass_over(to)
        elif isinstance(message, BlockRequest):
            for digest in message.digests:
                self._swarm.withdraw_request(to, digest)
            if self._swarm.peers[to].backoff_until <= now:  # one broken connection fails several requests
                self._strike(to, now)

    def on_timer(self, token: PeerTimer, now: float) -> None:
        """Handle a peer's timer, according to how long the peer has been silent.

        After a short silence, its blocks are queued for other peers too, but its requests stay open. After
        a long one, the requests are withdrawn and the peer gets a strike. A silent agent is passed over.
        """
        peer = self._swarm.peers.get(token.peer)
        if peer is None or peer.timer != token.serial:
            return
        peer.timer = 0
        silence = now - peer.heard_at
        allowed = self._allowed_silence(token.peer)
        if peer.pulled and silence >= self._config.timeout:
            self._pass_over(token.peer)
        if peer.asked and silence >= self._allowed_silence(token.peer, _USUAL_BLOCK) + self._config.timeout:
            for digest in list(peer.asked):
                self._swarm.withdraw_request(token.peer, digest)
            self._strike(token.peer, now)
        elif peer.asked and silence >= allowed:
            peer.backoff_until = max(peer.backoff_until, peer.heard_at + allowed + self._config.timeout)
            for digest in peer.asked:
                if self._swarm.wants[digest].state is WantState.ASKED:
                    self._swarm.requeue(self._swarm.wants[digest])
            self._swarm.fall_back_to_site_of(token.peer)

    def set_timer(self, node: NodeId, now: float) -> SetTimer | None:
        """Keep a peer's timer running while it has pending requests or is backed off."""
        peer = self._swarm.peers[node]
        if peer.timer or not (peer.busy or peer.backoff_until > now):
            return None
        self._serial += 1
        peer.timer = self._serial
        if not peer.busy:
            return SetTimer(PeerTimer(node, self._serial), peer.backoff_until)
        allowed = self._allowed_silence(node) if peer.asked else self._config.timeout
        deadline = peer.heard_at + allowed
        return SetTimer(
            PeerTimer(node, self._serial), deadline if deadline > now else now + self._config.timeout
        )

    def _allowed_silence(self, node: NodeId, assumed_size: int = 0) -> float:
        """Return how long a peer may be silent. Blocks of unknown length count as `assumed_size` bytes."""
        peer = self._swarm.peers[node]
        # Count only the initial window. A peer with a larger one has proven to be fast.
        first = islice(peer.asked, self._config.initial_window)
        size = sum(self._swarm.wants[digest].part.length or assumed_size for digest in first)
        near = self._swarm.neighbours.distance(node) == NEAR
        slowest = self._config.min_rate_near if near else self._config.min_rate_far
        return self._config.soft_timeout + 2 * peer.mean_delay + size / slowest

    def _strike(self, node: NodeId, now: float) -> None:
        """Count a failure of a peer: halve its window, and back it off exponentially. Too many in a row
        remove it as a source."""
        peer = self._swarm.peers[node]
        peer.strikes += 1
        peer.window = max(1, peer.window // 2)
        peer.backoff_until = now + self._config.initial_backoff * 2.0 ** (peer.strikes - 1)
        self._swarm.fall_back_to_site_of(node)
        if peer.strikes >= self._config.max_strikes:
            self._swarm.remove_node(node)

    def _pass_over(self, agent: NodeId) -> None:
        """Reassign the pull-through requests of an unresponsive agent to the next one in order."""
        self._swarm.unresponsive_agents[agent] = None
        peer = self._swarm.peers[agent]
        for digest in list(peer.pulled):
            self._swarm.withdraw_request(agent, digest)
        self._swarm.refresh_queues(peer.to_pull)
