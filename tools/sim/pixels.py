"""The results of simulated engines. Each is a digest, from which the simulator can tell whether it is correct.

An exact engine's result is a hash of the job and unit, so a check can compute the expected one. A post-processed
frame has the same hash however it was split, and is incorrect if a piece is incorrect or missing.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field
from typing import Protocol

from mesh.model.ids import Digest, JobId
from mesh.model.manifest import Manifest
from mesh.model.units import Unit, cover
from mesh.wire.effects import Compare, Render


class Pictures(Protocol):
    def render(self, effect: Render, unit: Unit, /, *, false: bool) -> Digest:
        """Return the result, an incorrect one if `false`. `unit` is the part that was actually rendered."""

    def alike(self, compare: Compare, /) -> bool:
        """Return whether an audit finds that the two results match."""

    def is_true(self, job: JobId, job_manifest: Manifest, unit: Unit, pixels: Digest, /) -> bool:
        """Return whether an honest engine could have produced this result."""


@dataclass(slots=True)
class HashedPictures:
    """The results of engines that are bit-exact on every machine."""

    _pieces: dict[Digest, Unit] = field(default_factory=dict)
    """The unit of each correct piece, for frames with post-processing."""

    def render(self, effect: Render, unit: Unit, /, *, false: bool) -> Digest:
        picture = effect.manifest.picture
        if effect.pieces:
            pieces = [self._pieces.get(pixels, Unit(0, 0, 0)) for pixels in effect.pieces]
            whole = cover([(piece.start, piece.stop) for piece in pieces], picture.grid.count) is not None
            false = false or not whole or {piece.frame for piece in pieces} != {unit.frame}
            unit = Unit(unit.frame, 0, picture.positions)
        pixels = _pixels_of(effect.job, unit)
        if false:
            return Digest(bytes(reversed(pixels)))
        if picture.has_last_step:
            self._pieces[pixels] = unit
        return pixels

    def alike(self, compare: Compare, /) -> bool:
        whole_is_true = compare.pixels == _pixels_of(compare.job, compare.unit)
        return whole_is_true and compare.rerendered == _pixels_of(compare.job, compare.piece)

    def is_true(self, job: JobId, job_manifest: Manifest, unit: Unit, pixels: Digest, /) -> bool:
        finished = job_manifest.picture.has_last_step and unit.stop == job_manifest.picture.positions
        return pixels == _pixels_of(job, Unit(unit.frame, 0, unit.stop) if finished else unit)


def _pixels_of(job: JobId, unit: Unit) -> Digest:
    text = f"{job.hex()} {unit.frame} {unit.start} {unit.stop}"
    return Digest(hashlib.blake2b(text.encode(), digest_size=32).digest())


def is_small(pixels: Digest) -> bool:
    """Return whether a result is sent inline with the request to replicate it. About half of them are."""
    return pixels[0] % 2 == 0
