"""A job has one exposure, whichever frames a renderer is given, and whoever writes them down."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.meter import common_exposure, looked_at
from mesh.engines.builtin.settings import RenderSettings
from mesh.model.look import Look, Metering, Remark, View
from mesh.model.units import Unit
from mesh.render.output import assemble, write_frame
from mesh.render.pixels import Notes
from tests.support.gltf_builder import Gltf

SMALL = RenderSettings(width=24, height=16, samples=16, max_depth=2)


def lamp_over_floor(intensity: float, *, wakes: bool = False) -> Gltf:
    """A white floor seen from above, in sunlight of so many lux; it may brighten over two seconds."""
    gltf = Gltf()
    corners = gltf.accessor([[-9, 0, 9], [9, 0, 9], [9, 0, -9], [-9, 0, -9]])
    white = gltf.add("materials", {"pbrMetallicRoughness": {"metallicFactor": 0}})
    indices = gltf.accessor([0, 1, 2, 0, 2, 3], "uint16")
    gltf.node(mesh=gltf.mesh({"POSITION": corners}, indices=indices, material=white))
    gltf.json["extensionsUsed"] = ["KHR_lights_punctual"]
    gltf.json["extensions"] = {
        "KHR_lights_punctual": {"lights": [{"type": "directional", "intensity": intensity}]}
    }
    down = [-(0.5**0.5), 0, 0, 0.5**0.5]
    gltf.node(rotation=down, extensions={"KHR_lights_punctual": {"light": 0}})
    lens = gltf.add("cameras", {"type": "perspective", "perspective": {"yfov": 0.5, "znear": 0.1}})
    gltf.node(rotation=down, translation=[0, 4, 0], camera=lens)
    if wakes:
        pointer = "/extensions/KHR_lights_punctual/lights/0/intensity"
        times, values = gltf.accessor([0.0, 2.0]), gltf.accessor([intensity / 100, intensity])
        target = {"path": "pointer", "extensions": {"KHR_animation_pointer": {"pointer": pointer}}}
        gltf.add(
            "animations",
            {
                "samplers": [{"input": times, "output": values}],
                "channels": [{"sampler": 0, "target": target}],
            },
        )
    return gltf


def rendered(gltf: Gltf, folder: Path, frame: int, threads: int = 1, **settings: object):  # type: ignore[no-untyped-def]
    """A frame by a renderer that knows of no other."""
    (folder / "scene.glb").write_bytes(gltf.glb())
    asked = replace(SMALL, **settings)  # type: ignore[arg-type]
    renderer = BuiltinRenderer(folder, "scene.glb", asked, (frame,), threads)
    payload = renderer.render(Unit(frame, 0, 1), lambda _share: None, lambda: 1)
    renderer.close()
    return assemble([payload])


def test_every_frame_says_the_same_exposure_whoever_renders_it(tmp_path: Path) -> None:
    gltf = lamp_over_floor(8.0, wakes=True)
    first, last = rendered(gltf, tmp_path, 1), rendered(gltf, tmp_path, 49, threads=2)
    assert last.pixels[8, 12, 0] > 50 * first.pixels[8, 12, 0]
    assert first.notes.exposure == last.notes.exposure
    # and it suits what is seen midway: what is dim stays so, and nothing flickers
    assert last.notes.exposure == pytest.approx(np.log2(0.18 / (4.0 * 0.84 / np.pi)), abs=0.3)


def test_the_light_is_as_it_is_whatever_suits_it(tmp_path: Path) -> None:
    lux, unit = (rendered(lamp_over_floor(lamp), tmp_path, 1) for lamp in (2048.0, 1.0))
    assert lux.pixels[:, :, :3] == pytest.approx(2048.0 * unit.pixels[:, :, :3], rel=1e-4)
    assert lux.notes.exposure == unit.notes.exposure - 11.0


def test_lamps_in_lux_give_a_picture_and_a_word(tmp_path: Path) -> None:
    frame = rendered(lamp_over_floor(2048.0), tmp_path, 1)
    assert write_frame(frame, tmp_path / "f.png") is Remark.METERED
    with Image.open(tmp_path / "f.png") as picture:
        assert 80 < int(np.median(np.asarray(picture))) < 180
    assert write_frame(frame, tmp_path / "f.exr") is None
    # and who asks for no exposure gets none, and is told what that comes to
    assert write_frame(frame, tmp_path / "g.png", look=Look(metering=Metering.NEVER)) is Remark.WHITE


def test_a_job_without_light_has_no_exposure(tmp_path: Path) -> None:
    frame = rendered(lamp_over_floor(0.0), tmp_path, 1)
    assert frame.notes.exposure is None
    assert write_frame(frame, tmp_path / "f.png") is Remark.UNLIT
    assert write_frame(frame, tmp_path / "f.exr") is Remark.UNLIT


def test_a_camera_that_looks_past_everything_is_another_matter(tmp_path: Path) -> None:
    gltf = lamp_over_floor(1.0)
    gltf.json["nodes"][2]["translation"] = [0, -4, 0]
    assert write_frame(rendered(gltf, tmp_path, 1), tmp_path / "f.exr") is Remark.EMPTY


@pytest.mark.parametrize(
    ("duration", "turntable", "frames"),
    [(0.0, 0, (1,)), (0.5 / 24, 0, (1,)), (10.0, 0, (121, 41, 201)), (0.0, 12, (7, 3, 11))],
)
def test_frames_that_stand_for_an_animation(duration: float, turntable: int, frames: tuple[int, ...]) -> None:
    assert looked_at(duration, replace(SMALL, turn=turntable)) == frames


def test_the_brightest_picture_decides_where_the_first_is_dark() -> None:
    lit, bright, dark, black = (
        np.full((2, 2, 3), light, np.float32) for light in (0.18, 0.72, 0.18 / 64, 0.0)
    )
    assert common_exposure([dark, black, bright]) == -2.0
    assert common_exposure([dark, black]) == 6.0
    assert common_exposure([black]) is None
    # and nobody looks further than he must
    assert common_exposure(iter([lit, bright])) == 0.0


@pytest.mark.parametrize(
    ("metering", "suits", "added"),
    [
        (Metering.NEEDED, -3.9, 0.0),
        (Metering.NEEDED, -4.1, -4.1),
        (Metering.NEEDED, 7.9, 0.0),
        (Metering.NEEDED, 8.1, 8.1),
        (Metering.NEEDED, None, 0.0),
        (Metering.ALWAYS, 0.5, 0.5),
        (Metering.ALWAYS, None, 0.0),
        (Metering.NEVER, -12.0, 0.0),
    ],
)
def test_when_the_exposure_that_suits_is_taken(metering: Metering, suits: float | None, added: float) -> None:
    assert Look(metering=metering).metered(suits) == added


@pytest.mark.parametrize(
    ("fact", "exposure"), [("-8.5", -8.5), ("1e999", 32.0), ("nan", -32.0), ("dark", None), (None, None)]
)
def test_whatever_another_node_says_of_the_exposure_can_be_borne(
    fact: str | None, exposure: float | None
) -> None:
    assert Notes(() if fact is None else (("mesh:exposure", fact),)).exposure == exposure


def test_the_exposure_asked_for_comes_on_top(tmp_path: Path) -> None:
    frame = rendered(lamp_over_floor(1.0), tmp_path, 1)
    suits = frame.notes.exposure
    pictures = []
    for look in (
        Look(View.STANDARD, 1.0, metering=Metering.ALWAYS),
        Look(View.STANDARD, 1.0 + suits, metering=Metering.NEVER),
    ):
        write_frame(frame, tmp_path / "f.png", look=look)
        pictures.append((tmp_path / "f.png").read_bytes())
    assert pictures[0] == pictures[1]
