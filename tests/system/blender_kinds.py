"""Run by a Blender: makes a small .blend for each kind of file that one can use, and renders it as `blender -b -a` does.

`python -I blender_kinds.py -- FOLDER [KIND...]` makes of each `KIND/shot/shot.blend`, whose files are in `KIND/files`, and its frames
1 to 3 as `KIND/alone.0001.png` ...; `KIND/without.png` is frame 2 where those files are not there.
A KIND such as `font+movie` is one scene that shows those kinds side by side, each in a square of the picture.
"""

import os
import struct
import sys
from collections.abc import Callable
from glob import glob
from itertools import pairwise
from shutil import rmtree
from typing import Any

import bpy

KINDS: dict[str, Callable[[str], None]] = {}
FRAMES = 3


def kind(make: Callable[[str], None]) -> Callable[[str], None]:
    """`make` gets the folder for its files."""
    KINDS[make.__name__] = make
    return make


def add(operator: Any, **how: Any) -> Any:
    operator(**how)
    return bpy.context.object


def shining(color: Any = (0.8, 0.8, 0.8, 1)) -> tuple[Any, Any, Any]:
    """A material that needs no lamp, its nodes, and the one that shines."""
    material = bpy.data.materials.new("shining")
    material.use_nodes = True
    nodes = material.node_tree.nodes
    light = nodes.new("ShaderNodeEmission")
    light.inputs[0].default_value = color
    material.node_tree.links.new(light.outputs[0], nodes["Material Output"].inputs[0])
    return material, nodes, light


def screen(node: str) -> Any:
    """A wall that shines in the color that a new texture node gives."""
    material, nodes, light = shining()
    texture = nodes.new(node)
    material.node_tree.links.new(texture.outputs[0], light.inputs[0])
    add(bpy.ops.mesh.primitive_plane_add, size=9).data.materials.append(material)
    return texture


def paint(path: str, red: float, green: float, blue: float) -> str:
    image = bpy.data.images.new("painted", 48, 32)
    image.pixels = [red, green, blue, 1.0] * (48 * 32)
    image.filepath_raw, image.file_format = path, "PNG"
    image.save()
    bpy.data.images.remove(image)
    return path


def steps(folder: str) -> str:
    """A picture for each frame; gives the first."""
    for frame in range(1, FRAMES + 1):
        paint(f"{folder}/step.{frame:04d}.png", frame / 4, 0.5, 1 - frame / 4)
    return f"{folder}/step.0001.png"


def film(folder: str) -> str:
    """A movie of those pictures, by Blender's own hand."""
    scene = bpy.context.scene
    strips = scene.sequence_editor_create()
    strips = strips.strips if hasattr(strips, "strips") else strips.sequences
    first = strips.new_image("steps", steps(folder), 1, 1)
    for frame in range(2, FRAMES + 1):
        first.elements.append(f"step.{frame:04d}.png")
    scene.frame_end = FRAMES
    scene.render.resolution_x, scene.render.resolution_y = 48, 32
    scene.render.image_settings.file_format = "FFMPEG"
    scene.render.ffmpeg.format, scene.render.ffmpeg.codec = "MKV", "FFV1"
    scene.render.use_file_extension = False
    scene.render.filepath = f"{folder}/film.mkv"
    bpy.ops.render.render(animation=True)
    for picture in glob(f"{folder}/step.*"):
        os.remove(picture)
    begin()
    return f"{folder}/film.mkv"


def moving_cube() -> Any:
    """Its shape changes, so that exporters write each frame."""
    cube = add(bpy.ops.mesh.primitive_cube_add, size=3)
    cube.shape_key_add(name="basis")
    key = cube.shape_key_add(name="wide")
    for point in key.data:
        point.co.x *= 3
    for frame in (1, FRAMES):
        key.value = (frame - 1) / (FRAMES - 1)
        key.keyframe_insert("value", frame=frame)
    return cube


