"""Simulated engines whose pixels differ from run to run. They produce real payloads, which audits really
compare."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field, replace

import numpy as np

from mesh.engines.options import unpack
from mesh.engines.rounding import TOLERANCE
from mesh.engines.rounding.options import PLANES, Options
from mesh.engines.rounding.session import picture
from mesh.model.ids import Digest, JobId
from mesh.model.manifest import Manifest
from mesh.model.units import Unit
from mesh.render.pixels import Payload, encode, same_piece
from mesh.wire.effects import Compare, Render


@dataclass(slots=True)
class NoisePictures:
    """Renders noisy pictures. A dishonest node renders half the samples, and claims to have rendered all."""

    order: np.random.Generator
    payloads: dict[Digest, bytes] = field(default_factory=dict)
    _true: dict[Digest, bool] = field(default_factory=dict)
    forgiven: int = 0
    """The number of audits that found a difference within the tolerance."""

    def render(self, effect: Render, unit: Unit, /, *, false: bool) -> Digest:
        return self._paint(effect.manifest, unit, false=false)

    def _paint(self, job_manifest: Manifest, unit: Unit, *, false: bool) -> Digest:
        options = unpack(Options, job_manifest.options, job_manifest.engine)
        if false:
            options = replace(options, samples=options.samples // 2)
        buckets = range(unit.start, unit.stop)
        pictures = tuple(
            picture(options, job_manifest.grid, unit.frame, bucket, self.order) for bucket in buckets
        )
        payload = encode(Payload(unit, job_manifest.grid, PLANES, pictures))
        pixels = Digest(hashlib.blake2b(payload, digest_size=32).digest())
        self.payloads[pixels] = payload
        return pixels

    def alike(self, compare: Compare, /) -> bool:
        published, again = self.payloads[compare.pixels], self.payloads[compare.rerendered]
        same = same_piece(published, compare.unit, again, compare.piece, compare.tolerance)
        self.forgiven += same and not same_piece(published, compare.unit, again, compare.piece)
        return same

    def is_true(self, _job: JobId, job_manifest: Manifest, unit: Unit, pixels: Digest, /) -> bool:
        if pixels not in self._true:
            alone = self.payloads[self._paint(job_manifest, unit, false=False)]
            self._true[pixels] = same_piece(self.payloads[pixels], unit, alone, unit, TOLERANCE)
        return self._true[pixels]
