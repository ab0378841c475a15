"""Which engines this machine has, by their exact builds. Loads no renderer."""

from __future__ import annotations

import logging
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from mesh.config.unknown_keys import similar
from mesh.engines.confine import confinement
from mesh.engines.contract import Build
from mesh.engines.registry import engines
from mesh.errors import BadConfig
from mesh.wire.codec import encode_record
from mesh.wire.gossip import MOST_BUILDS, EngineBuild

logger = logging.getLogger(__name__)

_ROOM = 400
"""Bytes for all builds in what a node says of itself, which has to fit into a datagram."""


@dataclass(frozen=True, slots=True)
class Installed:
    told: EngineBuild
    """What the others are told of it."""
    here: Build
    """For renderer processes alone."""


def withheld(*, unconfined: bool) -> tuple[str, ...]:
    """Engines that run programs of scenes, where those would reach all that this user may and nobody has said that they may:
    `unconfined`."""
    if unconfined or confinement().whole:
        return ()
    return tuple(engine.name for engine in engines() if engine.runs_programs)


def why_withheld(names: Iterable[str], config: Path) -> str:
    """And what to do about it."""
    return (
        f"renderers here are {confinement()}, so a scene's programs could do whatever you may: {' and '.join(names)} "
        f"render nothing here. If you trust everybody who submits, write `unconfined = true` at the top of {config}"
    )


@cache
def _warn_once_of(engine: str) -> None:
    logger.warning("[engines.%s] in mesh.toml is ignored, because that engine is not installed here", engine)


def installed_engines(
    settings: Mapping[str, Mapping[str, object]], without: Collection[str] = ()
) -> tuple[Installed, ...]:
    """Every build, each engine's best first; `settings` has a table for each engine that somebody has settings for. Raises
    BadConfig."""
    known = [engine.name for engine in engines()]
    for name in settings:
        if name in known:
            continue
        if similar(name, known):
            raise BadConfig(
                field=f"engines.{name}",
                where="mesh.toml",
                reason="there is no such engine",
                hint=f"There are: {', '.join(known)}.",
            )
        _warn_once_of(name)
    found: list[Installed] = []
    room = _ROOM
    for engine in engines():
        if engine.name in without:
            continue
        for build in engine.builds(settings.get(engine.name, {})):
            one = Installed(EngineBuild(engine.name, build.name, build.offers), build)
            room -= len(encode_record(one.told))
            if room >= 0 and len(found) < MOST_BUILDS:
                found.append(one)
            else:
                logger.warning(
                    "%s %s is not offered: others can be told of no more renderers than %d here",
                    *(engine.name, build.name, len(found)),
                )
    return tuple(found)