def shine_all() -> None:
    material = shining()[0]
    for thing in bpy.context.scene.objects:
        if thing.type == "MESH" and not thing.data.materials:
            thing.data.materials.append(material)


# --- pictures -------------------------------------------------------------------------------------------------


@kind
def sequence(folder: str) -> None:
    texture = screen("ShaderNodeTexImage")
    texture.image = bpy.data.images.load(steps(folder))
    texture.image.source = "SEQUENCE"
    texture.image_user.frame_duration = FRAMES


@kind
def movie(folder: str) -> None:
    path = film(folder)
    texture = screen("ShaderNodeTexImage")
    texture.image = bpy.data.images.load(path)
    texture.image_user.frame_duration = FRAMES


def _composite(node: str) -> Any:
    scene = bpy.context.scene
    scene.use_nodes = True
    tree = scene.node_tree
    tree.nodes.clear()
    source, output = tree.nodes.new(node), tree.nodes.new("CompositorNodeComposite")
    tree.links.new(source.outputs[0], output.inputs[0])
    return source


@kind
def clip_of_pictures(folder: str) -> None:
    _composite("CompositorNodeMovieClip").clip = bpy.data.movieclips.load(steps(folder))


@kind
def clip(folder: str) -> None:
    path = film(folder)
    _composite("CompositorNodeMovieClip").clip = bpy.data.movieclips.load(path)


@kind
def composited_sequence(folder: str) -> None:
    source = _composite("CompositorNodeImage")
    source.image = bpy.data.images.load(steps(folder))
    source.image.source = "SEQUENCE"
    source.frame_duration = FRAMES


@kind
def strip(folder: str) -> None:
    path = film(folder)
    editor = bpy.context.scene.sequence_editor_create()
    (editor.strips if hasattr(editor, "strips") else editor.sequences).new_movie("film", path, 1, 1)


@kind
def font(folder: str) -> None:
    own = glob(os.path.join(bpy.utils.resource_path("LOCAL"), "datafiles", "fonts", "DejaVuSansMono.*"))[0]
    path = f"{folder}/{os.path.basename(own)}"
    with open(own, "rb") as source, open(path, "wb") as target:
        target.write(source.read())
    text = add(bpy.ops.object.text_add, location=(-4, 0, 0))
    text.data.body, text.data.size = "wig", 4
    text.data.font = bpy.data.fonts.load(path)
    text.data.materials.append(shining()[0])


# --- shapes ---------------------------------------------------------------------------------------------------


@kind
def alembic(folder: str) -> None:
    moving_cube()
    bpy.ops.wm.alembic_export(filepath=f"{folder}/cube.abc", end=FRAMES)
    begin()
    bpy.ops.wm.alembic_import(filepath=f"{folder}/cube.abc", as_background_job=False)
    shine_all()


@kind
def usd(folder: str) -> None:
    """A file that names another, which is binary and names a third."""
    moving_cube().name = (
        "part.usda"  # is a name like any other in the binary file, which might be that of a part
    )
    bpy.context.scene.frame_end = FRAMES
    os.makedirs(f"{folder}/deep")
    bpy.ops.wm.usd_export(
        filepath=f"{folder}/deep/cube.usdc",
        export_animation=True,
        export_shapekeys=False,
        root_prim_path="/root",
    )
    for name, layers in (("shot", "[@./deep/cube.usdc@]"), ("deep/part", "[]")):
        with open(f"{folder}/{name}.usda", "w") as file:
            file.write(
                '#usda 1.0\n(\n defaultPrim = "root"\n startTimeCode = 1\n endTimeCode = 3\n upAxis = "Z"\n'
                f" subLayers = {layers}\n)\n"
            )
    begin()
    bpy.ops.wm.usd_import(filepath=f"{folder}/shot.usda")
    shine_all()


