"""A job's registers that people and nodes may write while it runs; the newest write wins everywhere.

Last-writer-wins registers (Shapiro et al. 2011, section 3.2.1): joining is commutative, associative and idempotent.
Their counters are hybrid logical clocks (Kulkarni et al. 2014): the time of day in milliseconds, or one more than the
newest write that is known. A write from far in the future is not believed before its time comes, so nobody can write
one that cannot be followed by another.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from hashlib import blake2b

from mesh.model.controls import MAX_NODES, MAX_SCOUTS, MAX_TIMEOUT, JobControls
from mesh.model.extensible import features_of
from mesh.model.frames import MAX_FRAMES
from mesh.model.ids import DIGEST_SIZE, NodeId
from mesh.model.policy import MOST_JOBS, MOST_NODES, MOST_PRIORITY, MOST_TAGS
from mesh.model.provenance import SourceRevision
from mesh.model.rerenders import Rerender, Rerenders
from mesh.wire.codec import encode_record
from mesh.wire.jobs import BOOKKEEPING, MAX_EDITS, MOST_REPLACED, UNSIGNED, Edit, EditName

AHEAD_MS = 24 * 3600 * 1000
"""So far may a node's clock be ahead of another's without its writes being held back there."""

_NUMBERS = {
    EditName.CANCELLED: range(2),
    EditName.PAUSED: range(2),
    EditName.PRIORITY: range(1, MOST_PRIORITY + 1),
    EditName.EXCLUDED: range(3),
    EditName.DELIVERED: range(MAX_FRAMES + 1),
    EditName.DURATION: range(2**31),
    EditName.UNLISTED: range(2),
    EditName.SCENE: range(2),
    EditName.OVERWRITTEN: range(2),
    EditName.VERDICT: range(2),
    EditName.QUEUE: range(2),
    EditName.SCOUT: range(MAX_SCOUTS + 1),
    EditName.FRAME_TIMEOUT: range(MAX_TIMEOUT + 1),
    EditName.MAX_NODES: range(MAX_NODES + 1),
}
_WORDS = {
    EditName.CATEGORY: 1,
    EditName.TAGS: MOST_TAGS,
    EditName.LIMIT: 1,
    EditName.AFTER: MOST_JOBS,
    EditName.DELIVERED: 2,
    EditName.RERENDER: 1,
    EditName.SUCCESSOR: 1,
    EditName.SCENE: 1,
    EditName.VOLUME_OUTPUT: 3,
    EditName.SOURCE: 4,
    EditName.TICKET: 1,
    EditName.LIMIT_REACHED: 2,
    EditName.CONTINUE: 2,
    EditName.PART_OF: 1,
    EditName.UNAFFECTED: MOST_JOBS,
    EditName.OUTDATED: 1,
    EditName.VERDICT: 3,
    EditName.START_AT: 1,
    EditName.QUEUE: 1,
}
_NODES = {EditName.ON: MOST_NODES, EditName.KEEPERS: MOST_NODES}
"""What each register may hold; nothing where it is not named."""
_WITH_SUBJECT = (EditName.EXCLUDED, EditName.RERENDER)
_ROOT = re.compile(f"[0-9a-f]{{{2 * DIGEST_SIZE}}}")
_UNIX_MS = re.compile("[0-9]{1,13}")
_KNOWN = frozenset(EditName)
_MAX_EXTENDED_BYTES = 256 << 10


class Edits:
    __slots__ = ("_brief", "_extended", "_registers", "_released_brief", "replaced")

    def __init__(self) -> None:
        self._registers: dict[tuple[EditName, bytes], Edit] = {}
        self._extended: dict[tuple[EditName, bytes], int] = {}
        """The registers whose edits 0.1.0 cannot read, and the bytes of each."""
        self._brief = self._released_brief = 0
        self.replaced: tuple[Edit, ...] = ()
        """The last of people's writes that counted here and do no more, oldest first."""

    def __len__(self) -> int:
        return len(self._registers) + len(self.replaced)

    def get(self, name: EditName, subject: bytes = b"") -> Edit | None:
        return self._registers.get((name, subject))

    def number(self, name: EditName, default: int = 0, subject: bytes = b"") -> int:
        edit = self._registers.get((name, subject))
        return default if edit is None else edit.number

    def source(self) -> SourceRevision | None:
        edit = self.get(EditName.SOURCE)
        return SourceRevision(*edit.words) if edit and len(edit.words) == _WORDS[EditName.SOURCE] else None

    def controls(self, submitted: JobControls) -> JobControls:
        start = self.get(EditName.START_AT)
        return JobControls(
            self.number(EditName.SCOUT, submitted.scout),
            self.number(EditName.FRAME_TIMEOUT, submitted.frame_timeout),
            self.number(EditName.MAX_NODES, submitted.max_nodes),
            submitted.start_ms if start is None else int("".join(start.words) or 0),
        )

    def ticket(self) -> str:
        edit = self.get(EditName.TICKET)
        return "".join(edit.words) if edit else ""

    def written_since(self, names: Iterable[EditName], counter: int) -> bool:
        """Whether any of these registers has a write that is newer than `counter`."""
        return any(edit is not None and edit.counter > counter for edit in map(self.get, names))

    def subjects(self, name: EditName) -> list[bytes]:
        """The subjects of all registers of that name whose number is not 0."""
        return [subject for (key, subject), edit in self._registers.items() if key is name and edit.number]

    def rerenders(self) -> Rerenders:
        edits = (edit for edit in self._registers.values() if edit.name is EditName.RERENDER)
        return Rerenders(Rerender(edit.words[0], edit.counter) for edit in edits)

    def draft(
        self,
        author: NodeId,
        name: EditName,
        subject: bytes = b"",
        number: int = 0,
        words: tuple[str, ...] = (),
        nodes: tuple[NodeId, ...] = (),
        unix_ms: int = 0,
    ) -> Edit:
        """A write that is newer than all that is known; `join` puts it into effect."""
        newest = max((edit.counter for edit in self._registers.values()), default=0)
        return Edit(name, subject, max(unix_ms, newest + 1), author, number, words, nodes)

    def join(self, edits: Iterable[Edit], may: Callable[[Edit], bool] = lambda _edit: True) -> list[Edit]:
        """Takes over what is newer, makes sense, and is such that it `may` be taken over, and returns it."""
        news = []
        for edit in edits:
            key = (edit.name, edit.subject)
            mine = self._registers.get(key)
            if mine is None and len(self._registers) >= MAX_EDITS and (edit.subject or edit.name.feature):
                continue
            if mine is not None and _age(mine) >= _age(edit):
                continue
            size = len(encode_record(edit)) if features_of(edit) else 0
            if self._has_room(key, size) and makes_sense(edit) and may(edit):
                self._extended.pop(key, None)
                if size:
                    self._extended[key] = size
                self._registers[key] = edit
                news.append(edit)
                if mine is not None and mine.name not in BOOKKEEPING and not _signs(edit, mine):
                    self.replaced = (*self.replaced, mine)[-MOST_REPLACED:]
        if news:
            self._brief = self._released_brief = self._digest(self._registers)
            if self._extended:
                self._released_brief = self._digest(self._registers.keys() - self._extended.keys())
        return news

    def _has_room(self, key: tuple[EditName, bytes], size: int) -> bool:
        """Extended edits share a budget, because all edits of a job must fit into one message."""
        return (
            not size
            or sum(self._extended.values()) - self._extended.get(key, 0) + size <= _MAX_EXTENDED_BYTES
        )

    def all(self) -> tuple[Edit, ...]:
        return tuple(self._registers.values())

    def brief(self, *, extensions: bool = True) -> int:
        """A checksum of the edits. Without `extensions`, it covers those that 0.1.0 can read."""
        return self._brief if extensions else self._released_brief

    def _digest(self, keys: Iterable[tuple[EditName, bytes]]) -> int:
        digest = blake2b(digest_size=7)
        for name, subject in sorted(keys):
            edit = self._registers[name, subject]
            if edit.proof == UNSIGNED:
                continue  # other nodes never get it
            digest.update(
                b"%b %d:%b %d %b" % (name.encode(), len(subject), subject, edit.counter, edit.author)
            )
        return int.from_bytes(digest.digest(), "big")


