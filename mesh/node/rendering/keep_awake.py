"""Keeps the machine from falling asleep while it renders."""

from __future__ import annotations

from collections.abc import Callable

import trio

from mesh.system import power

CHECK_SECONDS = 5.0
GRACE_SECONDS = 60.0
"""How long the machine stays awake after its last work, so that it neither sleeps between frames nor before other nodes
have copied its results."""


async def keep_awake(is_working: Callable[[], bool], warn: Callable[[str], None]) -> None:
    """Run until cancelled. `warn` is called once if the system refuses."""
    warned = False

    def refused(reason: str) -> None:
        nonlocal warned
        if not warned:
            warned = True
            warn(
                f"this machine may fall asleep while it renders ({reason}); "
                "`mesh service install --system` allows the node to prevent that"
            )

    while power.can_stay_awake():
        await trio.sleep(CHECK_SECONDS)
        if not is_working():
            continue
        async with power.awake("Rendering", refused):
            until = trio.current_time() + GRACE_SECONDS
            while trio.current_time() < until:
                await trio.sleep(CHECK_SECONDS)
                if is_working():
                    until = trio.current_time() + GRACE_SECONDS
