"""Measures the network traffic when an edited scene is submitted again, against rsync and restic on the same
files.

Both sides have an 89 MB GLB. One object in it is moved, added or recoloured, and the scene is sent to the
other side. The second scene is a 60 MB .blend in which one object is moved, once in the same Blender session
and once after reopening the file.

For mesh, every encoded message in both directions counts, including the scene's table. rsync (with -z)
reports its own bytes in both directions. For restic, the growth of the repository counts. The benchmark
installs the Blender of the system tests if it is missing.
"""

from __future__ import annotations

import json
import os
import random
import re
import shutil
import struct
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Any

import zstandard

from mesh.blocks.config import FetchConfig
from mesh.blocks.events import BlockStored, CheckStore, FetcherEvent, SaveBlock, StoreChecked
from mesh.blocks.fetcher import Fetcher
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.model.ids import Digest, NodeId
from mesh.wire.base import Message
from mesh.wire.blocks import BlockRequest
from mesh.wire.effects import BlobReady, Fetch, MessageReceived, Notify, Send
from mesh.wire.messages import encode
from tools.bench.report import Case, cost
from tools.harness.system_blender import set_up

_US, _THEM = NodeId(b"u" * 32), NodeId(b"t" * 32)
_CAPACITY = 1 << 40
Edit = Callable[[dict[str, Any]], None]


@dataclass(frozen=True, slots=True)
class Edited:
    """A scene before and after an edit, and the bytes that are to be enough for it."""

    label: str
    before: Path
    after: Path
    target: float


def run() -> list[Case]:
    cases = []
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for edited in chain(_glb_edits(folder), _blend_edits(folder)):  # each before the next is made
            ours = _bytes_to_update(folder / "stores", edited.before, edited.after)
            peers = {"target": edited.target}
            for peer, measure in _PEERS.items():
                if shutil.which(peer) is not None:
                    peers[peer] = measure(folder / "peer", edited.before, edited.after)
            cases += [cost(edited.label, ours, theirs, peer, "bytes") for peer, theirs in peers.items()]
    return cases


def _glb_edits(folder: Path) -> Iterator[Edited]:
    before, after = folder / "before.glb", folder / "after.glb"
    before.write_bytes(_scene(lambda _: None))
    for label, edit in _EDITS.items():
        after.write_bytes(_scene(edit))
        yield Edited(f"GLB: {label}", before, after, 8 << 10)


def _blend_edits(folder: Path) -> Iterator[Edited]:
    script = Path(__file__).parent / "drivers" / "blend_edits.py"
    for step in ("make", "open"):
        subprocess.run([set_up(), "-I", script, folder, step], check=True, stdout=subprocess.DEVNULL)
    before, session, anew = (folder / f"{name}.blend" for name in ("before", "session", "anew"))
    compressed = len(zstandard.ZstdCompressor(level=3).compress(anew.read_bytes()))
    yield Edited(".blend: move one object", before, session, 25_000)
    yield Edited(".blend: open it anew, move one object", before, anew, 0.005 * compressed)


def _move(document: dict[str, Any]) -> None:
    document["nodes"][1234]["translation"] = [3.25, -1.5, 0.125]


def _add(document: dict[str, Any]) -> None:
    document["nodes"].insert(1234, {"name": "new", "mesh": 3, "translation": [0, 1, 2]})


def _recolour(document: dict[str, Any]) -> None:
    document["materials"][17]["pbrMetallicRoughness"]["baseColorFactor"] = [1, 0, 0, 1]


_EDITS: dict[str, Edit] = {
    "move one object": _move,
    "add one object": _add,
    "recolour one material": _recolour,
}