@kind
def mesh_cache(folder: str) -> None:
    plane = add(bpy.ops.mesh.primitive_plane_add, size=2)
    with open(f"{folder}/points.pc2", "wb") as file:
        file.write(struct.pack("<12siiffi", b"POINTCACHE2\0", 1, 4, 1.0, 1.0, FRAMES))
        for frame in range(1, FRAMES + 1):
            file.writelines(
                struct.pack("<fff", x * frame, y * 2, 0) for x, y in ((-1, -1), (1, -1), (-1, 1), (1, 1))
            )
    modifier = plane.modifiers.new("points", "MESH_CACHE")
    modifier.cache_format, modifier.filepath = "PC2", f"{folder}/points.pc2"
    modifier.frame_start = 1
    shine_all()


@kind
def imported_by_nodes(folder: str) -> None:
    plane = add(bpy.ops.mesh.primitive_plane_add, size=5)
    bpy.ops.wm.ply_export(filepath=f"{folder}/plane.ply")
    bpy.data.objects.remove(plane)
    group = bpy.data.node_groups.new("import", "GeometryNodeTree")
    group.interface.new_socket("Geometry", in_out="OUTPUT", socket_type="NodeSocketGeometry")
    source, paint, output = map(
        group.nodes.new, ("GeometryNodeImportPLY", "GeometryNodeSetMaterial", "NodeGroupOutput")
    )
    source.inputs["Path"].default_value = f"{folder}/plane.ply"
    paint.inputs["Material"].default_value = shining()[0]
    group.links.new(source.outputs[0], paint.inputs[0])
    group.links.new(paint.outputs[0], output.inputs[0])
    add(bpy.ops.mesh.primitive_cube_add, size=1).modifiers.new("import", "NODES").node_group = group


# --- light ----------------------------------------------------------------------------------------------------


@kind
def ies(folder: str) -> None:
    with open(f"{folder}/lamp.ies", "w") as file:
        file.write(
            "IESNA:LM-63-2002\nTILT=NONE\n1 1000 1 5 1 1 2 0 0 0\n1 1 0\n0 10 20 30 90\n0\n900 20 900 20 20\n"
        )
    add(bpy.ops.mesh.primitive_plane_add, size=9)
    lamp = add(bpy.ops.object.light_add, type="POINT", location=(0, 0, 4)).data
    lamp.energy, lamp.use_nodes = 100, True
    nodes = lamp.node_tree.nodes
    profile = nodes.new("ShaderNodeTexIES")
    profile.mode, profile.filepath = "EXTERNAL", f"{folder}/lamp.ies"
    lamp.node_tree.links.new(profile.outputs[0], nodes["Emission"].inputs["Strength"])


@kind
def osl(folder: str) -> None:
    with open(f"{folder}/red.osl", "w") as file:
        file.write("shader red(output color Color = 0) { Color = color(P[0] / 4 + 0.5, 0.1, 0); }\n")
    bpy.context.scene.cycles.shading_system = True
    material, nodes, light = shining()
    script = nodes.new("ShaderNodeScript")
    script.mode, script.filepath = "EXTERNAL", f"{folder}/red.osl"
    add(bpy.ops.mesh.primitive_plane_add, size=9).data.materials.append(material)
    script.outputs.new("NodeSocketColor", "Color")
    material.node_tree.links.new(script.outputs[0], light.inputs[0])


# --- simulations ----------------------------------------------------------------------------------------------


def _balls() -> Any:
    """Particles that fall and bounce, seen as balls."""
    ball = add(bpy.ops.mesh.primitive_ico_sphere_add, radius=1, location=(50, 0, 0))
    floor = add(bpy.ops.mesh.primitive_plane_add, size=6)
    floor.modifiers.new("balls", "PARTICLE_SYSTEM")
    system = floor.particle_systems[0]
    system.settings.count, system.settings.frame_start, system.settings.frame_end = 40, 1, 2
    system.settings.render_type, system.settings.instance_object = "OBJECT", ball
    system.settings.particle_size, system.settings.normal_factor = 0.4, 9
    system.settings.brownian_factor = 30
    ball.data.materials.append(shining()[0])
    return system


