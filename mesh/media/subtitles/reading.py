"""Reads the files of a request, in whichever format and encoding they were saved."""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from mesh.errors import Mistakes, marked
from mesh.media.subtitles.cues import MILLISECONDS, Cue, SubtitleTrack, clock_time, screens, text_of
from mesh.media.subtitles.errors import BadSubtitles, UnreadableText, naming, require
from mesh.media.subtitles.languages import UNDETERMINED, code_page, language_in_name, language_tag
from mesh.media.subtitles.request import SubtitleRequest, SubtitleUse
from mesh.media.subtitles.srt import milliseconds, parse_srt
from mesh.model.frames import MAX_FRAME, MIN_FRAME
from mesh.model.words import plural

MAX_TRACKS = 64
MAX_BYTES = 4 * 1024**2
MAX_CUES = 20_000
MAX_CUE_CHARACTERS = 1000
MAX_VISIBLE_CUES = 8
_BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
    (codecs.BOM_UTF8, "utf-8-sig"),
)
_XML_ENCODING = re.compile(rb"\s*<\?xml[^>]{0,80}encoding=[\"'](?!(?i:utf))([\w.-]{1,40})")
"""An editor that saves a file in a code page leaves its declaration of UTF-8 as it is."""


def read_tracks(
    request: SubtitleRequest, use: SubtitleUse, default_fonts: Sequence[Path] | None = None
) -> tuple[SubtitleTrack, ...]:
    """Return the subtitles, and then the captions. Raises BadSubtitles for all files together.

    A process that cannot search for fonts passes the `default_fonts` that it has found earlier.
    """
    named = [
        *_with_languages(request.subtitles, request.subtitle_language, is_captions=False),
        *_with_languages(request.captions, request.caption_language, is_captions=True),
    ]
    if request and not named:
        raise BadSubtitles(
            reason=marked("there are options for them, but no files. Add --subtitles or --captions")
        )
    if request.subtitle_font and use is not SubtitleUse.DCP:
        raise BadSubtitles(reason=marked("only a DCP embeds a font. Leave out --subtitle-font"))
    if not MIN_FRAME <= (request.subtitle_start or 0) <= MAX_FRAME:
        raise BadSubtitles(
            reason=marked(
                "--subtitle-start must be a frame from {min_frame} to {max_frame}",
                min_frame=MIN_FRAME,
                max_frame=MAX_FRAME,
            )
        )
    if len(named) > MAX_TRACKS:
        raise BadSubtitles(reason=f"there are more than {MAX_TRACKS} files. Leave some out")
    start, mistakes, tracks = _start(request.subtitle_time), Mistakes(), []
    for path, language, is_captions in named:
        with mistakes, naming(str(path)):
            track = SubtitleTrack(path.name, language or "", is_captions, (), start)
            tracks.append(_read(path, track, request.subtitle_encoding, use))
    mistakes.tell()
    if use is SubtitleUse.DCP and tracks:
        require("fontTools")
        from mesh.media.subtitles.fonts import with_fonts

        return with_fonts(tracks, [Path(one) for one in request.subtitle_font], default_fonts)
    return tuple(tracks)


def _with_languages(
    paths: Sequence[str], languages: Sequence[str], *, is_captions: bool
) -> Iterator[tuple[Path, str | None, bool]]:
    flag = _language_flag(is_captions)
    if languages and len(languages) != len(paths):
        raise BadSubtitles(
            reason=marked(
                "{flag} is given {times} for {files}. Give it once for each file, in the same order",
                flag=flag,
                times=plural(len(languages), "time"),
                files=plural(len(paths), "file"),
            )
        )
    for index, path in enumerate(paths):
        tag = language_tag(languages[index]) if languages else None
        if languages and tag is None:
            raise BadSubtitles(
                reason=marked(
                    "{flag} must be a tag such as en or pt-BR, not {language!r}",
                    flag=flag,
                    language=languages[index][:40],
                )
            )
        yield Path(path), tag, is_captions


def _language_flag(is_captions: bool) -> str:
    return "--caption-language" if is_captions else "--subtitle-language"


