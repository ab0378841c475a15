"""One session's renderer on a worker: fetches and opens the scene, and passes requests to a sandboxed process.

The process is started exactly as for a job, by an engine host. The session has a host of its own, so that it never waits
behind a frame that this machine is still finishing.
"""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import trio

from mesh.engines.hosting.events import EngineDone, EngineEvent, EngineFailed, EngineWarned
from mesh.engines.sampling import GUIDES, NOT_APPLIED
from mesh.engines.work import DenoiseView, DescribeScene, SampleView, SampleWork
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.live import events as ev
from mesh.live.pictures import MAX_VALUE, live_sums
from mesh.model.live_view import SceneOutline, current_frame
from mesh.model.manifest import Manifest
from mesh.model.samples import MAX_HEADER, SampleSet, sums_memory
from mesh.model.units import Unit
from mesh.node.runtime import Node
from mesh.sums.codec import decode_sums, encode_sums
from mesh.sums.sums import RGBA, BadSums, Sums
from mesh.system import files
from mesh.wire.codec import BadMessage, decode_record
from mesh.wire.effects import Attempt
from mesh.wire.live import LiveId

_REQUEST_SECONDS = 4.0
"""A range that takes longer than planned ends early after this long."""
_STOP_SECONDS = 120.0
"""How long an outdated request may keep the renderer, before it is killed and the scene has to be opened again."""
_CARD_POLL_SECONDS = 0.25
_WAITS_FOR_FRAME = (
    "a graphics card has no room for this view beside a job's frame, so its machine finishes that frame first"
)
_OTHER_VIEWS = "other live views are open on that machine, and may be using its graphics card"

_Request = ev.OpenLiveScene | ev.RenderLive | ev.DenoiseLive


class SceneNotOpened(MeshError):
    """{reason}"""

    kind = "SceneNotOpened"


@dataclass(frozen=True, slots=True)
class _Scene:
    manifest: Manifest
    folder: Path


