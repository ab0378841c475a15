"""Recognises a file that a script reads for one frame, and finds those of the job's other frames."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Container, Iterator

from mesh.api.bodies.missing import Source
from mesh.jobs.files.lookup import LocalMatch, look_up
from mesh.lazy.dataclasses import dataclass
from mesh.system import paths


@dataclass(frozen=True, slots=True)
class FileSeries:
    """The files of one folder whose names differ only in one number."""

    folder: str
    prefix: str
    suffix: str
    digits: int
    is_padded: bool
    """Whether the name that was seen has a leading zero. Otherwise it does not show how smaller numbers are written."""
    offset: int
    """A file's number minus its frame."""

    def files(self, frames: Container[int], project: str) -> Iterator[LocalMatch]:
        """Yield the files of these frames. No permission extends this beyond the project."""
        pattern = re.compile(rf"{re.escape(self.prefix)}(-?[0-9]+){re.escape(self.suffix)}")
        try:
            names = sorted(os.listdir(paths.native(self.folder)))
        except OSError:
            return  # renderers report each file then
        for name in filter(None, map(pattern.fullmatch, names)):
            number, path = int(name[1]), posixpath.join(self.folder, name[0])
            is_alike = name[1] == f"{number:0{self.digits}d}" or (
                name[1] == str(number) and not self.is_padded
            )
            if is_alike and number - self.offset in frames:
                found = look_up(path, Source(project), ())
                if path in found.files and not found.obstacle and os.access(found.files[path], os.R_OK):
                    yield found


def series_of(path: str, frame: int) -> Iterator[FileSeries]:
    """Yield a series for each number in the name of a file that `frame` has read."""
    folder, name = posixpath.split(path)
    for number in re.finditer("-?[0-9]+" if frame < 0 else "[0-9]+", name):
        is_padded = len(number[0]) > len(str(int(number[0])))
        prefix, suffix = name[: number.start()], name[number.end() :]
        yield FileSeries(folder, prefix, suffix, len(number[0]), is_padded, int(number[0]) - frame)
