"""Routes each effect of the state machines to the component that performs it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from mesh.blocks import events as blocks
from mesh.node.machines.timers import TimerQueue
from mesh.node.network.reachability import ReachabilityProber
from mesh.node.network.transport import Transport
from mesh.node.rendering.executor import RenderExecutor
from mesh.node.storage.disk import NodeDisk
from mesh.node.writes import BackgroundWrites
from mesh.sites import events as sites
from mesh.wire.effects import (
    Compare,
    FailRender,
    MergeSums,
    Notify,
    Persist,
    Pin,
    Render,
    Send,
    SendDatagram,
    SetTimer,
    Shorten,
    StopRender,
    StoreBlob,
    Unpin,
)
from mesh.wire.gossip import MeshKeyNews
from mesh.wire.orders import ORDER_MESSAGES
from mesh.wire.roster import ROSTER_MESSAGES

_AFTER_SAVING = frozenset((*ORDER_MESSAGES.values(), *ROSTER_MESSAGES.values(), MeshKeyNews))
"""Messages that pass on or confirm what this node saves in the background. They must not overtake that."""


class EffectDispatcher:
    def __init__(
        self,
        transport: Transport,
        timers: TimerQueue,
        disk: NodeDisk,
        rendering: RenderExecutor,
        prober: ReachabilityProber,
        writes: BackgroundWrites,
        notice: Callable[[object], None],
    ) -> None:
        """`notice` receives the notifications that are addressed to the node itself."""
        self._transport = transport
        self._timers = timers
        self._disk = disk
        self._rendering = rendering
        self._prober = prober
        self._writes = writes
        self._notice = notice

    def carry_out(self, effect: object) -> None:
        """Start the effect without waiting for it."""
        match effect:
            case Send(to=to, message=message) if type(message) in _AFTER_SAVING:
                self._writes.after(partial(self._transport.send, to, message))
            case Send(to=to, message=message):
                self._transport.send(to, message)
            case SendDatagram():
                self._transport.send_datagram(effect)
            case SetTimer(token=token, at=at):
                self._timers.set(token, at)
            case Notify(event=news):
                self._notice(news)
            case Render():
                self._rendering.render(effect)
            case StopRender():
                self._rendering.stop(effect)
            case FailRender():
                self._rendering.fail(effect)
            case Shorten():
                self._rendering.shorten(effect)
            case MergeSums():
                self._rendering.merge(effect)
            case Persist():
                self._disk.persist(effect)
            case Compare():
                self._disk.compare(effect)
            case StoreBlob():
                self._disk.store_blob(effect)
            case Pin(job=job, root=root):
                self._disk.blob_writer.pin(job, root)
            case Unpin():
                self._disk.unpin(effect)
            case blocks.CheckStore():
                self._disk.ask_local(effect)
            case blocks.SaveBlock():
                self._disk.exchange.save(effect)
            case blocks.ServeBlocks():
                self._transport.serve(effect)
            case sites.RunReachabilityCheck():
                self._prober.ask(effect)
            case _:
                raise AssertionError(f"no handler for {effect}")
