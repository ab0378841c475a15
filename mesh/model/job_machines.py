"""The part of a job's status that reports how many machines can render it, why the others cannot, and what would help."""

from __future__ import annotations

from mesh.errors import joined
from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.fix import Fix

MAX_LISTED = 20
"""The number of machines that one record names."""
IF_RUNNING = (
    "If another machine is running, the network may hide it, as a VPN without multicast does. Restart this node with "
    "`mesh join --at HOST`, where HOST is that machine's address on the VPN, or add HOST to `seeds` in mesh.toml"
)
"""The advice for a node that reaches no other."""
_LACKS = ("features", "engine", "build", "needs")


@dataclass(frozen=True, slots=True)
class UnableMachines:
    """Machines that cannot render a job for the same reason."""

    reason: str
    """Such as `engine`, `build`, `needs`, `features`, `tags`, `memory`, `excluded` or `held`."""
    count: int
    names: tuple[str, ...]
    nodes: tuple[str, ...]
    """The IDs that belong to `names`. Both list at most 20 machines."""
    text: str


@dataclass(frozen=True, slots=True)
class JobMachines:
    able: int
    total: int
    """The online machines, without those that only submit and collect."""
    summary: str
    """Such as `1 of 3 machines can render it`."""
    unable: tuple[UnableMachines, ...] = ()
    fixes: tuple[Fix, ...] = ()
    unreachable: int = 0
    """If no other machine answers, the number of those that may be running. They are not part of `total`."""

    @property
    def lacking(self) -> set[str]:
        """The IDs of the listed machines that lack software or a device, which the submitter may not expect."""
        return {node for one in self.unable if one.reason in _LACKS for node in one.nodes}

    @property
    def reasons(self) -> str:
        """The summary, followed by the reasons."""
        return ": ".join(filter(None, (self.summary, "; ".join(one.text for one in self.unable))))

    @property
    def text(self) -> str:
        """The summary, the reasons and the fixes in one paragraph, without a final full stop."""
        return joined(". ", (self.reasons, *(fix.sentence for fix in self.fixes)))


@dataclass(frozen=True, slots=True)
class BuildFrames:
    """The finished frames that one build has rendered. A frame that two builds rendered in a race is listed for both."""

    build: str
    frames: str
    count: int

    def __str__(self) -> str:
        return f"{self.build}: frame{'s' * (self.count > 1)} {self.frames}"
