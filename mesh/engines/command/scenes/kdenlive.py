"""Kdenlive's black background is minutes longer than the edit, and older versions save that as the timeline's length."""

from __future__ import annotations

import os
from functools import cache
from xml.etree.ElementTree import Element

from mesh.engines.command.scenes.scan import UnreadableEdit


def end_with_last_clip(project: Element, file: str) -> None:
    """Shorten such a timeline to its longest other track, as Kdenlive does when it renders. Raises UnreadableEdit."""
    by_id = {one.get("id", ""): one for one in project if one.get("id")}
    outer = project.findall("tractor")[-1:]
    if outer and len(tracks := outer[0].findall("track")) == 1:  # it only selects a sequence
        outer += (*tracks, by_id.get(tracks[0].get("producer", ""), outer[0]))
    if not outer or len(tracks := outer[-1].findall("track")) < 2:
        return
    black = by_id.get(tracks[0].get("producer", ""))
    if black is None or black.tag != "producer" or outer[-1].get("out") not in (None, black.get("out")):
        return
    if "black_track" not in (black.get("id"), black.findtext("property[@name='kdenlive:playlistid']")):
        return

    @cache
    def length(element: Element) -> int:
        if element.tag == "blank":
            return _frames(element.get("length", "0"), project)
        if out := element.get("out"):
            return _frames(out, project) - _frames(element.get("in", "0"), project) + 1
        if element.tag in ("track", "entry"):
            return length(by_id[element.get("producer", "")])
        parts = [length(part) for part in element if part.tag in ("track", "entry", "blank")]
        return sum(parts) if element.tag == "playlist" else max(parts, default=0)

    try:
        end = max(1, *map(length, tracks[1:])) - 1
    except (ValueError, KeyError, ArithmeticError):
        raise UnreadableEdit(file=os.path.basename(file), reason="a track has no valid length") from None
    for element in (black, *outer):
        element.set("out", str(end))


def _frames(time: str, project: Element) -> int:
    """A time is a number of frames, or written as in `00:01:05.480`."""
    if ":" not in time:
        return int(time)
    profile = next(project.iter("profile"), project)
    rate = int(profile.get("frame_rate_num", "25")) / int(profile.get("frame_rate_den", "1"))
    hours, minutes, seconds = map(float, time.replace(",", ".").split(":"))
    return round((hours * 3600 + minutes * 60 + seconds) * rate)