def rerender_subject(frames: str) -> bytes:
    """The register for a request to render `frames` again. A request replaces only an older one for the same frames."""
    return blake2b(frames.encode(), digest_size=DIGEST_SIZE).digest()


def makes_sense(edit: Edit) -> bool:
    """Whether the register can hold what is written to it. A register of a later release can hold anything."""
    name = edit.name
    if name is EditName.SCENE and not (edit.words and _ROOT.fullmatch(edit.words[0])):
        return False
    if name is EditName.RERENDER and not (edit.words and edit.subject == rerender_subject(edit.words[0])):
        return False
    if name is EditName.START_AT and not all(map(_UNIX_MS.fullmatch, edit.words)):
        return False
    return name not in _KNOWN or (
        len(edit.subject) == (DIGEST_SIZE if name in _WITH_SUBJECT else 0)
        and edit.number in _NUMBERS.get(name, range(1))
        and len(edit.words) <= _WORDS.get(name, 0)
        and len(edit.nodes) <= _NODES.get(name, 0)
    )


def _signs(edit: Edit, before: Edit) -> bool:
    """Whether `edit` is the signed version of a migrated edit, and so no second entry in the job's history."""
    same = (edit.number, edit.words, edit.nodes) == (before.number, before.words, before.nodes)
    return same and before.proof == UNSIGNED


def _age(edit: Edit) -> tuple[int, bytes, int, tuple[str, ...], tuple[NodeId, ...]]:
    """Total order of writes; the value decides where one author wrote twice under one counter, which a
    node restored from an old disk may do."""
    return edit.counter, edit.author, edit.number, edit.words, edit.nodes
