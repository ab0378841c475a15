"""Wide gamut and HDR in packages: the choices, the light levels, reading and verifying. tests/system has the other programs."""

import re
from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from mesh.media.color_spaces import NAMED
from mesh.media.conversion import SourceImage
from mesh.media.hdr_metadata import LightLevels
from mesh.media.output_spaces import OutputSpace
from mesh.media.settings import ViewTransform
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.packages import labels
from mesh.packages.color_choices import parse_mastering
from mesh.packages.decoding import decode_frame
from mesh.packages.encoding.frames import FrameEncoder, fingerprint
from mesh.packages.errors import BadPackageRequest
from mesh.packages.frame_format import ColorModel, FrameFit, read_comment, read_light_levels
from mesh.packages.reading.package import read_package
from mesh.packages.settings import DcpSettings, ImfSettings
from mesh.packages.verifying import verify
from tests.packages.samples import only, rewrite, substitute
from tests.support.charts import SIZE
from tests.support.packages import Packager, hiss
from tests.support.wide_charts import HDR_PATCHES, SDR_PATCHES, medians, picture, pq

PQ = Packager.of(ImfSettings(lossless=True, colorspace="pq"), SIZE)


def image(values, space="pq"):
    return SourceImage("", np.round(values * 65535).astype(np.uint16), ViewTransform(), color=NAMED[space])


def lit(nits, share):
    """A frame of which this share is red with so much light."""
    values = np.zeros((SIZE[1], SIZE[0], 3))
    values[:, : int(SIZE[0] * share), 0] = pq(nits)
    return image(values)


def encoded(packager, *images):
    return list(map(FrameEncoder(packager.format).encode, images))


def small_dcp(**choices):
    return Packager(replace(Packager.of(DcpSettings(**choices), SIZE).format, width=SIZE[0], height=SIZE[1]))


def first_frame(folder):
    package = read_package(folder)
    return next(package.frames(package.playlist()))


@pytest.mark.parametrize(
    "settings",
    [
        DcpSettings(colorspace="pq"),
        ImfSettings(colorspace="display-p3"),
        ImfSettings(colorspace="pq-p3", color=ColorModel.YCBCR),
        ImfSettings(colorspace="source"),
        ImfSettings(mastering_display="p3,1000"),
    ],
)
def test_every_remedy_for_a_colour_space_that_a_package_lacks_is_accepted(settings):
    with pytest.raises(BadPackageRequest) as refusal:
        Packager.of(settings)
    remedies = re.findall(r"--colorspace ([a-z0-9-]+)", str(refusal.value))
    assert remedies
    for name in remedies:
        assert Packager.of(replace(settings, colorspace=name)).format.colorspace == name


@pytest.mark.parametrize(
    "text", ["1000", "p3", "p3,4", "p3,10001", "p3,1000,5", "dci,1000", "p3,1e3", "p3,nan"]
)
def test_an_impossible_mastering_display_is_refused(text):
    with pytest.raises(BadPackageRequest, match="as in p3,1000"):
        parse_mastering(text)


@pytest.mark.parametrize(
    "settings",
    [
        ImfSettings(colorspace="pq-p3", mastering_display="rec2020,4000,0.005", psnr=50),
        ImfSettings(colorspace="hlg"),
        ImfSettings(colorspace="rec709"),
    ],
)
def test_a_frame_records_its_colours_and_only_newer_nodes_encode_it(settings):
    packager = Packager.of(settings, SIZE)
    (frame,) = encoded(packager, lit(100, 1))
    assert read_comment(frame)[0] == packager.format
    assert ImfSettings.of(packager.format).frame_format(SIZE, Fraction(24)) == packager.format
    assert features_of(packager.format) & Feature.COLOR
    assert b"gamma=2.4 source=" not in frame, "0.5.0 would add BT.709 frames to it in a supplement"


def test_bt709_needs_no_newer_node():
    assert [features_of(Packager.of(kind()).format) for kind in (ImfSettings, DcpSettings)] == [0, 0]


def test_a_bt709_frame_has_the_same_values_in_a_dcp_that_keeps_p3():
    pixels = image(picture(SDR_PATCHES)).pixels
    plain, wide = small_dcp().code_values(pixels), small_dcp(colorspace="source").code_values(pixels)
    assert np.array_equal(plain, wide)


def test_the_light_levels_are_those_of_the_frames_that_play(tmp_path):
    spark, glow, dim = lit(2000, 1 / 16), lit(400, 1), lit(50, 1 / 2)
    folders = [tmp_path / name for name in ("first", "second", "third")]
    PQ.write(folders[0], encoded(PQ, spark, dim, glow), reels=(1, 2))
    shared = fingerprint(glow)
    PQ.write(folders[1], [*encoded(PQ, lit(800, 1 / 4)), shared, shared], reels=(1, 2), earlier=folders[:1])
    PQ.write(folders[2], [fingerprint(lit(800, 1 / 4))] * 3, reels=(1, 2), earlier=folders[1::-1])
    found = [verify(folder, folders[:index]) for index, folder in enumerate(folders)]
    assert [(one.errors, one.warnings) for one in found] == [((), ())] * 3
    assert [(one.colors.max_cll, one.colors.max_fall) for one in found] == [
        (2000, 400),
        (800, 400),
        (800, 200),
    ]


@pytest.mark.parametrize(("fit", "average"), [(FrameFit.PAD, 500), (FrameFit.FIT, 490), (FrameFit.FILL, 485)])
def test_neither_black_bars_nor_scaling_change_the_light_levels(fit, average):
    packager = Packager.of(ImfSettings(size=(128, 128), fit=fit, colorspace="pq"), SIZE)
    levels = read_light_levels(encoded(packager, lit(1000, 1 / 2))[0])
    assert levels == LightLevels(1000, pytest.approx(average, abs=15))


