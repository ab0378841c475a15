"""Rendezvous hashing, or highest random weight (Thaler and Ravishankar 1998): nodes agree on one node for a
key without communicating.

Every node computes the same weight for each pair of node and key, and picks the node with the highest. That
node also wins in any subset that contains it. So when a node leaves, only its own keys move to other nodes.
"""

from __future__ import annotations

from mesh.model.ids import NodeId

_MASK = 2**64 - 1


def mixed(key: bytes, node: NodeId) -> int:
    """64 bits that look random and that every node computes alike (the finaliser of splitmix64)."""
    value = int.from_bytes(key[:8], "big") ^ int.from_bytes(node[:8], "big")
    value = (value + 0x9E3779B97F4A7C15) & _MASK
    value = ((value ^ (value >> 30)) * 0xBF58476D1CE4E5B9) & _MASK
    value = ((value ^ (value >> 27)) * 0x94D049BB133111EB) & _MASK
    return value ^ (value >> 31)
