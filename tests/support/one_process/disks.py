"""Small disks and caches for nodes in one process, so that frames of a few kilobytes fill them."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from mesh.blocks.disk_cache import DiskCache


@contextmanager
def evicting_at_once() -> Iterator[None]:
    """No cache has room for a result that it may evict."""
    unpin = DiskCache.unpin_blob

    def evict(cache, owner, root, *, expires):
        unpin(cache, owner, root, expires=expires)
        cache.give_back(sys.maxsize, used_before=1)

    with patch.object(DiskCache, "unpin_blob", evict):
        yield


@contextmanager
def small_disks(sizes: Mapping[Path, int]) -> Iterator[None]:
    """Each of these folders is a disk of that size, which only blocks and frames fill. `sizes` may change at any time."""
    real = shutil.disk_usage

    def usage(path):
        found = real(path)
        for folder, size in sizes.items():
            if Path(path).is_relative_to(folder):
                used = bytes_in(folder)
                return found._replace(total=size, used=used, free=size - used)
        return found

    with patch.object(shutil, "disk_usage", usage):
        yield


def bytes_in(folder: Path) -> int:
    files = (*folder.glob("**/blocks/?/*"), *folder.glob("*.bin"))
    return sum(file.stat().st_size for file in files)
