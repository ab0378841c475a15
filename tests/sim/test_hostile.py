"""Thousands of messages of a hostile member to whole nodes, all signed as a member can sign them."""

from __future__ import annotations

from collections import Counter

from mesh.wire.jobs import EditName
from mesh.wire.messages import MESSAGES
from tests.support.soak import scaled
from tools.sim.scenarios import play


def test_no_message_and_no_register_of_a_member_ends_or_blocks_anybody() -> None:
    reached: Counter[str] = Counter()
    for seed in range(1, 5):
        reached.update(play("mesh-hostile", seed, check_every=scaled(50, 2)))
    messages = {cls.__name__: reached[f"message {cls.__name__}"] for cls in MESSAGES.values()}
    registers = {name.value: reached[f"register {name.value}"] for name in EditName}
    assert min(messages.values()) > 0, f"not acted upon: {[name for name in messages if not messages[name]]}"
    assert min(registers.values()) > 0, f"not written: {[name for name in registers if not registers[name]]}"
    assert sum(messages.values()) > 4000
