"""The lineage of a result of a chained job: a digest of the state before its frame, followed by one of the state after it.

Frames of different runs belong together exactly if each begins with the state that the frame before it has left.
"""

from __future__ import annotations

from typing import Annotated

from mesh.model.bounds import AtMost

STATE_BYTES = 16
Lineage = Annotated[bytes, AtMost(2 * STATE_BYTES)]


def continues(previous: bytes | None, lineage: bytes) -> bool:
    """Return whether a frame continues the `previous` one, which is None for the first frame."""
    return len(lineage) == 2 * STATE_BYTES and (
        previous is None or previous[STATE_BYTES:] == lineage[:STATE_BYTES]
    )
