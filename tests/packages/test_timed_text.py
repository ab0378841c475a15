"""Subtitles and captions in a DCP and in IMF: what the track files hold, and what the verifier finds in them."""

import io
from fractions import Fraction
from xml.etree import ElementTree

import pytest
from fontTools.fontBuilder import FontBuilder
from fontTools.pens.ttGlyphPen import TTGlyphPen
from fontTools.ttLib import TTFont
from imschrm import doc_sequence, hrm
from ttconv.filters.doc.imsc11text import IMSC11TextFilter
from ttconv.imsc import reader

from mesh.media.hdr_metadata import LightLevels
from mesh.media.subtitles.fonts import MAX_EMBEDDED_BYTES
from mesh.media.subtitles.reading import read_tracks
from mesh.media.subtitles.request import SubtitleRequest, SubtitleUse
from mesh.media.subtitles.ttml import parse_ttml
from mesh.packages.frame_format import frame_comment
from mesh.packages.reading.package import read_package
from mesh.packages.reading.timed_text import read_timed_text
from mesh.packages.subtitle_tracks import subtitle_tracks
from mesh.packages.verifying import verify
from mesh.packages.writing.original import Original
from tests.packages.samples import DCP, IMF, codestream, rewrite
from tests.support.packages import hiss
from tests.support.subtitles import FIRST, SRT, TTML, cue, plain, read, saved

REELS = (120, 72, 24)
"""The first cue crosses into the second reel, and the third has none."""


def write(folder, packager, subtitles, captions=(), reels=REELS, **more):
    """The tracks are pairs of a file's name and its content."""
    files = [tuple(saved(folder.parent, *one) for one in kind) for kind in (subtitles, captions)]
    use = SubtitleUse.IMF if packager is IMF else SubtitleUse.DCP
    tracks = read_tracks(SubtitleRequest(files[0], captions=files[1]), use)
    frame = codestream(packager).replace(
        b"\xff\x55",
        b"\xff\x64\x00\xa4\x00\x01"
        + frame_comment(packager.format, bytes(16), LightLevels()).ljust(160)
        + b"\xff\x55",
    )
    packager.write(folder, [frame] * 216, reels=reels, sounds=[hiss(0, 432_000, 2)], texts=tracks, **more)
    return folder


def text_files(folder, *originals):
    """Return each playlist's title, with the name of each of its text tracks and their files."""
    package = read_package(folder, originals)
    return {
        playlist.title: [
            (track[0].name, [read_timed_text(package.paths[one.resources[0].file]) for one in track])
            for track in playlist.text_tracks()
        ]
        for playlist in package.folders[0].playlists.values()
    }


def cinema_cues(file):
    return [
        (one.get("TimeIn"), one.get("TimeOut"), "\n".join("".join(line.itertext()) for line in one))
        for one in ElementTree.fromstring(file.document).iterfind(".//{*}Subtitle")
    ]


def assert_verified(folder, *originals):
    found = verify(folder, originals)
    assert (found.errors, found.warnings) == ((), ())
    assert not [note for note in found.skipped if "sub_" in note or "ubtitle" in note or "tracks" in note]


def test_a_dcp_has_a_playlist_for_each_language_and_a_track_in_every_reel(tmp_path):
    subtitles = [("a.de.srt", SRT), ("a.ru.srt", cue("Привет", "0:05,0 --> 0:06,0"))]
    captions = [("b.en.srt", cue("[a door slams somewhere in the house]", "0:08,0 --> 0:09,0"))]
    found = text_files(write(tmp_path / "dcp", DCP, subtitles, captions))
    assert_verified(tmp_path / "dcp")
    assert sorted(found) == ["Test (de)", "Test (ru)"]
    (name, german), (captions_name, english) = found["Test (de)"]
    assert (name, captions_name) == ("MainSubtitle", "ClosedCaption")
    assert list(map(cinema_cues, german)) == [
        [("00:00:04:12", "00:00:05:00", FIRST)],
        [("00:00:00:00", "00:00:01:00", FIRST), ("00:00:02:00", "00:00:02:12", "Above")],
        [("00:00:00:09", "00:00:01:00", " ")],
    ]
    assert cinema_cues(english[2])[0][2] == "[a door slams somewhere in the\nhouse]"
    assert b'Valign="top" Vposition="12"><Font Color="FFFFFF00">Above</Font></Text>' in german[1].document
    (font,) = found["Test (ru)"][0][1][1].resources.values()
    assert ord("П") in TTFont(io.BytesIO(font)).getBestCmap()

    package = read_package(tmp_path / "dcp")
    tracks, warnings = subtitle_tracks(package, package.versions())
    assert ([one.title for one in tracks], warnings) == (["de subtitles", "ru subtitles", "en captions"], [])
    assert tracks[0].cues == read(tmp_path, SRT).cues


