"""A fixed sample of generated scenes, which has every choice at least once, equals Blender alone (docs/design/differential.md).

When the generator finds a fault, add its reduced choices to one of these scenes.
"""

from contextlib import ExitStack, closing
from functools import lru_cache

import pytest

from tests.system.conftest import blender_or_skip
from tools.differential.blenders import Blender
from tools.differential.recipes import CHOICES, is_possible, parse
from tools.differential.trials import Verdict, running_bench
from tools.harness.system_blender import NEWEST, USUAL

SAMPLE = {
    USUAL: (
        "cloth disabled_in_renders surface_deform motion_blur two_nodes partly_played_to_disk",
        "cloth collection_disabled_in_viewports scene_strip jpeg every_second_frame",
        "cloth posed windows_drive one_frame other_exposure progressive baked_on_disk",
        "cloth disabled_in_viewports linked region other_samples edited_after_playing",
        "layered_cloth overridden one_frame",
        "early_cloth library_of_library windows_share one_frame every_layer",
        "simplified_cloth modifiers_keyed_in_viewports anamorphic every_second_frame",
        "soft_body appears_in_renders second_layer every_second_frame played",
        "soft_body modifier_off_in_viewports constraint one_frame split two_nodes baked_in_memory",
        "particles particle_instance past_the_end named_scene reused",
        "particles composited_scene past_the_end",
        "dying_particles every_second_frame edited_after_baking",
        "dying_particles in_no_scene instanced ocio_file one_frame",
        "hair appears_in_viewports transparent_tiff every_second_frame",
        "hair missing_in_hidden_object eye_closed one_frame played",
        "rigid_body collection_disabled_in_renders object_info every_second_frame partly_played",
        "dynamic_paint background_scene graded one_frame",
        "zone missing_in_asset excluded object_info past_the_end other_format",
        "zone library_linked_twice decomposed_name one_frame other_camera",
        "camera_zone one_frame every_camera",
        "leftovers h264 two_eyes ocio_variable reused kept_passes",
        "keyframes ffv1 anamorphic every_second_frame",
        "driver h264 cropped ocio_built_in",
        "python_driver missing_references side_by_side ocio_search_list one_frame",
        "image_sequence library_of_library mac_volume every_second_frame reused two_nodes",
        "volume_sequence appears_in_renders every_second_frame other_size",
        "mesh_cache missing_in_later_frames posed above_the_root",
        "driver missing_in_later_frames past_the_end",
        "driver missing_in_later_frames instanced past_the_end",
        "missing_in_later_frames composited_scene past_the_end",
        "missing_in_later_frames posed without_slashes past_the_end",
        "missing_in_later_frames collection_disabled_in_renders constraint",
        "alembic missing_in_loose_node multilayer_exr one_frame",
        "grease_pencil second_layer multilayer_exr two_eyes one_frame",
        "composited_plate one_frame every_scene",
        "file_output unused_script one_frame percentage",
        "moved_file_output every_second_frame",
        "sidecar_files one_frame split two_nodes",
        "addon_handler one_frame split two_nodes",
        "extension_driver one_frame progressive",
        "addon_handler unticked_in_library other_case h264",
        "defocused_cut reused two_nodes",
        "exposure_of_camera one_frame split two_nodes",
        "failing_driver linked",
        "bone_reads_itself every_second_frame",
    ),
    NEWEST: (
        "extension_driver ffv1 side_by_side one_frame",
        "layered_cloth posed unknown_drive one_frame",
    ),
    "debian": (
        "smoke disabled_in_viewports one_frame played edited_after_playing",
        "liquid library_of_sound_library absolute_path past_the_end",
        "hair collection_disabled_in_viewports one_frame",
    ),
}


def test_the_sample_has_every_choice():
    used = {one for scenes in SAMPLE.values() for names in scenes for one in parse(names.split())}

    assert {one.name for choices in CHOICES.values() for one in choices if one not in used} == set()


@pytest.fixture(scope="module")
def bench_for(tmp_path_factory):
    """With a parametrized fixture, pytest would reorder the cases and start each Blender several times."""
    with ExitStack() as stack:

        @lru_cache(maxsize=1)
        def start(version):
            program, folder = blender_or_skip(version), tmp_path_factory.mktemp("differential")
            stack.close()
            blender = stack.enter_context(closing(Blender(program, folder / "blender.log")))
            return stack.enter_context(running_bench(blender, folder))

        yield start


@pytest.mark.parametrize(
    ("version", "names"), [(version, names) for version, scenes in SAMPLE.items() for names in scenes]
)
def test_the_farm_delivers_what_blender_alone_writes(bench_for, version, names):
    bench, recipe = bench_for(version), parse(names.split())
    assert is_possible(recipe, bench.blender.abilities)

    outcome = bench.judge(recipe)

    assert outcome.verdict is Verdict.SAME, outcome.details
    is_settled = any("settled" in one.traits for one in recipe)
    assert ("is not baked" not in (bench.folder_of(recipe) / "submit.log").read_text()) == is_settled
