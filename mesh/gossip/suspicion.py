"""The suspicion of one member: its accusers and its timeout (Lifeguard, section 4.2).

The timeout starts at its maximum, and shrinks with each independent accuser. If no other member confirms a
suspicion, the fault is more likely with the accuser.
"""

from __future__ import annotations

from dataclasses import field

from mesh.gossip.formulas import suspicion_timeout
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot
from mesh.wire.gossip import Accusation, Handle


@dataclass(slots=True)
class Suspicion:
    version: tuple[Boot, int]
    """The accused boot number and incarnation. Any newer record ends the suspicion."""
    start: float
    min_timeout: float
    """The minimum timeout, in seconds."""
    max_timeout: float
    """The maximum timeout, in seconds."""
    wanted_confirmations: int
    """How many accusers, beyond the first, bring the timeout down to `min_timeout`."""
    accusations: dict[Handle, Accusation] = field(default_factory=dict)
    """The accusations by accuser, in order of arrival."""
    appealed: bool = False
    """Whether other members have been asked for a refutation that we may have missed."""
    not_before: float = 0.0
    """The member is not declared dead before this time, because a refutation may still arrive."""

    def add(self, accusation: Accusation, quorum: int) -> bool:
        """Note an accusation. Returns False if its accuser is known, or if there are enough.

        There is always room for a full `quorum`, because nodes that join during the suspicion raise the number needed.
        """
        if accusation.accuser in self.accusations or len(self.accusations) >= max(
            self.wanted_confirmations + 1, quorum
        ):
            return False
        self.accusations[accusation.accuser] = accusation
        return True

    @property
    def deadline(self) -> float:
        """When the suspicion times out, unless more accusations arrive."""
        confirmed = len(self.accusations) - 1
        timeout = suspicion_timeout(self.min_timeout, self.max_timeout, confirmed, self.wanted_confirmations)
        return max(self.start + timeout, self.not_before)
