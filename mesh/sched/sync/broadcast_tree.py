"""The broadcast tree along which a new job is announced and its work is first distributed.

All nodes are sorted by their keys, (site, NodeId), and a subtree is a range of that order. A node divides its
range into smaller ones, and sends the job to the first node of each, which does the same. Other sites stay
whole, so that a slow link is crossed once. The node's own site is halved repeatedly (a binomial tree). Each
node then asks its parent for the work of its whole subtree. Every node divides by its own view of the
membership, so no agreement is needed.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import DIGEST_SIZE, NodeId
from mesh.sched.state.peers import broadcast_key, node_of

_MAX_SITE_GROUPS = 8
"""The most subtrees for the other sites that sort before this node's site, and again for those after it."""


@dataclass(frozen=True, slots=True)
class Subtree:
    """A range of node keys, and the node that forwards the job to the rest of it."""

    root: NodeId
    low: bytes
    high: bytes
    """One past the last key."""
    count: int
    """The number of its nodes, including the root."""


def single_node_subtree(key: bytes) -> Subtree:
    """Return the subtree that has only the node with this key."""
    return Subtree(node_of(key), key, key + b"\0", 1)


def subtrees_of(keys: Sequence[bytes], site: str) -> list[Subtree]:
    """Divide sorted node keys into subtrees, for a node at `site` whose own key is not among them.

    Other sites stay whole. The nodes of `site` form subtrees of a half, a quarter and so on.
    """
    start = bisect_left(keys, broadcast_key(site, NodeId(b"")))
    stop = bisect_left(keys, _end_of(broadcast_key(site, NodeId(b""))))
    subtrees = [_subtree(group) for rest in (keys[:start], keys[stop:]) for group in _site_groups(rest)]
    while start < stop:
        half = (stop - start + 1) // 2
        subtrees.append(_subtree(keys[stop - half : stop]))
        stop -= half
    return subtrees


def _subtree(keys: Sequence[bytes]) -> Subtree:
    """Make the first key the root, so that the remaining keys form a range again."""
    return Subtree(node_of(keys[0]), keys[0], keys[-1] + b"\0", len(keys))


def _site_groups(keys: Sequence[bytes]) -> list[list[bytes]]:
    """Group the keys by site. If there are many sites, neighbouring ones are merged into groups of about equal size."""
    groups: list[list[bytes]] = []
    first = 0
    while first < len(keys):
        stop = bisect_left(keys, _end_of(keys[first][:-DIGEST_SIZE]))
        if len(groups) == _MAX_SITE_GROUPS or (
            groups and len(groups[-1]) + stop - first <= len(keys) // _MAX_SITE_GROUPS
        ):
            groups[-1] += keys[first:stop]
        else:
            groups.append(list(keys[first:stop]))
        first = stop
    return groups


def _end_of(prefix: bytes) -> bytes:
    """Return a key that sorts after every node key with this site prefix."""
    return prefix + b"\xff" * (DIGEST_SIZE + 1)
