"""The disk of a simulated node. It may be finite, and then evicts what is not pinned."""

from __future__ import annotations

from dataclasses import dataclass, field

from mesh.model.ids import Digest, JobId
from mesh.wire.effects import Unpin


@dataclass(slots=True)
class Disk:
    """The stored state of a host, which survives a kill."""

    records: dict[tuple[JobId, tuple[str, ...]], object] = field(default_factory=dict)
    blobs: dict[Digest, None] = field(default_factory=dict)
    full: bool = False
    pins: dict[Digest, dict[JobId, None]] = field(default_factory=dict)
    files: dict[Digest, None] = field(default_factory=dict)
    """The results that can be read from delivered files, which are on another drive."""
    capacity: int | None = None
    """In bytes. If it is None, a blob that expires is evicted at once, and all others stay."""
    fresh: Digest | None = None
    """The newest result, which is kept until it is pinned."""
    overflows: int = 0
    """How often a blob did not fit."""
    _sizes: dict[Digest, int] = field(default_factory=dict)

    @property
    def room(self) -> int:
        """The bytes that could still be pinned."""
        assert self.capacity is not None
        return self.capacity - sum(self._sizes.get(root, 0) for root in self.blobs if self._is_kept(root))

    def serves(self, root: Digest) -> bool:
        return root in self.blobs or root in self.files

    def store(self, root: Digest, size: int) -> bool:
        """Store a blob, evicting unpinned ones if necessary. Return False if it does not fit."""
        if self.capacity is not None and root not in self.blobs:
            if size > self.room:
                self.overflows += 1
                return False
            excess = size + sum(self._sizes.get(blob, 0) for blob in self.blobs) - self.capacity
            for victim in [blob for blob in self.blobs if not self._is_kept(blob)]:
                if excess > 0:
                    excess -= self._sizes.get(victim, 0)
                    del self.blobs[victim]
            self._sizes[root] = size
        self.blobs[root] = None
        return True

    def unpin(self, effect: Unpin) -> None:
        for root in list(self.pins) if effect.root is None else (effect.root,):
            self.pins.get(root, {}).pop(effect.job, None)
        if effect.root is not None and not self.pins.get(effect.root):
            self.fresh = None if self.fresh == effect.root else self.fresh
            if self.capacity is None and effect.expires:
                self.blobs.pop(effect.root, None)

    def _is_kept(self, root: Digest) -> bool:
        return root == self.fresh or bool(self.pins.get(root))
