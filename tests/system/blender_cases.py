"""Run by any Blender: scenes that are easy to render wrongly, each with the frames that Blender alone makes of it.

The arguments after `--` are a folder and case names. Each case gets `NAME/shot.blend` and the folder `NAME/alone`.
"""

import ctypes
import os
import shutil
import sys
from itertools import pairwise

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_compositor import compositor, write_below, write_files

CASES = {}
COLORS = ((1, 0, 0), (0, 1, 0), (0, 0, 1), (1, 1, 0))


def case(make):
    """Registers a function that builds a scene, calls `save`, and renders the expected frames."""
    CASES[make.__name__] = make
    return make


def add(operator, **how):
    operator(**how)
    return bpy.context.object


def key(thing, path, *pairs):
    for frame, value in pairs:
        setattr(thing, path, value)
        thing.keyframe_insert(path, frame=frame)


def begin():
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 4, False
    scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 64, 48, 2
    scene.camera = add(bpy.ops.object.camera_add, location=(0, -9, 2), rotation=(1.4, 0, 0))
    add(bpy.ops.object.light_add, type="SUN", rotation=(0.7, 0.3, 0)).data.energy = 3
    return scene


def save():
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shot.blend"), compress=False)


def reopen():
    bpy.ops.wm.open_mainfile(filepath=os.path.abspath("shot.blend"))
    return bpy.context.scene


def alone(scene, folder="alone"):
    scene.render.filepath = os.path.abspath(f"{folder}/shot.")
    bpy.ops.render.render(animation=True)


def set_format(scene, name, media):
    if hasattr(scene.render.image_settings, "media_type"):
        scene.render.image_settings.media_type = media
    scene.render.image_settings.file_format = name


def moving_cube(first=1, last=3):
    key(add(bpy.ops.mesh.primitive_cube_add), "location", (first, (-2, 0, 0)), (last, (2, 0, 0)))


def _texture(file):
    """Paints the active object with an image, and returns the texture node."""
    material = bpy.data.materials.new("painted")
    material.use_nodes = True
    bpy.context.object.data.materials.append(material)
    texture = material.node_tree.nodes.new("ShaderNodeTexImage")
    texture.image = bpy.data.images.load(os.path.abspath(file))
    material.node_tree.links.new(texture.outputs[0], material.node_tree.nodes["Principled BSDF"].inputs[0])
    return texture


@case
def plain(scene):
    moving_cube()
    scene.frame_end = 3
    bpy.data.texts.new("talk.py").write(
        "import bpy\nbpy.app.handlers.render_pre.append(lambda scene, *_: print('Hello from', scene.frame_current))"
    )
    bpy.data.texts["talk.py"].use_module = True
    save()
    alone(scene)


@case
def sculpt_mode(scene):
    moving_cube()
    bpy.ops.object.mode_set(mode="SCULPT")
    save()
    alone(reopen())


@case
def negative(scene):
    """A cube moves during the pre-roll, and its texture is an image sequence. The expected frames are those of F12."""
    moving_cube(-3, 1)
    for number, color in enumerate(COLORS, 1):
        image = bpy.data.images.new("step", 4, 4)
        image.pixels = [*color, 1] * 16
        image.filepath_raw, image.file_format = os.path.abspath(f"step.{number}.png"), "PNG"
        image.save()
        bpy.data.images.remove(image)
    texture = _texture("step.1.png")
    texture.image.source = "SEQUENCE"
    texture.image_user.frame_start, texture.image_user.frame_duration = -3, len(COLORS)
    tree, passes, _ = compositor(scene)
    write_files(tree, "//take#2", {"light": passes["Image"]})
    save()
    for frame, number in ((-2, "-0002"), (-1, "-0001"), (0, "0000")):
        scene = reopen()
        write_below(scene, os.path.abspath("alone"))
        scene.frame_set(frame)
        scene.render.filepath = os.path.abspath(f"alone/shot.{number}.png")
        bpy.ops.render.render(write_still=True)
        if os.path.exists("alone/take#2/light.exr"):  # since 5.0, F12 does not number these files
            os.rename("alone/take#2/light.exr", f"alone/take#2/light{number}.exr")


# --- settings that compete with an option -----------------------------------------------------------------------


