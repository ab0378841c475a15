"""The builds that other machines would download, so that a machine that does not render can queue a job for them."""

from __future__ import annotations

from collections import Counter

from mesh.model.blender_releases import FLUIDS, build_name, release_of
from mesh.model.status import OfflineRenderer
from mesh.node.runtime import Node


def downloadable_renderers(node: Node) -> tuple[OfflineRenderer, ...]:
    """Only this machine's own releases are listed, because they are known to exist."""
    own = [one.told for one in node.engine_discovery.found if one.told.name == "blender"]
    processors = Counter(one.processor for one in node.order_book.profiles() if one.auto_install)
    return tuple(
        OfflineRenderer(
            one.name, build_name(release, processor), tuple(sorted({*one.all_offers, FLUIDS})), count
        )
        for one in own
        if (release := release_of(one.build))
        for processor, count in processors.most_common()
    )
