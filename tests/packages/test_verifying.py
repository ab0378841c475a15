"""Each check of `mesh verify` fails on a package that is damaged for it, and no other check does."""

import json
import shutil
from importlib import metadata

import pytest

from mesh.packages.reading.errors import UnreadablePackage
from mesh.packages.settings import DcpSettings, ImfSettings
from mesh.packages.verifying import schemas, verifier, verify
from tests.packages.samples import DCP, IMF, codestream, only, substitute, write_sample
from tests.support.command_line import one_sentence
from tests.support.packages import Packager, hiss, noise

pytest_plugins = ["tests.support.cli_fixtures"]

OTHER_ID = b"urn:uuid:12345678-1234-4234-8234-123456789abc"
ANY_ID = rb"urn:uuid:[-0-9a-f]+"


@pytest.fixture(scope="module")
def samples(tmp_path_factory):
    folder = tmp_path_factory.mktemp("samples")
    return {"DCP": write_sample(folder / "dcp", DCP), "IMF": write_sample(folder / "imf", IMF)}


@pytest.fixture
def dcp(samples, tmp_path):
    return shutil.copytree(samples["DCP"], tmp_path / "film")


@pytest.fixture
def no_schemas(monkeypatch):
    monkeypatch.setattr(verifier, "check_schemas", lambda *_: None)


def assert_fails(folder, check, words):
    found = verify(folder)
    assert not found.passed
    assert {one.check for one in found.errors} == {check}, found.errors
    assert any(words in one.message for one in found.errors), found.errors


@pytest.mark.parametrize("standard", ["DCP", "IMF"])
def test_an_intact_package_passes_and_is_read_once(samples, standard):
    reports = []
    found = verify(samples[standard], progress=lambda *report: reports.append(report))
    assert (found.passed, found.standard, found.warnings, found.frames) == (True, standard, (), 24)
    assert found.peak_bit_rate == len(codestream(DCP)) * 8 * 24
    size = sum(only(samples[standard], prefix).stat().st_size for prefix in ("CPL", "j2c", "pcm"))
    assert reports[-1] == (size, size)


@pytest.mark.parametrize(
    ("standard", "file", "pattern", "replacement", "check", "words"),
    [
        ("DCP", "PKL", rb"<Size>", b"<Size>1", "files", "the packing list states"),
        ("DCP", "ASSETMAP", rb"<Length>", b"<Length>1", "files", "the asset map states"),
        ("DCP", "ASSETMAP", rb"<Path>", b"<Path>../", "format", "inside the package"),
        ("DCP", "ASSETMAP", rb"</AssetMap>", b"", "format", "not valid XML"),
        ("DCP", "ASSETMAP", rb"<AssetMap", b"<!DOCTYPE a [<!ENTITY b 'c'>]><AssetMap", "format", "DOCTYPE"),
        ("DCP", "ASSETMAP", rb"<AssetList>", b"<a>" * 70, "format", "64 levels"),
        ("DCP", "ASSETMAP", rb"<PackingList>true", b"<PackingList>false", "references", "no packing list"),
        ("DCP", "PKL", ANY_ID, OTHER_ID, "references", "the asset map does not have it"),
        ("DCP", "CPL", ANY_ID, OTHER_ID, "references", "but it is listed as"),
        ("DCP", "CPL", rb"(<MainSound>\s*<Id>)" + ANY_ID, rb"\1" + OTHER_ID, "references", "--original"),
        ("DCP", "CPL", rb"<Hash>....", b"<Hash>AAAA", "hash", "another hash"),
        ("DCP", "CPL", rb"<EntryPoint>0", b"<EntryPoint>1", "duration", "plays 24 edit units from 1"),
        ("DCP", "CPL", rb"(<MainSound>.*<Duration>)24", rb"\g<1>23", "duration", "s of sound"),
        (
            "DCP",
            "CPL",
            rb"<Duration>24(.*)<Duration>24",
            rb"<Duration>9\1<Duration>9",
            "duration",
            "one second",
        ),
        ("DCP", "CPL", rb"(<MainPicture>.*?<IntrinsicDuration>)24", rb"\g<1>25", "duration", "which has 24"),
        ("DCP", "CPL", rb"(<MainPicture>.*?<EditRate>)24", rb"\g<1>23", "duration", "it has 24 fps"),
        (
            "IMF",
            "CPL",
            rb"(<SourceEncoding>)" + ANY_ID,
            rb"\1" + OTHER_ID,
            "references",
            "essence descriptor",
        ),
        ("IMF", "CPL", rb"StoredWidth>1920", b"StoredWidth>2048", "references", "its StoredWidth is 1920"),
        ("IMF", "CPL", rb"<SourceDuration>48000", b"<SourceDuration>47999", "duration", "s of sound"),
        ("DCP", "j2c", rb"^.", b"\0", "format", "no MXF packet at byte 0"),
        ("DCP", "j2c", rb".{9}\Z", b"", "format", "cut off"),
        (
            "DCP",
            "j2c",
            rb"\x01\x02\x01\x01\x04\x04\x00.*",
            b"\x01\x02\x01\x01\x11\x01\x00\x00",
            "format",
            "no footer",
        ),
        (
            "DCP",
            "j2c",
            rb"(\x3f\x0a..\0\0\0.\0\0\0\x0b.{22}.{10}).",
            b"\\1\x01",
            "format",
            "does not lead to frame 3",
        ),
        ("DCP", "j2c", rb"\xff\xd9\x06", b"\0\0\x06", "format", "frame 1 is damaged"),
        ("DCP", "j2c", rb"\x15\x01\x08\x01\x83", b"\x17\x01\x08\x01\x83", "duration", "but it has 23"),
        ("DCP", "pcm", rb"\x3d\x01\x00\x04\0\0\0\x18", b"\x3d\x01\x00\x04\0\0\0\x14", "sound", "20 bits"),
    ],
)
def test_a_faulty_file_is_found(
    samples, tmp_path, no_schemas, standard, file, pattern, replacement, check, words
):
    folder = shutil.copytree(samples[standard], tmp_path / "film")
    substitute(folder, file, pattern, replacement)
    assert_fails(folder, check, words)


