"""The average number of nodes that have recently worked on a job, which users see beside its priority."""

from __future__ import annotations

from collections import deque

USAGE_SECONDS = 10.0
_SAMPLE_SECONDS = 1.0


class Usage:
    """A time-weighted mean over ten seconds, of samples that are taken about once a second."""

    __slots__ = ("_samples",)

    def __init__(self) -> None:
        self._samples: deque[tuple[float, int]] = deque()
        """Pairs of a time and the number of working nodes, oldest first. Each sample is valid until the next."""

    def is_due(self, now: float) -> bool:
        """Whether it is time to count again."""
        return not self._samples or now - self._samples[-1][0] >= _SAMPLE_SECONDS

    def count(self, now: float, nodes: int) -> None:
        self._samples.append((now, nodes))
        while len(self._samples) > 1 and self._samples[1][0] <= now - USAGE_SECONDS:
            self._samples.popleft()

    def mean(self, now: float) -> float:
        """Return the mean number of working nodes over the last ten seconds, or since the first sample if that is
        more recent. Return 0 if there is no sample."""
        if not self._samples:
            return 0.0
        since = max(now - USAGE_SECONDS, self._samples[0][0])
        if now <= since:
            return float(self._samples[-1][1])
        ends = [*[at for at, _ in self._samples][1:], now]
        node_seconds = sum(
            nodes * max(0.0, end - max(at, since))
            for (at, nodes), end in zip(self._samples, ends, strict=True)
        )
        return node_seconds / (now - since)
