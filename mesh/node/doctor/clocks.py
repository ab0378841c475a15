"""Compares the members' clocks, and remembers the wrong ones until they are right."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Sequence

from mesh.gossip.events import Member
from mesh.model.ids import NodeId
from mesh.model.problems.kinds.machines import clock_wrong, machine_subject
from mesh.model.problems.problem import Problem
from mesh.system import commands
from mesh.wire.journal import CheckupAnswer

MAX_CLOCK_SECONDS = 5.0

Offset = tuple[float, float]
"""How many seconds a member's clock is ahead of the asking node's, and the uncertainty of that."""


def clock_offset(sent_ms: int, answer: CheckupAnswer, received_ms: int) -> Offset:
    """Compute the offset and its uncertainty as NTP does (RFC 5905, section 8)."""
    there, back = answer.received_ms - sent_ms, received_ms - answer.answered_ms
    return (there - back) / 2000, abs(there + back) / 2000


class ClockComparison:
    def __init__(self, offsets: Sequence[tuple[Member, Offset]]) -> None:
        """The first of `offsets` is the asking node."""
        self.offsets = {member.node: (member, offset) for member, offset in offsets}
        self._asker = offsets[0][0]
        self.has_majority = len(offsets) > 2
        """Of only two clocks, either may be the wrong one."""
        in_order = sorted(offsets, key=lambda pair: pair[1][0])
        self.reference = in_order[(len(offsets) - 1) // 2][0] if self.has_majority else self._asker
        self.reference_name = "the other machines" if self.has_majority else self._asker.name

    def problem(self, node: NodeId) -> Problem | None:
        member, (offset, uncertainty) = self.offsets[node]
        ahead = offset - self.offsets[self.reference.node][1][0]
        if abs(ahead) - uncertainty <= MAX_CLOCK_SECONDS:
            return None
        remedy = f"Run `{commands.SYNC_CLOCK}`"
        if member.meta.system != self._asker.meta.system:
            remedy = "Turn on automatic time in the system's settings"
        remedy += f" on {member.name if self.has_majority else 'both machines'}"
        machine = machine_subject(member.node, member.name)
        return clock_wrong(machine, remedy, ahead_seconds=ahead, reference=self.reference_name)


class WrongClocks:
    """Gossip carries no time of day, so only a checkup finds a wrong clock."""

    def __init__(self, measure: Callable[[Member], Awaitable[Offset | None]]) -> None:
        self._measure = measure
        self._wrong: dict[NodeId, tuple[Problem, Member, Member]] = {}
        """Each problem, with its member and the member whose clock it was compared with."""

    def problems(self) -> Iterator[Problem]:
        return (problem for problem, _, _ in self._wrong.values())

    def record(self, comparison: ClockComparison) -> None:
        for node, (member, _) in comparison.offsets.items():
            if problem := comparison.problem(node):
                self._wrong[node] = problem, member, comparison.reference
            elif len(comparison.offsets) > 1:
                self._wrong.pop(node, None)

    async def check(self) -> None:
        """Forget the clocks that are right now, or that can no longer be measured."""
        for node, (_, member, reference) in list(self._wrong.items()):
            own, other = await self._measure(member), await self._measure(reference)
            if own is None or other is None or abs(own[0] - other[0]) - own[1] <= MAX_CLOCK_SECONDS:
                self._wrong.pop(node, None)
