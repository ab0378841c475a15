"""Decides which Blender to download for a file or a job. It implements `mesh.engines.installer.Installer`."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence

from mesh.engines.blender.builds import DRAWS, FLOWS, find
from mesh.engines.blender.header import saved_by
from mesh.engines.blender.installing.storage import mark_used
from mesh.engines.blender.settings import Device, Options
from mesh.engines.blender.versions import OLDEST_TO_INSTALL, dotted, numbers
from mesh.engines.contract import Wish
from mesh.model.blender_releases import (
    build_name,
    is_supported,
    matches,
    own_platform,
    own_processor,
    release_of,
)
from mesh.model.builds import BLENDER
from mesh.model.needs import unmet
from mesh.wire.gossip import EngineBuild

_PLATFORM = re.compile("(linux|macos|windows)-")
_HARDWARE = frozenset((DRAWS, *(device.value for device in Device)))


class BlenderInstaller:
    worker = "mesh.engines.blender.install_worker"

    def install(self, version: str, tell: Callable[[str], None], source: str | None = None) -> None:
        from mesh.engines.blender.install import install

        install(version, tell, source)

    def version_to_offer(self, wish: Wish[Options], farm: Sequence[str] | None, *, eager: bool) -> str:
        saved = saved_by(wish.snapshot or wish.scene)
        if not saved:
            return ""
        local = [build.name for build in find(wish.settings)]
        return missing_version(saved, wish.options.blender, local, farm, eager=eager)

    def expected_build(
        self,
        release: str,
        needs: Collection[str],
        present: Sequence[EngineBuild],
        settings: Mapping[str, object],
    ) -> EngineBuild:
        """Only Blender can detect the hardware, so it is assumed to fit until a `present` build shows otherwise."""
        name = build_name(release, own_processor(one.build for one in present))
        official = {one.build: one.all_offers for one in present if release_of(one.build)}
        if name in official:
            return EngineBuild(BLENDER, name, (*official[name], *({FLOWS} & set(needs))))
        lacking = set(_HARDWARE.difference(*official.values()) if official else ())
        lacking.update(need for need in needs if "@" in need and not settings.get("addons"))
        lacking.update(unmet(filter(_PLATFORM.match, needs), [own_platform()]))
        return EngineBuild(BLENDER, name, tuple(need for need in needs if need not in lacking))

    def mark_used(self, releases: Collection[str]) -> None:
        mark_used(releases)


def missing_version(
    saved: tuple[int, ...], asked: str, local: Sequence[str], farm: Sequence[str] | None, *, eager: bool
) -> str:
    """The farm's commonest matching release is preferred, so that its machines can share the job."""
    version = release_of(asked) or asked or dotted(saved)
    if any(numbers(build)[:2] >= saved for build in local):
        is_renderable = not asked or farm is None or any(matches(build, version) for build in farm)
        if any(matches(build, version) for build in local) or (is_renderable and not eager):
            return ""
    elif not is_supported(version) or numbers(version)[:2] < saved:  # that one could not inspect the file
        version = dotted(max(saved, OLDEST_TO_INSTALL))
    releases = Counter(release for release in map(release_of, farm or ()) if matches(release, version))
    return max(releases, key=releases.__getitem__, default=version) if is_supported(version) else ""