@pytest.mark.parametrize("content", [SRT, TTML], ids=["srt", "ttml"])
def test_imf_has_valid_imsc_in_every_segment(tmp_path, content):
    (tracks,) = text_files(
        write(tmp_path / "imf", IMF, [("a.fr.txt", content)], [("b.en.srt", SRT)])
    ).values()
    assert_verified(tmp_path / "imf")
    assert [name for name, _ in tracks] == ["SubtitlesSequence", "HearingImpairedCaptionsSequence"]
    documents = [file.document.decode() for file in tracks[0][1]]
    parsed = [parse_ttml(one, keeps_layout=False) for one in documents]
    assert [plain(one.cues) for one in parsed] == [
        [(4500, 5000, FIRST)],
        [(0, 1000, FIRST), (2000, 2500, "Above")],
        [],
    ]
    assert {one.language for one in parsed} == {file.languages for file in tracks[0][1]} == {"fr"}
    assert ('tts:origin="12% 70%"' in documents[0]) == (content is TTML)

    class Failing(hrm.EventHandler):
        def error(self, message, *details):
            pytest.fail(message)

    for document in documents:
        IMSC11TextFilter().process(reader.to_model(ElementTree.ElementTree(ElementTree.fromstring(document))))
        hrm.validate(doc_sequence.iter_isd([(Fraction(0), None, document)]), Failing())


@pytest.mark.parametrize("packager", [DCP, IMF], ids=["dcp", "imf"])
def test_a_supplement_keeps_the_tracks_and_holds_only_the_reels_that_differ(tmp_path, packager):
    first = write(tmp_path / "v1", packager, [("a.de.srt", SRT), ("a.en.srt", SRT)])
    second = write(tmp_path / "v2", packager, [("a.de.srt", SRT.replace("Above", "Oben"))], earlier=[first])
    assert [b"Oben" in path.read_bytes() for path in second.glob("*.mxf")] == [True]
    assert next(iter(Original(read_package(second, [first])).texts)).language == "de"
    third = write(tmp_path / "v3", packager, [("a.fr.srt", SRT)], earlier=[second, first])
    assert len(list(third.glob("*.mxf"))) == 3
    assert_verified(third, second, first)
    tracks = [files for version in text_files(third, second, first).values() for _, files in version]
    # IMF has all three languages, and a DCP's version file is for the language that it was given.
    assert [b"Oben" in files[1].document for files in tracks].count(True) == (packager is IMF)
    assert len(tracks) == (3 if packager is IMF else 1)


def test_a_large_font_is_reduced_to_the_characters_in_use(tmp_path):
    characters = {code: f"g{code}" for code in (32, 0x4E00, 0x4E01, 0x4E02)}
    builder, names = FontBuilder(1000), [".notdef", *characters.values()]
    builder.setupGlyphOrder(names)
    builder.setupCharacterMap(characters)
    builder.setupGlyf(dict.fromkeys(names, TTGlyphPen(None).glyph()))
    builder.setupHorizontalMetrics(dict.fromkeys(names, (1000, 0)))
    builder.setupHorizontalHeader()
    builder.save(tmp_path / "large.ttf")
    with (tmp_path / "large.ttf").open("ab") as file:
        file.write(bytes(MAX_EMBEDDED_BYTES))
    track = read(tmp_path, cue("一丁"), use=SubtitleUse.DCP, subtitle_font=(str(tmp_path / "large.ttf"),))
    assert len(track.font) < MAX_EMBEDDED_BYTES < (tmp_path / "large.ttf").stat().st_size
    assert set(TTFont(io.BytesIO(track.font)).getBestCmap()) == set(map(ord, " 一丁"))


@pytest.mark.parametrize(
    ("packager", "old", "new", "finding"),
    [
        (DCP, "Grüße", "G日本", "its font lacks 日 (U+65E5)"),
        (DCP, 'TimeOut="00:00:05:00"', 'TimeOut="00:00:05:01"', "cue 1 at 00:00:04:12 ends after its reel"),
        (DCP, 'TimeIn="00:00:04:12"', 'TimeIn="00:00:04:24"', "has invalid times"),
        (DCP, 'TimeIn="00:00:04:12"', 'TimeIn="00:00:03:12"', "starts in the first 4 seconds"),
        (DCP, "<Language>de", "<Language>fr", "but the playlist states de"),
        (DCP, "<EditRate>24", "<EditRate>25", "another edit rate"),
        (DCP, '"font">urn:uuid', '"font">urn:uuix', "lacks the font"),
        (DCP, 'Valign="bottom"', 'Valign="middle"', "not an element of the set"),
        (DCP, "</SubtitleList>", "</SubtitleLisp>", "not valid XML"),
        (IMF, 'xml:lang="de"', 'xml:lang="fr"', "but its header states de"),
        (IMF, 'begin="108f"', 'begin="108x"', "Bad begin attribute"),
        (IMF, 'ns/ttml"', 'ns/html"', "is not IMSC"),
    ],
    ids=lambda value: value[:20] if isinstance(value, str) else "",
)
def test_the_verifier_finds_faults_in_timed_text(tmp_path, packager, old, new, finding):
    folder = write(tmp_path / "package", packager, [("a.de.srt", SRT)])
    package = read_package(folder)
    path = package.paths[package.playlist().text_tracks()[0][0].resources[0].file]
    rewrite(path, path.read_bytes().replace(old.encode(), new.encode(), 1))
    found = verify(folder)
    (only,) = (*found.errors, *found.warnings)
    assert (only.file, finding in only.message) == (path.name, True), only


def test_a_track_that_a_movie_cannot_show_is_left_out_with_a_warning(tmp_path):
    (path,) = write(tmp_path / "dcp", DCP, [("a.de.srt", SRT)], reels=(216,)).glob("sub_*")
    rewrite(path, path.read_bytes().replace(b"<ReelNumber>1</ReelNumber>", b"<Image>1</Image>".ljust(26)))
    package = read_package(tmp_path / "dcp")
    assert subtitle_tracks(package, package.versions()) == (
        (),
        ["the package's de subtitles are left out, because they are images"],
    )
