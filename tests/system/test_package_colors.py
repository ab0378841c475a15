"""A chart in every kind of source goes into every kind of package. ffmpeg and MediaInfo read the results, and the formulas
of the standards turn their values into light."""

import json
import subprocess
from dataclasses import replace
from fractions import Fraction
from itertools import product

import numpy as np
import pytest
from pymediainfo import MediaInfo

from mesh.jobs.kinds.package.checking import check_package
from mesh.jobs.kinds.package.request import PackageRequest
from mesh.media.description import NO_OVERRIDES, SourceOverrides
from mesh.media.frames import read_frame
from mesh.media.settings import ViewTransform
from mesh.packages.encoding.frames import FrameEncoder
from mesh.packages.frame_format import ColorModel, SourceGamma
from mesh.packages.settings import DcpSettings, ImfSettings
from mesh.packages.verifying import verify
from tests.support import charts
from tests.support.charts import SIZE, write_image
from tests.support.packages import Packager, ffmpeg, hiss
from tests.support.wide_charts import DISPLAYS, HDR_PATCHES, SDR_PATCHES, medians, picture

pytestmark = pytest.mark.needs("ffmpeg")

TAGS = {
    "rec709": ("bt709", "bt709", "BT.709", "BT.709"),
    "rec2020": ("bt2020", "bt2020-10", "BT.2020", "BT.2020"),
    "pq": ("bt2020", "smpte2084", "BT.2020", "PQ"),
    "pq-p3": ("smpte432", "smpte2084", "Display P3", "PQ"),
    "hlg": ("bt2020", "arib-std-b67", "BT.2020", "HLG"),
}
"""What ffmpeg and MediaInfo call the primaries and the transfer function of each result."""
RESULTS = [one for one in product(TAGS, (ColorModel.RGB, ColorModel.YCBCR)) if one != ("pq-p3", "ycbcr")]


@pytest.fixture(scope="module")
def sources(tmp_path_factory):
    """Each source's image, its display and its values."""
    folder, found = tmp_path_factory.mktemp("sources"), {}

    def add(name, display, patches, tags, overrides=NO_OVERRIDES):
        path = write_image(folder / name, picture(patches), tags=tags)
        found[name] = read_frame(path, ViewTransform(), folder, overrides), display, patches

    for name, display in DISPLAYS.items():
        add(f"{name}.png", display, HDR_PATCHES if display.is_hdr else SDR_PATCHES, display.tags)
    adobe = replace(DISPLAYS["rec2020"], primaries=charts.ADOBE, curve="2.2")
    add("adobe.tif", adobe, SDR_PATCHES, {"ICCProfile": charts.icc_profile(charts.ADOBE, 563 / 256)})
    add("untagged.tif", DISPLAYS["display-p3"], SDR_PATCHES, {}, SourceOverrides("display-p3"))
    return found


def track_file(folder, frames, images):
    encoder = FrameEncoder(frames)
    sounds = [] if frames.is_imf else [hiss(0, 2000 * len(images), 2)]
    Packager(frames).write(folder, [encoder.encode(image) for image in images], sounds=sounds)
    return next(folder.glob("j2c*"))


def decoded(path, pixel_format, *options):
    data = ffmpeg("-i", path, *options, "-f", "rawvideo", "-pix_fmt", pixel_format, "-")
    return [medians(frame) for frame in np.frombuffer(data, "<u2").reshape(-1, SIZE[1], SIZE[0], 3)]


def probed(path):
    command = ("ffprobe", "-v", "error", "-show_streams", "-of", "json", path)
    return json.loads(subprocess.run(command, capture_output=True, check=True).stdout)["streams"][0]


def assert_tone_mapped(values, name):
    """The greys of the chart have 100, 1, 1000 and 0 nits."""
    white, dark, highlight, black = values[1].mean(axis=-1)
    assert black < 0.01 < dark < 0.3 < white < highlight - 0.1, name
    assert values[0, :3].argmax(axis=-1).tolist() == [0, 1, 2], name


