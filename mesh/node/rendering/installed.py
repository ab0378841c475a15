"""Lists the exact engine builds on this machine, without loading any renderer."""

from __future__ import annotations

import logging
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from mesh.config.consent import HOW_TO_AGREE
from mesh.config.unknown_keys import similar
from mesh.engines.contract import Build
from mesh.engines.registry import engines
from mesh.engines.sandbox.setting import offers_of, unsandboxed
from mesh.errors import BadConfig
from mesh.system import sandbox
from mesh.wire.codec import encode_record
from mesh.wire.gossip import MOST_BUILDS, EngineBuild

logger = logging.getLogger(__name__)

_ROOM = 400
"""Bytes available for all builds in the node's metadata, which must fit into one datagram."""


@dataclass(frozen=True, slots=True)
class Installed:
    told: EngineBuild
    """The description that is announced to other nodes."""
    here: Build
    """The local details, which only renderer processes need."""


def withheld(
    *, unconfined: bool, settings: Mapping[str, Mapping[str, object]] | None = None
) -> tuple[str, ...]:
    """Return the engines to disable because their scenes can run programs and this machine has no sandbox.
    The owner's consent (`unconfined`) enables them all anyway, and `sandbox = false` in an engine's table enables that one."""
    if unconfined or sandbox.confinement().whole:
        return ()
    allowed = unsandboxed(settings or {})
    return tuple(engine.name for engine in engines() if engine.runs_programs and engine.name not in allowed)


def why_withheld(names: Iterable[str], config: Path) -> str:
    """Explain why these engines are disabled and how to enable them."""
    return (
        f"renderers here are {sandbox.confinement()}, so a scene's programs would have all your rights: {' and '.join(names)} "
        f"will not render here. {HOW_TO_AGREE}, or add `unconfined = true` at the top of {config}"
    )


@cache
def _warn_once_of(engine: str) -> None:
    logger.warning("[engines.%s] in mesh.toml is ignored, because that engine is not installed here", engine)


def installed_engines(
    settings: Mapping[str, Mapping[str, object]], without: Collection[str] = ()
) -> tuple[Installed, ...]:
    """Return all builds, with each engine's best build first. `settings` has a table for each configured
    engine. Raises BadConfig."""
    known = [engine.name for engine in engines()]
    for name in settings:
        if name in known:
            continue
        if similar(name, known):
            raise BadConfig(
                field=f"engines.{name}",
                where="mesh.toml",
                reason="there is no such engine",
                hint=f"Available engines: {', '.join(known)}.",
            )
        _warn_once_of(name)
    found: list[Installed] = []
    room = _ROOM
    for engine in engines():
        if engine.name in without:
            continue
        table = settings.get(engine.name, {})
        for build in engine.builds(table):
            one = Installed(EngineBuild(engine.name, build.name, offers_of(engine.name, build, table)), build)
            room -= len(encode_record(one.told))
            if room >= 0 and len(found) < MOST_BUILDS:
                found.append(one)
            else:
                logger.warning(
                    "%s %s is not offered: this node can announce only %d renderers",
                    *(engine.name, build.name, len(found)),
                )
    return tuple(found)
