"""The built-in renderer's live view shows what a plain render of the edited scene would."""

import sys
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest

from mesh.engines.builtin import geometry
from mesh.engines.builtin.errors import BadView
from mesh.engines.builtin.settings import Options
from mesh.engines.sampling import GUIDES, LiveShot
from mesh.model.live_view import DeltaKind, LiveView, Projection, SceneDelta, SceneOutline
from mesh.model.units import Unit
from mesh.render.output import assemble
from mesh.wire.codec import decode_record, encode_record
from tests.support.builtin_sessions import Recorder, open_session
from tests.support.gltf_builder import little_room, skinned

OPTIONS = Options(samples=16, max_depth=2, environment="white.hdr")
FROM_ABOVE = (1, 0, 0, 0, 0, 0, 1, 10, 0, -1, 0, 0)


def room():
    gltf = little_room()
    lens = gltf.add("cameras", {"type": "perspective", "perspective": {"yfov": 0.9, "znear": 0.1}})
    gltf.node(camera=lens, translation=[0, 1, 7])
    gltf.clip(0, "scale", [0, 1], [[4, 1, 4], [2, 1, 2]])
    return gltf


def moved(name, x, y, z):
    return SceneDelta(
        DeltaKind.OBJECTS, name, "matrix_world", (1, 0, 0, x, 0, 1, 0, y, 0, 0, 1, z, 0, 0, 0, 1)
    )


def live(session, view, deltas=(), frame=1, control=None):
    return session.render_view(LiveShot(frame, view, deltas, 16), 0, 16, control or Recorder()).mean()


def plain(session, frame=1):
    return assemble([session.render(Unit(frame, 0, 6), Recorder())]).pixels[:, :, :4]


def close(one, other):
    """The camera's angle is converted twice, so a rare sample may fall on the other side of an edge."""
    return np.isclose(one, other, rtol=1e-3, atol=1e-4).mean() > 0.99


@pytest.fixture(scope="module")
def session(tmp_path_factory):
    return open_session(room(), tmp_path_factory.mktemp("room"), OPTIONS)


def test_the_outline_has_the_bounds_and_the_camera_of_a_plain_render(session):
    outline = decode_record(SceneOutline, encode_record(session.outline(1)))
    assert (*outline.low, *outline.high) == pytest.approx((-4, 0, -4, 4, 2, 4), abs=1e-4)
    assert outline.samples == 16
    assert close(live(session, outline.view), plain(session))


def test_deltas_give_the_picture_of_the_edited_file(session, tmp_path):
    edited = room()
    edited.json["nodes"][1]["translation"], edited.json["nodes"][2]["translation"] = [1, 1, 0], [0, 3, 1]
    edited.json["extensions"]["KHR_lights_punctual"]["lights"][0] |= {"intensity": 5.0, "color": [1, 0.5, 0]}
    edited.json["materials"][0] |= {"emissiveFactor": [0, 0, 0.25]}
    edited.json["materials"][0]["pbrMetallicRoughness"] |= {
        "baseColorFactor": [1, 0, 1, 1],
        "roughnessFactor": 0.5,
    }
    expected = plain(open_session(edited, tmp_path, replace(OPTIONS, environment_strength=0.5)), frame=13)
    deltas = (
        moved("panel", 1, 1, 0),
        moved("lamp", 0, 3, 1),
        SceneDelta(DeltaKind.LIGHTS, "lamp", "energy", (5.0,)),
        SceneDelta(DeltaKind.LIGHTS, "lamp", "color", (1, 0.5, 0)),
        SceneDelta(DeltaKind.MATERIALS, "grey", "inputs.Base Color", (1, 0, 1, 1)),
        SceneDelta(DeltaKind.MATERIALS, "grey", "inputs.Roughness", (0.5,)),
        SceneDelta(DeltaKind.MATERIALS, "grey", "inputs.Emission Color", (0, 0, 0.25, 1)),
        SceneDelta(DeltaKind.WORLDS, "", "inputs.Strength", (0.5,)),
    )
    view, control = session.outline(1).view, Recorder()
    assert not close(live(session, view, frame=13), expected)
    assert close(live(session, view, deltas, 13, control), expected)
    assert control.warnings == []


@pytest.mark.parametrize(
    ("delta", "reason"),
    [
        (moved("sofa", 0, 0, 0), "nothing with this name"),
        (SceneDelta(DeltaKind.OBJECTS, "panel", "matrix_world", (0,) * 15 + (1,)), "scale of 0"),
        (SceneDelta(DeltaKind.OBJECTS, "panel", "matrix_world", (1,)), "expected 16 numbers"),
        (SceneDelta(DeltaKind.MATERIALS, "grey", "inputs.Metallic", (2.0,)), "from 0 to 1"),
        (SceneDelta(DeltaKind.MATERIALS, "grey", "name", (2.0,)), "cannot change this value"),
    ],
)
def test_a_delta_that_cannot_be_applied_is_reported_and_changes_nothing(session, delta, reason):
    view, control = session.outline(1).view, Recorder()
    assert np.array_equal(live(session, view, (delta,), control=control), live(session, view))
    (warning,) = control.warnings
    assert reason in warning


@pytest.mark.parametrize(
    ("projection", "unit"), [(Projection.ORTHOGRAPHIC, 1.0), (Projection.PERSPECTIVE, 0.1)]
)
def test_a_shifted_window_of_any_shape_shows_the_floor_where_it_is(session, projection, unit):
    # The window covers x from -2 to 14 and z from -6 to 2. The floor ends at x = 4 and z = -4.
    view = LiveView(16, 16, FROM_ABOVE, 8 * unit, 4 * unit, projection, shift_x=6 * unit, shift_y=2 * unit)
    expected = np.zeros((16, 16), bool)
    expected[4:, :6] = True
    assert np.array_equal(live(session, view)[:, :, 3] > 0.5, expected)


def test_a_view_without_axes_is_refused(session):
    with pytest.raises(BadView):
        live(session, LiveView(4, 4, (0,) * 12, 1, 1))


def test_moving_an_object_builds_no_mesh_tree_even_for_a_deformed_mesh(tmp_path, monkeypatch):
    gltf = skinned()
    gltf.json["nodes"][0]["name"] = "skin"
    gltf.node(mesh=gltf.mesh({"POSITION": 0}), name="rigid")
    session = open_session(gltf, tmp_path, OPTIONS)
    view = session.outline(1).view
    before = live(session, view)
    monkeypatch.delattr(geometry, "build_mesh")
    assert not np.array_equal(
        live(session, view, (moved("skin", 0, 0.5, 0), moved("rigid", 1, 0, 0))), before
    )


def test_the_denoiser_gets_the_guides_and_its_absence_is_reported(session, monkeypatch):
    shot, control = LiveShot(1, session.outline(1).view, (), 16, guides=True), Recorder()
    sums = session.render_view(shot, 0, 4, control)
    monkeypatch.setitem(sys.modules, "pyoidn", SimpleNamespace(denoise=lambda _, albedo, **__: albedo))
    assert np.array_equal(session.denoise_view(shot, sums, control).mean(), sums.mean((*GUIDES[:3], "A")))
    monkeypatch.setitem(sys.modules, "pyoidn", None)
    assert session.denoise_view(shot, sums, control) is sums
    assert "not denoised" in control.warnings[0]