@pytest.mark.parametrize(("space", "model"), RESULTS)
def test_every_source_gives_its_light_in_every_imf_colour_system(sources, space, model, tmp_path):
    settings = ImfSettings(color=model, bits=12, lossless=True, colorspace=space)
    frames = settings.frame_format(SIZE, Fraction(24))
    path = track_file(tmp_path, frames, [image for image, _, _ in sources.values()])
    stream, (info,) = probed(path), MediaInfo.parse(path).video_tracks
    assert (stream["color_primaries"], stream["color_transfer"]) == TAGS[space][:2]
    assert (info.color_primaries, info.transfer_characteristics[: len(TAGS[space][3])]) == TAGS[space][2:]
    found = verify(tmp_path)
    assert (found.errors, found.warnings, found.colors.colorspace) == ((), (), space)

    # ffmpeg takes the matrix from the file. It widens Y'CbCr by shifting, so that white becomes 65280.
    white = 65280 if model is ColorModel.YCBCR else 65520
    results = decoded(path, "rgb48le", "-sws_flags", "accurate_rnd+full_chroma_int")
    for (name, (_, display, patches)), values in zip(sources.items(), results, strict=True):
        result = DISPLAYS[space]
        if space == "rec709" and display.curve in ("2.4", "2.6"):
            result = replace(result, curve="2.4")
        if display.is_hdr and not result.is_hdr:
            assert_tone_mapped(values / white, name)
        else:
            assert result.difference(values / white, display.xyz(patches)) < 0.004, name


@pytest.mark.parametrize("gamma", [SourceGamma.BT1886, SourceGamma.SRGB])
def test_a_dcp_keeps_the_colours_of_every_source(sources, gamma, tmp_path):
    frames = DcpSettings(gamma=gamma, colorspace="source").frame_format(SIZE, Fraction(24))
    frames = replace(frames, width=SIZE[0], height=SIZE[1])
    path = track_file(tmp_path, frames, [image for image, _, _ in sources.values()])
    for (name, (_, display, patches)), values in zip(sources.items(), decoded(path, "xyz12le"), strict=True):
        graded_on = replace(display, curve=gamma.value) if display.curve == "srgb" else display
        if display.is_hdr:
            light = (values / 16 / 4095) ** 2.6 * 52.37 / 48
            assert_tone_mapped(DISPLAYS["display-p3"].values(light), name)
        else:
            expected = 4095 * (graded_on.xyz(patches).clip(0) * 48 / 52.37) ** (1 / 2.6)
            # The curve is vertical at 0, which is the Z of P3's red.
            assert (np.abs(values / 16 - expected) <= np.where(expected < 100, 60, 3)).all(), name


def test_other_programs_find_the_mastering_display(sources, tmp_path):
    settings = ImfSettings(colorspace="pq", mastering_display="p3,4000,0.005")
    path = track_file(tmp_path, settings.frame_format(SIZE, Fraction(24)), [sources["pq.png"][0]])
    (info,) = MediaInfo.parse(path).video_tracks
    assert info.mastering_display_color_primaries == "Display P3"
    assert info.mastering_display_luminance == "min: 0.0050 cd/m2, max: 4000 cd/m2"
    (stated,) = probed(path)["side_data_list"]
    numbers = [
        Fraction(stated[f"{point}_{axis}"])
        for point in ("red", "green", "blue", "white_point")
        for axis in "xy"
    ]
    assert list(map(float, numbers)) == list(charts.P3)
    assert (Fraction(stated["max_luminance"]), Fraction(stated["min_luminance"])) == (4000, Fraction(5, 1000))


def test_a_package_keeps_the_mastering_display_of_an_hdr10_movie(tmp_path):
    stated = "master-display=G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(40000000,50)"
    tags = "-pix_fmt yuv420p10le -color_primaries bt2020 -color_trc smpte2084 -colorspace bt2020nc"
    source = ("-f", "lavfi", "-i", "color=gray:s=64x64:r=24", "-frames", 1, *tags.split())
    ffmpeg(*source, "-c:v", "libx265", "-x265-params", f"{stated}:log-level=none", tmp_path / "a.mp4")
    request = PackageRequest(tmp_path / "a.mp4", tmp_path / "imf", ImfSettings(colorspace="source"))
    assert "PQ in BT.2020 for a P3-D65 display of 0.005 to 4000 nits" in str(
        check_package(request, None).plan.format
    )
