"""Reads ffmpeg's lists of clips: https://ffmpeg.org/ffmpeg-formats.html#concat"""

from __future__ import annotations

import re

from mesh.engines.command.scenes.scan import SceneScan, read_document

_FILE = re.compile(r"[ \t]*file[ \t]+((?:'[^']*'?|\\.|[^\s'\\])+)")
_QUOTED = re.compile(r"'([^']*)'?|\\(.)")


def read_list(scan: SceneScan, file: str) -> str:
    """Raises UnreadableEdit."""
    lines = re.split(r"\r\n?|\n", read_document(file).decode("utf-8-sig", "surrogateescape"))
    for number, line in enumerate(lines):
        if found := _FILE.match(line):
            path = _QUOTED.sub(lambda part: part[1] or part[2] or "", found[1]).removeprefix("file:")
            place = scan.add(path, file, reader=read_list if path.lower().endswith(".ffconcat") else None)
            lines[number] = "file '{}'".format((place or path).replace("'", r"'\''"))
    return "\n".join(lines)
