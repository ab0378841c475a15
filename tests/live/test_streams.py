"""How pictures travel between two nodes: whole or not at all, without a queue, and within the link's rate."""

from __future__ import annotations

import zlib
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest

from mesh.live.context import LiveContext
from mesh.live.link import LinkEstimate
from mesh.live.pictures import LivePicture, decode_band, encode_band, live_sums
from mesh.live.receiving import PictureReceiver
from mesh.live.sending import PictureSender
from mesh.model.ids import NodeId
from mesh.model.samples import SampleSet
from mesh.wire.effects import Send
from mesh.wire.live import MAX_BAND, BandFormat, BandVerdict, LiveId, PictureRole

VIEWER, WORKER = NodeId(b"v" * 32), NodeId(b"w" * 32)
SESSION = LiveId(VIEWER, 1)


def picture(start, stop, epoch=1):
    values = np.random.default_rng(start).random((4, 180, 320), np.float32) * (stop - start)
    return LivePicture(SESSION, epoch, PictureRole.SUMS, live_sums(SampleSet.of(start, stop), values))


def messages(context):
    effects, context.out = context.out, []
    return [effect.message for effect in effects if isinstance(effect, Send)]


class Stream:
    def __init__(self, max_rate=0.0):
        farm = SimpleNamespace(is_near=lambda _node: True, max_rate=lambda _node: max_rate)
        self.worker, self.viewer = LiveContext(WORKER, farm), LiveContext(VIEWER, farm)
        self.sender = PictureSender(self.worker)
        self.receiver = PictureReceiver(self.viewer, lambda _sender, _label: BandVerdict.TAKEN)
        self.arrived = []
        self.bytes = 0

    def send(self, *pictures):
        for one in pictures:
            self.sender.send(VIEWER, one)
            self.sender.advance()

    def run(self, seconds, lose=lambda _band: False):
        for _ in range(round(seconds * 100)):
            self.worker.now += 0.01
            for band in messages(self.worker):
                self.bytes += len(band.data)
                if not lose(band) and (whole := self.receiver.on_band(WORKER, band)):
                    self.arrived.append(whole)
            for receipt in messages(self.viewer):
                self.sender.on_receipt(VIEWER, receipt)
            self.sender.advance()


def test_sums_that_wait_for_the_link_are_merged_into_one_picture():
    stream, parts = Stream(), [picture(0, 1), picture(1, 3), picture(7, 8)]
    stream.send(*parts)
    stream.run(0.2)
    assert [one.sums.samples.runs for one in stream.arrived] == [((0, 1),), ((1, 3), (7, 8))]
    assert np.allclose(stream.arrived[1].sums.values, parts[1].sums.values + parts[2].sums.values, atol=2e-3)


def test_the_rest_of_an_outdated_picture_is_never_sent():
    stream = Stream()
    stream.send(picture(0, 1), picture(1, 2))
    stream.sender.drop(SESSION, (PictureRole.SUMS,), before_epoch=2)
    stream.run(0.2)
    assert not stream.arrived and 0 < stream.bytes <= 128 << 10


def test_a_picture_that_loses_a_band_is_sent_again_and_arrives_once():
    stream, sent = Stream(), picture(0, 4)
    stream.send(sent)
    stream.run(0.01, lose=lambda band: band.offset == 16384)
    stream.run(0.5)
    (arrived,) = stream.arrived
    assert np.allclose(arrived.sums.values, sent.sums.values, atol=2e-3)


def test_a_configured_rate_is_kept():
    stream = Stream(max_rate=500e3)
    stream.send(picture(0, 1))
    stream.run(0.4)
    assert 150e3 < stream.bytes < 270e3


def test_a_label_beyond_the_limits_is_refused_before_anything_is_allocated():
    stream = Stream()
    stream.send(picture(0, 1))
    band = messages(stream.worker)[0]
    for changes in (
        {"width": 16384, "height": 16384},
        {"samples": SampleSet(((3, 2),))},
        {"samples": SampleSet()},
    ):
        assert stream.receiver.on_band(WORKER, replace(band, label=replace(band.label, **changes))) is None
        assert messages(stream.viewer)[0].verdict is BandVerdict.UNWANTED


@pytest.mark.parametrize(
    ("rate", "size", "form"),
    [
        (100e6, (120, 67), BandFormat.FLOAT),
        (100e6, (960, 540), BandFormat.HALF),
        (2.5e6, (120, 67), BandFormat.PACKED),
    ],
)
def test_the_precision_follows_the_measured_rate(rate, size, form):
    link = LinkEstimate(is_near=rate < 10e6, max_rate=0.0)  # the first guess is wrong
    link.confirmed(1000, 0.001, window_full=False)
    for _ in range(8):
        link.completed(4_000_000, 4_000_000 / rate)
    assert link.format_for(4 * size[0] * size[1]) is form


def test_the_window_grows_until_receipts_show_a_queue():
    link, windows = LinkEstimate(is_near=False, max_rate=0.0), []
    for _ in range(200):
        link.confirmed(link.band_bytes, max(0.04, link.window / 10e6), window_full=True)
        windows.append(link.window)
    assert all(0.05 < window / 10e6 < 0.09 for window in windows[100:])


@pytest.mark.parametrize("form", BandFormat)
def test_bright_pixels_of_many_samples_survive_and_invalid_ones_become_finite(form):
    values = np.array([1e3 * 4096, -2.0, np.nan, np.inf], np.float32).reshape(4, 1, 1)
    decoded = decode_band(encode_band(live_sums(SampleSet.of(0, 4096), values), 0, 4, form), form, 4096)
    assert decoded[:3].tolist() == [1e3 * 4096, -2.0, 0.0] and np.isfinite(decoded[3])


def test_a_compressed_band_cannot_expand_beyond_the_limit():
    assert decode_band(zlib.compress(bytes(8 * MAX_BAND)), BandFormat.PACKED, 1).size == MAX_BAND // 2
    assert decode_band(b"no zlib", BandFormat.PACKED, 1) is None
