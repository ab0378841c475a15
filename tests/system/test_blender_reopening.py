"""A Blender opens its file again for each frame behind a bake, and when a live view's edit is withdrawn."""

import subprocess
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest
from PIL import Image

from mesh.engines.blender import Blender
from mesh.engines.blender.addons.loading import archive_name
from mesh.engines.blender.program import BlenderFailed
from mesh.engines.blender.session import FrameFailed
from mesh.engines.blender.settings import Options
from mesh.model.live_view import DeltaKind, SceneDelta
from mesh.model.units import Unit
from tests.system.test_blender import same
from tests.system.test_blender_sampling import Watcher, opened, planned, rendered

SHOT = '''
import os, bpy
scene = bpy.context.scene
scene.render.engine, scene.frame_end = "CYCLES", 3
scene.render.resolution_x, scene.render.resolution_y = 32, 18
scene.cycles.samples, scene.cycles.use_denoising = 1, False
scene.render.use_file_extension, scene.view_settings.view_transform = False, "Standard"
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("plain.blend"))
scene.objects["Cube"].modifiers.new("Smooth", "SUBSURF").render_levels = 2
scene.objects["Cube"].modifiers.new("Cloth", "CLOTH").point_cache.frame_end = 3
scene.camera.animation_data_create().drivers.new("shake")
text = bpy.data.texts.new("zoom.py")
text.use_module = True
text.write("""
import bpy

def while_rendering(factor):
    def zoom(scene, *_):
        scene.camera.data.lens *= factor
    return bpy.app.handlers.persistent(zoom)

bpy.data.objects["Cube"].modifiers["Smooth"].render_levels += 1
bpy.data.cameras[0].shift_x += 0.1
bpy.app.handlers.render_init.append(while_rendering(2))
bpy.app.handlers.render_complete.append(while_rendering(0.5))
""")
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("cloth.blend"))
bpy.ops.wm.open_mainfile(filepath=bpy.data.filepath, use_scripts=True)
bpy.context.scene.render.filepath = "//alone#.png"
bpy.data.objects["Cube"].modifiers["Smooth"].levels = 3
bpy.ops.ptcache.bake_all()
bpy.ops.render.render(animation=True)
bpy.app.handlers.render_init.clear()
bpy.app.handlers.render_complete.clear()
bpy.ops.wm.open_mainfile(filepath=os.path.abspath("plain.blend"))
text = bpy.data.texts.new("drape.py")
text.use_module = True
text.write(open("drape.py").read() + "register()")
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("scripted.blend"))
bpy.ops.wm.open_mainfile(filepath=bpy.data.filepath, use_scripts=True)
bpy.context.scene.render.filepath = "//draped#.png"
bpy.ops.ptcache.bake_all()
bpy.ops.render.render(animation=True)
bpy.app.handlers.load_post.clear()
'''
ZONES = '''
bpy.ops.wm.open_mainfile(filepath=os.path.abspath("plain.blend"))
tree = bpy.data.node_groups.new("Drift", "GeometryNodeTree")
for side in ("INPUT", "OUTPUT"):
    tree.interface.new_socket("Geometry", in_out=side, socket_type="NodeSocketGeometry")
kinds = "NodeGroupInput", "GeometryNodeTransform", "GeometryNodeBake", "NodeGroupOutput"
nodes = [tree.nodes.new(kind) for kind in kinds]
if not nodes[2].bake_items:
    nodes[2].bake_items.new("GEOMETRY", "Geometry")
for one, other in zip(nodes, nodes[1:]):
    tree.links.new(one.outputs[0], other.inputs[0])
cube = bpy.data.objects["Cube"]
modifier = cube.modifiers.new("Drift", "NODES")
modifier.node_group, modifier.bake_target = tree, "DISK"
for height, modifier.bake_directory in enumerate(("//low", "//high"), 1):
    nodes[1].inputs["Translation"].default_value[2] = height / 2
    bpy.context.view_layer.update()
    bpy.ops.object.geometry_node_bake_single(
        session_uid=cube.session_uid, modifier_name="Drift", bake_id=modifier.bakes[0].bake_id
    )
nodes[1].inputs["Translation"].default_value[2], modifier.bake_directory = 0, "//low"
text = bpy.data.texts.new("shift.py")
text.use_module = True
text.write("""
import bpy

@bpy.app.handlers.persistent
def shift(*_):
    bpy.data.cameras[0].shift_y += 0.1

bpy.data.cameras[0].shift_x += 0.1
bpy.app.handlers.load_post[:] = [shift]
bpy.app.handlers.save_pre.append(shift)
modifier = bpy.data.objects["Cube"].modifiers["Drift"]
modifier.bake_directory = bpy.path.abspath(modifier.bake_directory).removesuffix("low") + "high"
""")
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("zones.blend"))
bpy.ops.wm.open_mainfile(filepath=bpy.data.filepath, use_scripts=True)
bpy.context.scene.render.filepath = "//zones.png"
bpy.ops.render.render(write_still=True)
'''
DRAPE = """
import bpy
bl_info = {"name": "Drape", "version": (1, 0), "blender": (3, 0, 0)}

@bpy.app.handlers.persistent
def drape(*_):
    cube = bpy.data.objects["Cube"]
    bpy.data.cameras[0].shift_y += 0.1
    assert "draped" not in cube, "twice"
    cube["draped"] = True
    if "Cloth" not in cube.modifiers:
        cube.modifiers.new("Cloth", "CLOTH").point_cache.frame_end = 3

def register():
    bpy.app.handlers.load_post.append(drape)
"""
DORMANT = """
for name, statement in {
    "hidden": 'cube.modifiers.new("Cloth", "CLOTH"); cube.hide_render = True',
    "idle": 'bpy.ops.rigidbody.object_add(type="PASSIVE")',
    "disabled": 'cube.modifiers.new("Cloth", "CLOTH").show_render = False',
}.items():
    bpy.ops.wm.open_mainfile(filepath=os.path.abspath("plain.blend"))
    cube = bpy.data.objects["Cube"]
    exec(statement)
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath(f"{name}.blend"))
"""
BEFORE_RENDER = """
import bpy
bl_info = {"name": "Change", "version": (1, 0), "blender": (3, 0, 0)}

@bpy.app.handlers.persistent
def change(*_):
    cube = bpy.data.objects["Cube"]
    %s

def register():
    bpy.app.handlers.render_pre.append(change)
"""
RISE = """
import bpy
bl_info = {"name": "Rise", "version": (1, 0), "blender": (3, 0, 0)}

@bpy.app.handlers.persistent
def rise(scene, *_):
    scene.objects["Cube"].location.z = scene.frame_current

def register():
    bpy.app.handlers.frame_change_pre.append(rise)
"""


