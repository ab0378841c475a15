"""The images that the display process makes of files and of pixels."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import OpenImageIO
import pytest
from PIL import Image

from mesh.engines.blender import Blender
from mesh.engines.blender.settings import Options
from mesh.engines.contract import File, Playback
from mesh.engines.display_protocol import IMAGE_FILE, MakeImage, MergeImages
from mesh.engines.output.display import answer
from mesh.engines.payloads.finished import pack
from mesh.engines.playback_files import PLAYBACK_FILE, encode_playback
from mesh.engines.protocol import WriteFailed, frame
from mesh.media.display import magenta_share
from mesh.media.settings import ViewTransform
from mesh.model.look import Look, OcioView, View
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.render.layers import ALWAYS
from mesh.render.pixels import Payload, encode
from mesh.wire.previews import ImageOptions


def shown(folder, request):
    made = answer(request, folder)
    with Image.open(folder / IMAGE_FILE) as image:
        return made, np.asarray(image, int)


def request_for(folder, files, options):
    (folder / "0.payload").write_bytes(b"".join(pack([File(name, data) for name, data in files.items()])))
    return MakeImage(Picture(1, 1, files=(next(iter(files)),)), (Unit(1, 0, 1),), options)


def image_file(folder, extension, channels):
    """An image of one row. `channels` has each channel's values."""
    values = np.array(list(channels.values()), np.float32).T[None]
    spec = OpenImageIO.ImageSpec(
        values.shape[1], 1, len(channels), "float" if extension == ".exr" else "uint8"
    )
    spec.channelnames = tuple(channels)
    image = OpenImageIO.ImageBuf(spec)
    image.set_pixels(OpenImageIO.ROI(), np.ascontiguousarray(values))
    image.write(str(folder / f"source{extension}"))
    return (folder / f"source{extension}").read_bytes()


def layer(name, letters, *values):
    return {f"{name}.{letter}": values for letter in letters}


LAYERS = {
    **layer("View.Combined", "RGB", 0.0, 0.214, 1.0),
    "View.Combined.A": (0.0, 0.5, 1.0),
    **layer("View.Depth", "Z", 2.0, 50.0, 1e10),
    **layer("View.Normal", "XYZ", -1.0, 0.0, 1.0),
    **layer("View.DiffDir", "RGB", 0.214, float("nan"), 9.0),
    **layer("View.Mist", "Z", 0.0, 0.2, 0.4),
    **layer("View.Position", "XYZ", -4.0, 0.0, 4.0),
    **layer("View.CryptoObject00", "rgba", 0.0, 0.0, 0.0),
    **layer("View.CryptoObject01", "rgba", 0.0, 0.0, 0.0),
}


@pytest.mark.parametrize(
    ("name", "exposure", "reds"),
    [
        ("", 0, [0, 127, 255]),
        ("Combined", -1, [0, 92, 188]),
        ("Alpha", 0, [0, 128, 255]),
        ("View.Depth", 0, [255, 38, 0]),
        ("View.Normal", 0, [0, 128, 255]),
        ("View.DiffDir", 0, [127, 0, 255]),
        ("View.Mist", 1, [0, 102, 204]),
        ("View.Position", 0, [0, 128, 255]),
        ("mask.png", 0, [255, 0, 0]),
    ],
)
def test_light_goes_through_the_view_and_data_is_scaled(tmp_path, name, exposure, reds):
    files = {
        "*.exr": image_file(tmp_path, ".exr", LAYERS),
        "*.mask.png": image_file(tmp_path, ".png", {"Y": (1, 0, 0)}),
    }
    made, colors = shown(tmp_path, request_for(tmp_path, files, ImageOptions(0, exposure, name)))
    assert colors[0, :, 0].tolist() == reds
    if not name:
        passes = (
            f"View.{one}" for one in ("Depth", "Normal", "DiffDir", "Mist", "Position", "CryptoObject00")
        )
        assert made.layers[0] == "Combined"
        assert set(made.layers[1:]) == {"Alpha", *passes, "mask.png"}


def test_exposure_of_a_png_multiplies_its_light(tmp_path):
    files = {"*.png": image_file(tmp_path, ".png", dict.fromkeys("RGB", (0.0, 0.5, 1.0)))}
    _, colors = shown(tmp_path, request_for(tmp_path, files, ImageOptions(0, -1.0)))
    assert colors[0, :, 0].tolist() == [0, 92, 188]


