"""Finds a job's frame rate and view transform, also on a node that does not have the job's scene."""

from __future__ import annotations

from contextlib import suppress
from functools import partial

import trio

from mesh.engines.contract import Playback
from mesh.engines.options import unpack
from mesh.engines.playback_files import PLAYBACK_FILES
from mesh.engines.registry import engine
from mesh.errors import MeshError
from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.node.previews.cache import ByteCache
from mesh.node.previews.errors import PreviewFailed
from mesh.node.previews.peers import PreviewPeers
from mesh.node.runtime import Node
from mesh.node.storage.disk import at_most
from mesh.wire.previews import MAX_ANSWER, PlaybackFileRequest

_CACHE_BYTES = 8 << 20
_ASK_SECONDS = 20.0
_MAX_ASKED = 3
_RETRY_SECONDS = 30.0
"""How long the defaults are used for a job whose files no node could send."""


class Playbacks:
    def __init__(self, node: Node, peers: PreviewPeers) -> None:
        self._node, self._peers = node, peers
        self._files = ByteCache(_CACHE_BYTES)
        self._known: dict[JobId, Playback] = {}
        self._retry_at: dict[JobId, float] = {}

    async def of(self, job: JobId, manifest: Manifest) -> Playback:
        """Return the engine's answer, or the defaults if this node lacks the engine."""

        def ask_engine() -> Playback:
            with suppress(MeshError):
                renderer = engine(manifest.engine)
                options = unpack(renderer.options, manifest.options, renderer.name)
                return renderer.playback(options, lambda name: trio.from_thread.run(self.file, job, name))
            return Playback()

        if job not in self._known or self._retry_at.get(job, float("inf")) <= trio.current_time():
            self.forget(job)
            self._known[job] = await trio.to_thread.run_sync(ask_engine)
        return self._known[job]

    def forget(self, job: JobId) -> None:
        self._known.pop(job, None)
        self._retry_at.pop(job, None)

    async def file(self, job: JobId, name: str) -> bytes | None:
        """Return a small file of the job's scene, or None if there is none or it cannot be fetched."""
        try:
            return await self._files.get((job, name), partial(self._find, job, name)) or None
        except MeshError:
            self._retry_at[job] = trio.current_time() + _RETRY_SECONDS
            return None

    async def serve(self, request: PlaybackFileRequest) -> bytes:
        """Other files are refused, because a job's scene may be restricted to one site. Raises MeshError."""
        if request.name not in PLAYBACK_FILES:
            raise PreviewFailed(reason="that is not a playback file")
        return await self._read(request.job, request.name)

    async def _find(self, job: JobId, name: str) -> bytes:
        with suppress(MeshError):
            return await self._read(job, name)
        view, me = self._node.core.scheduler.views.job(job), self._node.me
        holders = () if view is None else dict.fromkeys((view.submitter, *view.durable_on))
        for node in [one for one in holders if one != me and self._peers.answers(one)][:_MAX_ASKED]:
            with suppress(MeshError):
                return await self._peers.ask(node, PlaybackFileRequest(0, job, name), _ASK_SECONDS)
        raise PreviewFailed(reason="no node has the scene")

    async def _read(self, job: JobId, name: str) -> bytes:
        manifest, disk = self._node.core.scheduler.views.manifest(job), self._node.disk
        if manifest is None:
            raise PreviewFailed(reason="the job is unknown")
        entry = next((one for one in await disk.tree(manifest.scene_root) if one.path == name), None)
        return b"" if entry is None else await at_most(MAX_ANSWER, disk.read_blob(entry.root))
