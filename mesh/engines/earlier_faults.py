"""How an engine tells `--update` that the releases up to 0.5.0 may have rendered a scene wrongly."""

from __future__ import annotations

from enum import StrEnum


class FaultCondition(StrEnum):
    """Which of their results are affected. The values are stored in recipes."""

    ALWAYS = "always"
    OTHER_SYSTEM = "other-system"
    """Those that a machine without Linux may have rendered."""
    RESAVED = "resaved"
    """Those that an update has kept for a later save of the scene."""
