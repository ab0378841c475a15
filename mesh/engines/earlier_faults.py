"""How an engine reports that the releases up to 0.5.0 may have rendered a scene wrongly."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum
from typing import Any, Protocol, runtime_checkable


class FaultCondition(StrEnum):
    """Which of their results are affected. The values are stored in recipes."""

    ALWAYS = "always"
    OTHER_SYSTEM = "other-system"
    """Those that a machine without Linux may have rendered."""
    RESAVED = "resaved"
    """Those that an update has kept for a later save of the scene."""


@runtime_checkable
class HasEarlierFaults(Protocol):
    """An engine whose plans can have `earlier_faults`. Only its shots are scanned again after an upgrade."""

    def excluding_earlier_nodes(self, options: Any, files: Sequence[str]) -> Any:
        """Return options that keep those releases off a job that they may get wrong. `files` are the names in its scene.

        Archives and resubmissions need this, because they get no new scan.
        """
        ...