@pytest.mark.parametrize(
    ("space", "model"),
    [("pq", "rgb"), ("pq", "ycbcr"), ("pq-p3", "rgb"), ("hlg", "ycbcr"), ("rec2020", "ycbcr")],
)
def test_imf_is_decoded_in_its_own_colour_space(space, model, tmp_path):
    packager = Packager.of(ImfSettings(lossless=True, color=model, colorspace=space), SIZE)
    packager.write(tmp_path, encoded(packager, image(picture(HDR_PATCHES), space)))
    decoded = decode_frame(first_frame(tmp_path), "1", is_xyz=False, threads=1)
    assert decoded.own_space == space
    assert np.abs(medians(decoded.pixels) / 65535 - HDR_PATCHES).max() < 0.002


@pytest.mark.parametrize("space", ["display-p3", "rec2020"])
def test_a_dcp_gives_back_its_wide_source_unless_the_movie_is_bt709(space, tmp_path):
    packager, patches = small_dcp(colorspace=space), 0.15 + 0.8 * SDR_PATCHES
    packager.write(tmp_path, encoded(packager, image(picture(patches), space)), sounds=[hiss(0, 2000, 2)])
    kept = decode_frame(first_frame(tmp_path), "1", OutputSpace.SOURCE, is_xyz=True, threads=1)
    assert kept.own_space == space
    assert np.abs(medians(kept.pixels) / 65535 - patches).max() < 0.01
    clipped = decode_frame(first_frame(tmp_path), "1", is_xyz=True, threads=1)
    assert (clipped.own_space, medians(clipped.pixels)[0, 0, 1]) == ("rec709", 0)


@pytest.mark.parametrize(("gamma", "is_ours", "light"), [("2.4", False, 0.15**2.4), ("srgb", True, 0.01961)])
def test_an_hdr_movie_has_the_shadows_of_its_dcp(gamma, is_ours, light, tmp_path, monkeypatch):
    packager, grey = small_dcp(gamma=gamma), image(np.full((SIZE[1], SIZE[0], 3), 0.15), "srgb")
    packager.write(tmp_path, encoded(packager, grey), sounds=[hiss(0, 2000, 2)])
    if not is_ours:
        monkeypatch.setattr("mesh.packages.decoding.read_comment", lambda _frame: None)
    decoded = decode_frame(first_frame(tmp_path), "1", OutputSpace.PQ, is_xyz=True, threads=1)
    shown = decoded.shown(keep_alpha=False, space=OutputSpace.PQ)
    assert np.median(shown) / 65535 == pytest.approx(pq(203 * light), abs=0.002)


def relabel(folder, old, new):
    """Change the bytes of a track file's header, but not its description in the playlist."""
    track = only(folder, "j2c")
    assert old in track.read_bytes()
    rewrite(track, track.read_bytes().replace(old, new, 1))


def color_findings(folder, *originals):
    found = verify(folder, originals)
    return [[one.message for one in part if one.check == "color"] for part in (found.errors, found.warnings)]


@pytest.mark.parametrize(
    ("old", "new", "warning"),
    [
        (labels.BT2020_PRIMARIES, labels.BT709_PRIMARIES, "no colour system"),
        (labels.BT2020_PRIMARIES, labels.P3_D65_PRIMARIES, "only as RGB"),
        (labels.BT2020_CODING_EQUATIONS, labels.BT709_CODING_EQUATIONS, "coding equations"),
        (
            bytes.fromhex("0420040101030000"),
            bytes.fromhex("04200401017f0000"),
            "does not describe its mastering",
        ),
        ((10_000_000).to_bytes(4), (1000).to_bytes(4), "implausible: a P3-D65 display of 0.0001 to 0.1 nits"),
    ],
)
def test_verify_warns_about_colours_that_application_2e_lacks(old, new, warning, tmp_path):
    packager = Packager.of(ImfSettings(color=ColorModel.YCBCR, colorspace="pq"), SIZE)
    packager.write(tmp_path, encoded(packager, lit(100, 1)))
    relabel(tmp_path, old, new)
    errors, (found,) = color_findings(tmp_path)
    assert errors == [] and warning in found


@pytest.mark.parametrize(
    ("level", "counts"),
    [("0", [0, 0]), ("99", [0, 1]), ("10001", [0, 1]), ("65536", [1, 0]), ("1.5", [1, 0])],
)
def test_verify_checks_the_light_levels(level, counts, tmp_path):
    PQ.write(tmp_path, encoded(PQ, lit(100, 1)))
    substitute(tmp_path, "CPL", rb"MaxCLL>100<", f"MaxCLL>{level}<".encode())
    assert list(map(len, color_findings(tmp_path))) == counts


def test_verify_finds_a_supplement_in_other_colours_than_its_original(tmp_path):
    first, second, plain = (
        tmp_path / "first",
        tmp_path / "second",
        Packager.of(ImfSettings(lossless=True), SIZE),
    )
    PQ.write(first, encoded(PQ, lit(100, 1), lit(200, 1)))
    frames = [fingerprint(lit(100, 1)), plain.encode(np.zeros((32, 64, 3), np.uint8))]
    plain.write(second, frames, earlier=[first])
    (error,), _ = color_findings(second, first)
    assert "different colour systems" in error


def test_the_primaries_of_a_mastering_display_are_read_in_either_order(tmp_path):
    PQ.write(tmp_path, encoded(PQ, lit(100, 1)))
    stored = np.array(PQ.format.mastering.chromaticities[:6], ">u2").tobytes()
    relabel(tmp_path, stored, stored[4:] + stored[:4])
    assert first_frame(tmp_path).track.picture.mastering == PQ.format.mastering
