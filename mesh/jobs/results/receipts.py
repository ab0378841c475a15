"""Receipts: which result of which job each written file holds (docs/design/receipts.md).

They are appended to a log in the record of their output folder, beside its claims. Paths are real and absolute, so that reading
receipts touches no output disk, unless that is a shared volume.
"""

from __future__ import annotations

import hashlib
import heapq
import json
import os
import socket
import time
from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import NamedTuple

from mesh.api.convert import to_json
from mesh.config.volumes import Volume
from mesh.jobs.results.claims import RECEIPTS, SHARED_RECORD, local_record
from mesh.jobs.results.digests import mark_at
from mesh.jobs.results.line_log import LineLog, log_at
from mesh.jobs.results.mounts import is_shared
from mesh.jobs.results.outputs import name_key
from mesh.model.look import Look
from mesh.system.real_paths import ignores_case, real_path


class FileReceipt(NamedTuple):
    """Later releases may append fields."""

    job: str
    frame: int
    digest: str
    """The file's SHA-256. If it is empty, the receipt only says that the job has a file of this name."""
    mark: str = ""
    """The file's mark when it had that digest, or empty if that is not known."""
    result: str = ""
    """The digest of the result that it was made from, if there was a single one."""
    epoch: int = 0
    """As in `ResultEntry`."""
    look: str = ""
    """See `look_key`."""
    unix_ms: int = 0
    host: str = ""
    """The computer that has written the file. It is for messages only, and 0.4.0 did not record it."""
    home: str = ""
    """A hash of the path of the writer's data folder, which tells apart the nodes of one computer. It is new in 0.6.0."""


def absolute_look(look: Look) -> Look:
    if look.ocio is None or not os.path.isfile(look.ocio.config):
        return look
    return replace(look, ocio=replace(look.ocio, config=os.path.abspath(look.ocio.config)))


def look_key(look: Look) -> str:
    """Return a short hash of the look's non-default settings, which stays the same if a later release adds
    a field."""
    default = to_json(Look())
    chosen = {name: value for name, value in to_json(absolute_look(look)).items() if value != default[name]}
    return hashlib.sha256(json.dumps(chosen, sort_keys=True).encode()).hexdigest()[:12] if chosen else ""


def real_file(file: str | Path) -> str:
    """An output file replaces a link of its name, so only its folder is resolved."""
    folder, name = os.path.split(file)
    return os.path.join(real_path(folder), name)


