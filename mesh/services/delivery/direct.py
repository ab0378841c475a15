"""Writes the frames that this node renders straight to a shared volume, if its owner allows that.

A node writes only into a folder in which the job's submitter has put its slots, and never replaces a file. Whatever it
leaves out or fails to write is delivered by the submitter's node as usual.
"""

from __future__ import annotations

import hashlib
import math
import os
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import trio

from mesh.blocks.store import BlockStore
from mesh.engines.payloads.finished import extra_files, unpack
from mesh.engines.protocol import Existing
from mesh.errors import MeshError
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.ownership import FileTaken, Owners
from mesh.jobs.results.receipts import FileReceipt, Receipts
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId
from mesh.model.manifest import Manifest
from mesh.model.traits import ending_of
from mesh.model.units import Unit
from mesh.node.runtime import Node
from mesh.node.storage.volumes.mounts import resolve_inside
from mesh.services.delivery.sharing import output_on_volume
from mesh.services.delivery.slots import FrameSlots
from mesh.system import files as system_files
from mesh.system import paths
from mesh.system.staging import staging_folder
from mesh.wire.effects import RenderDone

_MAX_WAITING = 1000
"""Frames that may wait for one volume, for example while its mount hangs."""


@dataclass(frozen=True, slots=True)
class DirectFrame:
    job: JobId
    frame: int
    pixels: Digest
    promised: Sequence[str]
    """The job's `Picture.files`."""
    folder: str
    """Relative to the volume. This and `stem` come from another node."""
    stem: str


class DirectWriter:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._mounts = {one.name: one.mount() for one in node.config.paths if one.write and one.mount()}
        self._queues = {name: trio.open_memory_channel[DirectFrame](_MAX_WAITING) for name in self._mounts}
        if self._mounts:
            node.listeners.append(self._hear)

    async def run(self) -> None:
        async with trio.open_nursery() as nursery:
            for name in self._mounts:
                nursery.start_soon(self._serve, name)

    def _hear(self, event: object) -> None:
        if not isinstance(event, RenderDone):
            return
        views, unit = self._node.jobs, event.unit
        place, manifest = output_on_volume(views, event.job), views.manifest(event.job)
        if place is None or manifest is None or place[0] not in self._queues or views.cancelled(event.job):
            return
        if has_frame_files(manifest, unit):
            with suppress(trio.WouldBlock):
                frame = DirectFrame(event.job, unit.frame, event.pixels, manifest.picture.files, *place[1:])
                self._queues[place[0]][0].send_nowait(frame)

    async def _serve(self, name: str) -> None:
        node, threads, failed = self._node, trio.CapacityLimiter(math.inf), None
        async for frame in self._queues[name][1]:
            arguments = frame, self._mounts[name], node.disk.store, node.paths.spool / "pixels"
            with node.survived(self):
                try:
                    await trio.to_thread.run_sync(
                        write_frame, *arguments, abandon_on_cancel=True, limiter=threads
                    )
                except (OSError, MeshError) as error:
                    if frame.job != failed:
                        job, reason = node.directory.job_name(frame.job), getattr(error, "strerror", error)
                        text = f"frames of {job} cannot be written to the volume {name}, so its submitter writes them"
                        node.event_log.warn("volume", f"{text} ({reason})")
                    failed = frame.job


def has_frame_files(manifest: Manifest, unit: Unit) -> bool:
    """Return whether a unit's result holds the files of a finished frame."""
    picture = manifest.picture
    if manifest.is_progressive:  # its units count samples, and post-processing comes after the last one
        return bool(picture.files) and unit.start == manifest.divisions
    return (
        bool(picture.files) and unit.stop == picture.positions and (picture.has_last_step or not unit.start)
    )


def write_frame(frame: DirectFrame, mount: str, store: BlockStore, scratch: Path) -> None:
    """Write a frame unless another node has claimed it, another job owns it, or one of its files exists. Raises OSError and MeshError."""
    folder = resolve_inside(mount, frame.folder)
    name = OutputPattern(Path(), frame.stem, ()).name(frame.frame)
    if (
        name.name != str(name)
        or paths.problem("", name.name)
        or name.name.startswith(".")
        or not (name.name and name.name.isprintable())
    ):
        raise OSError(None, "the file name is not valid")
    slots = FrameSlots(folder, frame.job)
    resolve_inside(folder, slots.folder.relative_to(folder).as_posix())
    with staging_folder(slots.folder) as work, staging_folder(scratch) as local:
        payload, staging = local / "payload", work / "frame"
        staging.mkdir()
        with payload.open("wb") as stream:
            stream.writelines(store.read_blob(frame.pixels))
        staged = unpack([payload], staging / name, Existing.REFUSE, frame.promised, work)
        names = {file: file.relative_to(staging).as_posix() for file in staged}
        targets = {file: resolve_inside(folder, relative) for file, relative in names.items()}
        digests = {relative: _sync_and_hash(file) for file, relative in names.items()}
        pattern = OutputPattern(folder, frame.stem, tuple(map(ending_of, frame.promised)))
        with (
            suppress(FileExistsError, FileTaken),
            Owners(None).writing(frame.job.hex(), pattern, frame.frame, extra_files([payload])),
        ):
            if any(os.path.lexists(folder / relative) for relative in names.values()):
                raise FileExistsError
            slots.claim(frame.frame)
            for file, target in targets.items():
                target.parent.mkdir(parents=True, exist_ok=True)
                system_files.replace(file, target)
            slots.complete(frame.frame, frame.pixels, digests)
            receipt = partial(FileReceipt, frame.job.hex(), frame.frame, result=frame.pixels.hex())
            written = ((folder / name, receipt(digest)) for name, digest in digests.items())
            Receipts(None).add(folder, written, is_read=False)


def _sync_and_hash(path: Path) -> str:
    with path.open("r+b") as file:
        system_files.sync_file(file)
        return hashlib.file_digest(file, "sha256").hexdigest()
