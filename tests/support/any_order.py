"""That what a ledger adds up to does not depend on the order in which its entries come."""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence

from mesh.model.ids import NodeId
from mesh.sched.ledger.facts import Facts
from mesh.wire.ledger import Entry


def same_in_any_order(
    make: Callable[[], Facts], entries: Sequence[tuple[NodeId, Entry]], rng: random.Random
) -> None:
    one, other = make(), make()
    for author, entry in entries:
        one.learn(author, entry)
        one.check()
    for author, entry in rng.sample(entries, len(entries)):
        other.learn(author, entry)
    assert (one.done, one.failed, one.missing) == (other.done, other.failed, other.missing)
    assert (one.frames_done, one.awaiting_post_processing) == (
        other.frames_done,
        other.awaiting_post_processing,
    )