class Receipts:
    """It reads each log when it first needs it, so `refresh` it to see later writes. Every method blocks."""

    def __init__(
        self, local: Path | None, volumes: Sequence[Volume] = (), *, in_memory: bool = False
    ) -> None:
        """The first two arguments are as for `Owners`. With `in_memory`, only this object sees the receipts that it adds."""
        self._local, self._volumes, self._in_memory = local, volumes, in_memory
        self._copies: dict[str, LineLog] = {}
        """By folder, the local logs that have such receipts."""
        self._ignores_case = cache(ignores_case)
        self._logs: dict[str, list[tuple[str, LineLog | None, LineLog | None]]] = {}

    def add(
        self, folder: str | Path, written: Iterable[tuple[str | Path, FileReceipt]], *, is_read: bool = True
    ) -> None:
        """Record files in or below an output folder. `is_read` means that this machine has computed their digests.

        A full disk must not stop the frames, so this raises nothing. Files without a receipt count as the user's.
        """
        real, now, lines = real_path(folder), time.time_ns() // 1_000_000, []
        host = socket.gethostname()
        home = self._home()
        for file, receipt in written:
            path = real_file(file)
            mark = mark_at(path) if is_read else ""
            receipt = receipt._replace(mark=mark, unix_ms=now, host=host, home=home)  # noqa: PLW2901
            # A subfolder may be a link to another disk.
            record = real if Path(path).is_relative_to(real) else os.path.dirname(path)
            lines.append((record, name_key(Path(path).relative_to(record).as_posix()), receipt))
            if record != real and Path(file).is_relative_to(folder):  # so that `names` has it too
                name = name_key(Path(file).relative_to(folder).as_posix())
                lines.append((real, name, receipt._replace(digest="", mark="")))
        for record in {record for record, _, _ in lines}:
            own = [line[1:] for line in lines if line[0] == record]
            if self._in_memory:
                self._copies[record] = (self._local_log(record) or LineLog(Path())).extended(own)
                continue
            with suppress(OSError):
                if self._local is not None:
                    log_at(local_record(self._local, record) / RECEIPTS).append(own, sync=True)
            with suppress(OSError):
                if os.path.isdir(shared := Path(record, SHARED_RECORD)) or self._is_shared(record):
                    log_at(shared / RECEIPTS).append(own)
        self.refresh()

    def without_volumes(self) -> Receipts:
        local = Receipts(self._local, in_memory=self._in_memory)
        local._copies = self._copies
        return local

    def refresh(self) -> None:
        self._logs = {}

    def newest(self, path: str) -> FileReceipt | None:
        """Return the file's newest receipt from any machine. It may stop a write or cause a render, but
        must never authorise anything."""
        return self._newest(path, with_shared=True)

    def own(self, path: str) -> FileReceipt | None:
        """The newest of this machine."""
        return self._newest(path, with_shared=False)

    def names_this_node(self, receipt: FileReceipt) -> bool:
        """Whether a receipt on a shared volume names this node as the writer. Like `newest`, that must not allow anything."""
        return receipt.host == socket.gethostname() and receipt.home in ("", self._home())

    def own_history(self, path: str) -> list[FileReceipt]:
        """All receipts of this machine, newest first, including those of jobs that have kept the file."""
        folder, name = os.path.split(path)
        logs = (
            _receipts(local, name_key(prefix + name), with_kept=True)
            for prefix, local, _ in self._logs_above(folder)
        )
        # Merging keeps the order of each log, which is right even if the clock was wrong.
        return list(heapq.merge(*logs, key=lambda receipt: -receipt.unix_ms))

    def names(self, folder: str) -> list[str]:
        """The files that were written or kept for an output folder, as the `name_key` of their paths in it."""
        return list({name: None for log in self._logs_of(folder) for name in log.names()})

    def history(self, folder: str, name: str, *, with_kept: bool = False) -> list[FileReceipt]:
        """The receipts of one of `names`, newest first."""
        histories = (list(_receipts(log, name, with_kept=with_kept)) for log in self._logs_of(folder))
        return next(filter(None, histories), [])

    def last_writers(self, folder: str, name: str) -> tuple[FileReceipt, str] | None:
        """The newest receipt of one of `names`, and the last other job that has written that file, if any."""
        for log in self._logs_of(folder):
            receipts = _receipts(log, name)
            if newest := next(receipts, None):
                return newest, next((older.job for older in receipts if older.job != newest.job), "")
        return None

    def histories(self, folder: str) -> Iterator[list[FileReceipt]]:
        """Yield the receipts of each file that was written for an output folder."""
        return filter(None, (self.history(folder, name) for name in self.names(folder)))

    def elsewhere(
        self, digests: Collection[str], folder: str, among: Iterable[str] | None = None
    ) -> Iterator[LineLog]:
        """Yield the logs of the other folders that mention one of these digests. Without `among`, this reads all logs."""
        if self._local is None:
            return
        if among is None:
            paths = set(self._local.glob(f"*/{RECEIPTS}"))
        else:
            paths = {local_record(self._local, other) / RECEIPTS for other in among}
        for path in paths - {local_record(self._local, folder) / RECEIPTS}:
            with suppress(OSError):
                text = path.read_bytes()
                if any(digest and digest.encode() in text for digest in digests):
                    yield log_at(path).read()

    def _home(self) -> str:
        return hashlib.sha256(os.fsencode(real_path(self._local))).hexdigest()[:8] if self._local else ""

    def _newest(self, path: str, *, with_shared: bool) -> FileReceipt | None:
        folder, name = os.path.split(path)
        found: list[FileReceipt] = []
        for prefix, local, shared in self._logs_above(folder):
            for key in self._keys(folder, name_key(prefix + name), (local, shared)):
                # A volume's log has the writes of all machines in their order, whatever their clocks say.
                receipt = next(_receipts(shared, key), None) if with_shared and shared else None
                if receipt := receipt or next(_receipts(local, key), None):
                    found.append(receipt)
        return max(found, key=lambda receipt: receipt.unix_ms, default=None)

    def _keys(self, folder: str, key: str, logs: Iterable[LineLog | None]) -> list[str]:
        """Jobs may have spelled a file differently. Only then is the volume asked whether that matters."""
        others = {other for log in logs if log for other in log.other_spellings(key)}
        return [key, *others] if others and self._ignores_case(folder) else [key]

    def _logs_of(self, folder: str) -> list[LineLog]:
        """The shared log comes first."""
        for prefix, local, shared in self._logs_above(folder):
            if not prefix:
                return [log for log in (shared, local) if log]
        return []

    def _logs_above(self, folder: str) -> list[tuple[str, LineLog | None, LineLog | None]]:
        """The local and the shared log of this folder and of those above it, each with the path from there to here."""
        if folder not in self._logs:
            parent, name = os.path.split(folder)
            above = self._logs_above(parent) if name else []
            logs = [(f"{prefix}{name}/", local, shared) for prefix, local, shared in above]
            local = self._local_log(folder)
            shared = _read(Path(folder, SHARED_RECORD)) if self._is_shared(folder) else None
            self._logs[folder] = [("", local, shared), *logs] if local or shared else logs
        return self._logs[folder]

    def _local_log(self, folder: str) -> LineLog | None:
        if folder in self._copies:
            return self._copies[folder]
        return _read(local_record(self._local, folder)) if self._local else None

    def _is_shared(self, folder: str) -> bool:
        return bool(self._volumes) and is_shared(folder, folder, self._volumes)


