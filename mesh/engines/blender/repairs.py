"""What follows for a job if the path of one of its libraries needs a repair (docs/design/libraries.md)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import PurePosixPath
from typing import Literal, TypedDict

from mesh.engines.blender.settings import Options
from mesh.engines.earlier_faults import FaultCondition


class LibraryRepair(TypedDict):
    """A link that not every machine can follow as it is written. `inside/repairs.py` reports them."""

    kind: Literal["volume", "drive", "absolute", "absolute_with_files", "above_root", "bare", "spelling"]
    library: str
    """The name of the file."""
    written: str


_LOST_DATA = {
    "absolute": FaultCondition.OTHER_SYSTEM,  # on Linux, the file monitor served the library in time
    "spelling": FaultCondition.RESAVED,  # nodes found the library, but the comparison of saves did not
}
"""When the releases up to 0.5.0 lost data of the library. With any other kind, they always did."""


def earlier_faults(repairs: Sequence[LibraryRepair]) -> dict[str, str]:
    """Return `Plan.earlier_faults`."""
    return {
        _LOST_DATA.get(repair["kind"], FaultCondition.ALWAYS): (
            f"an earlier release may have lost poses and overrides of {repair['library']}, "
            f"which is linked as {repair['written']}"
        )
        for repair in reversed(repairs)  # the nearest link is named
    }


def assuming_repairs(options: Options, files: Sequence[str]) -> Options:
    """Jobs of the releases up to 0.5.0 do not record their repairs, but only that some path is not plainly relative."""
    # A library can also be a backup, such as set.blend1.
    blends = [name for name in files if ".blend" in PurePosixPath(name).name.lower()]
    if len(blends) > 1 and (options.home or options.needs_file_map):
        return replace(options, repaired_libraries=True)
    return options
