"""The sums of simulated progressive stills. Each is a digest, for which the simulator knows every sample that went into it."""

from __future__ import annotations

import hashlib
from collections.abc import Container, Iterable
from dataclasses import dataclass, field

from mesh.model.ids import Digest
from mesh.model.units import Unit
from mesh.wire.effects import MergeFailed, MergeSums, Render, SumsMerged

SUM_BYTES = 100_000


@dataclass(slots=True)
class SimulatedSums:
    """Asserts that no sample is ever added twice, whatever the ledger states about the inputs."""

    samples: dict[Digest, tuple[int, ...]] = field(default_factory=dict)
    finished: list[tuple[int, ...]] = field(default_factory=list)
    """The samples of each picture that was post-processed."""

    def render(self, effect: Render, unit: Unit, /, *, false: bool) -> Digest:
        """A `false` sum is one that cannot be read."""
        if effect.pieces:
            self.finished.append(self._add(effect.pieces))
            return _digest("frame", self.finished[-1])
        samples = tuple(range(unit.start, unit.stop))
        return _digest("damaged", samples) if false else self._store(samples)

    def merge(self, effect: MergeSums, disk: dict[Digest, None]) -> SumsMerged | MergeFailed:
        inputs = [part.pixels for part in effect.inputs]
        if _first_absent(inputs, disk):
            return MergeFailed(effect.job, effect.attempt)
        if damaged := _first_absent(inputs, self.samples):
            return MergeFailed(effect.job, effect.attempt, "they are damaged", damaged)
        samples = self._add(inputs)
        pixels = self._store(samples)
        disk[pixels] = None
        return SumsMerged(effect.job, effect.attempt, pixels, SUM_BYTES, noise_after(len(samples)))

    def _add(self, inputs: Iterable[Digest]) -> tuple[int, ...]:
        samples = sorted(sample for pixels in inputs for sample in self.samples[pixels])
        assert len(samples) == len(set(samples)), "a sample counts twice"
        return tuple(samples)

    def _store(self, samples: tuple[int, ...]) -> Digest:
        pixels = _digest("sum", samples)
        self.samples[pixels] = samples
        return pixels


def noise_after(samples: int) -> float:
    return float(0.5 / samples**0.5)


def _first_absent(digests: Iterable[Digest], present: Container[Digest]) -> Digest | None:
    return next((digest for digest in digests if digest not in present), None)


def _digest(kind: str, samples: tuple[int, ...]) -> Digest:
    return Digest(hashlib.blake2b(f"{kind} {samples}".encode(), digest_size=32).digest())
