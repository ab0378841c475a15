"""Whether this node may run scenes' programs without a sandbox, which its owner can change while it runs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import trio

from mesh.config.consent import consent, save_consent
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.node.rendering.installed import withheld


class OwnersPermission:
    def __init__(self, paths: Paths, config: NodeConfig, changed: Callable[[], None]) -> None:
        self._paths = paths
        self._config = config
        self._changed = changed
        self._saving = trio.Lock()
        self.answer = consent(paths, config)
        """None if the owner has not answered."""

    @property
    def withheld(self) -> tuple[str, ...]:
        """The engines that stay off."""
        return withheld(unconfined=bool(self.answer), settings=self._config.engines)

    async def decide(self, *, allow: bool) -> None:
        """Raises AnswerNotSaved."""
        async with self._saving:
            await trio.to_thread.run_sync(partial(save_consent, self._paths, allow=allow))
        self.answer = consent(self._paths, self._config)
        self._changed()
