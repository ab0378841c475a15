"""Lists the exact engine builds on this machine, without loading any renderer."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from pathlib import Path

from mesh.config.consent import HOW_TO_AGREE
from mesh.config.unknown_keys import similar
from mesh.engines.contract import Build
from mesh.engines.registry import engines
from mesh.engines.sandbox.setting import exempt_builds, offers_of, unsandboxed
from mesh.errors import BadConfig
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import cut_to_bytes
from mesh.model.needs import is_for_addons
from mesh.model.words import listed
from mesh.system import sandbox
from mesh.wire.codec import encode_record
from mesh.wire.gossip import MAX_BUILDS, EngineBuild
from mesh.wire.orders import MAX_CARD_NAME, MAX_CARD_NAMES

logger = logging.getLogger(__name__)

_ROOM = 400
"""Bytes available for all builds in the node's metadata, which must fit into one datagram."""
_MAX_OFFERS, _MAX_MORE_OFFERS = 8, 32
_RANKS, _OTHERS = {"builtin": 0, "movie": 0, "jpeg2000": 0, "blender": 1, "command": 3}, 2
"""The order in which engines get that room."""
LIMIT_REMEDY = "Remove unused templates or versions."


@dataclass(frozen=True, slots=True)
class Installed:
    told: EngineBuild
    """The description that is announced to other nodes."""
    here: Build
    """The local details, which only renderer processes need."""


def announced_cards(builds: Iterable[Build]) -> tuple[str, ...]:
    """Return `NodeStatus.cards`. Versions of Blender may name one card differently, so the build with the most cards decides."""
    cards = max((build.cards for build in builds), key=len, default=())
    counts = Counter(cards)
    names = (
        name if count == 1 else f"{count} x {name}" for name, count in counts.most_common(MAX_CARD_NAMES)
    )
    return tuple(cut_to_bytes(name, MAX_CARD_NAME) for name in names)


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
def _warn_once(message: str) -> None:
    """A node lists its builds every few seconds."""
    logger.warning("%s", message)


def installed_engines(
    settings: Mapping[str, Mapping[str, object]], without: Collection[str] = ()
) -> tuple[Installed, ...]:
    """Return all builds, with each engine's best build first. `settings` has a table for each configured
    engine. Of the engines in `without`, only builds that the owner exempts from the sandbox count. Raises BadConfig."""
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
        _warn_once(f"[engines.{name}] in mesh.toml is ignored, because that engine is not installed here")
    found, left_out = _within_limit(settings, without)
    if left_out:
        _warn_once(_beyond_limit(left_out))
    return tuple(_with_more_offers(found))


def limit_problem(settings: Mapping[str, Mapping[str, object]]) -> tuple[list[EngineBuild], str]:
    """Return the builds that this machine cannot announce, and a message about them if there are any. Raises BadConfig."""
    _, left_out = _within_limit(settings, ())
    return left_out, _beyond_limit(left_out) if left_out else ""


def describe_left_out(left_out: list[EngineBuild]) -> str:
    return (
        f"This machine does not offer {listed([f'{one.name} {one.build}' for one in left_out])}, because a node announces "
        f"at most {MAX_BUILDS} renderers, and fewer if their names are long."
    )


def _beyond_limit(left_out: list[EngineBuild]) -> str:
    return f"{describe_left_out(left_out)} {LIMIT_REMEDY}"


def _within_limit(
    settings: Mapping[str, Mapping[str, object]], without: Collection[str]
) -> tuple[list[Installed], list[EngineBuild]]:
    """Return the builds that fit into the announcement, and the others."""
    every: list[Installed] = []
    for engine in engines():
        table = settings.get(engine.name, {})
        for build in exempt_builds(engine, table) if engine.name in without else engine.builds(table):
            offers = offers_of(engine.name, build, table)
            basic = tuple(one for one in offers if not is_for_addons(one))[: _MAX_OFFERS + _MAX_MORE_OFFERS]
            told = EngineBuild(engine.name, build.name, basic[:_MAX_OFFERS], basic[_MAX_OFFERS:])
            every.append(Installed(told, build))
    room, kept = _ROOM, list[Installed]()
    for one in sorted(every, key=lambda one: _RANKS.get(one.told.name, _OTHERS)):
        if (size := len(encode_record(one.told))) <= room and len(kept) < MAX_BUILDS:
            room -= size
            kept.append(one)
    return [one for one in every if one in kept], [one.told for one in every if one not in kept]


def _with_more_offers(found: list[Installed]) -> Iterator[Installed]:
    """Add the offers for add-ons, in the space that all builds leave."""
    room = _ROOM - sum(len(encode_record(one.told)) for one in found)
    for one in found:
        told = one.told
        for offer in [*filter(is_for_addons, one.here.offers)][: _MAX_MORE_OFFERS - len(told.more_offers)]:
            longer = replace(told, more_offers=(*told.more_offers, offer))
            if (size := len(encode_record(longer)) - len(encode_record(told))) <= room:
                told, room = longer, room - size
            else:
                _warn_once(
                    f"{offer} is not offered with {told.name} {told.build}, because this node cannot announce more. "
                    "Remove unused add-ons or versions"
                )
        yield replace(one, told=told)
