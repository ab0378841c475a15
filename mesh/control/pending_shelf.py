"""What is on disk of jobs that wait for their files: one file each, which outlives the node's process.

Its first line is a checksum of the rest: a number that a disk has changed is as good JSON as any.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from mesh.blocks.recipe import digest_of
from mesh.config.aside import set_aside
from mesh.control.bodies import PendingRequest
from mesh.control.convert import from_json, to_json
from mesh.identity.files import make_private_folder, write_private
from mesh.model.ids import JobId
from mesh.node.errors import HomeUnwritable


@dataclass(frozen=True, slots=True)
class PendingRecord:
    """What is on disk of one. It waits while it has not ended; once `started`, it is that job."""

    job: JobId
    submitted_ms: int
    request: PendingRequest
    started: JobId | None = None
    ended_ms: int = 0


class PendingShelf:
    def __init__(self, folder: Path, warn: Callable[[str], None]) -> None:
        """`warn` gets a sentence for people where a job is lost."""
        self._folder = folder
        self._warn = warn

    def stored(self) -> Iterator[PendingRecord]:
        """What was kept in an earlier life, but for files that are damaged: those are set aside."""
        for file in sorted(self._folder.glob("*.json")):
            try:
                check, _, data = file.read_bytes().partition(b"\n")
                if check != _check(data):
                    raise ValueError("it is damaged")
                yield from_json(PendingRecord, json.loads(data), file.name)
            except (OSError, ValueError) as error:
                left = file
                with suppress(OSError):
                    left = set_aside(file)
                self._warn(
                    f"a job that was waiting for its files is lost; submit it again. What is left of it is {left}: {error}"
                )

    def keep(self, record: PendingRecord) -> None:
        """On the disk when this returns. Raises HomeUnwritable."""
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
