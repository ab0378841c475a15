"""Lists the waiting shots of a watched job file on the node, so that commands work on them as on any other request."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.watched import HeldShot, ReleasedShot, WatchedShot, WatchReport
from mesh.api.client import ApiClient
from mesh.jobs.inputs.job_files.reading import JobEntry
from mesh.jobs.planning.plan import InspectedScene
from mesh.jobs.planning.wishes import renderer_of
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.parts import terms_of
from mesh.jobs.submission import submitter
from mesh.model.blockers import Blocker
from mesh.model.frames import parse_frames
from mesh.model.words import harmless
from mesh.services.watching.history import entry_digest
from mesh.services.watching.request import WatchRequest

_MAX_NAME = 100


class WaitingShots:
    """Serves one attempt. An entry whose scene cannot be read yet is one row for all its jobs."""

    def __init__(self, client: ApiClient, request: WatchRequest) -> None:
        self._client, self._request = client, request
        own = (shot for shot in client.watched_shots() if shot.file == request.file)
        self._listed = {shot.key: shot for shot in own if request.is_retry or not shot.is_stopped}
        self._specs: dict[JobEntry, JobSpec] = {}
        self._keys: dict[JobEntry, str] = {}
        self._held: dict[str, HeldShot] = {}
        self._released: dict[str, list[str]] = {}

    @property
    def entries(self) -> Iterable[JobEntry]:
        return self._specs

    @property
    def stopped_names(self) -> set[str]:
        return {shot.request.name for shot in self._listed.values() if shot.is_stopped}

    def add(self, entry: JobEntry, spec: JobSpec) -> None:
        """An entry's key outlasts edits of its other options, unless only those tell it apart from an earlier entry."""
        shot = [spec.files, spec.name, spec.output]
        key, twin = json.dumps(shot), json.dumps([*shot, entry_digest(entry)])
        was_twin = any(listed.startswith(twin) for listed in self._listed)
        self._specs[entry], self._keys[entry] = spec, twin if was_twin or key in self._keys.values() else key

    def stopped(self, entry: JobEntry) -> str:
        """The name of a cancelled or deleted shot that holds this entry up. An update may read the files of any other."""
        shots = self._listed.values() if self._specs[entry].update else self._rows(entry)
        return next((shot.request.name for shot in shots if shot.is_stopped), "")

    def with_edits(self, entry: JobEntry, scene: InspectedScene) -> InspectedScene:
        """A shot that was paused while it waited must not render a frame before the node pauses its job."""
        shot = self._listed.get(self._row(entry, scene))
        if shot is None or scene.prepared is None:
            return scene
        return replace(
            scene, prepared=replace(scene.prepared, terms=shot.edits.applied_to(scene.prepared.terms))
        )

    def hold(self, entry: JobEntry, scene: InspectedScene | None, blocker: Blocker) -> None:
        """Raises the errors of an invalid spec."""
        spec = self._specs[entry]
        request = PendingRequest(
            name=harmless(scene.name if scene else spec.name or Path(spec.files[0]).stem)[:_MAX_NAME],
            submitter=submitter(),
            scene=str(scene.target.file if scene else spec.scenes[0]),
            folder=spec.folder,
            frames=scene.frames if scene else parse_frames(spec.frames or "1"),
            size=spec.resolution,
            engine=renderer_of(spec).name,
            options=b"",
            terms=replace(terms_of(spec), after=()),
        )
        key = self._row(entry, scene)
        self._held[key] = _held_shot(key, request, blocker)

    def keep(self, entry: JobEntry, blocker: Blocker) -> bool:
        """Keep the rows that an entry has already, and return whether there are any."""
        own = self._rows(entry)
        self._held |= {shot.key: _held_shot(shot.key, shot.request, blocker) for shot in own}
        return bool(own)

    def release(self, entry: JobEntry, scene: InspectedScene, jobs: Iterable[str]) -> None:
        self._released.setdefault(self._row(entry, scene), []).extend(jobs)

    def clear(self) -> None:
        for found in (self._specs, self._keys, self._held):
            found.clear()

    def report(self) -> None:
        released = tuple(ReleasedShot(key, tuple(jobs)) for key, jobs in self._released.items())
        report = WatchReport(
            self._request.file, tuple(self._held.values()), released, starts_afresh=not self._request.is_retry
        )
        self._client.report_watched(report)

    def _rows(self, entry: JobEntry) -> list[WatchedShot]:
        return [shot for shot in self._listed.values() if shot.key.startswith(self._keys[entry])]

    def _row(self, entry: JobEntry, scene: InspectedScene | None) -> str:
        key = self._keys[entry]
        return key if scene is None or key in self._listed else key + scene.name


def _held_shot(key: str, request: PendingRequest, blocker: Blocker) -> HeldShot:
    return HeldShot(key, request, blocker.kind, harmless(blocker.message), blocker.cause or "", blocker.name)