def test_a_changed_sample_and_a_missing_file_are_found(dcp, no_schemas):
    sound = only(dcp, "pcm")
    data = bytearray(sound.read_bytes())
    data[len(data) // 2] ^= 1
    sound.write_bytes(data)
    assert_fails(dcp, "hash", "changed or is damaged")
    sound.unlink()
    assert_fails(dcp, "files", "it is missing")


@pytest.mark.parametrize(
    ("packager", "changes", "check", "words"),
    [
        (DCP, {"rsiz": 0}, "profile", "has no cinema profile"),
        (DCP, {"bits": 8}, "profile", "does not have three full components of 12 bits"),
        (DCP, {"width": 2048, "tile": 2048}, "profile", "is 2048x1080 with 12 bits"),
        (DCP, {"width": 2050, "tile": 2050}, "profile", "is larger than"),
        (DCP, {"tile": 1024}, "profile", "has more than one tile"),
        (DCP, {"left": 2}, "profile", "has an image or tile offset"),
        (DCP, {"layers": 2}, "profile", "has 2 quality layers"),
        (DCP, {"levels": 6}, "profile", "has 6 wavelet levels"),
        (DCP, {"order": 0}, "profile", "does not have the progression order"),
        (DCP, {"block": 4}, "profile", "does not have plain code blocks"),
        (DCP, {"precinct": 0xFF}, "profile", "does not have precincts"),
        (DCP, {"wavelet": 1}, "profile", "does not use the 9/7 wavelet"),
        (DCP, {"markers": ()}, "profile", "has no TLM marker"),
        (DCP, {"markers": (0xFF55, 0xFF5F)}, "profile", "has a POC marker"),
        (DCP, {"parts": (300,)}, "profile", "has 1 tile-parts"),
        (DCP, {"parts": (435_000,) * 3}, "bit-rate", "exceeds the limit of 250 Mbit/s"),
        (DCP, {"parts": (1_041_667, 100, 100)}, "bit-rate", "has a colour component above 200 Mbit/s"),
        (IMF, {"rsiz": 3}, "profile", "has no profile of Application 2E"),
        (IMF, {"wavelet": 1}, "profile", "has the wrong wavelet"),
        (IMF, {"rsiz": 0x0102}, "profile", "has more samples a second than broadcast level 2"),
        (IMF, {"rsiz": 0x0307}, "profile", "has the wrong wavelet for its broadcast profile"),
        (IMF, {"rsiz": 0x0423}, "profile", "has main level 3 and sub level 2"),
        (IMF, {"rsiz": 0x0412}, "profile", "has more samples a second than main level 2"),
        (IMF, {"parts": (350_000,) * 3}, "bit-rate", "exceeds its level's limit of 200 Mbit/s"),
    ],
)
def test_one_unfit_frame_is_found(tmp_path, no_schemas, packager, changes, check, words):
    assert_fails(write_sample(tmp_path, packager, codestream(packager, **changes)), check, f"frame 7 {words}")


def test_what_only_some_servers_refuse_is_a_warning(tmp_path, no_schemas):
    packager = Packager.of(DcpSettings(), (1998, 1080), rate=48)
    frames = [codestream(packager, guard=2)] * 47 + [codestream(packager, parts=(220_000,) * 3)]
    packager.write(tmp_path, frames, sounds=[hiss(0, 48_000, 2)])
    found = verify(tmp_path)
    assert found.passed
    assert [one.message for one in found.warnings] == [
        "frame 1 (and 46 later frames) has 2 guard bits, but some servers need 1",
        "frame 48 exceeds 250 Mbit/s, which only servers for high frame rates play",
    ]


def test_a_supplement_needs_its_intact_original(tmp_path, no_schemas):
    packager, original, supplement = Packager.of(ImfSettings(lossless=True)), tmp_path / "a", tmp_path / "b"
    frames = [packager.encode(noise(seed)) for seed in range(3)]
    packager.write(original, frames[:2])
    packager.write(supplement, frames[1:], earlier=[original])
    assert_fails(supplement, "references", "--original")
    assert verify(supplement, [original]).passed
    only(original, "j2c").unlink()
    assert "of the original is missing" in verify(supplement, [original]).errors[0].message
    with pytest.raises(UnreadablePackage, match="has no ASSETMAP"):
        verify(supplement, [tmp_path])


def test_the_schemas_of_dcps_come_with_clairmeta(dcp):
    assert verify(dcp).skipped == ()
    substitute(dcp, "CPL", rb"<IssueDate>", b"<IssueDate>yesterday")
    assert_fails(dcp, "schema", "IssueDate")


def test_other_schemas_are_named_by_the_user(samples, tmp_path):
    assert all("--schemas" in reason for reason in verify(samples["IMF"]).skipped)
    (tmp_path / "strict.xsd").write_text(
        '<schema xmlns="http://www.w3.org/2001/XMLSchema" targetNamespace="http://www.smpte-ra.org/schemas/2067-3/2016">'
        '<element name="CompositionPlaylist" type="string"/></schema>'
    )
    (error,) = verify(samples["IMF"], schemas=[tmp_path]).errors
    assert (error.check, error.file[:3]) == ("schema", "CPL")


def test_without_lxml_the_schemas_are_skipped(dcp, monkeypatch):
    monkeypatch.setattr(schemas, "find_spec", lambda _name: None)
    found = verify(dcp)
    assert (found.passed, "pipx inject render-mesh clairmeta" in found.skipped[0]) == (True, True)
    assert "lxml" in " ".join(metadata.requires("clairmeta"))


def test_the_command_reports_in_words_json_and_its_exit_code(mesh, dcp, tmp_path):
    passed = mesh("verify", str(dcp))
    assert (passed.code, passed.out) == (
        0,
        f"The DCP {dcp} passed: 0 errors, 0 warnings, 24 frames of at most 0.1 Mbit/s.\n",
    )
    sound = only(dcp, "pcm")
    sound.unlink()
    failed = mesh("verify", str(dcp))
    assert (failed.code, failed.out.startswith(f"Error (files): {sound.name}: it is missing")) == (1, True)
    result = json.loads(mesh("verify", str(dcp), "--json").out)
    assert (result["passed"], result["errors"][0]["file"]) == (False, sound.name)
    refused = mesh("verify", str(tmp_path))
    assert (refused.code, "has no ASSETMAP.xml" in one_sentence(refused)) == (2, True)
