"""Opens this node's stores, and reports their problems to the user and to the state machines.

Damage on disk never stops a node. Damaged data is set aside or dropped, and then fetched or rendered again. If a disk
refuses writes, the node waits for it.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress

import trio

from mesh.blocks.errors import DiskFault
from mesh.blocks.records import RecordStore
from mesh.blocks.store import BlockStore
from mesh.config.paths import Paths
from mesh.config.settings import CacheConfig
from mesh.identity.files import write_private
from mesh.model.ids import short
from mesh.node.monitoring.event_log import EventLog
from mesh.node.storage.disk import NodeDisk
from mesh.node.storage.free_space import FreeSpaceMonitor
from mesh.sched.events import DiskDamaged, FreeSpaceMeasured, RestoredRecord
from mesh.sched.notifications import JobUnreadable
from mesh.sched.recovery.mesh_change import JobUnverified, Origin
from mesh.system import sandbox
from mesh.wire.codec import BadMessage, decode_record
from mesh.wire.records import OF_MESH, RECORDS


class Stores:
    def __init__(
        self,
        paths: Paths,
        cache: CacheConfig,
        resources: ExitStack,
        event_log: EventLog,
        feed: Callable[[object], None],
        room_changed: Callable[[], None],
        fingerprint: bytes,
    ) -> None:
        """`resources` closes the stores. `feed(event)` passes an event to the state machines. `room_changed` is called when
        `room.fault` changes. `fingerprint` identifies this node's mesh. Raises DiskFault, StoreTooNew."""
        self._fingerprint = fingerprint
        self._origin_file = paths.home / "records.sqlite.mesh"
        """Holds the fingerprint of the mesh that the records belong to, in hex."""
        self._origin = self._read_origin()
        self._event_log, self._feed, self._room_changed = event_log, feed, room_changed
        self._told: set[str] = set()
        self._early: list[str] | None = []
        """Messages from before the node was running. It is None from then on."""
        self._report_invalid, self._invalid = trio.open_memory_channel[JobUnreadable](math.inf)
        self._soon = trio.lowlevel.current_trio_token().run_sync_soon
        blocks = BlockStore(paths.blocks(cache), cache.limit, damaged=self._damaged)
        resources.enter_context(blocks)
        self._records = RecordStore(paths.home / "records.sqlite", self._damaged)
        resources.enter_context(self._records)
        self.room = FreeSpaceMonitor(blocks, (paths.home, paths.spool), self._on_room)
        self.disk = NodeDisk(
            blocks, self._records, feed, self.room.refused, link_files=sandbox.confinement().whole
        )
        self.room.measured = self._on_measured

    async def run(self) -> None:
        """Runs until cancelled. The scheduler must have started with the `restored` records by then."""
        early, self._early = self._early or [], None
        for sentence in early:
            self._on_damage(sentence)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.room.run)
            nursery.start_soon(self._keep_setting_aside)
            if self._origin is not Origin.THIS_MESH:
                await self._write_origin()

    def _read_origin(self) -> Origin:
        try:
            recorded = bytes.fromhex(self._origin_file.read_text("ascii"))
        except (OSError, ValueError):
            return Origin.UNKNOWN
        if len(recorded) != len(self._fingerprint):
            return Origin.UNKNOWN
        return Origin.THIS_MESH if recorded == self._fingerprint else Origin.OTHER_MESH

    async def _write_origin(self) -> None:
        """Waits until the jobs have moved to this mesh. If either write fails, the next start repeats both."""
        await self.disk.records_written()
        if self.room.fault is None:
            with suppress(OSError):
                await trio.to_thread.run_sync(
                    write_private, self._origin_file, f"{self._fingerprint.hex()}\n".encode()
                )

    def restored(self) -> Iterator[RestoredRecord]:
        """The records that the scheduler wrote in earlier runs. Those that this release cannot read stay on disk."""
        if self._origin is not Origin.THIS_MESH:
            yield RestoredRecord(OF_MESH, (), self._origin)
        for job in self._records.jobs():
            found, unknown = [], 0
            for key, data in self._records.read(job):
                try:
                    found.append(RestoredRecord(job, key, decode_record(RECORDS[key[0]], data)))
                except (BadMessage, KeyError):
                    unknown += 1
            if unknown:
                self._warn(
                    f"{unknown} of {unknown + len(found)} records of job {short(job)} are of another version of this "
                    "program. They are kept, but not used"
                )
            # The scheduler would take records without their job for leftovers, and delete the unknown ones with them.
            if not unknown or job == OF_MESH or any(record.key == ("job",) for record in found):
                yield from found

    def unreadable(self, news: JobUnreadable) -> None:
        """Reports a stored job that was not opened. Invalid records are set aside, since they would fail at every start."""
        if isinstance(news, JobUnverified):
            self._event_log.warn(
                "job-unverified",
                f"the stored job {news.name} ({short(news.job)}) is not listed, because {news.reason}. Its records and "
                "frames are kept, and it is checked again at every start",
            )
            return
        self._report_invalid.send_nowait(news)

    async def _keep_setting_aside(self) -> None:
        async for news in self._invalid:
            async with self.disk.writing_records:  # before another node's records of these jobs are written
                await self._set_aside(news)
                while self._invalid.statistics().current_buffer_used:
                    await self._set_aside(self._invalid.receive_nowait())

    async def _set_aside(self, news: JobUnreadable) -> None:
        try:
            aside = await trio.to_thread.run_sync(self._records.set_aside, news.job)
        except DiskFault as error:
            self.room.refused(error)
            return
        self._warn(
            f"the records of job {short(news.job)} are invalid ({news.reason}). They are kept as {aside}. The job continues "
            "if another node has it"
        )

    def _damaged(self, sentence: str) -> None:
        """May be called from any thread."""
        with suppress(trio.RunFinishedError):
            self._soon(self._on_damage, sentence, idempotent=True)

    def _on_damage(self, sentence: str) -> None:
        if self._early is not None:
            self._early.append(sentence)
            return
        self._feed(DiskDamaged())
        if sentence not in self._told:  # a failing disk repeats the same message
            self._told.add(sentence)
            self._warn(sentence)

    def _on_measured(self, room: int) -> None:
        self.disk.leases.room = room
        self._feed(FreeSpaceMeasured(room))

    def _on_room(self, fault: DiskFault | None) -> None:
        if fault is None:
            self._event_log.warn("disk-works", "the disk accepts writes again, and this node continues")
        else:
            self._event_log.warn(
                "disk-full", f"this node starts no new frames until its disk accepts writes. {fault}"
            )
        self._room_changed()

    def _warn(self, sentence: str) -> None:
        self._event_log.warn("disk-damaged", sentence)
