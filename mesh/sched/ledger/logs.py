"""The replicated part of a job's ledger: one append-only log for each process run of each node.

A log is named (author, boot), and its entries are numbered from 1 without gaps. Only that one process run appends
to it, so two ledgers merge by taking the longer copy of each log. This merge is commutative, associative and
idempotent. The lengths of the logs, their *heights*, form a version vector that describes a replica completely
(delta CRDTs, Almeida et al. 2016).

Each log is a hash chain: an entry's digest covers the previous digest and the entry's bytes. Before an author sends
entries, it signs the newest digest, so one signature authenticates every entry up to there. Entries are sent in
*runs*. Each run ends at a signed entry, and carries that signature.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from hashlib import blake2b
from itertools import islice, takewhile
from typing import NamedTuple

from mesh.model.ids import Boot, Digest, NodeId
from mesh.wire.codec import BadMessage, decode_record
from mesh.wire.ledger import EMPTY_LOG_DIGEST, MAX_ENTRY, MAX_RUN, Entry, LogHeight, LogRun, WorkerFact

LogName = tuple[NodeId, Boot]

MAX_RUN_BYTES = 256 << 10
"""The maximum total size of the entries in one run."""
_DIGEST_BYTES = 32
"""Bytes of a digest."""
_SIGNATURE_SPACING = 32
"""Signatures that are within this many entries of each other are thinned out. This many entries of the maximum size
still fit into `MAX_RUN_BYTES`."""
_MASK = 2**64 - 1


class PoolWorker(NamedTuple):
    pool: NodeId
    name: str


class _Log:
    """The entries that one author wrote in one process run."""

    __slots__ = ("digests", "entries", "proofs")

    def __init__(self) -> None:
        self.entries: list[bytes] = []
        self.digests = bytearray()
        """The digest of the chain after each entry, concatenated."""
        self.proofs: dict[int, bytes] = {}
        """The author's signatures, by the height that each is for, in ascending order."""

    @property
    def signed(self) -> int:
        """The number of entries that a signature covers."""
        return next(reversed(self.proofs), 0)

    def digest(self, height: int) -> Digest:
        """Return the digest of the first `height` entries."""
        return (
            Digest(bytes(self.digests[_DIGEST_BYTES * (height - 1) : _DIGEST_BYTES * height]))
            if height
            else EMPTY_LOG_DIGEST
        )

    def prove(self, height: int, proof: bytes) -> None:
        """Store a signature for the first `height` entries. It covers all that earlier signatures did, so the
        previous one is dropped unless it is needed to keep runs short."""
        last, before = (*islice(reversed(self.proofs), 2), 0, 0)[:2]
        if last and height - before <= _SIGNATURE_SPACING:
            del self.proofs[last]
        self.proofs[height] = proof

    def runs(self, name: LogName, first: int) -> Iterator[LogRun]:
        """Yield the entries from number `first` on, in runs that each end at a signature. Unsigned entries come last."""
        stops = list(takewhile(lambda height: height >= first, reversed(self.proofs)))
        for stop in reversed(stops):
            entries = tuple(self.entries[first - 1 : stop])
            yield LogRun(*name, first, entries, self.digest(first - 1), self.proofs[stop])
            first = stop + 1
        for part in _split_to_fit(tuple(self.entries[first - 1 :])):
            yield LogRun(*name, first, part, self.digest(first - 1))
            first += len(part)


