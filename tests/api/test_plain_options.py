"""An engine's options as plain JSON."""

import pytest

from mesh.api.plain_options import check_resolution, options_from, terms_from, with_packed_options
from mesh.api.terms import JobTerms
from mesh.engines.blender.settings import Device, Options
from mesh.engines.options import pack
from mesh.engines.registry import engine
from mesh.errors import MeshError


def test_options_go_by_the_name_of_their_field_or_their_flag():
    given = {"samples": 4, "device": "gpu", "view-layer": ["A"], "passes": ["depth"], "exposure": 1}
    expected = Options(samples=4, device=Device.GPU, view_layers=("A",), passes=("depth",), exposure=1.0)
    assert options_from(engine("blender"), given) == expected


def test_an_option_with_its_own_syntax_takes_text_or_a_list_in_any_order():
    layers = options_from(engine("builtin"), {"aov": "light"}).layers
    assert len(layers) > 1
    assert (
        options_from(engine("builtin"), {"layers": [one.value for one in reversed(layers)]}).layers == layers
    )


def test_every_mistake_is_reported_with_its_option():
    with pytest.raises(MeshError) as raised:
        options_from(
            engine("blender"), {"sample": 1, "samples": -1, "device": "abacus", "camera": 3, "home": "/"}
        )
    named = [str(error).partition(":")[0] for error in raised.value.each]
    assert named == [f"options.{name}" for name in ("sample", "samples", "device", "camera", "home")]


def test_terms_may_be_plain_values():
    assert terms_from({"priority": 2, "tags": ["gpu"]}) == JobTerms(priority=2, tags=("gpu",))
    for terms, message in (({"prority": 2}, "no such term"), ({"priority": "high"}, "terms.priority")):
        with pytest.raises(MeshError, match=message):
            terms_from(terms)


@pytest.mark.parametrize("resolution", ["1920x1080", 1080, (1920,), (960.5, 540)])
def test_a_resolution_that_is_not_two_whole_numbers_is_explained(resolution):
    with pytest.raises(MeshError, match="Give the width and the height"):
        check_resolution(resolution)


def test_a_request_may_have_plain_or_packed_options():
    plain = with_packed_options({"engine": "blender", "options": {"samples": 4, "saved_by": [4, 5]}})
    assert plain["options"] == pack(Options(samples=4, saved_by=(4, 5))).hex()
    assert with_packed_options(plain) == plain
