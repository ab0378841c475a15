"""Checks this machine's mesh.toml, renderers and templates in the background, so that a status reads only the result."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import trio

from mesh.config.load import load_config
from mesh.config.settings import NodeConfig
from mesh.engines.registry import engines
from mesh.errors import MeshError
from mesh.model.doctor import CheckResult
from mesh.model.problems.kinds import machines, templates
from mesh.model.problems.problem import Problem
from mesh.node.doctor.local import unusable_engines
from mesh.node.doctor.overrides import check_overrides
from mesh.node.rendering.installed import installed_engines
from mesh.node.runtime import Node

_WHOLE_FILE = "file"
"""The setting that an error names if the file cannot be parsed."""
_MAX_NAMED = 4
_READ_AT_START = (
    "name",
    "tags",
    "threads",
    "slots",
    "exclusive",
    "engines",
    "machine",
    "site",
    "listen",
    "cache",
    "watch",
    "seeds",
    "discovery",
    "installs",
    "delivery",
    "notify",
    "metrics",
    "web",
    "paths",
    "frames_at_once",
)
"""The settings whose change a user expects to see. Commands read some of the others from the file, so those apply at once."""


class SettingsWatch:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._machine = machines.machine_subject(node.me, node.config.name)
        self._thread = trio.CapacityLimiter(1)
        self._at_start = node.config
        """The file as the node has read it. The node's own settings also have the options of `mesh join`."""
        with suppress(MeshError):
            self._at_start = load_config(node.paths.config_file)
        self.problems: tuple[Problem, ...] = ()

    async def check(self) -> None:
        found = await trio.to_thread.run_sync(self._find, abandon_on_cancel=True, limiter=self._thread)
        if found != self.problems:
            self.problems = found
            self._node.revision.bump()

    def overridden(self) -> Iterator[CheckResult]:
        return check_overrides(self._at_start, self._node.config, self._node.core.orders.local.overrides)

    def _find(self) -> tuple[Problem, ...]:
        return (*self._file_problems(self._node.paths.config_file), *self._renderers())

    def _file_problems(self, file: Path) -> Iterator[Problem]:
        try:
            config = load_config(file)
            installed_engines(config.engines)  # each engine reads its own table
        except MeshError as error:
            named = dict.fromkeys(str(mistake.details.get("field", _WHOLE_FILE)) for mistake in error.each)
            settings = tuple(name for name in named if name != _WHOLE_FILE)[:_MAX_NAMED]
            yield machines.settings_invalid(self._machine, settings=settings)
        else:
            if changed := self._changed(config):
                yield machines.settings_changed(self._machine, settings=changed[:_MAX_NAMED])

    def _changed(self, config: NodeConfig) -> tuple[str, ...]:
        return tuple(
            name
            for name in _READ_AT_START
            if getattr(config, name) not in (getattr(self._at_start, name), getattr(self._node.config, name))
        )

    def _renderers(self) -> Iterator[Problem]:
        node, config = self._node, self._node.config
        if not config.slots or not node.engine_discovery.done:
            return
        builds = [installed.told for installed in node.engine_discovery.installed]
        if not builds:  # to other nodes, this looks like a machine that is set not to render
            yield machines.no_renderer(self._machine)
        for engine in unusable_engines(config, builds, node.permission.withheld):
            yield machines.engine_unusable(self._machine, engine=engine.name)
        for engine in engines():
            for name, program in engine.unusable_templates(config.engines.get(engine.name, {})).items():
                if program:
                    yield templates.program_missing(self._machine, template=name, program=program)
                else:
                    yield templates.refused(self._machine, template=name)
