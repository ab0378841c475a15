"""The tunable parameters of the membership protocol, and the timing profiles for LAN and WAN.

The names follow SWIM (Das et al., DSN 2002), Lifeguard (arXiv 1707.00788) and HashiCorp memberlist.
"""

from __future__ import annotations

from dataclasses import replace

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class LinkTiming:
    """The timeouts that apply to a member: the LAN profile within a site, the WAN profile between sites."""

    timeout: float
    """Seconds to wait for a direct Ack before helpers are asked to probe indirectly."""
    period: float
    """Seconds to wait for any Ack before the probe fails. Suspicion timeouts are multiples of it."""
    suspicion_mult: float
    """The minimum suspicion timeout is this x max(1, log10 N) x `period`."""


LAN = LinkTiming(timeout=0.5, period=1.0, suspicion_mult=3.0)
WAN = LinkTiming(timeout=3.0, period=5.0, suspicion_mult=5.0)


@dataclass(frozen=True, slots=True)
class GossipConfig:
    lan: LinkTiming = LAN
    wan: LinkTiming = WAN
    probe_interval: float = 1.0
    """Seconds between two probes, while this node's local health score is 0."""
    helpers: int = 3
    """How many members are asked to probe indirectly when a direct ping is not answered."""
    fallback: bool = True
    """Ping a silent member again, over both UDP and TLS, because UDP may be lossy or blocked."""
    second_chance: bool = True
    """Accuse a member that is not yet suspect only after two failed probes in a row. On a lossy network
    most suspicions are false, and each makes every node spread an accusation and a refutation."""
    nacks: bool = True
    """Helpers send a Nack if the target is silent. Missing Nacks raise the prober's local health score."""
    max_health: int = 8
    """The worst local health score. Timeouts and intervals are multiplied by 1 + score, so 0 turns this
    off."""
    confirmations: int = 2
    """How many accusers, beyond the first, bring the suspicion timeout down to its minimum."""
    suspicion_max_mult: float = 6.0
    """The maximum suspicion timeout is this x the minimum."""
    quorum: int = 2
    """How many distinct accusers it takes to declare a member dead. Fewer do if fewer could accuse."""
    buddy: bool = True
    """Attach the accusations to every probe of a suspect, so that it can refute them (Lifeguard's buddy
    system)."""
    appeal: bool = True
    """Before declaring a member dead, ask a few others for a refutation that this node may have missed."""
    isolation_grace: float = 15.0
    """Seconds for which a node that receives no datagram at all blames its own network for failed probes."""
    stall_threshold: float = 0.25
    """Seconds by which a timer may be late. Beyond that, the node assumes that it was stalled, and waits
    again."""
    gossip_interval: float = 0.1
    """Seconds between two gossip rounds, while any rumours are queued."""
    fanout: int = 3
    """How many members receive rumours in each round."""
    neighbours: bool = True
    """Make one target of each gossip round, and of every second probe, a neighbour in the order of
    handles. Random targets alone miss a few nodes of a large, lossy mesh (Voulgaris and van Steen,
    Middleware 2007)."""
    retransmit_mult: float = 3.4
    """Each node sends a rumour this x log10(N + 1) times. See `retransmit_limit` for small sites."""
    max_packet_bytes: int = 1170
    """Maximum bytes of messages in one datagram, not counting encryption and framing."""
    max_piggyback_bytes: int = 400
    """Maximum bytes of rumours that are piggybacked on a probe or its answer."""
    gossip_rate: float = 4000.0
    """Maximum bytes of rumours per second, averaged over about a second."""
    sync_interval: float = 30.0
    """Seconds between push-pulls, for up to 32 nodes. Beyond that it grows with the logarithm of their
    number."""
    eager_interval: float = 0.7
    """Seconds until the next push-pull, after one that brought new members."""
    publish_interval: float = 1.0
    """Minimum seconds between two updates of this node's metadata, in a mesh of up to `publish_nodes`
    nodes."""
    publish_nodes: int = 10
    """Beyond this many nodes the interval grows in proportion, so that the total rate of updates stays
    constant."""
    dead_ping_interval: float = 5.0
    """Seconds between two pings to a random dead member, which detect that a partition has healed."""
    dead_ping_nodes: int = 50
    """Beyond this many nodes in the site, each pings dead members proportionally less often."""
    seed_retry_interval: float = 2.0
    """Seconds until an address that did not answer is tried again. The wait doubles up to `max_seed_retry_interval`."""
    max_seed_retry_interval: float = 30.0
    relay_rate: float = 900.0
    """Maximum bytes of bulletins per second from one relay to one neighbouring group. With two relays at
    each end, a link carries less than 5 KB/s."""
    relay_interval: float = 0.5
    """Seconds between two bulletins to a group."""
    resend_window: float = 15.0
    """When the relays change, the updates of this many past seconds are forwarded again."""
    link_timeout: float = 15.0
    """Seconds without a message from a group, after which a relay reports it as unreachable."""
    relay_settling: float = 2.0
    """Seconds from a change in the relays or their reports until sites are marked reachable or
    unreachable. By then a new relay has published which groups it cannot reach."""
    leave_linger: float = 1.0
    """Seconds for which a leaving node keeps running, so that its goodbye can spread."""
    reap_dead: float = 3600.0
    """Seconds for which a dead member is remembered."""
    reap_left: float = 600.0
    """Seconds for which a member that has left is remembered."""
    reap_pooled: float = 60.0
    """Seconds for which a pool's worker is remembered after it has left, died or become unreachable."""
    reap_site: float = 30 * 24 * 3600.0
    """Seconds for which an unreachable site is remembered. This is as long as a machine may be away and
    still return. A site of one node may simply have crashed, so `reap_dead` applies to it instead."""
    quarantine_window: float = 60.0
    """Seconds over which suspicions are counted. A member is released after this long without one."""
    quarantine_episodes: int = 2
    """How many separate suspicions within the window, each with a quorum, lead to quarantine."""
    quarantine_accusers: int = 3
    """How many distinct accusers those suspicions need in total. See `accusers_for_quarantine` for small
    sites."""
    max_members: int = 20_000
    max_rumours: int = 4096

    def reap_unreachable(self, nodes: int) -> float:
        """Seconds for which an unreachable site with this many nodes is remembered."""
        return self.reap_dead if nodes == 1 else self.reap_site

    def for_link(self, mine: str, theirs: str) -> LinkTiming:
        """The timing between two sites."""
        return self.lan if mine == theirs else self.wan


PLAIN_SWIM = replace(
    GossipConfig(),
    fallback=False,
    second_chance=False,
    nacks=False,
    max_health=0,
    confirmations=0,
    quorum=1,
    buddy=False,
    appeal=False,
    isolation_grace=0.0,
    stall_threshold=float("inf"),
    neighbours=False,
    quarantine_episodes=1_000_000,
)
"""SWIM without Lifeguard and without our additions. Benchmarks use it as a baseline; users cannot select
it."""
