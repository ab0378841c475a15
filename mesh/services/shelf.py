"""Keeps the services' records as JSON files, so that they outlive the node's process."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Generic, Protocol, TypeVar

from mesh.api.convert import from_json, to_json
from mesh.blocks.recipe import digest_of
from mesh.blocks.record_file import DamagedRecord, RecordFile
from mesh.config.aside import set_aside
from mesh.model.ids import JobId
from mesh.node.errors import HomeUnwritable
from mesh.system import files


class _OfJob(Protocol):
    @property
    def job(self) -> JobId: ...


T = TypeVar("T")
Record = TypeVar("Record", bound=_OfJob)


def json_file(path: Path, kind: type[T]) -> RecordFile[T]:
    return RecordFile(
        path,
        lambda record: json.dumps(to_json(record)).encode(),
        lambda data: from_json(kind, json.loads(data), path.name),
    )


def checked_json_file(path: Path, kind: type[T]) -> RecordFile[T]:
    """Its first line is a checksum, because a number that the disk has changed is still valid JSON."""
    return replace(json_file(path, kind), checksum=lambda data: f"{digest_of(data).hex()}\n".encode())


def write_record(file: RecordFile[T], record: T) -> None:
    """Blocks until the record is on the disk. Raises HomeUnwritable."""
    try:
        file.write(record)
    except OSError as error:
        raise HomeUnwritable(home=file.path.parent, reason=error.strerror) from error


class Shelf(Generic[Record]):
    """A folder with one record for each job."""

    def __init__(self, kind: type[Record], folder: Path, warn: Callable[[str], None], loss: str) -> None:
        """`warn` gets a message for each damaged file. `loss` begins that message, and tells the user what is lost."""
        self._kind = kind
        self._folder = folder
        self._warn = warn
        self._loss = loss

    def stored(self) -> Iterator[Record]:
        """Reads all records. Damaged files are set aside."""
        for path in sorted(self._folder.glob("*.json")):
            try:
                if (record := self._file(path).read()) is not None:
                    yield record
            except DamagedRecord as error:
                left = path
                with suppress(OSError):
                    left = set_aside(path)
                self._warn(f"{self._loss}. What is left of it is {left}: {error}")

    def keep(self, record: Record) -> None:
        """Blocks until the record is on the disk. Raises HomeUnwritable."""
        write_record(self._file(self._path(record.job)), record)

    def forget(self, job: JobId) -> None:
        files.remove(self._path(job))

    def _path(self, job: JobId) -> Path:
        return self._folder / f"{job.hex()}.json"

    def _file(self, path: Path) -> RecordFile[Record]:
        return checked_json_file(path, self._kind)
