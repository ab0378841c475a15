"""Compares a package's asset map, its packing lists and the files in its folder."""

from __future__ import annotations

import os
from pathlib import Path

from mesh.packages.reading.assets import ListedAsset
from mesh.packages.reading.package import PackageFolder
from mesh.packages.verifying.findings import FindingLog, PackageCheck

_FILES, _REFERENCES = PackageCheck.FILES, PackageCheck.REFERENCES


def check_listings(folder: PackageFolder, log: FindingLog) -> dict[Path, ListedAsset]:
    """Return the listed files that exist."""
    asset_map, mapped = folder.asset_map.path, folder.asset_map.assets
    sizes = {key: one.path.stat().st_size for key, one in mapped.items() if os.path.isfile(one.path)}
    for key, asset in mapped.items():
        if key not in sizes:
            log.error(_FILES, asset.path, "it is missing, although the asset map lists it")
        elif asset.size not in (0, sizes[key]):
            log.error(_FILES, asset.path, f"it has {sizes[key]} bytes, but the asset map states {asset.size}")
    if not any(one.is_packing_list for one in mapped.values()):
        log.error(_REFERENCES, asset_map, "it names no packing list")

    present: dict[Path, ListedAsset] = {}
    for packing_list in folder.packing_lists:
        if packing_list.id not in mapped or mapped[packing_list.id].path != packing_list.path:
            log.error(_REFERENCES, packing_list.path, f"the asset map does not have it as {packing_list.id}")
        for key, listed in packing_list.assets.items():
            if key not in mapped:
                log.error(_REFERENCES, packing_list.path, f"it lists {key}, which the asset map lacks")
            elif key in sizes:
                path = mapped[key].path
                first = present.setdefault(path, listed)
                if (first.id, first.hash) != (key, listed.hash):
                    log.error(_REFERENCES, path, "it is listed twice, with different IDs or hashes")
                if listed.size != sizes[key]:
                    message = f"it has {sizes[key]} bytes, but the packing list states {listed.size}"
                    log.error(_FILES, path, message)
    for key in sizes if folder.packing_lists else ():
        if not mapped[key].is_packing_list and mapped[key].path not in present:
            log.warning(_REFERENCES, mapped[key].path, "no packing list has it, so it cannot be checked")

    for key, playlist in folder.playlists.items():
        if playlist.id != key:
            log.error(_REFERENCES, playlist.path, f"its ID is {playlist.id}, but it is listed as {key}")
    if not folder.playlists:
        log.error(_REFERENCES, asset_map, "the package has no readable composition playlist")
    return present