def contents_in(log: LineLog, name: str) -> dict[str, FileReceipt]:
    """The newest receipt of each content that a file has had, by digest. The newest comes first."""
    contents: dict[str, FileReceipt] = {}
    for receipt in _receipts(log, name_key(name)):
        contents.setdefault(receipt.digest, receipt)
    return contents


def newest_in(log: LineLog, jobs: Container[str] | None = None) -> Iterator[tuple[str, FileReceipt]]:
    """Yield each name that one of these jobs, or else any job, has in a log, with the newest such receipt."""
    for name in filter(is_below, log.names()):
        history = _receipts(log, name, with_kept=True)
        if receipt := next((found for found in history if jobs is None or found.job in jobs), None):
            yield name, receipt


def is_below(name: str) -> bool:
    """Any user of a share can put a name into its log."""
    return not (Path(name).anchor or ".." in Path(name).parts or "\0" in name)


def _read(record: Path) -> LineLog | None:
    return log_at(record / RECEIPTS).read() if os.path.exists(record / RECEIPTS) else None


_TYPES = tuple(map(type, FileReceipt("", 0, "")))


def _receipts(log: LineLog | None, key: str, *, with_kept: bool = False) -> Iterator[FileReceipt]:
    for fields in log.newest_first(key) if log else ():
        # Earlier releases wrote no `host` or `home`.
        known = [*fields, "", ""][: len(_TYPES)] if isinstance(fields, list) else []
        if tuple(map(type, known)) == _TYPES:
            receipt = FileReceipt(*known)
            is_job = len(receipt.job) == 64 and not receipt.job.strip("0123456789abcdef")
            if is_job and (receipt.digest or with_kept):
                yield receipt
