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
    OWN_MOVIE = "own-movie"
    """No frames, but the scene's own movie."""
    WIDE_DISPLAY = "wide-display"
    """No frames, but whatever should have kept their wide gamut or their HDR."""
    UNTAGGED_DISPLAY = "untagged-display"
    """No frames, but every movie and package of them, because the files do not state the colours of their display."""


OF_PARTS = (FaultCondition.OWN_MOVIE, FaultCondition.WIDE_DISPLAY, FaultCondition.UNTAGGED_DISPLAY)


@runtime_checkable
class HasEarlierFaults(Protocol):
    """An engine whose plans can have `earlier_faults`. Only its shots are scanned again after an upgrade."""

    def excluding_earlier_nodes(self, options: Any, files: Sequence[str]) -> Any:
        """Return options that keep those releases off a job that they may get wrong. `files` are the names in its scene.

        Archives and resubmissions need this, because they get no new scan.
        """
        ...
