"""Blocks that are made to cost their readers much more than their makers."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
import zstandard

from mesh.blocks.compression import from_form
from mesh.blocks.errors import BadRecipe, BadTree, WrongBytes
from mesh.blocks.recipe import BlobKind, Recipe, RecipeEntry, encode_recipe
from mesh.blocks.tree import TreeEntry, encode_tree
from mesh.blocks.walk import missing_parts, present_blocks
from mesh.wire.blocks import BlockForm
from tests.support.swarm_lab import Shelf, blob_of


def table_of_one_file(shelf: Shelf) -> bytes:
    file = blob_of(shelf, 10)
    return encode_tree(TreeEntry(str(number), file, 0) for number in range(500))


def test_a_file_that_is_named_again_and_again_is_walked_once() -> None:
    shelf = Shelf()
    root, counted = shelf.put_blob([table_of_one_file(shelf)], BlobKind.TREE), Mock(wraps=shelf)

    assert missing_parts(counted, root) == ()
    assert present_blocks(counted, [root]) == set(shelf)
    assert counted.get.call_count < 20


def test_a_table_of_single_bytes_is_not_read_to_its_end() -> None:
    shelf = Shelf()
    root = shelf.put_blob([bytes([byte]) for byte in table_of_one_file(shelf)], BlobKind.TREE)

    with pytest.raises(BadTree):
        missing_parts(shelf, root)


def test_a_recipe_is_no_longer_than_those_that_we_write() -> None:
    shelf = Shelf()
    root = shelf.put(encode_recipe(Recipe(BlobKind.BYTES, 1, 129, (RecipeEntry(shelf.put(b"q"), 1),) * 129)))

    with pytest.raises(BadRecipe):
        missing_parts(shelf, root)


def test_nothing_travels_behind_a_compressed_block() -> None:
    with pytest.raises(WrongBytes):
        from_form(BlockForm.ZSTD, zstandard.compress(b"x" * 100) + b"more")
