"""Names an attempt at a frame by what both its node and the job's ledger know about it."""

from __future__ import annotations

from hashlib import blake2b

from mesh.model.ids import Digest, NodeId
from mesh.model.units import Unit

ATTEMPT_ID_BYTES = 8


def attempt_id(node: NodeId, unit: Unit, tail: Digest | None, *, has_failed: bool) -> bytes:
    """`tail` is the stored end of its log. The ledger has no numbers of attempts, so those that agree in all this share an ID."""
    facts = f"{node.hex()} {unit.frame} {unit.start} {(tail or b'').hex()} {has_failed}"
    return blake2b(facts.encode(), digest_size=ATTEMPT_ID_BYTES).digest()
