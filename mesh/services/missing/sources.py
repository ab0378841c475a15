"""Remembers which trees were made from this machine's files, with one file for each in the data folder.

A job's own file map cannot be trusted for this, because the node also signs jobs that it resubmits for other users.
"""

from __future__ import annotations

import json
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from mesh.api.bodies.missing import Source
from mesh.api.convert import from_json, to_json
from mesh.identity.files import make_private_folder, write_private
from mesh.model.ids import Digest
from mesh.node.errors import HomeUnwritable


class Sources:
    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def get(self, root: Digest) -> Source | None:
        """Return None also if the record is damaged. The user then decides about every file."""
        try:
            return from_json(Source, json.loads(self._file(root).read_bytes()), "source")
        except (OSError, ValueError):
            return None

    def put(self, root: Digest, source: Source) -> None:
        """Raises HomeUnwritable."""
        try:
            make_private_folder(self._folder)
            write_private(self._file(root), json.dumps(to_json(source)).encode())
        except OSError as error:
            raise HomeUnwritable(home=self._folder, reason=error.strerror) from error

    def keep_only(self, roots: Collection[Digest]) -> None:
        for file in set(self._folder.glob("*.json")) - set(map(self._file, roots)):
            with suppress(OSError):
                file.unlink()

    def _file(self, root: Digest) -> Path:
        return self._folder / f"{root.hex()}.json"
