"""The renderers of machines that are off, so that a job can be queued for them.

They come from the machines' profiles, which every node keeps on disk (`mesh/orders`). A node of 0.1.0 publishes no profile,
and is known only for as long as gossip remembers it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

from mesh.identity.certificates import node_id_of
from mesh.model.builds import build_for
from mesh.model.ids import NodeId
from mesh.model.sites import is_in
from mesh.model.status import NodeState, OfflineRenderer
from mesh.node.runtime import Node
from mesh.node.status.pools import pool_creators
from mesh.orders.book import WORK, Receipt, register_of
from mesh.sched.view_types import JobView
from mesh.wire.gossip import Meta
from mesh.wire.orders import MachineProfile, OrderKind


def offline_renderers(node: Node) -> tuple[OfflineRenderer, ...]:
    """Each distinct renderer of the machines that are off or that can be started, the most common first."""
    counts = Counter(engine for _, machine in _offline(node) for engine in machine.engines)
    creators = pool_creators(node.roster.standing)
    for admin in filter(None, map(node.members.view, (node.me, *node.directory.admins(), *sorted(creators)))):
        if (admin.meta.cloud_pool or admin.node in creators) and (
            profile := node.order_book.profile(admin.node)
        ):
            # Its profile also lists the renderers of its workers.
            counts |= Counter(one for one in profile.all_engines if one not in admin.meta.engines)
    return tuple(
        OfflineRenderer(one.name, one.build, one.all_offers, count) for one, count in counts.most_common()
    )


def offline_candidates(node: Node, view: JobView) -> dict[NodeId, int]:
    """The machines that are off, and that have the job's renderer and meet its restrictions as far as is known.

    Each comes with its bytes of memory, which are 0 if its release does not report them.
    """
    manifest = view.manifest
    return {
        one: machine.memory << 20
        for one, machine in _offline(node)
        if (not view.on or one in view.on)
        and one not in (*view.excluded, *view.blocked, *view.distrusted)
        and set(view.tags) <= set(machine.tags)
        and is_in(view.policy.site, machine.site)
        and build_for(manifest, machine.engines)
    }


def stays_drained(node: Node, machine: NodeId) -> bool:
    """An order that a machine has not received yet overrides what it last reported."""
    book = node.core.orders.book
    newest = next((order for order in book.valid_orders(machine) if register_of(order) == WORK), None)
    if newest is not None and book.receipt(newest) is Receipt.PENDING:
        return newest.kind is OrderKind.DRAIN
    profile = book.profile(machine)
    return profile is not None and profile.drained


def _offline(node: Node) -> Iterator[tuple[NodeId, Meta | MachineProfile]]:
    membership = node.core.membership
    known: dict[NodeId, Meta | MachineProfile] = {
        node_id_of(profile.key): replace(profile, engines=profile.all_engines)
        for profile in node.core.orders.book.profiles()
    }
    for member in membership.members():
        if member.state in (NodeState.ALIVE, NodeState.SUSPECT):
            known.pop(member.node, None)
        elif not member.pooled and not (member.node in known and known[member.node].engines):
            # A machine that stops right after its start may not have published its renderers in a profile yet.
            known[member.node] = member.meta
    return ((one, machine) for one, machine in known.items() if not node.directory.is_removed(one))