@case
def keyed_samples(scene):
    """The expected frames have one sample. The file asks for more in every way that it can."""
    moving_cube()
    scene.cycles.samples = 1
    alone(scene)
    key(scene.cycles, "samples", (1, 8), (2, 12))
    animation = scene.animation_data
    animation.nla_tracks.new().strips.new("samples", 1, animation.action)
    animation.action = None
    key(scene.cycles, "samples", (1, 16), (2, 32))
    scene.cycles.driver_add("samples").driver.expression = "frame * 20"
    scene.view_layers[0].samples = 24
    save()
    alone(scene, "as saved")


# --- output formats ---------------------------------------------------------------------------------------------


def _as_movie(scene):
    scene.render.image_settings.color_mode = "RGB"
    alone(scene)
    set_format(scene, "FFMPEG", "VIDEO")


@case
def old_movie_format(scene):
    moving_cube()
    _as_movie(scene)
    # Python can no longer choose Xvid. Its number is 32, and FFmpeg's is 24.
    fields = (ctypes.c_ubyte * 2).from_address(scene.render.image_settings.as_pointer())
    fields[list(fields).index(24)] = 32
    save()


@case
def movie_over9999(scene):
    scene.frame_end, scene.frame_start = 10001, 9998
    scene.world = bpy.data.worlds.new("colors")
    scene.world.use_nodes = True
    color = scene.world.node_tree.nodes["Background"].inputs[0]
    key(color, "default_value", *((frame, (*one, 1)) for frame, one in enumerate(COLORS, 9998)))
    scene.view_settings.view_transform = "Standard"
    _as_movie(scene)
    save()


@case
def formats(scene):
    """One image in each format that Blender writes."""
    moving_cube()
    scene.view_layers[0].use_pass_z = True
    bpy.ops.render.render()
    settings = scene.render.image_settings
    for name in settings.bl_rna.properties["file_format"].enum_items.keys():  # noqa: SIM118 - not a dict
        if name not in ("FFMPEG", "AVI_JPEG", "AVI_RAW"):
            set_format(scene, name, "MULTI_LAYER_IMAGE" if "MULTILAYER" in name else "IMAGE")
            path = os.path.abspath(f"alone/{name}{scene.render.file_extension}")
            bpy.data.images["Render Result"].save_render(path)


@case
def removed_nodes(scene):
    """The file has a node of Blender 2.93 that later versions have dropped."""
    moving_cube()
    _geometry_nodes("GeometryNodeRealizeInstances")
    save()
    with open("shot.blend", "r+b") as file:
        data = file.read().replace(b"GeometryNodeRealizeInstances", b"GeometryNodePointInstance\0\0\0")
        file.seek(0)
        file.write(data)
    alone(reopen())


def _geometry_nodes(*kinds):
    """Gives the active object a chain of nodes, and returns them."""
    tree = bpy.data.node_groups.new("chain", "GeometryNodeTree")
    for side in ("INPUT", "OUTPUT"):
        tree.interface.new_socket("Geometry", in_out=side, socket_type="NodeSocketGeometry")
    nodes = [tree.nodes.new(kind) for kind in ("NodeGroupInput", *kinds, "NodeGroupOutput")]
    if hasattr(nodes[1], "pair_with_output"):
        nodes[1].pair_with_output(nodes[-2])
    for one, other in pairwise(nodes):
        tree.links.new(one.outputs["Geometry"], other.inputs["Geometry"])
    bpy.context.object.modifiers.new("chain", "NODES").node_group = tree
    return nodes[1:-1]


# --- features of 5.2 and later ----------------------------------------------------------------------------------


@case
def effect_stack(scene):
    """Each of three effects has a File Output node, and one is turned off. The frame is large enough to be split."""
    moving_cube()
    scene.render.resolution_x, scene.frame_end = 264, 1
    trees = {}
    for name in ("first", "off", "last"):
        trees[name], passes, _ = compositor(scene)
        write_files(trees[name], f"//{name}", {"light": passes["Image"]})
    scene.compositor_effects.clear()
    for name, tree in trees.items():
        effect = scene.compositor_effects.new(name)
        effect.node_group, effect.enable_for_render = tree, name != "off"
    save()
    for name, tree in trees.items():
        tree.nodes["File Output"].directory = os.path.abspath(f"alone/{name}")
    alone(scene)