@pytest.mark.parametrize(
    ("name", "data"), [("*.png", b"<script>"), ("*.exr", b"v/1\x01"), ("*.mp4", b"text")]
)
def test_a_damaged_file_is_reported(tmp_path, name, data):
    failure = answer(request_for(tmp_path, {name: data}, ImageOptions(320)), tmp_path)
    assert isinstance(failure, WriteFailed)
    assert name[1:].encode() in frame(failure)


@pytest.fixture
def split(tmp_path):
    """A request for a gradient in two overlapping pieces, with the built-in renderer's planes."""
    picture = Picture(70, 45, 16, ALWAYS)
    grid, whole = picture.grid, np.zeros((45, 70, len(ALWAYS)), np.float32)
    whole[..., :3] = np.linspace(0.1, 1, 70)[None, :, None] * np.linspace(0.5, 1, 45)[:, None, None]
    whole[:, :20, ALWAYS.index("object.I")] = -1
    whole[:, 40:, ALWAYS.index("object.I")] = 1
    for number, unit in enumerate((Unit(1, 0, 8), Unit(1, 6, 15))):
        rects = map(grid.rect, range(unit.start, unit.stop))
        buckets = tuple(whole[one.y0 : one.y1, one.x0 : one.x1].copy() for one in rects)
        (tmp_path / f"{number}.payload").write_bytes(encode(Payload(unit, grid, ALWAYS, buckets)))
    return MakeImage(picture, (Unit(1, 0, 8), Unit(1, 8, 15)), ImageOptions(0))


def test_a_small_image_of_buckets_matches_the_full_one(tmp_path, split):
    made, full = shown(tmp_path, split)
    _, small = shown(tmp_path, replace(split, options=ImageOptions(11)))
    expected = Image.fromarray(full.astype(np.uint8)).resize(small.shape[1::-1], Image.Resampling.BOX)
    assert np.abs(small - np.asarray(expected)).mean() < 3
    assert made.layers == ("Combined", "Alpha", "albedo", "normal", "depth", "samples", "object", "material")


def test_objects_get_distinct_colours_on_black(tmp_path, split):
    _, colors = shown(tmp_path, replace(split, options=ImageOptions(0, layer="object")))
    background, first, second = (tuple(colors[0, x]) for x in (0, 30, 60))
    assert background == (0, 0, 0)
    assert len({background, first, second}) == 3


def test_parts_from_two_sites_add_up_to_the_frame(tmp_path, split):
    split = replace(split, options=ImageOptions(320))
    _, whole = shown(tmp_path, split)
    for number, unit in enumerate(split.units):
        (tmp_path / f"{number}.payload").replace(tmp_path / "0.payload")
        _, part = shown(tmp_path, replace(split, units=(unit,)))
        assert np.abs(part - whole).mean() > 50
        (tmp_path / IMAGE_FILE).rename(tmp_path / f"{number}.jpg")
    _, merged = shown(tmp_path, MergeImages(("0.jpg", "1.jpg")))
    assert np.abs(merged - whole).mean() < 2


@pytest.mark.parametrize(
    ("color", "is_magenta"),
    [
        pytest.param((197, 18, 197), True, id="a missing texture in Standard"),
        pytest.param((177, 81, 179), True, id="in AgX"),
        pytest.param((225, 163, 225), True, id="overexposed"),
        pytest.param((83, 16, 76), True, id="in warm shade"),
        pytest.param((125, 93, 163), False, id="purple light"),
        pytest.param((110, 20, 200), False, id="violet"),
        pytest.param((255, 105, 180), False, id="pink"),
        pytest.param((255, 255, 255), False, id="white"),
    ],
)
def test_only_the_hue_of_a_missing_texture_counts_as_magenta(color, is_magenta):
    assert magenta_share(np.array([[color]], np.uint8)) == is_magenta


def test_a_job_has_the_playback_that_its_scene_records_but_never_a_file_of_the_submitter():
    recorded = Playback(Fraction(24000, 1001), ViewTransform(exposure=1.0, table="table.png"))
    files = {PLAYBACK_FILE: encode_playback(replace(recorded, look=Look(ocio=OcioView("/home/config.ocio"))))}
    assert Blender().playback(Options(), files.get) == recorded


@pytest.mark.parametrize(
    ("options", "view"),
    [
        (Options(saved_by=(4, 5)), ViewTransform(View.AGX)),
        (Options(saved_by=(3, 6)), ViewTransform(View.FILMIC)),
        (Options(saved_by=(4, 5), view="Standard", exposure=2.0), ViewTransform(View.STANDARD, 2.0)),
    ],
)
@pytest.mark.parametrize("record", [None, b"damaged"])
def test_a_blender_job_without_a_record_gets_the_nearest_view(options, view, record):
    assert Blender().playback(options, lambda _name: record) == Playback(None, view)
