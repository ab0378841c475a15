"""The rules of progressive stills and live views with Blender that need no Blender."""

import numpy as np
import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.inside.pass_rules import is_supported
from mesh.engines.blender.sampling.bands import BAND_SECONDS, BandSizer
from mesh.engines.blender.sampling.passes import divide_out_color
from mesh.engines.blender.settings import Options, SamplingMode
from mesh.engines.contract import NoBuild

LIVE = Options(saved_by=(3, 4), sampling=SamplingMode.LIVE)


def test_a_build_that_cannot_render_sample_ranges_is_passed_over():
    builds = ["3.4.1", "4.2.3", "5.3.1", "4.5.18"]

    assert Blender().choose(LIVE, builds) == "4.5.18"
    assert Blender().choose(Options(saved_by=(3, 4)), builds) == "3.4.1"


def test_a_farm_without_such_a_build_is_told_what_to_install():
    with pytest.raises(NoBuild, match=r"4\.4 or newer.*`mesh engines install blender 4\.5`"):
        Blender().choose(LIVE, ["3.4.1", "4.2.3"])


def test_asking_for_an_older_build_is_refused():
    with pytest.raises(NoBuild, match=r"Blender 4\.2 cannot render progressive stills.*Remove --blender"):
        Blender().choose(Options("4.2", sampling=SamplingMode.PROGRESSIVE), ["4.2.3", "4.5.18"])


def test_each_kind_of_session_has_its_own_series():
    series = {Blender().traits(Options(origin="a", sampling=mode)).series for mode in (None, *SamplingMode)}

    assert len(series) == 3
    assert not Blender().traits(Options(origin="a", allow_scripts=True, sampling=SamplingMode.LIVE)).series


def test_passes_are_known_by_their_old_and_new_names_and_unknown_ones_are_refused():
    assert all(map(is_supported, ("DiffDir", "Diffuse Direct", "TransCol", "Transmission Color", "IndexOB")))
    assert not any(map(is_supported, ("Vector", "CryptoObject00", "Render Time", "Of a later version")))


def test_a_channel_without_colour_gets_the_mean_of_the_others():
    light = np.array([[[1, 1, 1], [1, 0, 3], [0, 0, 3], [0, 0, 0]]], np.float32)
    color = np.array([[[1, 2, 4], [1, 0, 1], [0, 0, 1], [0, 0, 0]]], np.float32)

    assert divide_out_color(light, color).tolist() == [[[1, 0.5, 0.25], [1, 2, 3], [3, 3, 3], [0, 0, 0]]]


def settled_band(fixed, per_pixel):
    """Return the duration of a band of a 960 x 540 view after some have been rendered, and its slice's samples."""
    sizer = BandSizer()
    for _ in range(30):
        samples = sizer.samples(960, 540, 1000)
        work = 960 * samples * min(sizer.max_rows(960, 540, samples), sizer.rows(960, samples))
        sizer.record(work, seconds := fixed + work * per_pixel)
    return seconds, samples


def test_bands_settle_at_their_duration_and_a_fast_machine_takes_several_samples():
    assert settled_band(0.002, 3e-6) == (pytest.approx(BAND_SECONDS, rel=0.1), 1)
    seconds, samples = settled_band(0.002, 5e-8)
    assert seconds == pytest.approx(BAND_SECONDS, rel=0.1)
    assert samples > 10


def test_a_high_fixed_cost_takes_at_most_about_half_of_the_time():
    assert settled_band(0.2, 1e-6)[0] == pytest.approx(0.4, rel=0.1)