@kind
def particles_on_disk(folder: str) -> None:
    system = _balls()
    save()
    cache = system.point_cache
    cache.frame_end, cache.use_disk_cache = FRAMES, True
    with bpy.context.temp_override(point_cache=cache, object=bpy.context.object):
        bpy.ops.ptcache.bake(bake=True)


@kind
def external_cache(folder: str) -> None:
    """Particles that were baked elsewhere, and others beside the file: neither would be simulated so again."""
    particles_on_disk(folder)
    system = bpy.context.object.particle_systems[0]
    for path in glob(f"{os.path.dirname(_blend)}/blendcache_shot/*"):
        os.rename(path, f"{folder}/balls_{os.path.basename(path).partition('_')[2]}")
    cache = system.point_cache
    cache.use_external, cache.name, cache.index, cache.filepath = True, "balls", 0, folder
    system.settings.brownian_factor = 0
    bpy.context.scene.gravity = (200, 0, 0)
    particles_on_disk(folder)
    bpy.context.scene.gravity = (0, 0, 0)


@kind
def smoke(folder: str) -> None:
    source = add(bpy.ops.mesh.primitive_cube_add, size=3)
    flow = source.modifiers.new("smoke", "FLUID")
    flow.fluid_type, source.hide_render = "FLOW", True
    flow.flow_settings.flow_behavior = "INFLOW"
    box = add(bpy.ops.mesh.primitive_cube_add, size=6)
    box.data.materials.append(_fog())
    modifier = box.modifiers.new("smoke", "FLUID")
    modifier.fluid_type = "DOMAIN"
    domain = modifier.domain_settings
    domain.resolution_max, domain.cache_frame_end = 12, FRAMES
    domain.cache_type, domain.cache_directory = "ALL", f"{folder}/smoke"
    bpy.ops.fluid.bake_all()


@kind
def zone_packed(folder: str) -> None:
    """A cube that a simulation zone pushes on, with its bake packed into the file."""
    group = bpy.data.node_groups.new("push", "GeometryNodeTree")
    for side in ("INPUT", "OUTPUT"):
        group.interface.new_socket("Geometry", in_out=side, socket_type="NodeSocketGeometry")
    zone = ("GeometryNodeSimulationInput", "GeometryNodeTransform", "GeometryNodeSimulationOutput")
    nodes = [group.nodes.new(name) for name in ("NodeGroupInput", *zone, "NodeGroupOutput")]
    nodes[1].pair_with_output(nodes[3])
    nodes[2].inputs["Translation"].default_value = (0.5, 0, 0)
    for one, other in pairwise(nodes):
        group.links.new(one.outputs["Geometry"], other.inputs["Geometry"])
    add(bpy.ops.mesh.primitive_cube_add).modifiers.new("push", "NODES").node_group = group
    shine_all()
    thing = bpy.context.object
    bpy.ops.object.geometry_node_bake_single(
        session_uid=thing.session_uid, modifier_name="push", bake_id=thing.modifiers[0].bakes[0].bake_id
    )


@kind
def fewer_samples(folder: str) -> None:
    scene = bpy.context.scene
    add(bpy.ops.mesh.primitive_monkey_add)
    shine_all()
    for frame, samples in ((1, 16), (2, 2)):
        scene.cycles.samples = samples
        scene.keyframe_insert("cycles.samples", frame=frame)


def _move_camera() -> None:
    camera = bpy.context.scene.camera
    for frame in (1, FRAMES):
        camera.keyframe_insert("location", frame=frame)
        camera.location *= 2.5


