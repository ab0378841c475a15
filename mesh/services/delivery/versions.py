"""Asks the histories of this machine's shots how their jobs follow each other, and keeps only the answers (docs/design/shots.md)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

import trio

from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.facts import ShotAddress, Take
from mesh.jobs.shots.loading import ShotLoader
from mesh.model.ids import JobId
from mesh.services.delivery.deliverer import Deliverer
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.threads import in_own_thread


class JobInShot(NamedTuple):
    """See the methods of `ShotHistory` with these names."""

    newer: JobId | None = None
    replacement: JobId | None = None


class ShotVersions:
    def __init__(
        self, host: DeliveryHost, records: Callable[[], Records], deliverers: Mapping[JobId, Deliverer]
    ) -> None:
        self._host, self._records, self._deliverers = host, records, deliverers
        self._answers: dict[JobId, JobInShot] | None = None
        self._asked: dict[ShotAddress, dict[JobId, object]] | None = None
        """The shots as they were when their histories were last read."""
        self._reading = trio.Lock()

    def of(self, job: JobId) -> JobInShot | None:
        """None until the first review after the node's start."""
        return None if self._answers is None else self._answers.get(job, JobInShot())

    def is_due(self) -> bool:
        return not self._reading.locked() and self._shots() != self._asked

    async def review(self) -> None:
        """Read the histories of the shots that have changed. That touches only the data folder."""
        async with self._reading:
            shots, asked, answers = self._shots(), self._asked or {}, self._answers or {}
            changed = {
                address: list(map(self._take, jobs))
                for address, jobs in shots.items()
                if jobs != asked.get(address)
            }
            if changed:
                answers = answers | await in_own_thread(partial(self._ask, changed))
            self._asked, self._answers = shots, {job: answers[job] for jobs in shots.values() for job in jobs}

    def _shots(self) -> dict[ShotAddress, dict[JobId, object]]:
        """The jobs of each shot, each with a value that changes when the history may have, but not with every frame."""
        views, shots = self._host.views, defaultdict[ShotAddress, dict[JobId, object]](dict)
        for job, deliverer in self._deliverers.items():
            record, manifest = deliverer.record, views.manifest(job)
            if manifest and not (deliverer.is_foreign or views.is_unlisted(job)):
                address = ShotAddress.of(manifest.name, record.place.real_folder, record.place.stem)
                claims = record.place, record.claimed, record.ceded, record.ceded_to
                shots[address][job] = claims, bool(record.written), bool(deliverer.due), views.cancelled(job)
        return {address: jobs for address, jobs in shots.items() if len(jobs) > 1}

    def _take(self, job: JobId) -> Take:
        place = self._deliverers[job].record.place
        return Take(
            job.hex(), place.real_folder, place.stem, place.pattern.endings, None, self._host.status(job)
        )

    def _ask(self, shots: Mapping[ShotAddress, list[Take]]) -> dict[JobId, JobInShot]:
        loader, answers = ShotLoader(self._records(), ()), {}
        for address, takes in shots.items():
            history = loader.of_takes(address, takes)
            for take in takes:
                answers[_id(take)] = JobInShot(
                    newer=_id(newer) if (newer := history.newer(take.id)) else None,
                    replacement=_id(later) if (later := history.replacement(take.id)) else None,
                )
        return answers


def _id(take: Take) -> JobId:
    return JobId(bytes.fromhex(take.id))
