"""The base class of all messages. It does not depend on their encoding.

A message is a frozen slotted dataclass deriving from `Message`, listed in `wire/messages.py` under a
number that is never reused. The codec reads the fields' types: int, float, bool, str, bytes, enums, ids,
`T | None`, tuples, and nested frozen dataclasses. A new field goes at the end and is declared with `added`
(`mesh/model/extensible.py`): older nodes ignore it, and newer nodes fill in its default.
"""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Message:
    """The base class of everything that one node sends to another."""