@pytest.fixture(scope="module")
def folder(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("shot")
    (folder / "drape.py").write_text(DRAPE)
    script = f"{SHOT}{DORMANT}{ZONES}os._exit(0)"
    subprocess.run([blender, "-I", "-c", script], cwd=folder, check=True, capture_output=True)
    return folder


def behind_bake(blender, file, plan, control, tmp_path_factory):
    bake = Blender().bake_for(plan.options, plan.frames, ())
    baker = opened(blender, file, replace(plan, options=bake.options), tmp_path_factory.mktemp("baker"))

    with closing(opened(blender, file, plan, tmp_path_factory.mktemp("follower"))) as follower:
        for frame in plan.frames:
            unit = Unit(frame, 0, plan.picture.positions)
            (cache,) = baker.render(unit, control).files
            baked = SimpleNamespace(frame=frame, file={cache.name: cache.content}.get)
            (image,) = follower.process(unit, [baked], control).files
            yield frame, image.content


def test_behind_a_bake_a_scripts_handlers_run_once_and_a_warning_comes_once(
    blender, folder, tmp_path_factory
):
    file, control = folder / "cloth.blend", Watcher()
    plan = planned(blender, file, Options(allow_scripts=True))
    for frame, image in behind_bake(blender, file, plan, control, tmp_path_factory):
        assert same(image, folder / f"alone{frame}.png")

    (warning,) = (one for one in control.warnings if "shake of 'Camera'" in one)
    assert "--addon" in warning


def test_an_addon_still_follows_the_frame_after_a_live_edit_is_withdrawn(blender, folder, tmp_path):
    (folder / "rise.py").write_text(RISE)
    options = Options(allow_scripts=True, addons=(str(folder / "rise.py"),))
    plan = planned(blender, folder / "plain.blend", options, live=True)
    (folder / archive_name("rise")).parent.mkdir(exist_ok=True)
    (folder / archive_name("rise")).write_bytes(plan.generated[archive_name("rise")])
    edit = SceneDelta(DeltaKind.LIGHTS, "Light", "energy", (5.0,))
    later = SceneDelta(DeltaKind.SCENE, "", "frame", (3.0,))

    with closing(opened(blender, folder / "plain.blend", plan, tmp_path)) as live:
        view = live.outline(1).view
        for deltas in ((edit, later), (later,)):
            rendered(live, view, deltas, total=1)
            assert live.outline(1).high[2] == pytest.approx(4)


def test_a_script_changes_a_relocated_file_once_and_may_choose_its_bake(blender, folder, tmp_path):
    plan = planned(blender, folder / "zones.blend", Options(allow_scripts=True))

    with closing(opened(blender, folder / "zones.blend", plan, tmp_path)) as session:
        (image,) = session.render(Unit(1, 0, plan.picture.positions), Watcher()).files
        assert same(image.content, folder / "zones.png")


def with_drape(blender, file, **mode):
    archive = file.parent / archive_name("drape")
    options = Options(allow_scripts=True, addons=(str(file.with_name("drape.py")),))
    plan = planned(blender, file, options, **mode)
    archive.parent.mkdir(exist_ok=True)
    archive.write_bytes(plan.generated[archive_name("drape")])
    return plan


def last_frame(blender, file, plan, tmp_path_factory):
    if plan.options.bake:
        return dict(behind_bake(blender, file, plan, Watcher(), tmp_path_factory))[3]
    with closing(opened(blender, file, plan, tmp_path_factory.mktemp("alone"))) as session:
        return session.render(Unit(3, 0, plan.picture.positions), Watcher()).files[0].content


def test_behind_a_bake_an_addon_changes_the_file_once(blender, folder, tmp_path_factory):
    file, control = folder / "cloth.blend", Watcher()
    frames = behind_bake(blender, file, with_drape(blender, file), control, tmp_path_factory)

    assert len({Image.open(image).tobytes() for _, image in frames}) == 3
    assert "twice" not in str(control.warnings)


def test_an_addon_that_creates_the_simulation_changes_the_file_once(blender, folder, tmp_path_factory):
    file = folder / "plain.blend"
    plan = with_drape(blender, file)

    assert same(last_frame(blender, file, plan, tmp_path_factory), folder / "draped3.png")
    assert "an add-on sets up the simulation of Cube" in str(plan.notes)
    assert plan.output_notes == ("the frames get the usual file extension, .png",)


@pytest.mark.parametrize("handlers", ["frame_change_pre", "render_pre"])
def test_a_simulation_that_is_created_during_the_render_is_refused(blender, folder, tmp_path, handlers):
    file = tmp_path / "plain.blend"
    file.write_bytes((folder / file.name).read_bytes())
    (tmp_path / "drape.py").write_text(DRAPE.replace("load_post", handlers))
    plan = with_drape(blender, file)
    (tmp_path / "work").mkdir()

    with closing(opened(blender, file, plan, tmp_path / "work")) as session:
        assert session.render(Unit(1, 0, plan.picture.positions), Watcher()).files
        with pytest.raises(FrameFailed, match="simulation of Cube during the render"):
            session.render(Unit(3, 0, plan.picture.positions), Watcher())


@pytest.mark.parametrize("cleanup", ["render_post", "render_complete"])
def test_it_is_also_refused_if_a_handler_removes_it_afterwards(blender, folder, tmp_path, cleanup):
    file = tmp_path / "plain.blend"
    file.write_bytes((folder / file.name).read_bytes())
    remove = 'bpy.app.handlers.persistent(lambda *_: bpy.data.objects["Cube"].modifiers.clear())'
    source = DRAPE.replace("load_post", "render_init") + f"    bpy.app.handlers.{cleanup}.append({remove})\n"
    (tmp_path / "drape.py").write_text(source.replace('assert "draped" not in cube, "twice"', ""))
    plan = with_drape(blender, file)
    (tmp_path / "work").mkdir()

    with (
        closing(opened(blender, file, plan, tmp_path / "work")) as session,
        pytest.raises(FrameFailed, match="simulation of Cube during the render"),
    ):
        session.render(Unit(3, 0, plan.picture.positions), Watcher())


def test_it_is_also_refused_in_a_frame_that_is_assembled_from_pieces(blender, folder, tmp_path):
    file = tmp_path / "plain.blend"
    file.write_bytes((folder / file.name).read_bytes())
    (tmp_path / "drape.py").write_text(DRAPE.replace("load_post", "frame_change_pre"))
    plan = with_drape(blender, file, size=(640, 64))
    (tmp_path / "work").mkdir()

    with closing(opened(blender, file, plan, tmp_path / "work")) as session:
        piece = session.render(Unit(3, 0, plan.picture.grid.count), Watcher())
        with pytest.raises(FrameFailed, match="simulation of Cube during the render"):
            session.finish(3, [piece], Watcher())


def changed_before_render(blender, folder, file, saved, change):
    """Plan a copy of the scene `saved`, with an add-on that runs `change` before each render."""
    file.write_bytes((folder / f"{saved}.blend").read_bytes())
    file.with_name("drape.py").write_text(BEFORE_RENDER % change)
    return with_drape(blender, file)


def test_a_handler_may_clear_the_other_handlers(blender, folder, tmp_path):
    file = tmp_path / "a.blend"
    plan = changed_before_render(blender, folder, file, "plain", "bpy.app.handlers.render_post.clear()")
    (tmp_path / "work").mkdir()

    with closing(opened(blender, file, plan, tmp_path / "work")) as session:
        assert session.render(Unit(3, 0, plan.picture.positions), Watcher())


def test_a_hidden_simulation_that_an_add_on_could_show_is_reported(blender, folder, tmp_path):
    change = "cube.hide_render = bpy.context.scene.frame_current < 3"

    plan = changed_before_render(blender, folder, tmp_path / "a.blend", "hidden", change)

    assert "simulation of Cube is hidden" in " ".join(plan.notes)


@pytest.mark.parametrize(
    ("saved", "change"),
    [
        ("idle", 'cube.rigid_body.type = "ACTIVE"'),
        ("disabled", "cube.modifiers[0].show_render = True"),
    ],
    ids=("idle", "disabled"),
)
def test_it_is_also_refused_if_the_file_had_it_but_not_running(blender, folder, tmp_path, saved, change):
    file = tmp_path / "a.blend"
    plan = changed_before_render(blender, folder, file, saved, change)
    (tmp_path / "work").mkdir()

    with (
        closing(opened(blender, file, plan, tmp_path / "work")) as session,
        pytest.raises(FrameFailed, match="during the render"),
    ):
        session.render(Unit(3, 0, plan.picture.positions), Watcher())


def test_a_simulation_that_a_script_creates_is_refused_unless_one_node_bakes_it(
    blender, folder, tmp_path_factory
):
    file = folder / "scripted.blend"
    plan = planned(blender, file, Options(allow_scripts=True, play_simulations=True))

    assert same(last_frame(blender, file, plan, tmp_path_factory), folder / "draped3.png")
    usual = replace(plan, options=replace(plan.options, simulates=False))
    with pytest.raises(BlenderFailed, match=r"simulation of Cube.*--play-simulations"):
        last_frame(blender, file, usual, tmp_path_factory)
