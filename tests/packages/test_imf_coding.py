"""IMF's broadcast profiles, constant quality and annotations."""

from fractions import Fraction
from xml.etree import ElementTree

import numpy as np
import pytest

from mesh.engines.jpeg2000_options import Jpeg2000Options
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.packages.decoding import decode_frame
from mesh.packages.frame_format import ColorModel, read_comment
from mesh.packages.reading.codestreams import parse_codestream, tile_parts
from mesh.packages.reading.package import read_package
from mesh.packages.settings import IMF_ANNOTATIONS, ImfSettings, PackageMetadata
from mesh.packages.verifying import verify
from tests.packages.samples import only
from tests.support.packages import Packager, hiss, noise


def broadcast(**more):
    return ImfSettings(profile="broadcast", **more)


@pytest.mark.parametrize(
    ("settings", "size", "rsiz", "megabits"),
    [
        (broadcast(), (1920, 1080), 0x0103, 200),
        (broadcast(color=ColorModel.YCBCR), (1920, 1080), 0x0102, 200),
        (broadcast(megabits=300), (1920, 1080), 0x0104, 300),
        (broadcast(main_level=5), (1920, 1080), 0x0105, 800),
        (broadcast(color=ColorModel.YCBCR), (3840, 2160), 0x0105, 800),
        (broadcast(lossless=True), (1920, 1080), 0x0307, 0),
    ],
)
def test_a_broadcast_profile_gets_the_lowest_level_that_fits(settings, size, rsiz, megabits):
    found = settings.frame_format(size, Fraction(24))
    assert (found.rsiz, found.megabits) == (rsiz, megabits)
    assert ImfSettings.of(found).frame_format(size, Fraction(24)) == found


@pytest.mark.parametrize(("lossless", "label"), [(None, "03010115"), (True, "03010117")])
def test_a_broadcast_package_states_its_profile_in_the_frames_and_the_playlist(tmp_path, lossless, label):
    packager = Packager.of(broadcast(lossless=lossless), (2400, 64))
    frame = packager.encode(noise(0, (2400, 64)))
    packager.write(tmp_path, [frame])
    header = parse_codestream(frame)
    assert (header.rsiz, header.levels, header.is_reversible) == (packager.format.rsiz, 5, bool(lossless))
    assert len(tile_parts(frame)) == 3
    assert read_comment(frame)[0] == packager.format
    assert f"04010202.{label}<" in only(tmp_path, "CPL").read_text()
    assert verify(tmp_path).errors == ()


def measured_psnr(folder, settings, pixels):
    packager = Packager.of(settings, pixels.shape[1::-1])
    frame = packager.encode(pixels)
    assert read_comment(frame)[0] == packager.format
    packager.write(folder, [frame])
    package = read_package(folder)
    decoded = decode_frame(next(package.frames(package.playlist())), "frame", is_xyz=False, threads=1).pixels
    return -10 * np.log10(np.mean((decoded / 65535 - pixels / 65535) ** 2)), len(frame)


@pytest.mark.parametrize("psnr", [35, 50])
def test_a_constant_quality_spends_bits_where_the_picture_needs_them(tmp_path, psnr):
    busy = noise(0, (128, 128)) // 2 + 16384
    found = [
        measured_psnr(tmp_path / name, ImfSettings(bits=12, psnr=psnr), pixels)
        for name, pixels in (("busy", busy), ("calm", busy // 5 + 16384))
    ]
    assert [quality for quality, _ in found] == pytest.approx([psnr, psnr], abs=1.5)
    assert found[0][1] > 1.2 * found[1][1]


def test_the_bit_rate_limits_a_constant_quality(tmp_path):
    _, size = measured_psnr(tmp_path, ImfSettings(psnr=60, megabits=2), noise(0, (128, 128)))
    assert 0.8 < size / (2_000_000 / 8 / 24) <= 1


def test_only_the_new_settings_keep_a_job_from_older_nodes():
    needs = [
        bool(features_of(Jpeg2000Options(Packager.of(one).format, 1, 1)) & Feature.IMF_CODING)
        for one in (ImfSettings(), ImfSettings(profile="imf"), broadcast(), ImfSettings(psnr=50))
    ]
    assert needs == [False, False, True, True]


def test_each_part_of_a_package_has_its_own_annotation(tmp_path):
    packager = Packager.of(ImfSettings())
    notes = {name: f"<{name.removesuffix('_annotation')}>" for name in IMF_ANNOTATIONS}
    metadata = PackageMetadata(annotation="general", **notes)
    packager.write(tmp_path, [packager.encode(noise(0))], sounds=[hiss(0, 2000, 2)], metadata=metadata)

    def texts(prefix, path):
        return [one.text for one in ElementTree.parse(only(tmp_path, prefix)).iterfind(path)]

    assert texts("ASSETMAP", "{*}AnnotationText") == ["<asset_map>"]
    assert texts("PKL", ".//{*}AnnotationText") == ["<packing_list>", "<playlist>", "<picture>", "<sound>"]
    assert texts("CPL", ".//{*}Annotation") == ["<playlist>", "<picture>", "<sound>"]
