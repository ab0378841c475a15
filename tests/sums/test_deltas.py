"""The deltas of a live view are bounded data, and keep the order of their last change."""

import pytest

from mesh.model.live_view import DeltaKind, SceneDelta, current_frame, deltas_since, with_deltas
from mesh.wire.codec import Unencodable, encode_record

DIM, BRIGHT = (SceneDelta(DeltaKind.LIGHTS, "Lamp", "energy", (watts,)) for watts in (1.0, 9.0))
RED = SceneDelta(DeltaKind.LIGHTS, "Lamp", "color", (1.0, 0.0, 0.0))
FRAME = SceneDelta(DeltaKind.SCENE, "", "frame", (12.0,))


@pytest.mark.parametrize("later", [(), (BRIGHT,), (DIM,), (RED, BRIGHT)])
def test_a_session_applies_only_what_was_set_since_its_last_request(later):
    applied = (DIM, FRAME, RED)
    wanted = with_deltas(applied, later)
    assert len(wanted) == 3
    assert with_deltas(applied, deltas_since(applied, wanted)) == wanted
    assert deltas_since(applied, wanted) == later[-1:]


def test_the_frame_is_the_default_until_a_delta_sets_it():
    assert (current_frame((DIM,), 3), current_frame((FRAME, DIM), 3)) == (3, 12)


@pytest.mark.parametrize(
    ("field", "value"),
    [("__class__", (1.0,)), ("data.energy", (1.0,)), ("energy", (float("nan"),)), ("energy", (0.0,) * 17)],
)
def test_attribute_paths_and_unbounded_values_cannot_travel(field, value):
    with pytest.raises(Unencodable):
        encode_record(SceneDelta(DeltaKind.LIGHTS, "Lamp", field, value))
