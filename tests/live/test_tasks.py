"""What a viewer asks of a worker, and when."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from mesh.live.context import HEARTBEAT_SECONDS
from mesh.live.events import ChangeView, ClientPolled, Lender, LenderSupply, SetScene
from mesh.live.machine import Live
from mesh.model.ids import NodeId
from mesh.model.live_view import MAX_VIEW_SIDE, LiveView
from mesh.model.policy import JobPolicy
from mesh.wire.codec import Unencodable, encode_record
from mesh.wire.effects import MessageReceived, Send
from mesh.wire.live import LiveId, LiveOffer, LiveTarget, LiveTask, LoanReport, LoanStage
from tools.sim.farm import manifest

VIEWER, WORKER = NodeId(b"v" * 32), NodeId(b"w" * 32)
VIEW = LiveView(8, 8, (0.0,) * 12, 1.0, 1.0)


def test_a_coarse_picture_is_no_larger_than_a_view_that_a_renderer_accepts():
    task = LiveTask(LiveId(VIEWER, 1), 1, 1, LiveTarget(1, VIEW, 4, False), ())
    assert encode_record(replace(task, coarse=(MAX_VIEW_SIDE, 1)))
    with pytest.raises(Unencodable):
        encode_record(replace(task, coarse=(MAX_VIEW_SIDE + 1, 1)))


def test_a_machine_that_keeps_failing_is_asked_again_soon_after_the_view_changes():
    supply = LenderSupply((Lender(WORKER, "ada", "", 1, 0.0, 0, ()),), 1, 1)
    live = Live(VIEWER, SimpleNamespace(supply=lambda *_: supply, is_near=lambda _node: True))
    events, offered = {0: SetScene(1, manifest(frames=1), JobPolicy()), 36: ChangeView(1, VIEW)}, []
    for now in range(50):
        for effect in live.handle(events.get(now, ClientPolled(1)), now):
            if isinstance(effect, Send) and isinstance(offer := effect.message, LiveOffer):
                offered.append(now)
                failure = LoanReport(offer.session, offer.loan, LoanStage.FAILED, "the camera is panoramic")
                live.handle(MessageReceived(WORKER, failure), now)
    assert offered == [0, 2, 6, 14, 30, 36 + HEARTBEAT_SECONDS]
