"""Detects this machine's renderers in the background, because probing them takes seconds.

Detection repeats, so a renderer that is installed later is offered without a restart.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import count

import trio

from mesh.engines.device_check import known_problems
from mesh.engines.registry import engines
from mesh.node.rendering.installed import Installed, installed_engines

logger = logging.getLogger(__name__)

_AGAIN_SECONDS = 5.0
_SCANS_PER_REPORT = 24


class EngineDiscovery:
    """Calls `offer(installed)` after the first scan and after every change. `settings` has a table for
    each engine, and engines in `without` are left out."""

    def __init__(
        self,
        settings: Mapping[str, Mapping[str, object]],
        without: Collection[str],
        offer: Callable[[Sequence[Installed]], None],
    ) -> None:
        """Raises BadConfig if an engine's settings are invalid."""
        self._settings = settings
        self._without = without
        self._offer = offer
        self._reported: set[str] = set()
        self._scans = count()
        self.installed = installed_engines(settings, without)
        """The engine builds found so far."""
        self.found = self.installed
        """The same, including the engines that are left out."""
        self._scanning = trio.Lock()
        self.done = False
        """Whether the first scan has finished."""

    def configure(self, settings: Mapping[str, Mapping[str, object]]) -> tuple[Installed, ...]:
        """Use other settings from now on, and return the builds that they allow."""
        if settings != self._settings:
            self._settings = settings
            self.installed = installed_engines(settings, self._without)
        return self.installed

    def withhold(self, without: Collection[str]) -> tuple[Installed, ...]:
        """Leave out other engines from now on, and return the remaining builds."""
        self._without = without
        self.installed = installed_engines(self._settings, without)
        return self.installed

    async def run(self) -> None:
        while True:
            await self.scan()
            await trio.sleep(_AGAIN_SECONDS)

    async def scan(self) -> None:
        """Return once the renderers that are installed now are offered."""
        async with self._scanning:
            while True:
                settings, without = self._settings, self._without
                found = await trio.to_thread.run_sync(self._explore, abandon_on_cancel=True)
                if settings is self._settings and without == self._without:
                    break
            if not self.done or found != self.installed:
                self.done, self.installed = True, found
                self._offer(found)

    def _explore(self) -> tuple[Installed, ...]:
        for engine in engines():
            engine.explore(self._settings.get(engine.name, {}))
        found = installed_engines(self._settings, self._without)
        self.found = installed_engines(self._settings) if self._without else found
        # Listing the problems searches for every renderer again, which an idle node should rarely do.
        if next(self._scans) % _SCANS_PER_REPORT == 0 or found != self.installed:
            for problem in known_problems(self._settings):
                if problem not in self._reported:
                    self._reported.add(problem)
                    logger.warning("%s", problem)
        return found
