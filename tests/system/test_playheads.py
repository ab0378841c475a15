"""The list of the kinds that ignore the playhead, against Blender's own renders from two playheads."""

from contextlib import closing

import pytest

from mesh.engines.blender.inside.playhead.afresh import read_table
from tests.support.soak import scaled
from tests.system.conftest import blender_or_skip
from tools.differential.blenders import Blender
from tools.differential.playheads.trials import Findings, fewest_failing, listed_for, try_subject
from tools.harness.system_blender import NEWEST, USUAL

SAFE = {
    "point_light": ("PointLight", "energy", "keyed"),
    "shader_ramp": ("ShaderNodeTree/ColorRampElement", "color", "driven"),
    "attribute_of_scene": ("Scene", "[custom]", "read"),
    "copy_location_constraint": ("CopyLocationConstraint", "[itself]", "cuts"),
}
STUCK = {
    "calm_ocean": ("Object/OceanModifier", "choppiness", "keyed"),
    "displace_modifier": ("Object/DisplaceModifier", "texture_coords", "keyed"),
    "flattened_curve": ("Curve", "dimensions", "keyed"),
    "hidden_from_line_style": ("HiddenObject(LINESTYLE)", "[itself]", "used"),
    "shutter": ("Scene/RenderSettings", "motion_blur_shutter", "keyed"),
    "own_bone_in_world_space": ("DriverVariable(TRANSFORMS, own bone in WORLD_SPACE)", "[itself]", "used"),
}


@pytest.fixture(scope="module", params=scaled((USUAL,), (USUAL, NEWEST)))
def judge(request, tmp_path_factory):
    log = tmp_path_factory.mktemp("playheads") / "blender.log"
    with closing(Blender(blender_or_skip(request.param), log)) as blender:
        yield blender


@pytest.mark.parametrize(("subject", "kind"), SAFE.items())
def test_what_blender_evaluates_afresh_is_listed(judge, subject, kind, tmp_path):
    found = try_subject(judge, subject, tmp_path)

    assert kind in found.safe
    assert found.safe <= listed_for(judge)


@pytest.mark.parametrize(("subject", "kind"), STUCK.items())
def test_what_stays_as_it_is_at_the_playhead_is_not_listed(judge, subject, kind, tmp_path):
    found = try_subject(judge, subject, tmp_path)

    assert kind in found.stuck
    assert Findings(listed_for(judge), found.stuck).safe == listed_for(judge)


def test_what_only_some_runs_or_versions_show_to_be_stuck_is_not_listed():
    table = read_table()

    assert not [entry for listed in table.values() for entry in listed if entry[0].endswith("material)")]
    assert ("Stamp(lens)", "[itself]", "cuts") in (table["4.2"] & table["4.5"]) - table["4.3"]


@pytest.mark.parametrize("culprits", [[0], [6], [1, 5], [2, 3, 6]])
def test_only_the_properties_that_fail_together_are_blamed(culprits):
    assert sorted(fewest_failing(list(range(7)), lambda tried: set(culprits) <= set(tried))) == culprits
