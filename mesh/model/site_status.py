"""One node's view of the sites of a mesh: their relays, how their nodes are reached, and the state of the
links."""

from __future__ import annotations

from enum import StrEnum

from mesh.lazy.dataclasses import dataclass
from mesh.model.status import NodeState


class Office(StrEnum):
    """What a node is for its site."""

    RELAY = "relay"
    """It carries what goes to other sites."""
    RESERVE = "reserve"
    """It takes over where a relay fails."""
    NONE = "none"


@dataclass(frozen=True, slots=True)
class SiteNode:
    """A node, as other sites meet it."""

    node: str
    name: str
    state: NodeState
    is_me: bool
    office: Office
    why: str
    """It has that office, or none."""
    fitness: int
    """How well it would do as a relay, by its own measure: 0 for never, 255 for always."""
    outside: str
    """Where nodes of other sites can dial it; empty where they cannot, or have not tried."""
    via: tuple[str, ...]
    """Relays through which others reach it, where they cannot dial it."""
    pros: tuple[str, ...] = ()
    cons: tuple[str, ...] = ()
    """What speaks for and against it as a relay, in words; none where its owner has decided."""
    relay_rate: int = 0
    """As a relay, roughly the bytes per second that it exchanges with other sites or forwards. A low rate is reported as 0."""


@dataclass(frozen=True, slots=True)
class SiteStatus:
    """Nodes that reach each other directly."""

    path: str
    is_here: bool
    out_of_reach: bool
    rtt_ms: float | None
    """There and back between this node and the nearest there; None where that was not measured."""
    rate: int
    """Bytes a second that go between this node and those there at present, both ways together."""
    nodes: tuple[SiteNode, ...]


@dataclass(frozen=True, slots=True)
class GroupStatus:
    """Several sites under a part of their paths, such as `paris`."""

    path: str
    relays: tuple[str, ...]
    """Names of those who speak for all of it."""


@dataclass(frozen=True, slots=True)
class LinkStatus:
    """A way to another site that this machine's mesh.toml names."""

    url: str
    max_rate: int
    """Bytes a second; 0 for any number."""
    hours: str
    """Of each day in which blocks travel; empty for all."""
    opens_seconds: float
    """Until they do; 0 where they do now."""
    proxy: str


@dataclass(frozen=True, slots=True)
class FlowStatus:
    """What this node, as a relay, passes on between nodes of two sites at present, and cannot read."""

    sites: tuple[str, str]
    streams: int
    passed: int
    """Bytes, both ways together, since these streams began."""


@dataclass(frozen=True, slots=True)
class SitesStatus:
    sites: tuple[SiteStatus, ...]
    """That of this node first, the others by path."""
    groups: tuple[GroupStatus, ...]
    links: tuple[LinkStatus, ...]
    flows: tuple[FlowStatus, ...]


@dataclass(frozen=True, slots=True)
class CheckStep:
    """One thing that has to work between this node and others."""

    done: bool
    found: str
    """A sentence."""
    advice: str = ""
    """What to do about it, where it does not work."""


@dataclass(frozen=True, slots=True)
class SitesCheck:
    steps: tuple[CheckStep, ...]


def site_words(path: str) -> str:
    return path or "without a name"
