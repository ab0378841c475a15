"""Earlier releases read a large `.blend` from stores that this one has written."""

import subprocess

import pytest

from mesh.blocks.store import BlockStore
from tests.blocks.test_whole_files import fetch, imported
from tests.support.blend_builder import Written, blend
from tests.support.store_lab import ROOMY, files_under, noise
from tools.releases.install import (
    BEFORE_BATCHES,
    BEFORE_CONTROLS,
    BEFORE_NAMESAKES,
    PREVIOUS,
    has_history,
    install_previous,
)

PROGRAM = """
import sys
from pathlib import Path
from mesh.blocks.store import BlockStore
for folder in map(Path, sys.argv[2:]):
    with BlockStore(folder, 1 << 30) as store:
        root = bytes.fromhex(sys.argv[1])
        store.materialise(root, folder.with_suffix(".scene"), link=True)
        data = (folder.with_suffix(".scene") / "a.blend").read_bytes()
        assert store.put_blob([data])[0] == store.tree(root)[0].root, "the releases cut differently"
"""


@pytest.mark.parametrize("release", [BEFORE_CONTROLS, BEFORE_BATCHES, BEFORE_NAMESAKES, PREVIOUS])
def test_a_kept_copy_and_packs_are_readable_and_have_the_same_root(tmp_path, release):
    if not has_history(release):
        pytest.skip(f"this checkout does not have commit {release}: run `git fetch --unshallow`")
    file, folders = blend([Written(b"DATA", noise(12_000_000))]), (tmp_path / "sender", tmp_path / "receiver")
    with BlockStore(folders[0], ROOMY) as sender, BlockStore(folders[1], ROOMY) as receiver:
        root = imported(sender, {"a.blend": file})
        fetch(receiver, sender, root)
    assert all(files_under(folder / "files") for folder in folders)

    subprocess.run([install_previous(release), "-I", "-c", PROGRAM, root.hex(), *folders], check=True)

    assert all((folder.with_suffix(".scene") / "a.blend").read_bytes() == file for folder in folders)
