"""Reads ffmpeg's lists of clips: https://ffmpeg.org/ffmpeg-formats.html#concat"""

from __future__ import annotations

import re

from mesh.engines.command.scenes.scan import SceneScan, read_document

_FILE = re.compile(r"[ \t]*file[ \t]+((?:'[^']*'?|\\.|[^\s'\\])+)")
_OF_FILE = re.compile(r"[ \t]*(duration|inpoint|outpoint|file_packet_meta|file_packet_metadata|option)\s")
"""The directives that apply to the last `file` before them."""
_QUOTED = re.compile(r"'([^']*)'?|\\(.)")


def read_list(scan: SceneScan, file: str) -> str:
    """The copy leaves out missing clips. Raises UnreadableEdit."""
    lines = re.split(r"\r\n?|\n", read_document(file).decode("utf-8-sig", "surrogateescape"))
    kept, is_missing = [], False
    for line in lines:
        if found := _FILE.match(line):
            path = _QUOTED.sub(lambda part: part[1] or part[2] or "", found[1]).removeprefix("file:")
            place = scan.add(path, file, reader=read_list if path.lower().endswith(".ffconcat") else None)
            is_missing = place is None
            if place is not None:
                kept.append("file '{}'".format(place.replace("'", r"'\''")))
        elif not (is_missing and _OF_FILE.match(line)):
            kept.append(line)
    return "\n".join(kept)
