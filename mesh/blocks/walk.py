"""Walking hash trees over any source of blocks: the disk store, or a dict in the simulator. Holds no state."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from itertools import islice
from typing import Protocol

from mesh.blocks.compression import from_form
from mesh.blocks.errors import BadRecipe, BadTree, BlockAbsent, BlockCorrupt, WrongBytes
from mesh.blocks.recipe import BlobKind, Part, Recipe, decode_recipe, digest_of
from mesh.blocks.tree import TABLE_MAX, TreeEntry, decode_tree
from mesh.model.ids import Digest
from mesh.wire.blocks import BlockData

_TABLE_BLOCKS = TABLE_MAX // 8192
"""No table has more, unless it was cut to keep its readers busy."""


class BlockSource(Protocol):
    def get(self, digest: Digest) -> bytes:
        """The block's plain, checked bytes. Raises BlockAbsent, BlockCorrupt."""
        ...

    def absent(self, digests: Collection[Digest]) -> set[Digest]:
        """Those of `digests` that are not here."""
        ...


def open_recipe(source: BlockSource, part: Part) -> Recipe:
    """Raises BlockAbsent, BlockCorrupt, BadRecipe."""
    return decode_recipe(source.get(part.digest), part)


def missing_parts(source: BlockSource, root: Digest) -> tuple[Part, ...]:
    """What must still come before blob `root` is whole, as far as the recipes here tell; for a tree, its
    files too. Empty when nothing is missing. Raises BadRecipe, BadTree."""
    return missing_under(source, [Part(root)])


def missing_under(source: BlockSource, parts: Collection[Part]) -> tuple[Part, ...]:
    missing: dict[Part, None] = {}
    trees: dict[Digest, None] = {}
    absent = source.absent([part.digest for part in parts if not part.is_recipe]) if parts else set()
    for part in parts:
        if not part.is_recipe:
            if part.digest in absent:
                missing[part] = None
            continue
        below: dict[Part, None] = {}
        kind = _descend(source, part, below, set())
        if kind is BlobKind.TREE and not below:
            trees[part.digest] = None
        missing |= below
    seen: set[Part] = set()
    for tree in trees:
        for entry in read_tree(source, tree):
            if _descend(source, Part(entry.root), missing, seen) is BlobKind.TREE:
                raise BadTree(reason=f"the file {entry.path!r} is itself a list of files")
    return tuple(missing)


def _each_once(stack: list[Part], seen: set[Part]) -> Iterator[Part]:
    """Parts from the end of `stack`, which whoever gets them adds to; each once, for a hostile recipe could list one child a
    hundred times at every level, and a table one recipe for all of its files."""
    while stack:
        part = stack.pop()
        if part not in seen:
            seen.add(part)
            yield part


def _descend(source: BlockSource, top: Part, missing: dict[Part, None], seen: set[Part]) -> BlobKind | None:
    """Adds what is missing at and under the recipe `top`; the kind of blob when `top` is a root that is here."""
    kind = None
    stack = [top]
    for part in _each_once(stack, seen):
        try:
            recipe = open_recipe(source, part)
        except (BlockAbsent, BlockCorrupt):
            missing[part] = None
            continue
        if part.level is None:
            kind = recipe.kind
        if recipe.level > 1:
            stack += reversed(recipe.parts)
        elif recipe.level == 1:
            absent = source.absent([entry.digest for entry in recipe.entries])
            missing.update((leaf, None) for leaf in recipe.parts if leaf.digest in absent)
    return kind


def present_blocks(source: BlockSource, roots: Iterable[Digest]) -> set[Digest]:
    """Names of all blocks that belong to the blobs `roots`, whether their leaves are here or not.
    Recipes that are absent or unusable end the walk there."""
    found: set[Digest] = set()
    seen: set[Part] = set()
    for root in roots:
        is_tree = _collect(source, Part(root), found, set())
        if is_tree:
            try:
                files = read_tree(source, root)
            except (BlockAbsent, BlockCorrupt, BadRecipe, BadTree):
                continue
            for entry in files:
                _collect(source, Part(entry.root), found, seen)
    return found


def _collect(source: BlockSource, top: Part, found: set[Digest], seen: set[Part]) -> bool:
    is_tree = False
    stack = [top]
    for part in _each_once(stack, seen):
        found.add(part.digest)
        try:
            recipe = open_recipe(source, part)
        except (BlockAbsent, BlockCorrupt, BadRecipe):
            continue
        is_tree = is_tree or recipe.kind is BlobKind.TREE
        if recipe.level > 1:
            stack += recipe.parts
        else:
            found.update(entry.digest for entry in recipe.entries)
    return is_tree


def read_blob(source: BlockSource, root: Digest) -> Iterator[bytes]:
    """The bytes that were stored as this blob, of checked blocks. Raises BlockAbsent, BlockCorrupt, BadRecipe."""
    if open_recipe(source, Part(root)).kind is not BlobKind.BLEND:
        yield from _read_from(source, root, 0)
        return
    from mesh.blocks.blend import put_together  # here, as most nodes should not pay for numpy

    try:
        yield from put_together(lambda start: _read_from(source, root, start))
    except ValueError as error:
        raise BadRecipe(digest=root.hex()[:16], reason="it is not a valid Blender file") from error


def _read_from(source: BlockSource, root: Digest, start: int) -> Iterator[bytes]:
    """What the leaves hold, from an offset on."""
    stack = [Part(root)]
    while stack:
        part = stack.pop()
        if part.length is not None and part.length <= start:
            start -= part.length
            continue
        if not part.is_recipe:
            data = source.get(part.digest)
            if len(data) != part.length:
                raise BadRecipe(digest=root.hex()[:16], reason="a block has the wrong length")
            yield data[start:]
            start = 0
            continue
        recipe = open_recipe(source, part)
        if recipe.inline:
            yield recipe.inline[start:]
        stack += reversed(recipe.parts)


def read_tree(source: BlockSource, root: Digest) -> tuple[TreeEntry, ...]:
    """The files of the scene `root`. Raises BadTree, BadRecipe, BlockAbsent, BlockCorrupt."""
    recipe = open_recipe(source, Part(root))
    if recipe.kind is not BlobKind.TREE or recipe.size > TABLE_MAX:
        raise BadTree(reason="it is malformed or too long")
    return decode_tree(b"".join(islice(read_blob(source, root), _TABLE_BLOCKS)))


def unpack_block(part: Part, block: BlockData) -> tuple[bytes, Recipe | None]:
    """The plain bytes of a block from a peer, and the recipe they are when `part` is one.

    Raises WrongBytes (the peer's fault) when they do not have the name that was asked for, and BadRecipe
    (the blob's fault) when they do but are not what the recipe above promised.
    """
    data = from_form(block.form, block.data)
    if block.digest != part.digest or digest_of(data) != part.digest:
        raise WrongBytes("a block that does not have the digest it is named by")
    if part.is_recipe:
        return data, decode_recipe(data, part)
    if part.length not in (None, len(data)):
        raise BadRecipe(digest=part.digest.hex()[:16], reason="a block has the wrong length")
    return data, None
