"""Which builds of its renderer may render a job. The scheduler, the renderers and the status all use these rules.

A Blender build is named by its release and by whatever else changes its pixels: `4.5.18`, `4.5.18-arm64`, `4.3.2-debian13`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import replace
from typing import Protocol, TypeVar

from mesh.model.manifest import Manifest
from mesh.model.needs import GPU, unmet
from mesh.model.traits import Picture, Traits

BLENDER = "blender"
INSTALLABLE = (4, 2), (5, 3)
"""The oldest and the newest series that mesh can install."""
_RELEASE = re.compile(
    r"([0-9]{1,4}\.[0-9]{1,4})\.[0-9]{1,4}(?:-(?!alpha|beta|rc|candidate)[\w.-]+)?", re.ASCII
)


class OfferedBuild(Protocol):
    @property
    def name(self) -> str: ...

    @property
    def build(self) -> str: ...

    @property
    def all_offers(self) -> tuple[str, ...]: ...


Offered = TypeVar("Offered", bound=OfferedBuild)


def series_of(engine: str, build: str) -> str:
    """Return `4.5` for Blender `4.5.18-arm64`. Pre-releases and other renderers belong to no series."""
    found = _RELEASE.fullmatch(build) if engine == BLENDER else None
    return found[1] if found else ""


def is_same_series(manifest: Manifest, build: str) -> bool:
    return series_of(manifest.engine, build) == series_of(manifest.engine, manifest.build) != ""


def why_unmixable(engine: str, build: str, traits: Traits, *, shares_frames: bool) -> str:
    """Return why a job needs one build. `shares_frames` means that several machines may work on the same frame."""
    if not series_of(engine, build):
        return "only released versions of Blender can be mixed"
    if shares_frames or traits.samples:
        return "several machines share its frame"
    if traits.in_order:
        return "each frame of a simulation depends on the previous one"
    if traits.tolerance is not None:
        return "other machines check its pixels"
    return ""


def shares_its_frame(picture: Picture, frames: int) -> bool:
    """A single frame stays cut into pieces, because mixing would leave all of it to one machine.

    A still that is only planned for graphics cards is mixed instead, as it was before they could share one.
    """
    return frames == 1 and picture.positions > 1 and picture.device != GPU


def mixes(manifest: Manifest) -> bool:
    """Whether the job mixes builds. Each node checks the conditions itself, whatever the submitter has asked for."""
    return manifest.mix_builds and not why_unmixable(
        manifest.engine, manifest.build, manifest.traits, shares_frames=manifest.picture.positions > 1
    )


def with_mixing(manifest: Manifest) -> Manifest:
    """Return the job with mixed builds and whole frames, or unchanged if it needs one build."""
    picture = manifest.picture
    if not shares_its_frame(picture, len(manifest.frames)):
        picture = picture.whole()
    mixed = replace(manifest, picture=picture, mix_builds=True)
    return mixed if mixes(mixed) else manifest


def accepts(manifest: Manifest, build: str) -> bool:
    """Whether this build of the job's engine may render it, if the machine offers what the job needs."""
    return build == manifest.build or (mixes(manifest) and is_same_series(manifest, build))


def chosen_card(manifest: Manifest) -> str:
    """Return the kind of card that was chosen for a still when it was submitted, unless its scene needs that anyway."""
    return "" if manifest.picture.device in manifest.needs else manifest.picture.device


def needs_of(manifest: Manifest) -> tuple[str, ...]:
    """Return everything that a machine must offer, including the kind of card that was chosen for a still."""
    return (*manifest.needs, card) if (card := chosen_card(manifest)) else manifest.needs


def build_for(manifest: Manifest, offered: Iterable[Offered]) -> Offered | None:
    """Choose among a machine's builds: the job's own, or else the nearest patch release that the job accepts."""
    needs = needs_of(manifest)
    others = []
    for one in offered:
        if one.name == manifest.engine and not (needs and unmet(needs, one.all_offers)):
            if one.build == manifest.build:
                return one
            if accepts(manifest, one.build):
                others.append(one)
    return min(others, key=lambda one: abs(_patch(one.build) - _patch(manifest.build)), default=None)


def _patch(build: str) -> int:
    return int(build.partition("-")[0].rpartition(".")[2])
