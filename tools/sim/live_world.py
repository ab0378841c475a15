"""Whole simulated nodes that also run the live machine, with a renderer whose pixels show what went into them.

R is the camera's x and G the sum of all deltas. B is 1 in the pixel whose index is the sample's number, so merged sums show how
often each sample counts. A is noise, which keeps the pictures from compressing to nothing. Denoising negates B.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np

from mesh.gossip.events import MemberDown, MemberUp, UpdateMeta
from mesh.live import events as ev
from mesh.live.machine import Live
from mesh.live.pictures import LivePicture, live_sums
from mesh.model.features import SUPPORTED
from mesh.model.ids import NodeId
from mesh.model.live_view import LiveView, SceneOutline
from mesh.model.machines import Hold
from mesh.model.samples import SampleSet
from mesh.node.machines.core import NodeCore
from mesh.node.machines.live_farm import CoreLiveFarm
from mesh.orders.events import HoldChanged
from mesh.sched.events import SetCapacity
from mesh.sched.notifications import UnitStarted
from mesh.sums.sums import Sums
from mesh.wire.effects import (
    BlobReady,
    Effect,
    Fetch,
    MessageReceived,
    Notify,
    SendFailed,
    SetTimer,
    TimerFired,
)
from mesh.wire.gossip import Meta
from mesh.wire.live import LIVE_MESSAGES, LiveId, PictureRole
from tools.sim.disks import Disk
from tools.sim.farm import ENGINE
from tools.sim.host import Place
from tools.sim.whole import WholeNode

SAMPLES = 64
_MESSAGES = tuple(LIVE_MESSAGES.values())
_FROM_CLIENT = (ev.SetScene, ev.ChangeView, ev.ClientPolled, ev.CloseSession)
_Request = ev.OpenLiveScene | ev.RenderLive | ev.DenoiseLive


def view_at(x: float, size: tuple[int, int] = (32, 16)) -> LiveView:
    return LiveView(*size, (1.0, 0.0, 0.0, x, 0.0, 1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 5.0), 0.5, 0.25)


@dataclass(frozen=True, slots=True)
class Configure:
    """Changes what a node announces."""

    hold: Hold = Hold.NONE
    features: int = SUPPORTED


@dataclass(frozen=True, slots=True)
class _LiveTimer:
    token: object


@dataclass(frozen=True, slots=True)
class _Finished:
    request: _Request = field(compare=False)


@dataclass(slots=True)
class RendererModel:
    """How the renderer of one machine behaves."""

    sample_seconds: float = 0.1
    """For one sample of 512 pixels."""
    error: str = ""
    denoises: bool = True
    hangs: bool = False


class LiveNode(WholeNode):
    def __init__(
        self, at: Place, core: NodeCore, disk: Disk, model: RendererModel, workers: set[NodeId]
    ) -> None:
        """`workers` are the nodes whose role may not submit."""
        super().__init__(core, disk)
        self.live = Live(at.node, CoreLiveFarm(core, lambda member: member.node not in workers))
        self.model = model
        self.queues: dict[LiveId, deque[_Request]] = {}
        """The requests of each open renderer."""
        self.received: list[MessageReceived] = []
        self._site = at.site
        self._settings = Configure()
        self._fetching: list[ev.OpenLiveScene] = []

    def check(self) -> None:
        self.live.check()

    def handle(self, event: object, now: float) -> list[Effect]:
        match event:
            case MessageReceived(_, message) | SendFailed(_, message) if isinstance(message, _MESSAGES):
                self.received += [event] if isinstance(event, MessageReceived) else []
                return self._feed(event, now)
            case TimerFired(_LiveTimer(token)):
                return self._feed(TimerFired(token), now)
            case TimerFired(_Finished(request)):
                return self._finish(request, now)
            case Configure():
                self._settings, self.core.orders.hold = event, HoldChanged(event.hold)
                return self._announce(now) + self._feed(ev.FarmChanged(), now)
            case _ if isinstance(event, _FROM_CLIENT):
                return self._feed(event, now)
        effects = super().handle(event, now)
        for news in [effect.event for effect in effects if isinstance(effect, Notify)]:
            if isinstance(news, MemberUp | MemberDown):
                effects += self._feed(ev.FarmChanged(), now)
            elif isinstance(news, UnitStarted):
                effects += self._feed(ev.BatchWorkStarted(), now)
            elif isinstance(news, BlobReady):
                effects += self._fetched(news, now)
        return effects

    def _feed(self, event: object, now: float) -> list[Effect]:
        effects: list[Any] = []
        afterwards: list[Effect] = []
        for effect in self.live.handle(event, now):
            match effect:
                case SetTimer(token, at):
                    effects.append(SetTimer(_LiveTimer(token), at))
                case Notify(ev.LivePresence()):
                    afterwards += self._announce(now)
                case ev.OpenLiveScene(session, _, manifest):
                    self.queues[session] = deque()
                    self._fetching.append(effect)
                    effects += super().handle(Fetch(manifest.scene_root, (session.viewer,)), now)
                case ev.RenderLive() | ev.DenoiseLive():
                    effects += self._enqueue(effect, now)
                case ev.StopLive(session, attempt):
                    first = self.queues[session][0]
                    self.queues[session] = deque(
                        request for request in self.queues[session] if request.attempt != attempt
                    )
                    effects += self._start(session, now) if first.attempt == attempt else []
                case ev.CloseLiveScene(session):
                    del self.queues[session]
                case _:
                    effects.append(effect)
        return effects + afterwards

    def _announce(self, now: float) -> list[Effect]:
        presence, settings = self.live.presence, self._settings
        hold = settings.hold or (Hold.LIVE if presence.lent_to else Hold.NONE)
        meta = Meta(
            self._site, engines=(ENGINE,), slots=1, fitness=1, features=settings.features, hold=hold.value
        )
        meta = replace(meta, live=presence.sessions, lent_to=presence.lent_to)
        capacity = SetCapacity(1, (ENGINE,), site=self._site, held=bool(hold))
        return super().handle(UpdateMeta(meta), now) + super().handle(capacity, now)

    # --- the renderer ---------------------------------------------------------------------------------

    def _fetched(self, news: BlobReady, now: float) -> list[Effect]:
        effects = []
        for request in [waiting for waiting in self._fetching if waiting.manifest.scene_root == news.root]:
            self._fetching.remove(request)
            if request.session in self.queues:
                effects += self._enqueue(request, now)
                effects += self._feed(ev.LiveSceneFetched(request.session, request.attempt), now)
        return effects

    def _enqueue(self, request: _Request, now: float) -> list[Effect]:
        self.queues[request.session].append(request)
        return self._start(request.session, now) if len(self.queues[request.session]) == 1 else []

    def _start(self, session: LiveId, now: float) -> list[Effect]:
        queue = self.queues[session]
        if not queue or self.model.hangs:
            return []
        return [SetTimer(_Finished(queue[0]), now + self._seconds(queue[0]))]

    def _seconds(self, request: _Request) -> float:
        if not isinstance(request, ev.RenderLive):
            return 0.5
        pixels = request.target.view.width * request.target.view.height
        return self.model.sample_seconds * pixels / 512 * (request.stop - request.start)

    def _finish(self, request: _Request, now: float) -> list[Effect]:
        session, attempt, queue = request.session, request.attempt, self.queues.get(request.session)
        if not queue or queue[0] is not request:
            return []
        queue.popleft()
        answer: ev.RendererEvent
        if self.model.error or (isinstance(request, ev.DenoiseLive) and not self.model.denoises):
            answer = ev.LiveFailed(session, attempt, self.model.error or "it has no denoiser")
        elif isinstance(request, ev.OpenLiveScene):
            outline = SceneOutline((0.0, 0.0, 0.0), (1.0, 1.0, 1.0), view_at(0.0), samples=SAMPLES)
            answer = ev.LiveSceneOpened(session, attempt, outline)
        else:
            sums = _rendered(request) if isinstance(request, ev.RenderLive) else _denoised(request.sums)
            answer = ev.LiveRendered(session, attempt, sums, self._seconds(request))
        return self._start(session, now) + self._feed(answer, now)


def _rendered(request: ev.RenderLive) -> Sums:
    view, count = request.target.view, request.stop - request.start
    values = np.zeros((10 if request.target.denoise else 4, view.height, view.width), np.float32)
    values[0] = count * view.matrix[3]
    values[1] = count * sum(sum(delta.value) for delta in request.deltas)
    values[2].reshape(-1)[request.start : request.stop] = 1
    values[3] = count * np.random.default_rng(request.start).random(values.shape[1:], np.float32)
    return live_sums(SampleSet.of(request.start, request.stop), values)


def _denoised(sums: Sums) -> Sums:
    values = sums.values[:4].copy()
    values[2] *= -1
    return live_sums(sums.samples, values)


def check_picture(picture: LivePicture, x: float, edited: float) -> None:
    """Assert that a picture shows this view and these deltas, and that each of its samples counts exactly once."""
    sums = picture.sums
    assert np.allclose(sums.mean(("R", "G")), (x, edited), rtol=4e-3), (
        "the picture shows another view or other edits"
    )
    counts = np.zeros(sums.values[2].size)
    for start, stop in sums.samples.runs:
        counts[start:stop] = -1 if picture.role is PictureRole.DENOISED else 1
    assert np.allclose(sums.values[2].reshape(-1), counts, atol=0.01), "a sample is missing or counts twice"
