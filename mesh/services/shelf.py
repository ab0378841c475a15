"""Keeps one small record for each job in a folder, so that it outlives the node's process.

A file's first line is a checksum of the JSON that follows, because a number that the disk has changed is still valid JSON.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Generic, Protocol, TypeVar

from mesh.api.convert import from_json, to_json
from mesh.blocks.recipe import digest_of
from mesh.config.aside import set_aside
from mesh.identity.files import make_private_folder, write_private
from mesh.model.ids import JobId
from mesh.node.errors import HomeUnwritable


class _OfJob(Protocol):
    @property
    def job(self) -> JobId: ...


Record = TypeVar("Record", bound=_OfJob)


class Shelf(Generic[Record]):
    def __init__(self, kind: type[Record], folder: Path, warn: Callable[[str], None], loss: str) -> None:
        """`warn` gets a message for each damaged file. `loss` begins that message, and tells the user what is lost."""
        self._kind = kind
        self._folder = folder
        self._warn = warn
        self._loss = loss

    def stored(self) -> Iterator[Record]:
        """Reads all records. Damaged files are set aside."""
        for file in sorted(self._folder.glob("*.json")):
            try:
                check, _, data = file.read_bytes().partition(b"\n")
                if check != _check(data):
                    raise ValueError("it is damaged")
                yield from_json(self._kind, json.loads(data), file.name)
            except (OSError, ValueError) as error:
                left = file
                with suppress(OSError):
                    left = set_aside(file)
                self._warn(f"{self._loss}. What is left of it is {left}: {error}")

    def keep(self, record: Record) -> None:
        """Returns once the record is on the disk. Raises HomeUnwritable."""
        try:
            make_private_folder(self._folder)
            data = json.dumps(to_json(record)).encode()
            write_private(self._file(record.job), _check(data) + b"\n" + data)
        except OSError as error:
            raise HomeUnwritable(home=self._folder, reason=error.strerror) from error

    def forget(self, job: JobId) -> None:
        self._file(job).unlink(missing_ok=True)

    def _file(self, job: JobId) -> Path:
        return self._folder / f"{job.hex()}.json"


def _check(data: bytes) -> bytes:
    return digest_of(data).hex().encode()
