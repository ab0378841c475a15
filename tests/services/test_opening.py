"""What a node refuses to make a job of, though every file of it was sent."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import cast

import pytest
import trio

from mesh.api.bodies.core import SceneFile, SubmitRequest
from mesh.blocks.records import RecordStore
from mesh.blocks.store import BlockStore
from mesh.config.settings import JobsConfig
from mesh.engines.builtin.settings import RenderSettings
from mesh.model.ids import Digest, NodeId
from mesh.node.errors import SceneNotKept, TooMuchSubmitted
from mesh.node.runtime import Node
from mesh.node.storage.disk import NodeDisk
from mesh.scenes.folder import NotOfScene
from mesh.services.jobs.opening import JobOpener
from mesh.services.jobs.terms import TermsResolver
from tools.harness.jobs import traced_parts

ME = NodeId(b"m" * 32)
FILES = 8
FILE_BYTES = 200_000


async def chunks(data: bytes) -> AsyncIterator[bytes]:
    yield data


def test_a_scene_that_pushes_itself_out_of_the_cache_is_refused_by_size(tmp_path: Path) -> None:
    # given a node whose cache is smaller than a scene, and holds nothing that is pinned
    random = Random(0)
    store = BlockStore(tmp_path / "blocks", FILES * FILE_BYTES // 2)
    fed: list[object] = []

    async def submit() -> None:
        with store, RecordStore(tmp_path / "records.sqlite") as records:
            disk = NodeDisk(store, records, fed.append, lambda _sentence: None)
            node = SimpleNamespace(disk=disk, me=ME, feed=fed.append)
            opener = JobOpener(
                cast(Node, node),
                cast(TermsResolver, SimpleNamespace(policy=lambda terms: terms, jobs=tuple)),
                None,
            )
            files = []
            for number in range(FILES):
                root, size = await disk.put_stream(chunks(random.randbytes(FILE_BYTES)))
                store.await_pin(root, seconds=0)  # the upload is too slow for its files to be kept
                files.append(SceneFile(f"{number}.bin", root, size))
            # when it is submitted, then it is refused
            with pytest.raises(SceneNotKept, match=r"The scene \(1\.6 MB\) .* space for 0\.8 MB\."):
                await opener.open(
                    SubmitRequest(
                        "shot", "ada", tuple(files), "0.bin", (1,), **traced_parts(RenderSettings())
                    ),
                    1,
                )

    trio.run(submit)
    # and no node hears of it
    assert fed == []


def test_who_has_submitted_all_that_others_remember_is_told_so(tmp_path: Path) -> None:
    fed: list[object] = []

    async def submit() -> None:
        store = BlockStore(tmp_path / "blocks", 1 << 20)
        with store, RecordStore(tmp_path / "records.sqlite") as records:
            disk = NodeDisk(store, records, fed.append, lambda _sentence: None)
            views = SimpleNamespace(fits_quota=lambda _manifest: False)
            config = SimpleNamespace(jobs=JobsConfig())
            node = SimpleNamespace(disk=disk, me=ME, feed=fed.append, jobs=views, config=config)
            opener = JobOpener(
                cast(Node, node),
                cast(TermsResolver, SimpleNamespace(policy=lambda terms: terms, jobs=tuple)),
                None,
            )
            root, size = await disk.put_stream(chunks(b"scene"))
            files = (SceneFile("shot.glb", root, size),)
            request = SubmitRequest("shot", "ada", files, "shot.glb", (1,), **traced_parts(RenderSettings()))
            with pytest.raises(TooMuchSubmitted, match="forgotten 7 days after"):
                await opener.open(request, 1)

    trio.run(submit)
    assert fed == []


def test_a_job_whose_scene_file_was_not_sent_is_none() -> None:
    node = SimpleNamespace()
    opener = JobOpener(
        cast(Node, node), cast(TermsResolver, SimpleNamespace(policy=lambda terms: terms, jobs=tuple)), None
    )
    files = (SceneFile("shot.glb", Digest(bytes(32)), 1),)
    request = SubmitRequest("shot", "ada", files, "../private.glb", (1,), **traced_parts(RenderSettings()))
    with pytest.raises(NotOfScene, match=r"'\.\./private\.glb' was not submitted with"):
        trio.run(opener.open, request, 1)
