"""The field types that messages share, with their bounds.

A job's buckets are numbered consecutively in render order (`mesh/sched/ledger/layout.py`), and such a
number is a *position*. A set of positions is encoded as `Spans`: start, stop, start, stop and so on,
ascending. Ages and durations are in seconds. No message carries a reading of a node's monotonic clock.
"""

from __future__ import annotations

from typing import Annotated

from mesh.model.bounds import HOST_FORM, AtMost, Range
from mesh.model.ids import NodeId
from mesh.model.scene_parts import MAX_PARTS

MAX_SPAN_NUMBERS = 4096
MAX_SECONDS = 1e9
MAX_HOST_BYTES = 64

Counter = Annotated[int, Range(0, 2**62)]
Position = Annotated[int, Range(0, 2**56)]
Spans = Annotated[tuple[Position, ...], AtMost(MAX_SPAN_NUMBERS)]
Seconds = Annotated[float, Range(0, MAX_SECONDS)]
Size = Annotated[int, Range(0, 2**56)]
Sentence = Annotated[str, AtMost(1024)]
Key = Annotated[bytes, AtMost(512)]
Nodes = Annotated[tuple[NodeId, ...], AtMost(64)]
Host = Annotated[str, AtMost(MAX_HOST_BYTES, HOST_FORM)]
HostPort = tuple[Host, Annotated[int, Range(0, 65535)]]
"""An address at which a node listens. An empty host and port 0 mean that there is none."""
PartMask = Annotated[bytes, AtMost(MAX_PARTS // 8)]
"""Parts of a scene, as `pack_parts` writes them."""
