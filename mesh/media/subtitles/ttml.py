"""Reads TTML with ttconv. IMF gets the document with its own layout, and other formats get its cues."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from fractions import Fraction
from itertools import pairwise
from typing import Any
from xml.etree import ElementTree

from ttconv import model
from ttconv import style_properties as styles
from ttconv.filters.doc.imsc11text import IMSC11TextFilter, IMSC11TextFilterConfig
from ttconv.imsc import reader, writer
from ttconv.imsc.config import IMSCWriterConfiguration
from ttconv.isd import ISD

from mesh.lazy.dataclasses import dataclass
from mesh.media.subtitles.cues import Cue, CueAlignment, CuePlace, TextSpan, Timeline, clock_time, tidy_lines
from mesh.media.subtitles.errors import UnreadableText

_STYLE = styles.StyleProperties
_ENDLESS = Fraction(100 * 3600)
_MAX_DEPTH = 64
_DRAFTS = ("http://www.w3.org/2006/10/ttaf1", "http://www.w3.org/2006/04/ttaf1")
"""The namespaces of DFXP, which editing programs still write."""
_TTML = "http://www.w3.org/ns/ttml"
_HARMLESS = ("Error reading style property", "non existant style id", "Unknown property")


@dataclass(frozen=True, slots=True)
class ParsedTtml:
    language: str
    cues: list[Cue]
    document: str
    """Empty unless the layout is kept."""
    notes: list[str]


def parse_ttml(text: str, *, keeps_layout: bool) -> ParsedTtml:
    """Raises UnreadableText."""
    with _complaints() as complaints:
        document = _document(text)
        cues, notes = list(_cues(document)), list[str]()
        is_imsc = keeps_layout and _is_imsc(_document(text), notes)
    if serious := [one for one in complaints if not one.startswith(_HARMLESS)]:
        raise UnreadableText(f"is not valid TTML ({serious[0][:100]})", "Correct it, or export it again")
    if complaints:
        notes.append(f"has a style that is ignored ({complaints[0][:100]})")
    if not is_imsc and any(isinstance(one, model.Ruby) for one in _elements(document)):
        notes.append("has ruby text, which is shown in parentheses")
    return ParsedTtml(document.get_lang(), cues, text if is_imsc else "", notes)


def media_time(text: str, milliseconds: int) -> int:
    """Convert a time as a document writes it. Timecode counts frames, so an hour of it at 23.976 fps lasts 3.6 s longer."""
    root = _root(text)
    if root.get(f"{{{_TTML}#parameter}}timeBase") != "smpte":
        return milliseconds
    seconds, rest = divmod(abs(milliseconds), 1000)
    root[:] = [ElementTree.Element(f"{{{_TTML}}}body", begin=f"{clock_time(Fraction(seconds))[:-4]}:00")]
    ElementTree.SubElement(ElementTree.SubElement(root[0], f"{{{_TTML}}}div"), f"{{{_TTML}}}p").text = "."
    with _complaints():
        begin = Fraction(reader.to_model(ElementTree.ElementTree(root)).get_body().get_begin() or 0)
    return (round(begin * 1000) + rest) * (-1 if milliseconds < 0 else 1)


def check_syntax(root: ElementTree.Element) -> None:
    """Raise UnreadableText if a document has a time or a style that cannot be read."""
    with _complaints() as complaints:
        reader.to_model(ElementTree.ElementTree(root))
    if complaints:
        raise UnreadableText(f"is not valid TTML ({complaints[0][:100]})")


def retimed(text: str, timeline: Timeline, rate: Fraction, language: str) -> ElementTree.Element:
    """Return the part of a document that a timeline covers, with times in frames that play at `rate`."""

    def move(element: Any, old_parent: Fraction, new_parent: Fraction) -> None:
        def interval(begin: Fraction | None, end: Fraction | None, base: Fraction) -> list[Fraction]:
            times = base + (begin or 0), _ENDLESS if end is None else base + end
            return [min(max(timeline.position(time), 0), timeline.length) / rate for time in times]

        old = old_parent + (element.get_begin() or 0)
        begin, end = interval(element.get_begin(), element.get_end(), old_parent)
        if begin == end and isinstance(element, model.P):
            element.remove()
            return
        if element.get_begin() is not None or element.get_end() is not None:
            element.set_begin(begin - new_parent)
            element.set_end(end - new_parent)
        for step in list(element.iter_animation_steps()):
            first, last = interval(step.begin, step.end, old)
            element.remove_animation_step(step)
            element.add_animation_step(replace(step, begin=first - begin, end=last - begin))
        for child in list(element):
            move(child, old, begin)

    with _complaints():
        document = _document(text)
        for top in (*document.iter_regions(), document.get_body()):
            move(top, Fraction(), Fraction())
        for element in (document, *document.iter_regions(), *_elements(document)):
            if not isinstance(element, model.Text):
                element.set_lang(language)
        root: ElementTree.Element = writer.from_model(document, IMSCWriterConfiguration(fps=rate)).getroot()
    return root


class _Builder(ElementTree.TreeBuilder):
    _depth = 0

    def doctype(self, *_declaration: str | None) -> None:
        raise UnreadableText("has a DOCTYPE, which TTML does not use", "Remove that declaration")

    def start(self, tag: str, attributes: dict[str, str], /) -> ElementTree.Element:
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise UnreadableText(f"has more than {_MAX_DEPTH} levels of elements", "Export it again")
        if tag.endswith("}image") or any(name.endswith("}backgroundImage") for name in attributes):
            raise UnreadableText("has subtitles that are images", "Export them as text")
        return super().start(tag, attributes)

    def end(self, tag: str, /) -> ElementTree.Element:
        self._depth -= 1
        return super().end(tag)


def _root(text: str) -> ElementTree.Element:
    for draft in _DRAFTS:
        text = text.replace(f"{draft}#style", f"{draft}#styling").replace(draft, _TTML)
    try:
        return ElementTree.fromstring(text.lstrip(), ElementTree.XMLParser(target=_Builder()))
    except (ElementTree.ParseError, ValueError) as error:
        raise UnreadableText(f"is not valid XML ({error})", "Correct it, or export it again") from error


def _document(text: str) -> Any:
    root = _root(text)
    _close_open_ends(root)
    document = reader.to_model(ElementTree.ElementTree(root))
    if document is None or document.get_body() is None:
        raise UnreadableText("is not TTML, or has no body", "Name an SRT, WebVTT or TTML file")
    return document


def _close_open_ends(root: ElementTree.Element) -> None:
    """ttconv ends a container too early if it begins later than its parent and has no end, which would drop cues."""
    for parent in root.iter():
        for child in parent:
            if child.attrib.keys() & {"end", "dur"} or child.get("timeContainer") == "seq" or not len(child):
                continue
            if parent.get("timeContainer") == "seq":
                raise UnreadableText(
                    "has a sequence with a part that states no end", "Give each part a duration"
                )
            if "begin" in child.attrib:
                child.set("dur", f"{_ENDLESS}s")


@contextmanager
def _complaints() -> Iterator[list[str]]:
    """Collect the errors that ttconv logs when it skips a part of a document, and catch those that it raises."""
    found: list[str] = []

    class Collector(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            if record.levelno >= logging.ERROR or "unknown region" in record.getMessage():
                found.append(record.getMessage())

    logger, collector = logging.getLogger("ttconv"), Collector()
    logger.propagate = False
    logger.addHandler(collector)
    try:
        yield found
    except (ValueError, TypeError, RuntimeError, ArithmeticError, LookupError, AttributeError) as error:
        raise UnreadableText(f"is not valid TTML ({str(error)[:100]})", "Export it again") from error
    finally:
        logger.removeHandler(collector)


def _elements(document: Any) -> Iterator[Any]:
    yield from document.get_body().dfs_iterator()


def _is_imsc(document: Any, notes: list[str]) -> bool:
    """A document without regions has no layout to keep: players would show its text in the top left corner."""
    if not any(region.has_style(_STYLE.Extent) for region in document.iter_regions()):
        return False
    try:
        for _ in _each_paragraph_alone(document.get_body()):
            IMSC11TextFilter(IMSC11TextFilterConfig()).process(document)
    except ValueError as error:
        notes.append(f"gets the standard layout, because its own is not valid IMSC ({str(error)[:100]})")
        return False
    return True


def _each_paragraph_alone(parent: Any) -> Iterator[Any]:
    """Yield each paragraph while the body has only it and its ancestors, so that computing its styles visits no others."""
    children = list(parent)
    for child in children:
        child.remove()
    for child in children:
        parent.push_child(child)
        yield from [child] if isinstance(child, model.P) else _each_paragraph_alone(child)
        child.remove()
    for child in children:
        parent.push_child(child)


def _cues(document: Any) -> Iterator[Cue]:
    for paragraph in _each_paragraph_alone(document.get_body()):
        changes = ISD.significant_times(document)
        times = {min(time, _ENDLESS) for time in (*changes, _ENDLESS)}
        cues: list[Cue] = []
        for begin, end in pairwise(sorted(times)):
            for region in ISD.from_model(document, begin, changes).iter_regions():
                for shown in (one for one in region.dfs_iterator() if isinstance(one, model.P)):
                    cue = Cue(
                        round(begin * 1000),
                        round(end * 1000),
                        tidy_lines(_lines(shown)),
                        *_place(region, shown),
                    )
                    if cues and cues[-1] == replace(cue, start=cues[-1].start, end=cue.start):
                        cue = replace(cue, start=cues.pop().start)
                    cues.append(cue)
        texts = (one.get_text() for one in paragraph.dfs_iterator() if isinstance(one, model.Text))
        if not cues and any(map(str.strip, texts)):
            raise UnreadableText(
                "has a paragraph that is never shown, because it has no region or no duration", "Correct it"
            )
        yield from cues


def _lines(paragraph: Any) -> list[list[TextSpan]]:
    lines: list[list[TextSpan]] = [[]]
    for element in paragraph.dfs_iterator():
        if isinstance(element, model.Br):
            lines.append([])
        elif isinstance(element, model.Text):
            span = element.parent()
            if (
                isinstance(span.parent(), model.Rp)
                or span.get_style(_STYLE.Visibility) is styles.VisibilityType.hidden
            ):
                continue
            style = TextSpan(
                "",
                span.get_style(_STYLE.FontStyle) is not styles.FontStyleType.normal,
                span.get_style(_STYLE.FontWeight) is styles.FontWeightType.bold,
                bool(span.get_style(_STYLE.TextDecoration).underline),
                bytes(span.get_style(_STYLE.Color).components[:3]).hex().upper().replace("FFFFFF", ""),
            )
            text = f"({element.get_text()})" if isinstance(span.parent(), model.Rt) else element.get_text()
            first, *others = text.split("\n")
            lines[-1].append(replace(style, text=first))
            lines += [[replace(style, text=other)] for other in others]
    return lines


def _place(region: Any, paragraph: Any) -> tuple[CuePlace, CueAlignment]:
    """Return the nearest of the nine positions. A region that fills the picture and sets no alignment has the usual one."""
    origin, extent = region.get_style(_STYLE.Origin), region.get_style(_STYLE.Extent)
    down = {"before": 0, "center": 0.5, "after": 1}[region.get_style(_STYLE.DisplayAlign).value]
    across = {"start": 0, "center": 0.5, "end": 1}[paragraph.get_style(_STYLE.TextAlign).value]
    if extent.height.value == 100 and not down:
        return CuePlace.BOTTOM, CueAlignment.CENTER
    if paragraph.get_style(_STYLE.Direction) is styles.DirectionType.rtl:
        across = 1 - across
    row, column = (
        max(0, min(2, int((start.value + share * size.value) * 3 / 100)))
        for start, share, size in ((origin.y, down, extent.height), (origin.x, across, extent.width))
    )
    return list(CuePlace)[row], list(CueAlignment)[column]
