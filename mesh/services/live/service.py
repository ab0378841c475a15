"""`LiveControl` for a real node: checks requests, passes them to the live machine, and waits for its pictures."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

import trio

from mesh.api.bodies.core import SubmitRequest
from mesh.api.bodies.live import LiveChange, LiveEpoch, LiveHeader, LivePictureInfo, LivePixels
from mesh.api.errors import BadRequest
from mesh.api.live_errors import NotLive, TooManyDeltas, TooManySessions, UnknownSession
from mesh.engines.registry import engine
from mesh.identity.roles import Right
from mesh.live import events as ev
from mesh.live.events import CLIENT_SECONDS
from mesh.model.ids import Digest
from mesh.model.live_status import (
    MAX_DELTA_BYTES,
    MAX_SESSIONS,
    MAX_VIEW_PIXELS,
    LiveState,
    LiveStatus,
    session_text,
)
from mesh.model.live_view import with_deltas
from mesh.model.manifest import Manifest
from mesh.node.errors import MayNotSubmit
from mesh.node.live.service import LiveService
from mesh.node.loading import load_module
from mesh.node.previews.decoder import FrameDecoder
from mesh.node.runtime import Node
from mesh.services.jobs.opening import JobOpener
from mesh.services.jobs.terms import BadTerms
from mesh.services.live.camera import CameraOwnership
from mesh.wire.codec import Unencodable, encode_record
from mesh.wire.live import PictureRole

if TYPE_CHECKING:
    from mesh.live.viewer.session import ViewerSession
    from mesh.node.live.display import SceneColors


class NodeLive:
    def __init__(self, node: Node, opener: JobOpener, decoder: FrameDecoder) -> None:
        self._node, self._opener, self._decoder = node, opener, decoder
        self._service = LiveService(node)
        self._colors: dict[Manifest, SceneColors] = {}
        self._held: set[Digest] = set()
        self._finding_colors = trio.Lock()
        self._cameras: WeakKeyDictionary[ViewerSession, CameraOwnership] = WeakKeyDictionary()

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled, and keep the sessions' scenes in the cache for machines that join late."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self._service.run)
            task_status.started()
            while True:
                changed = self._service.changed
                manifests = [one.scene.manifest for one in self._sessions.values()]
                roots = {one.scene_root for one in manifests}
                if roots != self._held:
                    self._colors = {one: colors for one, colors in self._colors.items() if one in manifests}
                    await trio.to_thread.run_sync(self._node.disk.store.hold, self, roots)
                    self._held = roots
                await changed.wait()

    @property
    def _sessions(self) -> Mapping[int, ViewerSession]:
        return self._service.sessions

    def _find(self, text: str) -> ViewerSession:
        for number, session in self._sessions.items():
            if session_text(number) == text:
                return session
        raise UnknownSession(text=text)

    def _camera(self, session: ViewerSession) -> CameraOwnership:
        return self._cameras.setdefault(session, CameraOwnership())

    # --- status ---------------------------------------------------------------------------------------

    def sessions(self) -> tuple[LiveStatus, ...]:
        return *(one.status(self._node.config.name) for one in self._sessions.values()), *self._elsewhere()

    def _elsewhere(self) -> Iterator[LiveStatus]:
        """Yield what gossip knows about the sessions of other nodes."""
        members = self._node.members.in_live_sessions()
        for member in members:
            for notice in member.meta.live if member.node != self._node.me else ():
                machines = tuple(sorted(one.name for one in members if notice.number in one.meta.lent_to))
                state = LiveState.RENDERING if machines else LiveState.WAITING
                if not machines and notice.at_rest:
                    state = LiveState.RESTING
                yield LiveStatus(
                    session_text(notice.number), notice.name, member.name, False, state, machines
                )

    def status(self, session: str) -> LiveStatus:
        return self._find(session).status(self._node.config.name)

    # --- changes --------------------------------------------------------------------------------------

    async def open(self, request: SubmitRequest) -> LiveStatus:
        scene = await self._scene(secrets.randbits(48), request)
        await self._service.load()
        await load_module("mesh.node.live.display")
        self._service.tasks.check()
        if len(self._sessions) >= MAX_SESSIONS:
            raise TooManySessions(count=MAX_SESSIONS)
        self._service.feed(scene)
        return self.status(session_text(scene.number))

    async def replace_scene(self, session: str, request: SubmitRequest) -> LiveStatus:
        scene = await self._scene(self._find(session).id.number, request)
        before = self._find(session).scene.manifest.submitted_ms
        # A renderer moves on only to a later version of its scene.
        manifest = replace(scene.manifest, submitted_ms=max(scene.manifest.submitted_ms, before + 1))
        self._service.feed(replace(scene, manifest=manifest))
        return self.status(session)

    async def _scene(self, number: int, request: SubmitRequest) -> ev.SetScene:
        if not self._node.identity.may(Right.SUBMIT):
            raise MayNotSubmit()
        if not engine(request.engine).renders_live or request.inputs is not None:
            raise NotLive(engine=request.engine)
        if not request.frames:
            raise BadRequest(reason="body.frames must have the frame to show")
        request = replace(request, terms=replace(request.terms, mix_builds=False))  # all share one frame
        policy = self._opener.check(request)
        manifest, _ = await self._opener.manifest_of(request, policy, time.time_ns() // 1_000_000)
        try:
            encode_record(manifest)
        except Unencodable as error:
            raise BadTerms(reason=str(error)) from None
        return ev.SetScene(number, manifest, policy)

    def change(self, session: str, change: LiveChange, login: str = "") -> LiveEpoch:
        found, view = self._find(session), change.view
        try:
            encode_record(change)
        except Unencodable as error:
            raise BadRequest(reason=str(error)) from None
        if view is not None and view.width * view.height > MAX_VIEW_PIXELS:
            raise BadRequest(
                reason=f"a view of {view.width}x{view.height} has more than {MAX_VIEW_PIXELS:,} pixels"
            )
        if change.deltas and not _fits(LiveChange(deltas=with_deltas(found.deltas, change.deltas))):
            raise TooManyDeltas(session=session)
        if view is not None:
            self._camera(found).claim(login, trio.current_time())
        self._camera(found).keep(login, trio.current_time())
        self._service.feed(
            ev.ChangeView(found.id.number, view, change.deltas, change.samples, change.denoise)
        )
        return LiveEpoch(found.epoch)

    def close(self, session: str) -> LiveEpoch:
        found = self._find(session)
        self._service.feed(ev.CloseSession(found.id.number))
        return LiveEpoch(found.epoch)

    # --- pictures -------------------------------------------------------------------------------------

    async def picture(
        self, session: str, after: int, seconds: float, pixels: LivePixels, max_side: int, login: str = ""
    ) -> tuple[LiveHeader, bytes]:
        found = await self._wait(session, after, seconds, login)
        colors = await self._colors_of(found.scene.manifest) if pixels is LivePixels.DISPLAY else None
        status, picture, serial = self.status(session), found.picture, found.serial
        header = LiveHeader(status, None, self._camera(found).owner(login, trio.current_time()))
        if picture is None or serial <= after:
            return header, b""

        def convert() -> tuple[LiveHeader, bytes]:
            from mesh.node.live.display import display_bytes, linear_bytes, reduced

            mean, is_denoised = reduced(picture.sums, max_side), picture.role is PictureRole.DENOISED
            info = LivePictureInfo(
                serial, picture.epoch, mean.shape[1], len(mean), picture.sums.count, is_denoised
            )
            metered = status.start.exposure if status.start else None
            data = display_bytes(mean, colors, metered) if colors else linear_bytes(mean)
            return replace(header, picture=info), data

        return await trio.to_thread.run_sync(convert)

    async def _wait(self, session: str, after: int, seconds: float, login: str) -> ViewerSession:
        found, deadline = self._find(session), trio.current_time() + seconds
        revision = found.revision
        while True:
            self._service.feed(ev.ClientPolled(found.id.number))
            self._camera(self._find(session)).keep(login, trio.current_time())
            if found.serial > after or found.revision != revision or trio.current_time() >= deadline:
                return found
            with trio.move_on_at(min(deadline, trio.current_time() + CLIENT_SECONDS / 3)):
                await self._service.changed.wait()

    async def _colors_of(self, manifest: Manifest) -> SceneColors:
        from mesh.node.live.display import scene_colors

        async with self._finding_colors:
            if manifest not in self._colors:
                colors = await scene_colors(manifest, self._node.disk, self._decoder)
                self._colors[manifest] = colors
            return self._colors[manifest]


def _fits(everything: LiveChange) -> bool:
    try:
        return len(encode_record(everything)) <= MAX_DELTA_BYTES
    except Unencodable:
        return False