def _start(text: str | None) -> int:
    time = re.fullmatch(r"(-?)([0-9]{1,2}:[0-5][0-9]:[0-5][0-9])(?:[.,]([0-9]{1,3})|:00)?", text or "0:00:00")
    if time is None:
        raise BadSubtitles(
            reason=marked("--subtitle-time must be a time such as 01:00:00.000, not {text!r:.40}", text=text)
        )
    return milliseconds(time[2], time[3]) * (-1 if time[1] else 1)


def _read(path: Path, track: SubtitleTrack, encoding: str | None, use: SubtitleUse) -> SubtitleTrack:
    if path.exists() and not path.is_file():
        raise UnreadableText("is not a file. Name an SRT, WebVTT or TTML file")
    with path.open("rb") as file:
        data = file.read(MAX_BYTES + 1)
    if len(data) > MAX_BYTES:
        raise UnreadableText(f"is larger than {MAX_BYTES >> 20} MiB. Name an SRT, WebVTT or TTML file")
    language = track.language or language_in_name(path.name)
    text, notes = _decoded(data, encoding, language or UNDETERMINED)
    if text.lstrip().startswith("<"):
        require("ttconv")
        from mesh.media.subtitles.ttml import media_time, parse_ttml

        parsed = parse_ttml(text, keeps_layout=use is SubtitleUse.IMF)
        cues, language, notes = parsed.cues, language or language_tag(parsed.language), notes + parsed.notes
        track = replace(track, ttml=parsed.document, start=track.start and media_time(text, track.start))
    else:
        cues = parse_srt(text)
    if language is None and use is not SubtitleUse.MOVIE:
        flag = _language_flag(track.is_captions)
        remedy = marked("{@subtitle-language:Specify it, as in {flag} en}", flag=flag)
        raise UnreadableText("does not state its language", remedy)
    return replace(track, language=language or UNDETERMINED, cues=_checked(cues), notes=tuple(notes))


def _decoded(data: bytes, encoding: str | None, language: str) -> tuple[str, list[str]]:
    """Return the text, and a note if its encoding had to be guessed. Unicode is recognised, whatever `encoding` is."""
    found = next((name for mark, name in _BYTE_ORDER_MARKS if data.startswith(mark)), None)
    if found is None and data[:2].count(0) == 1:
        found = "utf-16-le" if data[0] else "utf-16-be"
    if found is None and data.decode(errors="ignore").encode() == data:
        found = "utf-8"
    declared = _XML_ENCODING.match(data)
    found = found or encoding or (declared[1].decode() if declared else None)
    chosen = found or code_page(language)
    try:
        text = data.decode(chosen).rstrip("\0\x1a")
    except LookupError:
        raise UnreadableText(
            marked(
                "cannot be read as {chosen!r}. Name an encoding such as --subtitle-encoding cp1250",
                chosen=chosen[:40],
            )
        ) from None
    except ValueError:
        raise UnreadableText(
            f"is not valid {chosen}",
            marked("Save it as UTF-8{@subtitle-encoding:, or name its encoding with --subtitle-encoding}"),
        ) from None
    if "\0" in text:
        raise UnreadableText("is not a text file. Name an SRT, WebVTT or TTML file")
    note = marked(
        "is not Unicode, and was read as {chosen}. If that is wrong, use --subtitle-encoding", chosen=chosen
    )
    return text.lstrip("\ufeff"), [] if found else [note]


def _checked(found: Sequence[Cue]) -> tuple[Cue, ...]:
    cues = sorted(dict.fromkeys(cue for cue in found if cue.lines), key=lambda cue: cue.start)
    if not cues:
        raise UnreadableText("has no cues with text. Name an SRT, WebVTT or TTML file")
    if len(cues) > MAX_CUES:
        raise UnreadableText(f"has more than {MAX_CUES} cues. Split the film")
    for cue in cues:
        if sum(len(text_of(line)) for line in cue.lines) > MAX_CUE_CHARACTERS:
            at = clock_time(cue.start / MILLISECONDS)
            raise UnreadableText(f"has more than {MAX_CUE_CHARACTERS} characters at {at}. Split that cue")
    for start, _, visible in screens(cues):
        if len(visible) > MAX_VISIBLE_CUES:
            at = clock_time(start / MILLISECONDS)
            raise UnreadableText(f"shows more than {MAX_VISIBLE_CUES} cues at {at}. Correct their times")
    return tuple(cues)
