"""The `mesh` command with a node that records its steps for the latest job (`python -m tools.harness.witness ...`).

Each step is a line of `steps.jsonl` in its data folder. It is written at once, so the last steps of a killed node are
known. It has the wall-clock time, so the steps of several nodes on one computer can be ordered. `read` parses the
lines.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Any

from mesh.gossip.events import MemberDown
from mesh.model.ids import Digest, NodeId
from mesh.model.policy import FrameOrder
from mesh.node.machines.core import NodeCore
from mesh.sched import notifications as sched
from mesh.sched.ledger.intervals import Interval, IntervalSet, from_numbers
from mesh.sched.ledger.layout import Layout
from mesh.wire.blocks import BlockData
from mesh.wire.copies import CopyPixels, PixelsCopied
from mesh.wire.effects import BlobReady, EventBatch, MessageReceived, Notify, RenderDone, Send
from mesh.wire.ledger import LedgerDelta
from mesh.wire.stealing import StealGrant
from tools.harness.own_core import run_with

FILE = "steps.jsonl"


class What(StrEnum):
    """The kinds of step. `other` means `Step.other`, which is a node's id in hex."""

    HOLDS = "holds"
    """The node announced a claim on exactly these positions."""
    STARTED = "started"
    RENDERED = "rendered"
    PUBLISHED = "published"
    """The node learned of a valid result that `other` rendered."""
    STOLE = "stole"
    """The node got these positions from `other`."""
    GRANTED = "granted"
    """The node gave these positions to `other`."""
    ASKED_TO_COPY = "asked to copy"
    """`other` asked the node to keep a copy of a result."""
    HAS_COPY = "has copy"
    """The node confirmed to `other` that it has the copy."""
    HEARD = "heard"
    """The node learned of the job."""
    GOT_BLOCK = "got block"
    """The node received a block from `other`, whether or not it needed it."""
    HAS_SCENE = "has scene"
    DOWN = "down"
    """The node was notified that `other` is down."""


@dataclass(frozen=True, slots=True)
class Step:
    at: float
    """The Unix time in seconds."""
    node: str
    """The name of the node that recorded the step."""
    what: What
    spans: tuple[Interval, ...] = ()
    other: str = ""
    size: int = 0
    """The size of a block in bytes, as it was transferred."""

    def positions(self) -> IntervalSet:
        return IntervalSet(self.spans)


def read(node: str, lines: Iterable[bytes]) -> Iterator[Step]:
    """Parse complete lines of a node's file."""
    for line in lines:
        at, what, spans, other, size = json.loads(line)
        yield Step(at, node, What(what), tuple((start, stop) for start, stop in spans), other, size)


class Witness(NodeCore):
    def __init__(self, *machines: Any) -> None:
        super().__init__(*machines)
        self._file = Path(os.environ["MESH_HOME"], FILE).open("ab", buffering=0)  # noqa: SIM115  # open until exit
        self._layout: Layout | None = None
        self._scene: Digest | None = None
        self._stamp = 0
        """The stamp of the last claim that was recorded."""

    def handle(self, event: object, now: float) -> list[Any]:
        for single in event.events if isinstance(event, EventBatch) else (event,):
            self._on_event(single)
        effects = super().handle(event, now)
        for effect in effects:
            if isinstance(effect, Notify):
                self._on_notify(effect.event)
            elif isinstance(effect, Send):
                self._on_send(effect)
        return effects

    def _on_event(self, event: object) -> None:
        match event:
            case RenderDone(unit=unit) if self._layout is not None:
                self._note(What.RENDERED, [self._layout.span(unit)])
            case MessageReceived(sender, StealGrant(spans=spans)) if self._layout is not None:
                self._note(What.STOLE, from_numbers(spans, self._layout.total), sender)
            case MessageReceived(sender, CopyPixels()):
                self._note(What.ASKED_TO_COPY, (), sender)
            case MessageReceived(sender, BlockData(data=data)):
                self._note(What.GOT_BLOCK, (), sender, len(data))

    def _on_notify(self, news: object) -> None:
        match news:
            case sched.JobKnown(manifest=manifest):
                self._layout = Layout(manifest, FrameOrder.FORWARD)
                self._scene = manifest.scene_root
                self._note(What.HEARD, ())
            case BlobReady(root=root) if root == self._scene:
                self._note(What.HAS_SCENE, ())
            case sched.UnitStarted(unit=unit) if self._layout is not None:
                self._note(What.STARTED, [self._layout.span(unit)])
            case sched.ResultKnown(result=result) if self._layout is not None:
                self._note(What.PUBLISHED, [self._layout.span(result.unit)], result.renderer)
            case MemberDown(node=node):
                self._note(What.DOWN, (), node)

    def _on_send(self, effect: Send) -> None:
        me = self.membership.me
        match effect.message:
            case LedgerDelta(claims=claims) if self._layout is not None:
                for claim in claims:
                    if claim.node == me and claim.stamp != self._stamp:
                        self._stamp = claim.stamp  # the same claim is sent to several nodes
                        self._note(What.HOLDS, from_numbers(claim.spans, self._layout.total))
            case StealGrant(spans=spans) if self._layout is not None:
                self._note(What.GRANTED, from_numbers(spans, self._layout.total), effect.to)
            case PixelsCopied(copied=True):
                self._note(What.HAS_COPY, (), effect.to)

    def _note(
        self, what: What, spans: Iterable[Interval], other: NodeId | None = None, size: int = 0
    ) -> None:
        line = json.dumps([time.time(), what, list(spans), "" if other is None else other.hex(), size])
        self._file.write(line.encode() + b"\n")


if __name__ == "__main__":
    run_with(Witness)
