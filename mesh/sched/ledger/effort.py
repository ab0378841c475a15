"""Statistics of a job's render times: each node's share, the mean time per bucket, and how much that time varies."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId


@dataclass(slots=True)
class Share:
    """What one node has done for the job."""

    buckets: int = 0
    seconds: float = 0.0
    redone: int = 0
    frames: int = 0
    """Frames that it rendered whole."""
    failures: int = 0
    finishing: float = 0.0
    """The seconds that it spent on post-processing that ran as a separate unit."""


class Effort:
    def __init__(self) -> None:
        self.shares: dict[NodeId, Share] = {}
        self.seconds = 0.0
        self.buckets = 0
        self._post_processing_count = 0
        self._weighted_deviation = 0.0
        self._compared_buckets = 0

    def share(self, node: NodeId) -> Share:
        return self.shares.setdefault(node, Share())

    def add_result(self, node: NodeId, buckets: int, seconds: float, *, redone: int) -> None:
        """Count a result of `buckets` buckets, of which `redone` already had a result. Also record how far its time
        deviates from the node's pace so far."""
        share = self.share(node)
        expected = share.seconds / share.buckets * buckets if share.buckets else 0.0
        if expected > 0:
            self._weighted_deviation += buckets * min(1.0, abs(seconds / expected - 1.0))
            self._compared_buckets += buckets
        share.buckets += buckets
        share.redone += redone
        share.seconds += seconds
        self.seconds += seconds
        self.buckets += buckets

    def add_post_processing(self, node: NodeId, seconds: float) -> None:
        """Count post-processing that ran as a separate unit. It says nothing about the time per bucket."""
        self.share(node).finishing += seconds
        self._post_processing_count += 1

    @property
    def post_processing_seconds(self) -> float:
        """The mean seconds of post-processing that ran as a separate unit, or 0 if none has."""
        return sum(share.finishing for share in self.shares.values()) / max(1, self._post_processing_count)

    @property
    def pace(self) -> float:
        """The mean seconds per bucket over all results, or 0 if there are none."""
        return self.seconds / self.buckets if self.buckets else 0.0

    @property
    def unevenness(self) -> float:
        """The mean relative deviation of a unit's time from its node's earlier pace, from 0 to 1. It is 1 while there
        is nothing to compare."""
        return self._weighted_deviation / self._compared_buckets if self._compared_buckets else 1.0
