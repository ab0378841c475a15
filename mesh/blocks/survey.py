"""Finds out what the store lacks of a blob, or of some files of a scene."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from mesh.blocks.recipe import BlockRef
from mesh.blocks.split import FRAMES_FILE, VOLUMES_FILE, find_entry
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.blocks.walk import missing_parts
from mesh.model.ids import Digest
from mesh.model.scene_parts import FileSelection, SceneParts


class Survey(NamedTuple):
    missing: tuple[BlockRef, ...]
    files: Sequence[TreeEntry] = ()
    """The selected files of a scene. They are known once its table and its lists of files have arrived."""
    parts: SceneParts | None = None
    """Set if nothing is missing, and the blob is a scene that is split."""


def survey(store: BlockStore, root: Digest, selection: FileSelection | None = None) -> Survey:
    """Check the selected files, or else the whole blob `root`. If nothing is missing, they are durable.

    Raises BadRecipe, BadTree, BlockAbsent, BlockCorrupt and DiskFault.
    """
    scene, table = root if selection is None else selection.scene, list[Sequence[TreeEntry]]()

    # The first walk checks only the scene's table and its lists of files, which determine the other files to select.
    def list_files(tree: Digest) -> Sequence[TreeEntry]:
        table.append(store.tree(tree))
        return [entry for name in (FRAMES_FILE, VOLUMES_FILE) if (entry := find_entry(table[0], name))]

    if missing := missing_parts(store, scene, store.complete, list_files):
        return Survey(missing)
    if not table:
        store.flush()
        return Survey(())
    split, part = store.split(scene), selection.part if selection else None
    files = table[0] if selection is None else split.common if part is None else split.files_of(1 << part)
    if missing := missing_parts(store, scene, store.complete, lambda _scene: files):
        return Survey(missing, files)
    parts = (
        SceneParts(split.ranges, _complete_parts(store, split.parts))
        if split.parts and part is None
        else None
    )
    store.flush()
    return Survey((), files, parts)


def _complete_parts(store: BlockStore, parts: Sequence[Sequence[TreeEntry]]) -> int:
    """Return a bit mask of the parts whose files are all stored."""
    absent = store.absent([entry.root for part in parts for entry in part])
    return sum(
        1 << number
        for number, part in enumerate(parts)
        if all(entry.root not in absent and store.has_file(entry.root) for entry in part)
    )
