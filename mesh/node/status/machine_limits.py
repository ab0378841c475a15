"""Finds the machines that only one of their own settings keeps from a job."""

from __future__ import annotations

from collections.abc import Iterator

from mesh.gossip.events import Member
from mesh.model.builds import build_for
from mesh.model.ids import NodeId
from mesh.model.sites import is_in
from mesh.node.runtime import Node
from mesh.sched.view_types import JobView


def limited_machines(node: Node, view: JobView) -> list[NodeId]:
    """Return the online machines that have enough memory for the job, but may not use it."""
    return [
        member.node
        for member in _suitable(node, view)
        if member.meta.memory << 20 < view.memory <= unlimited_memory(node, member.node)
    ]


def unlimited_memory(node: Node, machine: NodeId) -> int:
    profile = node.core.orders.book.profile(machine)
    return profile.unlimited_memory << 20 if profile else 0


def reserved_machines(node: Node, view: JobView) -> list[NodeId]:
    """Return the online machines that could render the job if it asked for them."""
    return [
        member.node
        for member in _suitable(node, view)
        if member.meta.exclusive and not 0 < member.meta.memory << 20 < view.memory
    ]


def _suitable(node: Node, view: JobView) -> Iterator[Member]:
    for member in node.core.membership.members():
        if (
            member.is_online
            and (not view.on or member.node in view.on)
            and member.node not in (*view.excluded, *view.blocked, *view.distrusted)
            and set(view.tags) <= set(member.meta.tags)
            and is_in(view.policy.site, member.meta.site)
            and build_for(view.manifest, member.meta.engines)
        ):
            yield member
