"""The feed's route, and the form of its messages."""

from __future__ import annotations

from mesh.api.bodies.machines import MachineEntry
from mesh.api.convert import Json, schema
from mesh.lazy.dataclasses import dataclass
from mesh.model.live_status import LiveStatus
from mesh.model.problems.problem import Problem
from mesh.model.status import EventStatus, JobStatus, NodeStatus

FEED_PATH = "/v1/feed"
FEED_ABOUT = (
    "Open a WebSocket that sends the state of the farm, and then its changes. A record arrives whole the first time. "
    "After that it has only its ID and the fields that have changed. `complete` is false while records of the first state "
    "are still to come. A message arrives at least every 3 seconds. A job's `shares` are always empty here."
)
KEYS = {"jobs": "job", "nodes": "node", "machines": "node"}
"""The tables of a message, and the field that identifies a record in each."""


@dataclass(frozen=True, slots=True)
class FarmSummary:
    """The fields have the same meaning as in `MeshStatus`."""

    name: str
    frames_a_minute: float
    alone: str
    live: tuple[LiveStatus, ...] = ()
    cache_bytes: int = 0
    cache_limit_bytes: int = 0
    problems: tuple[Problem, ...] = ()


@dataclass(frozen=True, slots=True)
class RemovedRecords:
    """The IDs of the records that no longer exist."""

    jobs: tuple[str, ...]
    nodes: tuple[str, ...]
    machines: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class FeedMessage:
    complete: bool
    farm: FarmSummary
    jobs: tuple[JobStatus, ...]
    nodes: tuple[NodeStatus, ...]
    machines: tuple[MachineEntry, ...]
    removed: RemovedRecords
    events: tuple[EventStatus, ...]
    """Those that have not been sent yet."""


def feed_schema(components: dict[str, Json]) -> Json:
    """The schema of `FeedMessage`, in which every field of a record but its ID is optional."""
    reference = schema(FeedMessage, components)
    for table, key in KEYS.items():
        items = components[FeedMessage.__name__]["properties"][table]["items"]
        whole = items["$ref"].rpartition("/")[2]
        components[f"{whole}Patch"] = components[whole] | {"required": [key]}
        items["$ref"] += "Patch"
    return reference
