"""Submits the requests that the Blender add-on leaves in the data folder, in the order in which they were made.

Each is a folder with `request.json` and a snapshot of the scene, and is named after its provisional ID. The request becomes a
`PendingRecord` at once. The folder is removed when no waiting record refers to it.
"""

from __future__ import annotations

import logging
import os
import re
import time
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import trio

from mesh.api.bodies.plans import InboxOutcome, ShotPlan, UpdateAction
from mesh.errors import MeshError
from mesh.model.ids import JobId
from mesh.node.errors import HomeUnwritable, UnknownJob
from mesh.node.journal.writer import unix_ms
from mesh.node.loading import load_module
from mesh.services.jobs.pending_shelf import PendingRecord, PendingStore
from mesh.services.jobs.pending_start import Host, Pauses
from mesh.system import files

logger = logging.getLogger(__name__)
_REQUEST = "request.json"
_ID = re.compile("[0-9a-f]{64}")
_ABANDONED_SECONDS = 86400.0
"""A folder that still has no request after this time was left by a Blender that has crashed."""


class AddonInbox:
    def __init__(self, store: PendingStore, host: Host, pauses: Pauses) -> None:
        self._store, self._host, self._pauses = store, host, pauses
        self._taking = trio.Lock()
        self._arrived = trio.Event()

    async def run(self) -> None:
        """Serve until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._submit_all)
            while True:
                with suppress(HomeUnwritable):  # the requests stay in their folders
                    await self._take_new()
                await self._remove_unused()
                await trio.sleep(self._pauses.look)

    async def outcome(self, text: str) -> InboxOutcome:
        """Take the new requests, and report on the one with this ID. Raises UnknownJob and HomeUnwritable."""
        await self._take_new()
        record = self._store.records.get(JobId(bytes.fromhex(text))) if _ID.fullmatch(text) else None
        if record is None or not record.is_from_inbox:
            raise UnknownJob(text, ())
        job = record.started.hex() if record.started else ""
        reason = self._store.reasons.get(record.job, "")
        return InboxOutcome(bool(record.ended_ms), reason, job, record.outcome, record.notes)

    def _folders(self) -> dict[JobId, Path]:
        inbox = self._host.paths.inbox
        with suppress(OSError):
            return {
                JobId(bytes.fromhex(name)): inbox / name for name in os.listdir(inbox) if _ID.fullmatch(name)
            }
        return {}

    def _requests(self) -> dict[JobId, Path]:
        named = {job: folder / _REQUEST for job, folder in self._folders().items()}
        return {job: file for job, file in named.items() if os.path.exists(file)}

    async def _take_new(self) -> None:
        async with self._taking:
            new = self._requests()
            if not new:
                return
            await load_module("mesh.services.jobs.inbox_submitting")
            from mesh.services.jobs.inbox_submitting import read_request

            for job, file in new.items():
                if job not in self._store.records and job not in self._store.deleted:
                    with suppress(FileNotFoundError):  # the add-on has taken it back
                        await self._store.keep(await trio.to_thread.run_sync(read_request, job, file))
                # The file has all of Blender's variables, and the record only those that are needed.
                with suppress(OSError):
                    files.remove(file)
            self._arrived.set()

    async def _remove_unused(self) -> None:
        for job, folder in self._folders().items():
            is_known = job in self._store.records or job in self._store.deleted
            waiting = (record for record in self._store.records.values() if not record.ended_ms)
            with suppress(OSError):
                is_abandoned = time.time() - folder.stat().st_mtime > _ABANDONED_SECONDS
                is_needed = (folder / _REQUEST).exists() or any(record.reads(folder) for record in waiting)
                if (is_known or is_abandoned) and not is_needed:
                    await trio.to_thread.run_sync(files.remove_tree, folder)

    async def _submit_all(self) -> None:
        """One at a time, so that the last request for an output gets its files."""
        while True:
            self._arrived = trio.Event()
            async with self._taking:  # an earlier request may be about to be stored
                waiting = [
                    record
                    for record in self._store.records.values()
                    if record.is_from_inbox and not record.ended_ms
                ]
            if not waiting:
                await self._arrived.wait()
                continue
            first = min(waiting, key=lambda record: record.as_of_ns)
            behind = f"waiting for {first.request.name} to be submitted"
            for record in waiting:
                self._store.explain(record.job, "inspecting the scene" if record is first else behind)
            try:
                await self._submit(first)
            except (MeshError, OSError) as error:
                self._store.explain(first.job, f"it cannot start yet: {str(error).rstrip('.')}")
                await trio.sleep(self._pauses.look)
            await self._remove_unused()

    async def _submit(self, record: PendingRecord) -> None:
        """Raises the errors that may pass, such as those of a node that is still starting."""
        await load_module("mesh.services.jobs.inbox_submitting")
        from mesh.services.jobs.inbox_submitting import submit_request, withdraw

        host, name = self._host, record.request.name
        try:
            shot, notes, awaited = await trio.to_thread.run_sync(
                submit_request,
                record,
                host.config,
                host.paths,
                partial(self._store.waits, record.job),
                self._store.records,
                abandon_on_cancel=True,
            )
        except MeshError:
            raise
        except Exception as error:  # one scene must not hold up the requests behind it
            logger.exception("%s cannot be submitted", name)
            shot = ShotPlan(name, UpdateAction.FAILED, f"{type(error).__name__}: {error}")
            notes = awaited = ()
        async with self._store.changing:
            if is_wanted := self._store.waits(record.job):
                started = JobId(bytes.fromhex(shot.jobs[0])) if shot.jobs else None
                ended = replace(record, started=started, ended_ms=unix_ms(), outcome=shot, notes=notes)
                await self._store.keep_now(replace(ended, awaited=awaited))
        if not is_wanted:
            deferred = [job for job in awaited if job not in shot.jobs]
            await trio.to_thread.run_sync(withdraw, record, host.paths, deferred, abandon_on_cancel=True)
        elif shot.action is UpdateAction.FAILED:
            host.say("scene-warning", f"{name} was refused: {shot.reason}", record.job)
