"""Remembers which trees were made from this machine's files, with one file for each in the data folder.

A job's own file map cannot be trusted for this, because the node also signs jobs that it resubmits for other users.
"""

from __future__ import annotations

import os
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from mesh.api.bodies.missing import Source
from mesh.model.ids import Digest
from mesh.services.shelf import json_file, write_record
from mesh.system import files


class Sources:
    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def get(self, root: Digest) -> Source | None:
        """Return None also if the record is damaged. The user then decides about every file."""
        return json_file(self._file(root), Source).read_if_intact()

    def put(self, root: Digest, source: Source) -> None:
        """Blocks until it is on the disk. Raises HomeUnwritable."""
        write_record(json_file(self._file(root), Source), source)

    def keep_only(self, roots: Collection[Digest]) -> None:
        try:
            names = set(os.listdir(self._folder))
        except OSError:
            return
        for name in names.difference(f"{root.hex()}.json" for root in roots):
            if name.endswith(".json"):
                with suppress(OSError):
                    files.remove(self._folder / name)

    def _file(self, root: Digest) -> Path:
        return self._folder / f"{root.hex()}.json"