@case
def texture_cache(scene):
    """Cycles writes mipmaps beside the textures, and renders from those. The frame is large enough to be split."""
    grid = bpy.data.images.new("grid", 1024, 1024)
    grid.generated_type = "COLOR_GRID"
    grid.save_render(os.path.abspath("grid.png"))
    add(bpy.ops.mesh.primitive_plane_add, size=9)
    _texture("grid.png")
    scene.render.resolution_x, scene.frame_end = 264, 1
    scene.render.use_texture_cache = scene.render.use_auto_generate_texture_cache = True
    save()
    alone(reopen())
    shutil.rmtree("blender_tx")


@case
def output_off(scene):
    moving_cube()
    tree, passes, _ = compositor(scene)
    write_files(tree, "//passes", {"light": passes["Image"]})
    scene.render.save_output = False
    save()
    scene.render.save_output = True
    write_below(scene, os.path.abspath("alone"))
    alone(scene)


# --- unbaked simulations, whose expected frames are those of their bakes ---------------------------------------


def _particles():
    emitter = add(bpy.ops.mesh.primitive_plane_add, size=1, location=(3, 0, 2))
    settings = emitter.modifiers.new("sparks", "PARTICLE_SYSTEM").particle_system.settings
    settings.count, settings.frame_start, settings.frame_end, settings.brownian_factor = 20, 1, 6, 5
    settings.render_type, settings.particle_size = "OBJECT", 0.2
    settings.instance_object = add(bpy.ops.mesh.primitive_cube_add, location=(0, 0, 50))


def _bodies(scene):
    add(bpy.ops.mesh.primitive_plane_add, size=10, location=(0, 0, -1))
    bpy.ops.rigidbody.object_add(type="PASSIVE")
    add(bpy.ops.mesh.primitive_cube_add, size=1, location=(0, 0, 2), rotation=(0.4, 0.4, 0))
    bpy.ops.rigidbody.object_add()
    sheet = add(bpy.ops.mesh.primitive_grid_add, x_subdivisions=4, y_subdivisions=4, location=(-3, 0, 3))
    sheet.rotation_euler.x = 1
    cloth = sheet.modifiers.new("cloth", "CLOTH")
    cloth.point_cache.frame_end = scene.rigidbody_world.point_cache.frame_end = 20
    _particles()
    if bpy.app.version >= (4, 2):
        add(bpy.ops.mesh.primitive_cube_add, size=0.5, location=(-3, -2, 0))
        zone = ("GeometryNodeSimulationInput", "GeometryNodeTransform", "GeometryNodeSimulationOutput")
        _geometry_nodes(*zone)[1].inputs["Translation"].default_value = (0.3, 0, 0)
        scene.use_custom_simulation_range = True
        scene.simulation_frame_start, scene.simulation_frame_end = 1, 20


def _save_and_bake(scene, *, blur):
    scene.frame_end, scene.frame_start = 14, 12
    scene.render.use_motion_blur, scene.render.motion_blur_shutter = blur, 1
    save()
    scene = reopen()
    bpy.ops.ptcache.bake_all()
    for thing in scene.objects:
        for bake in (bake for modifier in thing.modifiers for bake in getattr(modifier, "bakes", ())):
            bpy.ops.object.geometry_node_bake_single(
                session_uid=thing.session_uid, modifier_name="chain", bake_id=bake.bake_id
            )
    alone(scene)


@case
def late_start(scene):
    _bodies(scene)
    _save_and_bake(scene, blur=False)


@case
def blurred(scene):
    _bodies(scene)
    _save_and_bake(scene, blur=True)


@case
def late_particles(scene):
    _particles()
    _save_and_bake(scene, blur=False)


@case
def blurred_particles(scene):
    _particles()
    _save_and_bake(scene, blur=True)


root, *names = sys.argv[sys.argv.index("--") + 1 :]
for name in names:
    os.makedirs(os.path.join(root, name, "alone"))
    os.chdir(os.path.join(root, name))
    CASES[name](begin())
sys.stdout.flush()
os._exit(0)
