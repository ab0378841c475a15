"""Spares a job most of its probes while its frames cannot be compared anyway."""

from __future__ import annotations

_TRIES = 3
_RETRY_EVERY = 10


class ProbeBackoff:
    def __init__(self) -> None:
        self.obstacle = ""
        self._in_vain = 0
        self._has_failed = False

    def is_due(self) -> bool:
        """Call this once for each frame."""
        self._in_vain += bool(self.obstacle)
        return not self._has_failed and (self._in_vain < _TRIES or self._in_vain % _RETRY_EVERY == 0)

    def record(self, obstacle: str) -> None:
        self.obstacle = obstacle
        if not obstacle:
            self._in_vain = 0

    def give_up(self) -> None:
        """A job must not fail because of its checks, so it continues without them."""
        self.obstacle, self._has_failed = "data that made Blender fail during the checks", True
