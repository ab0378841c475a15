"""Routes each effect of the state machines to the component that performs it."""

from __future__ import annotations

from collections.abc import Callable

from mesh.blocks import events as blocks
from mesh.node.disk import NodeDisk
from mesh.node.outlook import Outlook
from mesh.node.rendering import Rendering
from mesh.node.timers import Timers
from mesh.node.traffic import Traffic
from mesh.sites import events as sites
from mesh.wire.effects import (
    Compare,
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


class Hands:
    def __init__(
        self,
        traffic: Traffic,
        timers: Timers,
        disk: NodeDisk,
        rendering: Rendering,
        outlook: Outlook,
        notice: Callable[[object], None],
    ) -> None:
        """`notice` receives the notifications that are addressed to the node itself."""
        self._traffic = traffic
        self._timers = timers
        self._disk = disk
        self._rendering = rendering
        self._outlook = outlook
        self._notice = notice

    def carry_out(self, effect: object) -> None:
        """Start the effect without waiting for it."""
        match effect:
            case Send(to=to, message=message):
                self._traffic.send(to, message)
            case SendDatagram():
                self._traffic.send_datagram(effect)
            case SetTimer(token=token, at=at):
                self._timers.set(token, at)
            case Notify(event=news):
                self._notice(news)
            case Render():
                self._rendering.render(effect)
            case StopRender():
                self._rendering.stop(effect)
            case Shorten():
                self._rendering.shorten(effect)
            case Persist():
                self._disk.persist(effect)
            case Compare():
                self._disk.compare(effect)
            case StoreBlob():
                self._disk.store_blob(effect)
            case Pin(job=job, root=root):
                self._disk.gathering.pin(job, root)
            case Unpin(job=job):
                self._disk.gathering.unpin(job)
            case blocks.AskLocal():
                self._disk.ask_local(effect)
            case blocks.SaveBlock():
                self._disk.exchange.save(effect)
            case blocks.Serve():
                self._traffic.serve(effect)
            case sites.AskToDial():
                self._outlook.ask(effect)
            case _:
                raise AssertionError(f"no handler for {effect}")
