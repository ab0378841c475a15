"""Merging, encoding and the noise estimate of sums."""

from contextlib import suppress
from dataclasses import replace
from itertools import pairwise, product

import numpy as np
import pytest

from mesh.engines.sleep.sampling import expected_sums
from mesh.model.samples import SampleSet, max_sums_bytes
from mesh.model.traits import Picture
from mesh.sums.codec import decode_sums, encode_sums, read_header
from mesh.sums.noise import noise_of, with_control
from mesh.sums.sums import RGBA, BadSums, Sums, merge

SIZE = (3, 2)


def fixed(start, stop):
    return with_control(expected_sums(1, 64, SampleSet.of(start, stop), SIZE))


def floating(start, stop, value):
    return Sums.of_mean(1, 1 << 20, start, stop, RGBA, np.full((2, 3, 4), value, np.float32))


def test_sample_sets_behave_like_sets():
    def runs_of(numbers):
        found = SampleSet()
        for number in numbers:
            found |= SampleSet.of(number, number + 1)
        assert found.valid
        assert found.count == len(numbers)
        return found

    subsets = [{bit for bit in range(4) if mask >> bit & 1} for mask in range(16)]
    for a, b in product(subsets, subsets):
        assert runs_of(a) | runs_of(b) == runs_of(a | b)
        assert runs_of(a) - runs_of(b) == runs_of(a - b)
        assert runs_of(a).overlaps(runs_of(b)) == bool(a & b)


def test_fixed_point_sums_merge_exactly_in_any_order_and_survive_encoding():
    a, b, c = fixed(0, 2), fixed(2, 9), fixed(20, 30)
    expected = expected_sums(1, 64, SampleSet(((0, 9), (20, 30))), SIZE)
    for merged in merge(merge(a, b), c), merge(c, decode_sums(encode_sums(merge(b, a)), SIZE)):
        assert merged.samples == expected.samples
        assert np.array_equal(merged.values, expected.values)
        assert noise_of(merged) == noise_of(merge(a, c, b))
    assert len(encode_sums(merged)) < max_sums_bytes(Picture(*SIZE))


@pytest.mark.parametrize(
    ("other", "reason"),
    [
        (fixed(7, 9), "counted twice"),
        (replace(fixed(8, 9), frame=2), "different pictures"),
        (replace(fixed(8, 9), total=32), "different pictures"),
        (replace(floating(8, 9, 1.0), total=64), "different pictures"),
    ],
)
def test_sums_that_do_not_belong_together_are_refused(other, reason):
    with pytest.raises(BadSums, match=reason):
        merge(fixed(0, 8), other)


def test_floating_point_sums_are_weighted_by_their_samples():
    merged = merge(floating(0, 100_000, 7.3), floating(100_000, 400_000, 1.0))
    assert decode_sums(encode_sums(merged), SIZE).mean() == pytest.approx(10.3 / 4, rel=1e-7)


@pytest.mark.parametrize("value", [np.nan, np.inf, -np.inf])
def test_a_renderer_that_returns_no_number_still_gives_valid_sums(value):
    assert np.isfinite(decode_sums(encode_sums(floating(0, 3, value)), SIZE).mean()).all()


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"samples": SampleSet()}, "valid subset"),
        ({"samples": SampleSet(((0, 4), (2, 6)))}, "valid subset"),
        ({"total": 3}, "valid subset"),
        ({"control_count": 5}, "more samples"),
        ({"planes": ("R", "G", "B", "Z")}, "do not begin"),
        ({"planes": (*RGBA, "Z")}, "5 planes are too many"),
        ({"values": np.zeros((4, 3, 2))}, "2x3 pixels instead of 3x2"),
        ({"values": np.zeros((3, 2, 3))}, "damaged"),
        ({"values": np.full((4, 2, 3), np.nan)}, "not finite"),
    ],
)
def test_invalid_sums_are_refused(changes, reason):
    with pytest.raises(BadSums, match=reason):
        decode_sums(encode_sums(replace(floating(0, 4, 1.0), **changes)), SIZE, max_planes=4)


def test_damaged_bytes_raise_nothing_but_bad_sums():
    data = encode_sums(fixed(1, 2))
    assert read_header(data[:80]).samples == SampleSet.of(1, 2)
    for at in range(len(data)):
        with pytest.raises(BadSums):
            decode_sums(data[:at], SIZE)
        with suppress(BadSums):
            decode_sums(data[:at] + bytes([data[at] ^ 0x41]) + data[at + 1 :], SIZE).mean()


@pytest.mark.parametrize("edges", [(0, 1, 2, 4), (0, 16, 32), (0, 1, 16, 32, 64, 70)])
def test_the_noise_estimate_is_near_the_true_error(edges):
    samples = np.random.default_rng(5).normal(1.0, 0.2, (edges[-1], 24, 24, 4))
    parts = [with_control(Sums.of_mean(1, 99, a, b, RGBA, samples[a:b].mean(0))) for a, b in pairwise(edges)]
    mean = samples.mean(0)[:, :, :3]
    assert noise_of(parts[0]) is None
    assert noise_of(merge(*parts)) == pytest.approx(
        np.sqrt(np.mean((mean / (1 + mean) - 0.5) ** 2)), rel=0.08
    )