class SessionRenderer:
    def __init__(
        self, node: Node, session: LiveId, spool: Path, answer: Callable[[ev.RendererEvent], None]
    ) -> None:
        self._node, self._session, self._spool, self._answer = node, session, spool, answer
        self.host = node.rendering.new_host(spool, tell=self._hear)
        config = node.core.orders.local.config
        self.host.limit(config.render_threads, config.machine.memory)
        self._scene: _Scene
        self._requests: dict[Attempt, _Request] = {}
        self._has_shared_card = False
        """Whether a job has been on the graphics card since that was last full."""
        self._waits_for_card = False
        self._scope = trio.CancelScope()
        self._start, self._started = trio.open_memory_channel[tuple[_Request, Callable[[], Awaitable[None]]]](
            math.inf
        )

    @property
    def folders(self) -> set[Path]:
        return {self._scene.folder, *self.host.folders}

    async def run(self) -> None:
        """Serve until `close`. The renderer's process ends with it."""
        with self._scope, self._node.survived(self):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self.host.run)
                async for request, step in self._started:
                    nursery.start_soon(self._guarded, request, step)
        await trio.to_thread.run_sync(files.remove_tree, self._spool)

    def close(self) -> None:
        self._requests.clear()
        self._scope.cancel()

    def open(self, request: ev.OpenLiveScene) -> None:
        for attempt in list(self._requests):
            self.stop(attempt)
        folder = self._node.rendering.folder_of(request.manifest, self._session.viewer)
        self._scene = _Scene(self._node.rendering.with_card(request.manifest), folder)
        self._requests[request.attempt] = request
        self._start.send_nowait((request, partial(self._open, request, self._scene)))

    def render(self, request: ev.RenderLive | ev.DenoiseLive) -> None:
        self._requests[request.attempt] = request
        if self._waits_for_card:
            self._start.send_nowait((request, partial(self._render_after_frames, request)))
        elif isinstance(request, ev.DenoiseLive):
            self._start.send_nowait((request, partial(self._denoise, request)))
        else:
            target = request.target
            work = SampleView(target.view, request.deltas, target.total, _REQUEST_SECONDS, target.denoise)
            self._ask(request, work, request.start, request.stop)

    def stop(self, attempt: Attempt) -> None:
        self._requests.pop(attempt, None)
        self.host.stop(attempt, _STOP_SECONDS)

    def _ask(
        self, request: _Request, work: SampleWork, start: int = 0, stop: int = 1, pieces: Sequence[Path] = ()
    ) -> None:
        manifest, folder = self._scene.manifest, self._scene.folder
        unit = Unit(manifest.frames[0], start, stop)
        self._has_shared_card |= self._node.rendering.give_cards_to(manifest)
        self.host.render(request.attempt, manifest, unit, folder, pieces, self._session.viewer, work)

    def _on_card_full(self, request: ev.RenderLive | ev.DenoiseLive, reason: str) -> None:
        """A failure would end the loan. The machine would then start another frame, and the view would never get the card."""
        rendering = self._node.rendering
        if rendering.give_cards_to(self._scene.manifest) or self._has_shared_card:
            self._waits_for_card, self._has_shared_card = True, False
            self.render(request)
            if rendering.host.renders_on_card:
                self._answer(ev.LiveWarned(self._session, _WAITS_FOR_FRAME, about_delta=False))
            return
        if len(rendering.live_hosts()) > 1:
            reason = f"{_OTHER_VIEWS}. {reason}"
        self._finish(ev.LiveFailed(self._session, request.attempt, reason))

    async def _render_after_frames(self, request: ev.RenderLive | ev.DenoiseLive) -> None:
        jobs = self._node.rendering.host
        while request.attempt in self._requests and jobs.renders_on_card:  # noqa: ASYNC110 - it has no event for that
            await trio.sleep(_CARD_POLL_SECONDS)
        if request.attempt in self._requests:
            self._waits_for_card = False
            self.render(request)

    async def _guarded(self, request: _Request, step: Callable[[], Awaitable[None]]) -> None:
        reason = "the node had an internal error"
        with self._node.survived(request):
            try:
                await step()
                return
            except (MeshError, BadMessage, OSError) as error:
                reason = str(error)
        self._finish(ev.LiveFailed(self._session, request.attempt, reason))

    def _finish(self, answer: ev.LiveSceneOpened | ev.LiveRendered | ev.LiveFailed) -> None:
        if self._requests.pop(answer.attempt, None) is not None:
            self._answer(answer)

    async def _open(self, request: ev.OpenLiveScene, scene: _Scene) -> None:
        node, root = self._node, scene.manifest.scene_root
        if not scene.manifest.frames:
            raise SceneNotOpened(reason="its scene has no frame")
        holders = [one for one in (self._session.viewer,) if one != node.me]
        co_fetchers = [one for one in request.workers if one != node.me]
        if reason := await node.blob_waiters.fetch(root, holders, co_fetchers):
            raise SceneNotOpened(reason=f"the scene could not be fetched: {reason}")
        if request.attempt in self._requests:
            self._answer(ev.LiveSceneFetched(self._session, request.attempt))
            await node.rendering.unpack(root, scene.folder)
        if request.attempt in self._requests:
            self._ask(request, DescribeScene())

    async def _denoise(self, request: ev.DenoiseLive) -> None:
        piece, target = self._spool / f"{request.attempt}.sums", request.target
        frame = current_frame(request.deltas, self._scene.manifest.frames[0])
        planes = (*RGBA, *GUIDES)[: len(request.sums.planes)]
        sums = replace(request.sums, frame=frame, total=target.total, planes=planes)
        await trio.to_thread.run_sync(lambda: piece.write_bytes(encode_sums(sums)))
        if request.attempt in self._requests:
            self._ask(request, DenoiseView(target.view, request.deltas), pieces=(piece,))
        else:
            files.remove(piece)

    def _hear(self, news: Sequence[EngineEvent]) -> None:
        for one in news:
            request = self._requests.get(one.attempt)
            match one:
                case EngineWarned():
                    self._answer(
                        ev.LiveWarned(self._session, one.sentence, one.sentence.startswith(NOT_APPLIED))
                    )
                case EngineFailed(card_full=True) if isinstance(request, ev.RenderLive | ev.DenoiseLive):
                    self._on_card_full(request, one.reason)
                case EngineFailed():
                    if one.missing and isinstance(request, ev.RenderLive) and request.deltas:
                        # Another frame needs other files, which only a new copy of the scene brings.
                        self._answer(
                            ev.LiveWarned(self._session, f"{NOT_APPLIED}: {one.reason}", about_delta=True)
                        )
                    self._finish(ev.LiveFailed(self._session, one.attempt, one.reason))
                case EngineDone() if request is not None:
                    self._start.send_nowait((request, partial(self._read, request, one)))

    async def _read(self, request: _Request, done: EngineDone) -> None:
        if isinstance(request, ev.OpenLiveScene):
            outline = decode_record(SceneOutline, _take(done.payload, MAX_HEADER))
            self._finish(ev.LiveSceneOpened(self._session, request.attempt, outline))
        else:
            sums = await trio.to_thread.run_sync(_checked_sums, request, done)
            self._finish(ev.LiveRendered(self._session, request.attempt, sums, done.seconds))


def _take(payload: Path | bytes, limit: int) -> bytes:
    if isinstance(payload, bytes):
        return payload
    try:
        with payload.open("rb") as file:
            return file.read(min(limit, payload.stat().st_size))
    finally:
        files.remove(payload)


def _checked_sums(request: ev.RenderLive | ev.DenoiseLive, done: EngineDone) -> Sums:
    """The scene may have taken over the renderer, so its answer is checked against the request. Raises BadSums."""
    view, most = request.target.view, len(RGBA) + len(GUIDES)
    data = _take(done.payload, 2 * sums_memory(view.width, view.height, most) + MAX_HEADER)
    sums = decode_sums(data, (view.width, view.height), most)
    planes: tuple[str, ...] = RGBA
    if isinstance(request, ev.DenoiseLive):
        samples = request.sums.samples
    else:
        samples = SampleSet.of(done.unit.start, done.unit.stop)
        planes += GUIDES * request.target.denoise
    if sums.samples != samples or not set(planes) <= set(sums.planes):
        raise BadSums(reason="they are not those that the renderer was asked for")
    values = np.empty((len(planes), view.height, view.width), np.float32)
    for plane, name in zip(values, planes, strict=True):
        np.clip(sums.values[sums.planes.index(name)] / sums.one, -MAX_VALUE, MAX_VALUE, out=plane)
    return live_sums(samples, values)