@kind
def displaced_by_camera(folder: str) -> None:
    """What looks at the camera is hidden in a group."""
    group = bpy.data.node_groups.new("distance", "ShaderNodeTree")
    group.interface.new_socket("Far", in_out="OUTPUT", socket_type="NodeSocketFloat")
    seen, output = map(group.nodes.new, ("ShaderNodeCameraData", "NodeGroupOutput"))
    group.links.new(seen.outputs["View Distance"], output.inputs[0])
    material, nodes, _ = shining()
    material.displacement_method = "DISPLACEMENT"
    far, displace = map(nodes.new, ("ShaderNodeGroup", "ShaderNodeDisplacement"))
    far.node_tree, displace.inputs["Scale"].default_value = group, 0.1
    material.node_tree.links.new(far.outputs[0], displace.inputs["Height"])
    material.node_tree.links.new(displace.outputs[0], nodes["Material Output"].inputs["Displacement"])
    add(bpy.ops.mesh.primitive_ico_sphere_add).data.materials.append(material)
    _move_camera()


@kind
def diced_by_camera(folder: str) -> None:
    bpy.context.scene.cycles.feature_set, bpy.context.scene.cycles.dicing_rate = "EXPERIMENTAL", 4
    cube = add(bpy.ops.mesh.primitive_cube_add, size=5)
    cube.modifiers.new("smooth", "SUBSURF")
    cube.cycles.use_adaptive_subdivision = True
    shine_all()
    _move_camera()


@kind
def culled_by_camera(folder: str) -> None:
    scene = bpy.context.scene
    scene.render.use_simplify = scene.cycles.use_distance_cull = True
    scene.cycles.distance_cull_margin = 2 * scene.camera.location.length
    add(bpy.ops.mesh.primitive_monkey_add).cycles.use_distance_cull = True
    shine_all()
    _move_camera()


def _fog() -> Any:
    material = bpy.data.materials.new("fog")
    material.use_nodes = True
    nodes = material.node_tree.nodes
    nodes.clear()
    volume, output = nodes.new("ShaderNodeVolumePrincipled"), nodes.new("ShaderNodeOutputMaterial")
    volume.inputs["Emission Strength"].default_value = 0.3
    material.node_tree.links.new(volume.outputs[0], output.inputs["Volume"])
    return material


@kind
def baked_nodes(folder: str) -> None:
    """A cloud that geometry nodes make, which grows."""
    group = bpy.data.node_groups.new("cloud", "GeometryNodeTree")
    group.interface.new_socket("Geometry", in_out="OUTPUT", socket_type="NodeSocketGeometry")
    time, cube, bake, paint, output = map(
        group.nodes.new,
        (
            *("GeometryNodeInputSceneTime", "GeometryNodeVolumeCube", "GeometryNodeBake"),
            *("GeometryNodeSetMaterial", "NodeGroupOutput"),
        ),
    )
    for side in ("Resolution X", "Resolution Y", "Resolution Z"):
        cube.inputs[side].default_value = 8
    paint.inputs["Material"].default_value = _fog()
    for one, other in (
        (time.outputs["Frame"], cube.inputs["Density"]),
        (cube.outputs[0], bake.inputs[0]),
        (bake.outputs[0], paint.inputs[0]),
        (paint.outputs[0], output.inputs[0]),
    ):
        group.links.new(one, other)
    thing = add(bpy.ops.mesh.primitive_cube_add, size=1)
    thing.scale = (3, 3, 3)
    modifier = thing.modifiers.new("cloud", "NODES")
    modifier.node_group = group
    save()
    baked = modifier.bakes[0]
    baked.bake_mode, baked.bake_target = "ANIMATION", "DISK"
    baked.use_custom_path, baked.directory = True, f"{folder}/cloud"
    bpy.ops.object.geometry_node_bake_single(
        session_uid=thing.session_uid, modifier_name=modifier.name, bake_id=baked.bake_id
    )
    cube.inputs["Density"].default_value = 0
    group.links.remove(cube.inputs["Density"].links[0])


