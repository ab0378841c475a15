"""A fixed sample of generated retakes: no frame is wrongly reused, and the fingerprint alone would be right too."""

import subprocess
from contextlib import ExitStack, closing
from functools import lru_cache

import pytest

from mesh.engines import blender as engine
from tests.support.soak import soak_repeats
from tests.system.conftest import blender_or_skip
from tools.differential.blenders import Blender
from tools.differential.retakes.extras import EXTRAS
from tools.differential.retakes.trials import RetakeBench, create_shot
from tools.differential.shot import FILE
from tools.harness.system_blender import NEWEST, USUAL

STILL = "fur weights vertex_colours points_and_curves title linked_light custom_property textures tiles"
SAMPLE = [  # The Blender, the shot, its edits, and how many frames are reused.
    (USUAL, f"{STILL} data_passes multilayer_exr", "selection unused_data any_file", 10),
    (USUAL, "file_output jpeg hidden_projector", "keyframe visible_property any_relation", 7),
    (USUAL, "denoised two_eyes shape_keys cloud", "", 1),
    (USUAL, "denoised shape_keys", "", 1),
    (USUAL, "image_sequence linked", "any_file any_file any_file", 11),
    (USUAL, "volume_sequence", "any_file", 3),
    *(
        (USUAL, name, "", 1)
        for name in ("instance_attribute", "focus", "camera_cut", "graded_by_curves", "fade")
    ),
    *((USUAL, name, "", 0) for name in ("twitch", "frame_attribute", "scene_time", "animated_seed")),
    (USUAL, "burnt_in_frame", "selection", 4),
    (USUAL, "bevel", "look_around", 6),
    (USUAL, "rig shifted_strip", "look_around any_key any_key keyframe", 13),
    (USUAL, "workbench follows_last_key", "keyframe keyframe", 0),
    (USUAL, "linked_groom", "in_library", 4),
    (USUAL, "hidden_cut", "look_around", 4),
    (USUAL, "switched_wind", "look_around selection", 8),
    (USUAL, "workbench textures", "keyframe any_file", 4),
    (NEWEST, "workbench rig motion_blur multilayer_exr", "any_key look_around", 4),
    (NEWEST, f"{STILL} fade data_passes denoised multilayer_exr", "selection", 5),
    (NEWEST, "denoised shape_keys", "", 1),
    (NEWEST, "keyed_effect", "", 1),
    (NEWEST, "frame_by_default", "", 0),
    ("debian", "smoke baked_on_disk", "selection", 4),
    ("debian", "shape_keys textures fur", "selection", 5),
]


REBUILDS = """
import os, sys, bpy
sys.path.append(sys.argv[1])
from inside.reuse.after_probe import keeping_probed_data
scene, cube, said = bpy.context.scene, bpy.data.objects["Cube"], []
scene.render.engine, scene.render.resolution_percentage, scene.render.use_persistent_data = "CYCLES", 1, True
scene.cycles.samples, scene.cycles.use_denoising = 1, False
bpy.app.handlers.render_stats.append(lambda status, *_: said.append(status))
second = scene.view_layers.new("Second")
for case, modifier in (("WAVE", "WAVE"), ("LAYERS", "WAVE"), ("NODES", "NODES")):
    second.use = case == "LAYERS"
    cube.modifiers.new(modifier, modifier)
    bpy.ops.render.render()
    said.clear()
    with keeping_probed_data(scene):
        bpy.ops.render.render()
    print("rebuilt", case, any("BVH" in one for one in said), file=sys.stderr)
os._exit(0)
"""


def test_a_deformed_mesh_keeps_the_bvh_of_its_probe_but_generated_geometry_does_not(blender):
    done = subprocess.run(
        [blender, "-I", "-c", REBUILDS, *engine.__path__], capture_output=True, text=True, check=True
    )

    assert "rebuilt WAVE False" in done.stderr
    assert "rebuilt LAYERS True" in done.stderr  # a driver may deform it differently in each view layer
    assert "rebuilt NODES True" in done.stderr


def test_the_sample_has_every_extra():
    assert EXTRAS.keys() - {name for case in SAMPLE for name in case[1].split()} == {"still_subject", "eevee"}


@pytest.fixture(scope="module")
def bench_for(tmp_path_factory):
    """With a parametrized fixture, pytest would reorder the cases and start each Blender several times."""
    with ExitStack() as stack:

        @lru_cache(maxsize=1)
        def start(version):
            program, folder = blender_or_skip(version), tmp_path_factory.mktemp("retakes")
            stack.close()
            blender = stack.enter_context(closing(Blender(program, folder / "blender.log")))
            return stack.enter_context(closing(RetakeBench(blender, folder)))

        yield start


@pytest.mark.parametrize(("version", "names", "edits", "reused"), SAMPLE)
def test_exactly_the_unchanged_frames_are_reused(bench_for, version, names, edits, reused):
    bench = bench_for(version)
    bench.counts.clear()
    bench.faults.clear()

    bench.try_shot([*names.split(), "still_subject"], edits.split(), seed=1)

    assert bench.faults == []
    assert bench.counts["frames that cannot be compared"] == 0, bench.notes
    assert (bench.counts["edits"], bench.counts["frames reused"]) == (len(edits.split()), reused), bench.notes


IMPORTS = """
import os, sys, bpy
bpy.ops.wm.open_mainfile(filepath=sys.argv[1])
tree = bpy.data.node_groups.new("Imports", "GeometryNodeTree")
path, reader = tree.nodes.new("FunctionNodeInputString"), tree.nodes.new("GeometryNodeImportOBJ")
tree.links.new(path.outputs[0], reader.inputs["Path"])
tree.use_fake_user = True
bpy.ops.wm.save_mainfile()
os._exit(0)
"""


def test_a_scene_that_computes_paths_has_no_saved_keys(bench_for, blender, monkeypatch):
    def create_with_import(artist, names, project):
        create_shot(artist, names, project)
        subprocess.run([blender, "-I", "-c", IMPORTS, project / FILE], check=True, capture_output=True)

    monkeypatch.setattr("tools.differential.retakes.trials.create_shot", create_with_import)
    bench = bench_for(USUAL)
    bench.notes.clear()

    bench.try_shot(["workbench", "still_subject"], [], seed=1)

    assert bench.notes == [
        "frames with a renderer other than Cycles cannot be compared if an Import node computes its path"
    ]


@soak_repeats("test_exactly_the_unchanged_frames_are_reused")
def test_eevee_reuses_frames_as_workbench_does(bench_for):
    """Without a graphics card, compiling its shaders takes two minutes."""
    test_exactly_the_unchanged_frames_are_reused(bench_for, USUAL, "eevee file_output", "keyframe", 4)
