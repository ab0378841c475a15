"""The built-in renderer's sums of sample ranges add up to its plain render."""

from itertools import pairwise

import numpy as np
import pytest

from mesh.engines.builtin import Builtin
from mesh.engines.builtin.progressive import block_order
from mesh.engines.builtin.settings import Options, RenderSettings
from mesh.engines.builtin.shutter import moments
from mesh.engines.contract import GivenUp, Wish
from mesh.errors import MeshError
from mesh.model.units import Unit
from mesh.render.film import BLOCK
from mesh.render.layers import MATTES, Layer
from mesh.render.output import assemble
from mesh.render.pixels import encode
from mesh.sums.codec import decode_sums, encode_sums
from mesh.sums.sums import merge
from tests.support.builtin_sessions import SIZE, Recorder, open_session
from tests.support.gltf_builder import little_room

WHOLE = Unit(3, 0, 6)


def moving_room():
    gltf = little_room()
    gltf.clip(1, "translation", [0, 0.2], [[-2, 2, 0], [2, 1, 0]])
    return gltf


@pytest.mark.parametrize(
    "options",
    [
        Options(samples=70),
        Options(samples=70, layers=tuple(layer for layer in Layer if layer not in MATTES)),
        Options(samples=70, layers=(Layer.GLOSSY_DIRECT,), shutter=1.0, motion_steps=3, f_stop=1.0),
    ],
    ids=["plain", "layers", "blur"],
)
def test_uneven_ranges_from_two_sessions_give_the_bytes_of_a_plain_render(tmp_path, options):
    one, other = (open_session(moving_room(), tmp_path, options, threads) for threads in (1, 3))
    # Each session continues inside a block that it began, and inside one that the other began.
    ranges = zip((one, one, other, other, one, one), pairwise((0, 1, 5, 37, 48, 69, 70)), strict=True)
    parts = [session.render_samples(3, start, stop, Recorder()) for session, (start, stop) in ranges]
    merged = merge(*(decode_sums(encode_sums(part), SIZE) for part in reversed(parts)))
    assert encode(other.finish_sums(merged, Recorder())) == encode(one.render(WHOLE, Recorder()))


def test_a_stopped_still_has_the_right_brightness_and_states_its_samples(tmp_path):
    session = open_session(little_room(), tmp_path, Options(samples=64))
    sums = merge(*(session.render_samples(3, *run, Recorder()) for run in ((0, 19), (35, 40))))
    stopped, plain = (
        assemble([session.finish_sums(sums, Recorder())]),
        assemble([session.render(WHOLE, Recorder())]),
    )
    samples, ids = stopped.planes.index("samples.N"), stopped.planes.index("object.I")
    assert stopped.pixels[:, :, :3].mean() == pytest.approx(plain.pixels[:, :, :3].mean(), rel=0.05)
    assert np.array_equal(stopped.pixels[:, :, :4], sums.mean())
    assert np.array_equal(stopped.pixels[:, :, ids], plain.pixels[:, :, ids])
    assert (stopped.pixels[:, :, samples] == 24).all()
    assert dict(stopped.notes.facts)["mesh:samples"] == "24"
    with pytest.raises(GivenUp):
        session.render_samples(3, 48, 64, Recorder(limit=48))


def test_the_first_blocks_are_spread_over_the_shutter_time():
    blocks = block_order(moments(5, RenderSettings(samples=300, shutter=0.5, motion_steps=8)))
    assert [block.moment for block in blocks[:8]] == [0, 4, 2, 6, 1, 5, 3, 7]
    assert {block.stop - block.start for block in blocks[:16]} == {BLOCK} == {Builtin.sample_step}


@pytest.mark.parametrize(
    ("options", "named"),
    [
        (Options(noise=0.02), "with --noise, because"),
        (Options(layers=tuple(Layer)), "with --aov crypto-object,crypto-material, because"),
    ],
)
def test_what_cannot_be_summed_is_refused_by_name(tmp_path, options, named):
    assert not Builtin().check(Wish(tmp_path, options))
    (error,) = Builtin().check(Wish(tmp_path, options, progressive=True))
    assert named in str(error)
    with pytest.raises(MeshError, match=named):
        open_session(little_room(), tmp_path, options).render_samples(1, 0, 1, Recorder())


def test_a_picture_whose_sums_are_too_large_is_refused(tmp_path):
    (tmp_path / "room.glb").write_bytes(little_room().glb())
    (error,) = (
        Builtin().plan(Wish(tmp_path / "room.glb", Options(), size=(8192, 8192), progressive=True)).problems
    )
    assert "8192x8192 pixels" in str(error)