class Logs:
    """This node's replica of all logs of one job."""

    __slots__ = ("_logs", "_unsigned", "_writers", "checksum", "count", "workers")

    def __init__(self) -> None:
        self._logs: dict[LogName, _Log] = {}
        self._unsigned: dict[LogName, None] = {}
        """This node's own logs that have entries which it has not signed yet."""
        self.count = 0
        """The total number of entries."""
        self.checksum = 0
        """A checksum of the logs' heights. It is equal for equal ledgers, and almost never for different ones."""
        self.workers: dict[NodeId, PoolWorker] = {}
        self._writers: dict[LogName, NodeId] = {}

    def assign(self, name: LogName, fact: WorkerFact) -> None:
        """Record which worker writes a log of a pool."""
        self._writers[name] = fact.node
        self.workers[fact.node] = PoolWorker(name[0], fact.name)

    def writer(self, name: LogName) -> NodeId:
        """The node that the log's entries count for."""
        return self._writers.get(name, name[0])

    def height(self, name: LogName) -> int:
        log = self._logs.get(name)
        return 0 if log is None else len(log.entries)

    def append(self, name: LogName, entry: bytes) -> int:
        """Append an entry to this node's own log, and return the entry's number."""
        fresh = LogRun(*name, self.height(name) + 1, (entry,), self._digest(name))
        self.extend(fresh, digests_of(fresh))
        return fresh.first

    def new_part(self, run: LogRun) -> LogRun | None:
        """Return the entries of `run` that are new here, as a run that continues the local log. Return None if there
        is a gap between the local log and `run`."""
        name = (run.author, run.boot)
        height = self.height(name)
        if run.first > height + 1:
            return None
        return LogRun(*name, height + 1, run.entries[height + 1 - run.first :], self._digest(name), run.proof)

    def extend(self, news: LogRun, digests: bytes) -> None:
        """Append a run that continues the local log. `digests` is `digests_of(news)`.

        The caller must be the author, or must have verified the author's signature of the last digest.
        """
        name = (news.author, news.boot)
        log = self._logs.setdefault(name, _Log())
        log.entries += news.entries
        log.digests += digests
        if news.proof:
            log.prove(len(log.entries), news.proof)
        else:
            self._unsigned[name] = None
        self._count(name, len(news.entries))

    def sign(self, sign: Callable[[LogName, int, Digest], bytes]) -> None:
        """Sign this node's own logs up to their ends, with a signature for each run that fits into a message. `sign`
        receives the log's name, a height and the digest at that height."""
        for name in self._unsigned:
            log = self._logs[name]
            for part in _split_to_fit(tuple(log.entries[log.signed :])):
                height = log.signed + len(part)
                log.prove(height, sign(name, height, log.digest(height)))
        self._unsigned.clear()

    def runs_from(self, name: LogName, first: int) -> Iterator[LogRun]:
        """Return a log's entries from number `first` on, in runs that each fit into a message."""
        log = self._logs.get(name)
        return iter(()) if log is None else log.runs(name, first)

    def heights(self) -> list[LogHeight]:
        """Return the version vector: the height of every log, sorted by name."""
        return [LogHeight(*name, len(self._logs[name].entries)) for name in sorted(self._logs)]

    def missing(self, theirs: Iterable[LogHeight], low: bytes, high: bytes) -> Iterator[LogRun]:
        """Yield the runs that a peer with the heights `theirs` lacks.

        `theirs` is complete only for authors in [low, high). A log that it omits counts as empty if its author is
        in that range, and is skipped otherwise.
        """
        their_heights = {(height.author, height.boot): height.height for height in theirs}
        for name, log in list(self._logs.items()):
            their_height = their_heights.get(name)
            if their_height is None and low <= name[0] < high:
                their_height = 0
            if their_height is not None and their_height < len(log.entries):
                yield from log.runs(name, their_height + 1)

    def lacking(self, theirs: Iterable[LogHeight]) -> list[LogHeight]:
        """Return this node's heights of the logs of which a peer with the heights `theirs` has more entries."""
        return [
            LogHeight(height.author, height.boot, self.height((height.author, height.boot)))
            for height in theirs
            if height.height > self.height((height.author, height.boot))
        ]

    def _digest(self, name: LogName) -> Digest:
        log = self._logs.get(name)
        return EMPTY_LOG_DIGEST if log is None else log.digest(len(log.entries))

    def _count(self, name: LogName, entries: int) -> None:
        """Add new entries of a log to `count` and `checksum`. The checksum is a weighted sum, so their order does not
        matter."""
        self.count += entries
        weight = int.from_bytes(name[0][:8], "big") * 0x9E3779B97F4A7C15 + name[1] * 0xBF58476D1CE4E5B9
        self.checksum = (self.checksum + (weight | 1) * entries) & _MASK


def digests_of(run: LogRun) -> bytes:
    """Return the digest of the hash chain after each entry of the run, concatenated."""
    digest, digests = bytes(run.before), bytearray()
    for entry in run.entries:
        digest = blake2b(digest + entry, digest_size=_DIGEST_BYTES).digest()
        digests += digest
    return bytes(digests)


def last_digest(digests: bytes) -> Digest:
    return Digest(digests[-_DIGEST_BYTES:])


def decode_entry(entry: bytes) -> Entry:
    """Decode an entry. A malformed one becomes an empty entry, so that it means the same on every node."""
    try:
        return decode_record(Entry, entry, MAX_ENTRY)
    except BadMessage:
        return Entry()


def length_of(entries: Iterable[bytes]) -> int:
    """Return an upper bound for the bytes that the entries take in a message."""
    return sum(len(entry) + 3 for entry in entries)


def _split_to_fit(entries: tuple[bytes, ...]) -> Iterator[tuple[bytes, ...]]:
    """Halve the entries recursively until each part fits into one run."""
    half = len(entries) // 2
    if half and (len(entries) > MAX_RUN or length_of(entries) > MAX_RUN_BYTES):
        yield from _split_to_fit(entries[:half])
        yield from _split_to_fit(entries[half:])
    elif entries:
        yield entries
