"""A frame of four buckets with a last step: what nodes publish of it and find false."""

from __future__ import annotations

from mesh.model.ids import Digest, NodeId
from mesh.model.units import Unit
from mesh.wire.ledger import AuditFact, Entry, ResultFact, names_of
from mesh.wire.stealing import Piece
from tests.support.sched_bench import A, B
from tools.sim.farm import manifest

C = NodeId(b"c" * 32)
OF = manifest(frames=1, buckets=4, has_last_step=True)
"""Four buckets, and the last step."""
LAST = Unit(1, 4, 5)


def pixels_of(start: int, stop: int) -> Digest:
    return Digest(bytes([start, stop]) * 16)


def result(start: int, stop: int, *pieces: Digest, size: int = 10, holders: tuple[NodeId, ...] = ()) -> Entry:
    fact = ResultFact(
        Unit(1, start, stop), pixels_of(start, stop), size, 1.0, holders, pieces=names_of(pieces)
    )
    return Entry(result=fact)


def found_false(renderer: NodeId, start: int, stop: int) -> Entry:
    piece = Unit(1, start, start + 1)
    return Entry(audit=AuditFact(renderer, pixels_of(start, stop), piece, equal=False))


FRONT, BACK = pixels_of(0, 2), pixels_of(2, 4)
PIECES = (Piece(FRONT, (A,)), Piece(BACK, (B,)))
