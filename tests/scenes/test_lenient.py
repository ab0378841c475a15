"""Files that break the specification and whose meaning is clear all the same are read as other programs read them.

Where that shows in the picture a note says so. What a file leaves open is still refused: `test_errors.py`.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import numpy as np
import pytest

from mesh.scenes import open_scene
from mesh.scenes.description import AlphaMode, SceneDescription, Wrap
from mesh.scenes.inspection import inspect
from mesh.scenes.matrices import compose
from tests.support.gltf_builder import TRIANGLE, Gltf, pack_glb, rich, skinned, triangle


def material(scene: SceneDescription) -> Any:
    return scene.materials[0]


def changed(place: tuple[str | int, ...], value: object) -> Gltf:
    gltf = rich()
    gltf.json["materials"][0]["pbrMetallicRoughness"] = {}
    gltf.json["materials"][0]["extensions"]["KHR_materials_volume"] = {}
    gltf.json["extensions"] = {
        "KHR_lights_punctual": {"lights": [{"type": "spot", "spot": {}, "color": [1, 1, 1]}]}
    }
    gltf.json["nodes"][1]["extensions"] = {"KHR_lights_punctual": {"light": 0}}
    *parents, last = place
    at: Any = gltf.json
    for key in parents:
        at = at[key]
    at[last] = value
    return gltf


PBR = ("materials", 0, "pbrMetallicRoughness")
LIGHT = ("extensions", "KHR_lights_punctual", "lights", 0)


@pytest.mark.parametrize(
    ("place", "value", "seen"),
    [
        ((*PBR, "baseColorFactor"), [1.00000012, -1e-9, 0.5, 1], lambda s: material(s).base_color == (1, 0, 0.5, 1)),
        ((*PBR, "roughnessFactor"), None, lambda s: material(s).roughness == 1.0),
        (("materials", 0, "name"), None, lambda s: material(s).name == "materials[0]"),
        (("materials", 0, "extensions", "KHR_materials_volume", "attenuationDistance"), 3.4028235e38, lambda s: material(s).attenuation_distance > 1e30),
        (("materials", 0, "extensions", "KHR_materials_volume", "attenuationDistance"), 0, lambda s: material(s).attenuation_distance == np.inf),
        ((*LIGHT, "spot", "outerConeAngle"), 1.57079637, lambda s: s.at(0).lights[0].outer_cone == np.pi / 2),
        ((*LIGHT, "spot"), None, lambda s: s.at(0).lights[0].outer_cone == np.pi / 4),
        ((*LIGHT, "range"), 3.4028235e38, lambda s: s.at(0).lights[0].range > 1e30),
        (("meshes", 0, "weights"), [1, 2, 3], lambda s: len(s.at(0).instances) == 1),
        (("scenes", 0, "nodes"), [0, 0, 1], lambda s: len(s.at(0).instances) == 1),
        (("bufferViews", 0, "byteStride"), 0, lambda s: len(s.meshes[0].triangles) == 1),
        (("accessors", 1, "componentType"), 5120, lambda s: len(s.meshes[0].triangles) == 1),
        (("accessors", 1, "normalized"), True, lambda s: len(s.meshes[0].triangles) == 1),
        (("scene",), None, lambda s: len(s.meshes) == 1),
    ],
)  # fmt: skip
def test_what_changes_nothing_is_read_without_a_word(
    tmp_path, place: tuple[str | int, ...], value: object, seen: Callable[[SceneDescription], bool]
) -> None:
    scene = changed(place, value).open(tmp_path)
    assert seen(scene)
    assert scene.warnings == ()


@pytest.mark.parametrize(
    ("place", "value", "seen", "note"),
    [
        ((*PBR, "roughnessFactor"), 1.5, lambda s: material(s).roughness == 1.0, "numbers outside their range, 0 to 1, are clamped: materials[0].pbrMetallicRoughness.roughnessFactor"),
        (("materials", 0, "extensions", "KHR_materials_ior", "ior"), 0.5, lambda s: material(s).ior == 1.0, "1 to 100, are clamped"),
        (("materials", 0, "alphaMode"), "GLASS", lambda s: material(s).alpha_mode is AlphaMode.OPAQUE, "materials with an unknown alpha mode are rendered opaque"),
        (("samplers", 0, "wrapS"), 5, lambda s: material(s).normal_texture.wrap_s is Wrap.REPEAT, "textures with an unknown wrapping mode repeat"),
        (("animations", 0, "samplers", 0, "interpolation"), "EASE", lambda s: s.duration == 1.0, "with an unknown interpolation are interpolated linearly"),
        ((*LIGHT, "type"), "area", lambda s: s.at(0).lights == (), "lights of unknown types are ignored"),
        ((*LIGHT, "intensity"), -3, lambda s: s.at(0).lights[0].intensity == 0.0, "0 and above, are clamped"),
        (("meshes", 0, "primitives"), [], lambda s: s.meshes == (), ""),
        (("accessors", 1, "count"), 0, lambda s: s.meshes == (), "there are no triangles in: mesh 1"),
    ],
)  # fmt: skip
def test_what_may_change_the_picture_comes_with_a_note(
    tmp_path, place: tuple[str | int, ...], value: object, seen: Callable[[SceneDescription], bool], note: str
) -> None:
    scene = changed(place, value).open(tmp_path)
    assert seen(scene)
    assert note in "; ".join(scene.warnings)


def test_many_places_make_one_note(tmp_path) -> None:
    gltf = triangle(material=0)
    gltf.json["meshes"][0]["primitives"] = [
        {**gltf.json["meshes"][0]["primitives"][0], "material": number} for number in range(9)
    ]
    for _ in range(9):
        gltf.add("materials", {"pbrMetallicRoughness": {"metallicFactor": 2}})
    (note,) = gltf.open(tmp_path).warnings
    assert note.endswith("materials[2].pbrMetallicRoughness.metallicFactor and 6 more")


def test_triangles_whose_vertices_are_missing_are_left_out(tmp_path) -> None:
    gltf = triangle()
    gltf.json["meshes"][0]["primitives"][0]["indices"] = gltf.accessor([0, 1, 2, 1, 2, 65535], "uint16")
    scene = gltf.open(tmp_path)
    assert len(scene.meshes[0].triangles) == 1
    assert scene.warnings == ("triangles whose vertices are not in the file are skipped: mesh 1",)


def test_attributes_of_another_length_are_cut_or_left_out(tmp_path) -> None:
    gltf = triangle()
    attributes = gltf.json["meshes"][0]["primitives"][0]["attributes"]
    attributes["TEXCOORD_0"] = gltf.accessor([[0, 0], [1, 0], [0, 1], [1, 1]])
    attributes["COLOR_0"] = gltf.accessor([[1, 0, 0]])
    scene = gltf.open(tmp_path)
    assert scene.meshes[0].uv0.tolist() == [[0, 0], [1, 0], [0, 1]]
    assert scene.meshes[0].colors is None
    assert "fewer elements than POSITION" in scene.warnings[0]


def test_joints_without_weight_may_be_any_number(tmp_path) -> None:
    gltf = skinned()
    wild = [[0, 200, 0, 0], [1, 0, 255, 0], [0, 1, 0, 99]]
    gltf.json["meshes"][0]["primitives"][0]["attributes"]["JOINTS_0"] = gltf.accessor(wild, "uint8")
    expected, found = (one.open(tmp_path).at(0.0).instances[0].deformed for one in (skinned(), gltf))
    assert np.array_equal(expected.positions, found.positions)


@pytest.mark.parametrize(
    ("times", "rows", "places"),
    [
        ([0.0, 1.0, 1.0, 2.0], [0, 1, 5, 6], [0.0, 0.5, 5.0, 6.0]),
        ([2.0, 0.0, 1.0], [6, 0, 1], [0.0, 0.5, 1.0, 6.0]),
        ([-1.0, 1.0], [0, 4], [2.0, 3.0, 4.0, 4.0]),
    ],
    ids=["a jump", "in disorder", "before the beginning"],
)
def test_keyframes_hold_at_their_times(
    tmp_path, times: list[float], rows: list[float], places: list[float]
) -> None:
    gltf = triangle()
    gltf.clip(0, "translation", times, [[x, 0, 0] for x in rows])
    scene = gltf.open(tmp_path)
    moments = [0.0, 0.5, 1.0, 2.0]
    assert [scene.at(min(time, scene.duration)).instances[0].transform[0, 3] for time in moments] == places


def test_what_is_not_animated_of_a_node_with_a_matrix_stays(tmp_path) -> None:
    """Exporters should write the parts; a wheel that is turned would else jump to the middle of the world."""
    gltf = triangle()
    matrix = np.array(compose((5, 6, 7), (0, 0, 0, 1), (2, 3, 4))).reshape(4, 4)
    gltf.json["nodes"][0]["matrix"] = matrix.T.reshape(-1).tolist()
    gltf.clip(0, "rotation", [0.0, 1.0], [[0, 0, 0, 1], [0, 0, 1, 0]])
    (one,) = gltf.open(tmp_path).at(0.0).instances
    assert one.transform == pytest.approx(matrix)


def test_buffers_may_lack_the_bytes_that_fill_them_up(tmp_path) -> None:
    gltf = triangle()
    gltf.json["buffers"] = [{"uri": "triangle.bin", "byteLength": 36 + 3}]
    gltf.json["bufferViews"][0]["byteLength"] = 36 + 3
    (tmp_path / "triangle.bin").write_bytes(bytes(gltf.binary))
    (tmp_path / "scene.gltf").write_text(json.dumps(gltf.json))
    assert open_scene(tmp_path / "scene.gltf").meshes[0].positions.tolist() == TRIANGLE.tolist()


@pytest.mark.parametrize("filler", [b"\0", b" "])
@pytest.mark.parametrize("unaligned", [0, 1])
def test_containers_may_be_filled_up_with_noughts_or_not_at_all(
    tmp_path, filler: bytes, unaligned: int
) -> None:
    gltf = triangle()
    text = json.dumps({**gltf.json, "buffers": [{"byteLength": 36}]}).encode()
    text += filler * (-len(text) % 4 + unaligned)
    whole = pack_glb(b"", b"")[:12]
    data = whole + len(text).to_bytes(4, "little") + b"JSON" + text
    data += (36).to_bytes(4, "little") + b"BIN\0" + bytes(gltf.binary)
    (tmp_path / "scene.glb").write_bytes(data[:8] + len(data).to_bytes(4, "little") + data[12:])
    assert open_scene(tmp_path / "scene.glb").meshes[0].positions.tolist() == TRIANGLE.tolist()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_text_may_be_in_any_unicode_encoding(tmp_path, encoding: str) -> None:
    gltf = triangle()
    gltf.json["buffers"] = [{"uri": "é.bin", "byteLength": 36}]
    (tmp_path / "é.bin").write_bytes(bytes(gltf.binary))
    (tmp_path / "scene.gltf").write_bytes(json.dumps(gltf.json, ensure_ascii=False).encode(encoding))
    assert open_scene(tmp_path / "scene.gltf").meshes[0].positions.tolist() == TRIANGLE.tolist()


def test_names_may_be_as_windows_has_them(tmp_path) -> None:
    gltf = triangle(material=0)
    gltf.add("materials", {"name": "Größe"})
    (tmp_path / "scene.glb").write_bytes(
        pack_glb(
            json.dumps({**gltf.json, "buffers": [{"byteLength": 36}]}, ensure_ascii=False).encode("cp1252"),
            bytes(gltf.binary),
        )
    )
    scene = open_scene(tmp_path / "scene.glb")
    assert material(scene).name == "Größe"
    assert scene.warnings == ("its text is not valid UTF-8 and is read as Windows-1252",)


def test_a_clip_whose_bounds_are_null_is_inspected(tmp_path) -> None:
    """What JSON writers make of a number that is none."""
    gltf = triangle()
    clip = gltf.clip(0, "translation", [0.0, 1.0], [[0, 0, 0], [1, 0, 0]])
    times = gltf.json["accessors"][gltf.json["animations"][clip]["samplers"][0]["input"]]
    times |= {"min": [None], "max": [None]}
    (tmp_path / "scene.glb").write_bytes(gltf.glb())
    assert inspect(tmp_path / "scene.glb").clips[0].duration is None
