"""Chooses the font that a DCP embeds for each track. A cinema shows nothing for a character that the font lacks."""

from __future__ import annotations

import io
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from fontTools import subset
from fontTools.ttLib import TTFont

from mesh.errors import marked
from mesh.media.subtitles.cues import SubtitleTrack, text_of
from mesh.media.subtitles.errors import BadSubtitles, UnreadableText, naming

MAX_EMBEDDED_BYTES = 640_000
"""Older projectors load no larger font."""
MAX_FILE_BYTES = 64 * 1024**2
_RESTRICTED_LICENCE = 2
_OPENTYPE = (b"\0\1\0\0", b"OTTO")
_SYSTEM_FONTS = (
    "LiberationSans-Regular.ttf",
    "NotoSans-Regular.ttf",
    "DejaVuSans.ttf",
    "arial.ttf",
    "Arial.ttf",
)
_REMEDY = marked("{@subtitle-font:Name a TrueType or OpenType font with --subtitle-font}")


def with_fonts(
    tracks: Iterable[SubtitleTrack], paths: Sequence[Path], defaults: Sequence[Path] | None = None
) -> tuple[SubtitleTrack, ...]:
    """Give each track the first font that has all of its characters. Raises BadSubtitles."""
    read = cache(_read)
    for path in paths:
        read(path)
    found = []
    for track in tracks:
        path, font = _font_for(track, paths or (find_default_fonts() if defaults is None else defaults), read)
        found.append(replace(track, font=font, font_name=path.name))
    return tuple(found)


def missing_characters(font: bytes, text: str) -> list[str]:
    """Invisible format characters need no glyph. Raises UnreadableText."""
    with _parsed(font) as parsed:
        known = parsed.getBestCmap() or {}
    return sorted(one for one in set(text) if ord(one) not in known and unicodedata.category(one) != "Cf")


def describe_characters(characters: Sequence[str]) -> str:
    named = ", ".join(f"{one} (U+{ord(one):04X})" for one in characters[:5])
    return f"{named} and {len(characters) - 5} more" if len(characters) > 5 else named


def find_default_fonts() -> Iterator[Path]:
    """OpenImageIO includes the first and the last. Its Droid Sans has only Latin-1, and its Droid Sans Mono most of Europe."""
    from PIL import ImageFont

    library = find_spec("OpenImageIO")
    included = Path(library.origin).parent / "share" if library and library.origin else None
    yield from included.rglob("DroidSans.ttf") if included else ()
    for name in _SYSTEM_FONTS:
        with suppress(OSError):  # Pillow knows where each system keeps its fonts
            yield Path(str(ImageFont.truetype(name).path))
    yield from included.rglob("DroidSansMono.ttf") if included else ()


def _read(path: Path) -> bytes:
    with naming(str(path)):
        if path.stat().st_size > MAX_FILE_BYTES or not path.is_file():
            raise UnreadableText(f"is not a font of at most {MAX_FILE_BYTES >> 20} MiB", _REMEDY)
        data = path.read_bytes()
        with _parsed(data) as font:
            is_restricted = "OS/2" in font and font["OS/2"].fsType & 15 == _RESTRICTED_LICENCE
        if is_restricted:
            raise UnreadableText(
                marked("has a licence that forbids embedding it. Choose another --subtitle-font")
            )
    return data


def _font_for(
    track: SubtitleTrack, paths: Iterable[Path], read: Callable[[Path], bytes]
) -> tuple[Path, bytes]:
    text, lacking = " ".join(["", *(text_of(line) for cue in track.cues for line in cue.lines)]), []
    for path in paths:
        with naming(str(path)):
            if not (missing := missing_characters(read(path), text)):
                return path, _embeddable(read(path), text)
        lacking.append((missing, path.name))
    if not lacking:
        raise BadSubtitles(
            reason=marked("a DCP needs a font, and this machine has none. {remedy}", remedy=_REMEDY)
        )
    missing, name = min(lacking, key=lambda pair: len(pair[0]))
    raise BadSubtitles(
        reason=marked(
            "{track} uses {characters}, which the font {font} lacks. "
            "{@subtitle-font:Name a font that has them with --subtitle-font}",
            track=track.name,
            characters=describe_characters(missing),
            font=name,
        )
    )


def _embeddable(data: bytes, text: str) -> bytes:
    """A small font stays whole, so that a corrected cue changes only its own reel."""
    if len(data) <= MAX_EMBEDDED_BYTES and data.startswith(_OPENTYPE):
        return data
    options = subset.Options(notdef_outline=True, hinting=False, name_IDs=["*"])
    subsetter, output = subset.Subsetter(options), io.BytesIO()
    with _parsed(data) as font:
        options.drop_tables += ["FFTM"]  # FontForge's time stamps, about which fontTools would warn
        subsetter.populate(text=text)
        subsetter.subset(font)
        font.flavor = None
        font.save(output)
    return output.getvalue()


@contextmanager
def _parsed(data: bytes) -> Iterator[TTFont]:
    """Of a collection, the first font is read."""
    try:
        yield TTFont(io.BytesIO(data), fontNumber=0, recalcTimestamp=False)
    except Exception as error:  # fontTools raises all kinds of exceptions for a damaged table
        raise UnreadableText(f"is not a usable font ({str(error)[:80]})", _REMEDY) from error
