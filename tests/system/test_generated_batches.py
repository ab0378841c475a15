"""A few generated batches, which have every choice, equal scenes that were built for each job (docs/design/differential.md).

When the generator finds a fault, add its reduced choices to one of these batches.
"""

import pytest

from tests.system.test_differential import bench_for  # noqa: F401 - a fixture
from tools.differential.batches.promises import promise_of
from tools.differential.batches.recipes import SLOTS, chosen, parse, unmet_needs
from tools.differential.batches.trials import judge
from tools.differential.trials import Verdict
from tools.harness.system_blender import NEWEST, USUAL

SAMPLE = {
    USUAL: (
        "same_file_name namesake_in_rig all_cameras placeholders",
        "linked_namesake own_marker one_layer second_is_shown light_group nested_groups backdrop_camera plain_camera each_view_layer",
        "two_libraries marker_in_rig one_layer_to_files disabled_layer cryptomatte muted_mix shared_camera cameras_by_name each_view_layer",
        "background_camera namesake_scene file_node_per_layer mist loose_node multilayer_exr each_view_layer plain_scene",
        "linked_camera active_in_rig own_scene combined_and_files three_layers depth backdrop_marker cameras_by_full_name each_view_layer",
        "idle_rig linked_scene combined all_cameras all_scenes",
        "two_libraries ambiguous_camera",
        "two_linked_scenes ambiguous_scene",
    ),
    NEWEST: (
        "file_input_per_layer shown_is_disabled colour_aov layers_in_group linked_backdrop plain_bare_camera each_view_layer",
        "two_linked_scenes one_layer value_aov group_input each_view_layer scenes_by_name",
    ),
}


def test_the_sample_renders_every_choice_that_is_not_refused():
    recipes = [parse(names.split()) for batches in SAMPLE.values() for names in batches]
    rendered = {
        chosen(recipe, slot) for recipe in recipes if not promise_of(recipe).refusals for slot in SLOTS
    }

    others = {name for names in SLOTS.values() for name in names} - rendered

    assert others == {"ambiguous_camera", "ambiguous_scene"} <= set().union(*recipes)


@pytest.mark.parametrize(
    ("version", "names"), [(version, names) for version, batches in SAMPLE.items() for names in batches]
)
def test_each_job_equals_a_scene_that_was_built_for_it(bench_for, version, names):  # noqa: F811
    bench, recipe = bench_for(version), parse(names.split())
    assert unmet_needs(recipe, bench.blender.basic_abilities) == []

    outcome = judge(bench, recipe)

    assert outcome.verdict is Verdict.SAME, outcome.details
