"""What a viewer may ask of a worker."""

from dataclasses import replace

import pytest

from mesh.model.ids import NodeId
from mesh.model.live_view import MAX_VIEW_SIDE, LiveView
from mesh.wire.codec import Unencodable, encode_record
from mesh.wire.live import LiveId, LiveTarget, LiveTask


def test_a_coarse_picture_is_no_larger_than_a_view_that_a_renderer_accepts():
    view = LiveView(8, 8, (0.0,) * 12, 1.0, 1.0)
    task = LiveTask(LiveId(NodeId(bytes(32)), 1), 1, 1, LiveTarget(1, view, 4, False), ())
    assert encode_record(replace(task, coarse=(MAX_VIEW_SIDE, 1)))
    with pytest.raises(Unencodable):
        encode_record(replace(task, coarse=(MAX_VIEW_SIDE + 1, 1)))