@kind
def volume(folder: str) -> None:
    """VDB files as they come from elsewhere: those of the cloud."""
    baked_nodes(folder)
    for number, path in enumerate(sorted(glob(f"{folder}/cloud/**/*.vdb", recursive=True)), 1):
        os.rename(path, f"{folder}/fog_{number:04d}.vdb")
    rmtree(f"{folder}/cloud")
    begin()
    fog = bpy.data.volumes.new("fog")
    fog.filepath, fog.is_sequence, fog.frame_duration = f"{folder}/fog_0001.vdb", True, FRAMES
    fog.materials.append(_fog())
    there = bpy.data.objects.new("fog", fog)
    there.scale = (3, 3, 3)
    bpy.context.scene.collection.objects.link(there)


# --- what is no file ------------------------------------------------------------------------------------------


@kind
def markers(folder: str) -> None:
    """From the second frame on another camera looks."""
    scene = bpy.context.scene
    add(bpy.ops.mesh.primitive_cube_add)
    shine_all()
    scene.timeline_markers.new("far", frame=1).camera = scene.camera
    scene.timeline_markers.new("near", frame=2).camera = add(bpy.ops.object.camera_add, location=(1, 0, 7))


# --- all of them ----------------------------------------------------------------------------------------------

_blend = ""


def begin() -> None:
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.frame_start, scene.frame_end = 1, FRAMES
    scene.gravity = (0, -200, 0)
    scene.camera = add(bpy.ops.object.camera_add, location=(0, 0, 12))
    scene.render.engine = "CYCLES"
    bpy.context.preferences.filepaths.use_relative_paths = False
    scene.cycles.samples, scene.cycles.use_denoising = 2, False
    scene.render.resolution_x, scene.render.resolution_y = 48, 32
    scene.view_settings.view_transform = "Standard"


def save() -> None:
    bpy.ops.wm.save_as_mainfile(filepath=_blend, relative_remap=False)


def side_by_side(folder: str, names: list[str]) -> None:
    """Each kind is built in its own scene, because most of them expect an empty one."""
    for name in names:
        os.mkdir(f"{folder}/{name}")
        KINDS[name](f"{folder}/{name}")
        scene = bpy.context.scene
        bpy.data.libraries.write(f"{folder}/{name}.blend", set(scene.objects) - {scene.camera})
        begin()
    scene, side = bpy.context.scene, 12
    for place, name in enumerate(names):
        with bpy.data.libraries.load(f"{folder}/{name}.blend") as (source, appended):
            appended.objects = source.objects
        os.remove(f"{folder}/{name}.blend")
        for thing in appended.objects:
            scene.collection.objects.link(thing)
            if not thing.parent:
                thing.location.x += side * (place - (len(names) - 1) / 2)
    scene.camera.data.type, scene.camera.data.ortho_scale = "ORTHO", side * len(names)
    scene.render.resolution_x = scene.render.resolution_y * len(names)


def render(name: str, first: int, last: int) -> None:
    bpy.ops.wm.open_mainfile(filepath=_blend)
    scene = bpy.context.scene
    scene.frame_start, scene.frame_end = first, last
    scene.render.filepath = name
    bpy.ops.render.render(animation=True)


def main(root: str, *wanted: str) -> None:
    global _blend  # noqa: PLW0603 - a script
    for name in wanted or KINDS:
        home = os.path.join(root, name)
        files = os.path.join(home, "files")
        os.makedirs(files)
        _blend = os.path.join(home, "shot", "shot.blend")
        os.makedirs(os.path.dirname(_blend))
        begin()
        if "+" in name:
            side_by_side(files, name.split("+"))
        else:
            KINDS[name](files)
        save()
        render(os.path.join(home, "alone."), 1, FRAMES)
        if os.listdir(files):
            os.rename(files, files + "-gone")
            render(os.path.join(home, "without."), 2, 2)
            os.rename(files + "-gone", files)


main(*sys.argv[sys.argv.index("--") + 1 :])
sys.stdout.flush()
os._exit(0)
