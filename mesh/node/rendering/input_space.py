"""Finds out whether the frames that one unit reads, such as a movie's segment, can ever fit on this machine's disk."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from mesh.blocks.recipe import BlockRef
from mesh.blocks.store import BlockStore
from mesh.blocks.walk import open_recipe
from mesh.errors import MeshError
from mesh.model.ids import Digest
from mesh.model.words import size
from mesh.system import resources


def why_inputs_never_fit(store: BlockStore, inputs: Sequence[Digest], folder: Path, max_bytes: int) -> str:
    """Return an empty string if they might fit once other work has ended. It blocks.

    `folder` gets a copy of each input, up to `max_bytes`. Its present files belong to other attempts, and so count as free.
    """
    try:
        sizes = {root: min(max_bytes, open_recipe(store, BlockRef(root)).size) for root in inputs}
        needed = sum(sizes[root] for root in inputs)
        room = resources.disk_usage(folder).free
        if needed <= room:
            return ""
        room += sum(file.stat().st_size for file in folder.iterdir() if file.is_file())
        if folder.stat().st_dev == store.folder.stat().st_dev:  # the store must keep the inputs themselves
            room += max(0, store.usage().bytes - sum(sizes.values()))
    except (MeshError, OSError):  # writing the inputs reports that
        return ""
    if needed <= room:
        return ""
    return (
        f"The frames that it reads at once take {size(needed)}, and {folder} would have room for only {size(room)} "
        "even without other jobs. Free some space there, or let a node with a larger disk do this job."
    )