def _scene(edit: Edit) -> bytes:
    """A GLB of 89 MB: 2500 nodes, 40 meshes, 20 packed images; the same for every call."""
    rng = random.Random(1)
    runs = [rng.randbytes(1_200_000) for _ in range(40)]
    runs += [b"\xff\xd8\xff\xe0" + rng.randbytes(2_050_000) for _ in range(20)]
    views, at = [], 0
    for data in runs:
        views.append({"buffer": 0, "byteOffset": at, "byteLength": len(data)})
        at += len(data)
    document: dict[str, Any] = {
        "asset": {"version": "2.0"},
        "buffers": [{"byteLength": at}],
        "bufferViews": views,
        "images": [{"bufferView": 40 + n, "mimeType": "image/jpeg"} for n in range(20)],
        "materials": [
            {"name": f"m{n}", "pbrMetallicRoughness": {"baseColorFactor": [rng.random() for _ in range(4)]}}
            for n in range(60)
        ],
        "nodes": [
            {
                "name": f"object.{n:04}",
                "mesh": rng.randrange(40),
                "translation": [rng.random() for _ in range(3)],
            }
            for n in range(2500)
        ],
    }
    edit(document)
    text = json.dumps(document, separators=(",", ":")).encode()
    text += b" " * (-len(text) % 4)
    binary = b"".join(runs)
    body = struct.pack("<I4s", len(text), b"JSON") + text + struct.pack("<I4s", len(binary), b"BIN\0")
    return struct.pack("<4sII", b"glTF", 2, 12 + len(body) + len(binary)) + body + binary


def _put(store: BlockStore, path: Path) -> Digest:
    with path.open("rb") as file:
        root, size = store.put_blob(iter(lambda: file.read(1 << 20), b""))
    return store.put_tree([TreeEntry(f"scene{path.suffix}", root, size)])


def _bytes_to_update(folder: Path, before: Path, after: Path) -> int:
    """Bytes of all messages until a node that has `before` has `after` as well."""
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, folder)
        theirs = stack.enter_context(BlockStore(folder / "theirs", _CAPACITY))
        ours = stack.enter_context(BlockStore(folder / "ours", _CAPACITY))
        _put(ours, before)
        root = _put(theirs, after)
        fetcher = Fetcher(_US, FetchConfig(), random.Random(0))
        waiting: list[FetcherEvent] = [Fetch(root, (_THEM,))]
        total = 0
        for event in waiting:
            for effect in fetcher.handle(event, 0.0):
                match effect:
                    case CheckStore(asked):
                        waiting.append(StoreChecked(asked, ours.missing(asked)))
                    case SaveBlock(part, _, block):
                        (missing,) = ours.save([(part, block)])
                        assert isinstance(missing, tuple), missing
                        waiting.append(BlockStored(part.digest, missing))
                    case Send(_, BlockRequest() as request):
                        answers = list(_serve(theirs, request))
                        total += sum(len(encode(message)) for message in (request, *answers))
                        waiting += [MessageReceived(_THEM, message) for message in answers]
                    case Notify(BlobReady()):
                        return total
        raise RuntimeError("the scene never became whole")


def _serve(store: BlockStore, request: BlockRequest) -> Iterator[Message]:
    for digest in request.digests:
        yield store.get_data(digest)


def _rsync_bytes(folder: Path, before: Path, after: Path) -> int:
    """Return the bytes that rsync reports as sent and received when it updates `before` to `after`."""
    folder.mkdir()
    try:
        target = folder / after.name
        shutil.copyfile(before, target)
        command = ["rsync", "-z", "--no-whole-file", "--ignore-times", "--stats", str(after), str(target)]
        report = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    finally:
        shutil.rmtree(folder)
    found = re.findall(r"Total bytes (?:sent|received): ([\d,]+)", report)
    return sum(int(number.replace(",", "")) for number in found)


def _restic_bytes(folder: Path, before: Path, after: Path) -> int:
    """Return the bytes by which a restic repository that holds `before` grows when `after` is backed up."""
    folder.mkdir()
    repository, scene = folder / "repository", folder / "scene"

    def restic(*words: str | Path) -> int:
        command = ["restic", "--no-cache", "--repo", repository, *words]
        subprocess.run(
            command, check=True, capture_output=True, env={**os.environ, "RESTIC_PASSWORD": "none"}
        )
        return sum(path.stat().st_size for path in repository.rglob("*") if path.is_file())

    try:
        restic("init")
        shutil.copyfile(before, scene)
        size = restic("backup", scene)
        shutil.copyfile(after, scene)
        return restic("backup", "--force", scene) - size
    finally:
        shutil.rmtree(folder)


_PEERS = {"rsync": _rsync_bytes, "restic": _restic_bytes}
