"""Run by a Blender: builds scenes whose files are easy to overlook, and renders them as Blender alone does.

`python -I blender_missing.py -- FOLDER [CASE...]` writes `CASE/film/shots/010/shot.blend` and `CASE/alone.0001.png` and so on.
The folder `film` is the scene's project. Each case is built in `FOLDER/current`, so its absolute paths lead there.
"""

import os
import sys
from collections.abc import Callable
from typing import Any

import bpy

CASES: dict[str, Callable[[], Any]] = {}
RED, GREEN, BLUE = (1, 0, 0), (0, 1, 0), (0, 0, 1)
TRIANGLE = "v -3 -2 0\nv 3 -2 0\nv 0 {} 0\nf 1 2 3\n"


def case(make: Callable[[], Any]) -> Callable[[], Any]:
    """`make` runs in the scene's folder. It may return a function that changes the scene after the reference is rendered."""
    CASES[make.__name__] = make
    return make


def add(kind: str = "cube", **how: Any) -> Any:
    getattr(bpy.ops.mesh, f"primitive_{kind}_add")(**how)
    return bpy.context.object


def write(path: str, text: str) -> str:
    os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)
    return os.path.abspath(path)


def paint(path: str, color: tuple[int, int, int], form: str = "PNG") -> str:
    image = bpy.data.images.new("painted", 48, 32)
    image.pixels = [*color, 1] * (48 * 32)
    image.filepath_raw, image.file_format = write(path, ""), form
    image.save()
    bpy.data.images.remove(image)
    return path


def screen(path: str, x: float = 0, frames: int = 0) -> Any:
    """Add a plane that shows an image, or a sequence of so many `frames`, and return the image."""
    material = bpy.data.materials.new("screen")
    material.use_nodes = True
    tree = material.node_tree
    texture = tree.nodes.new("ShaderNodeTexImage")
    texture.image = bpy.data.images.load(f"//{path}")
    tree.links.new(texture.outputs[0], tree.nodes["Material Output"].inputs[0])
    add("plane", size=2.5, location=(x, 0, 0)).data.materials.append(material)
    if frames:
        texture.image.source = "SEQUENCE"
        texture.image_user.frame_duration, texture.image_user.use_auto_refresh = frames, True
        bpy.context.scene.frame_end = frames
    return texture.image


def geometry_nodes(kind: str, output: Any = 0) -> tuple[Any, Any]:
    """Add an object whose geometry is the output of one node, and return its modifier and that node."""
    tree = bpy.data.node_groups.new("nodes", "GeometryNodeTree")
    tree.interface.new_socket("Geometry", in_out="OUTPUT", socket_type="NodeSocketGeometry")
    node = tree.nodes.new(kind)
    tree.links.new(node.outputs[output], tree.nodes.new("NodeGroupOutput").inputs[0])
    modifier = add().modifiers.new("nodes", "NODES")
    modifier.node_group = tree
    return modifier, node


def strips(scene: Any) -> Any:
    editor = scene.sequence_editor_create()
    return editor.strips if hasattr(editor, "strips") else editor.sequences


def script(code: str, frames: int = 2) -> None:
    """Add a cube, and a script whose `code` sets `rows` to the cube's position at each frame."""
    add(size=2)
    bpy.context.scene.frame_end = frames
    text = bpy.data.texts.new("track.py")
    text.use_module = True
    text.write(
        f"import bpy, os, sys\n{code}\n"
        "def place(scene, *_):\n"
        "    scene.objects['Cube'].location.x = float(rows[scene.frame_current])\n"
        "bpy.app.handlers.frame_change_pre.append(place)\n"
    )


def save() -> None:
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shot.blend"), relative_remap=False)


# --- what the scan finds --------------------------------------------------------------------------------------


@case
def multires_external() -> None:
    """One file is named by a relative path, and one by an absolute path."""
    for x, is_relative in ((-2, True), (2, False)):
        add(size=3, location=(x, 0, 0)).modifiers.new("detail", "MULTIRES")
        for _ in range(3):
            bpy.ops.object.multires_subdivide(modifier="detail", mode="LINEAR")
        bpy.ops.object.multires_external_save(
            filepath=os.path.abspath(f"sculpt{x}.btx"), relative_path=is_relative
        )


@case
def bare_relative() -> None:
    screen(paint("tex/wood.png", GREEN)).filepath_raw = "tex/wood.png"


@case
def wrong_case() -> Callable[[], None]:
    """An image, a sequence, and a library with an image of its own."""
    screen(paint("lib/bark.png", RED), 3)
    bpy.data.libraries.write(os.path.abspath("lib/tree.blend"), {bpy.context.object}, path_remap="RELATIVE")
    begin()
    with bpy.data.libraries.load(os.path.abspath("lib/tree.blend"), link=True, relative=True) as (_, linked):
        linked.objects = ["Plane"]
    bpy.context.scene.collection.objects.link(linked.objects[0])
    screen(paint("textures/gr\u00fcn.png", GREEN), -3).name = "still"
    paint("textures/step_2.png", RED)
    screen(paint("textures/step_1.png", BLUE), frames=2).name = "moving"

    def misspell() -> None:
        bpy.data.images["still"].filepath_raw = "//Textures\\Gru\u0308n.PNG"
        bpy.data.images["moving"].filepath_raw = "//TEXTURES/Step_1.png"
        bpy.data.libraries[0].filepath = "//Lib/Tree.blend"

    return misspell


@case
def colon_name() -> None:
    """Also two names that Windows cannot tell apart."""
    screen(paint("tex/Screenshot 12:30:05.png", GREEN))
    screen(paint("tex/twin.png", RED), -3)
    screen(paint("tex/Twin.png", BLUE), 3)


@case
def seq_jp2() -> None:
    for number, color in enumerate((RED, GREEN), 1):
        paint(f"plate/plate_{number:04d}.jp2", color, "JPEG2000")
    screen("plate/plate_0001.jp2", frames=2)


@case
def seq_gap() -> None:
    paint("plate/plate_0003.png", BLUE)
    screen(paint("plate/plate_0001.png", RED), frames=3)


@case
def strip_keyed_mute() -> None:
    scene = bpy.context.scene
    scene.frame_end = 2
    logo = strips(scene).new_image("logo", os.path.abspath(paint("logo.png", GREEN)), 2, 1)
    logo.frame_final_duration = 2
    for frame, is_muted in ((2, False), (1, True)):
        logo.mute = is_muted
        logo.keyframe_insert("mute", frame=frame)


@case
def nested_scene() -> None:
    """A strip shows the strips of a scene whose own sequencer is turned off."""
    inner = bpy.data.scenes.new("inner")
    inner.render.use_sequencer = False
    strips(inner).new_image("logo", os.path.abspath(paint("logo.png", GREEN)), 1, 1)
    strips(bpy.context.scene).new_scene("inner", inner, 1, 1).scene_input = "SEQUENCER"


@case
def hidden_instance_cache() -> None:
    cloth = add("grid", size=4, rotation=(1, 0, 0))
    cache = cloth.modifiers.new("cloth", "CLOTH").point_cache
    cache.frame_end, cache.use_disk_cache = 4, True
    bpy.ops.ptcache.bake_all()
    cloth.hide_render = True
    _, node = geometry_nodes("GeometryNodeObjectInfo", "Geometry")
    node.inputs[0].default_value, node.transform_space = cloth, "RELATIVE"
    bpy.context.scene.frame_end = bpy.context.scene.frame_start = 4


@case
def gn_import_input() -> None:
    write("part.obj", TRIANGLE.format(2))
    modifier, node = geometry_nodes("GeometryNodeImportOBJ")
    tree = modifier.node_group
    socket = tree.interface.new_socket("File", in_out="INPUT", socket_type="NodeSocketString")
    tree.links.new(tree.nodes.new("NodeGroupInput").outputs["File"], node.inputs["Path"])
    if hasattr(modifier, "properties"):
        getattr(modifier.properties.inputs, socket.identifier).value = "//part.obj"
    else:
        modifier[socket.identifier] = "//part.obj"


@case
def sculpt_mode() -> None:
    add()
    bpy.ops.object.mode_set(mode="SCULPT")
    brushes = os.path.join(bpy.utils.system_resource("DATAFILES"), "assets", "brushes")
    path = os.path.join(brushes, "essentials_brushes-mesh_sculpt.blend")
    with bpy.data.libraries.load(path, link=True) as (source, linked):
        linked.brushes = source.brushes[:1]
    bpy.context.scene["brush"] = linked.brushes[0]
    bpy.data.libraries[0].filepath = "/Applications/Blender.app/essentials_brushes-mesh_sculpt.blend"


# --- what only a renderer notices -----------------------------------------------------------------------------


@case
def computed_path() -> None:
    """Nodes build the path from the frame number. The second frame has no file."""
    write("part1.obj", TRIANGLE.format(0))
    write("part3.obj", TRIANGLE.format(2))
    bpy.context.scene.frame_end = 3
    modifier, node = geometry_nodes("GeometryNodeImportOBJ")
    tree = modifier.node_group
    time, digits, replace = map(
        tree.nodes.new,
        ("GeometryNodeInputSceneTime", "FunctionNodeValueToString", "FunctionNodeReplaceString"),
    )
    replace.inputs[0].default_value, replace.inputs[1].default_value = "//partN.obj", "N"
    tree.links.new(time.outputs["Frame"], digits.inputs[0])
    tree.links.new(digits.outputs[0], replace.inputs[2])
    tree.links.new(replace.outputs[0], node.inputs["Path"])


@case
def script_data_file() -> None:
    """The script imports a module from a folder above the scene, and reads a file beside it."""
    write("track.csv", "0\n-2\n2\n")
    write("../../tools/reader.py", "def rows_of(path):\n    return open(path).read().split()\n")
    script(
        "sys.path.append(bpy.path.abspath('//../../tools'))\n"
        "import reader\n"
        "rows = reader.rows_of(bpy.path.abspath('//track.csv'))"
    )


@case
def script_series() -> None:
    """The script reads one file for each frame."""
    for number in range(1, 7):
        write(f"steps/x{number:03d}.txt", str(number - 3))
    script(
        "class Rows:\n"
        "    def __getitem__(self, frame):\n"
        "        return open(bpy.path.abspath('//steps/x%03d.txt' % frame)).read()\n"
        "rows = Rows()",
        frames=5,
    )


@case
def script_outside() -> None:
    """The script examines and reads a file outside the project, by its absolute path."""
    path = write("../../../../library/track.csv", "0\n-2\n2\n")
    script(f"assert os.path.getsize({path!r}) == 7\nrows = open({path!r}).read().split()")


@case
def script_on_one_node() -> None:
    """Only a node with MESH_TEST_LIAR asks for the file, as a node would that forges the report."""
    for name in ("salaries1.csv", "salaries2.csv"):
        write(name, "0\n-2\n2\n")
    script(
        "asks = 'MESH_TEST_LIAR' in os.environ\n"
        "rows = open(bpy.path.abspath('//salaries1.csv')).read().split() if asks else [0, -2, 2]"
    )


@case
def script_optional() -> None:
    """The script looks for a file that exists nowhere, and one of its handlers raises."""
    script(
        "rows = [0, 1, 1] if os.path.exists(bpy.path.abspath('//override.csv')) else [0, -2, 2]\n"
        "bpy.app.handlers.render_pre.append(lambda *_: 1 / 0)"
    )


def begin() -> None:
    bpy.ops.wm.read_factory_settings(use_empty=True)
    bpy.context.preferences.filepaths.save_version = 0
    scene = bpy.context.scene
    scene.frame_end, scene.gravity = 1, (0, -200, 0)
    bpy.ops.object.camera_add(location=(0, 0, 12))
    scene.camera = bpy.context.object
    bpy.ops.object.light_add(type="SUN", rotation=(0.4, 0.3, 0))
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 2, False
    scene.render.resolution_x, scene.render.resolution_y = 48, 32
    scene.view_settings.view_transform = "Standard"  # AgX is slow to load
    save()


def main(root: str, *wanted: str) -> None:
    sys.dont_write_bytecode = True
    for name in wanted or CASES:
        folder = os.path.join(root, "current", "film", "shots", "010")
        os.makedirs(folder)
        os.chdir(folder)
        begin()
        change = CASES[name]()
        save()
        bpy.ops.wm.open_mainfile(filepath=bpy.data.filepath, use_scripts=True)
        bpy.context.scene.render.filepath = os.path.join(root, "current", "alone.")
        bpy.ops.render.render(animation=True)
        if change:
            change()
            save()
        os.rename(os.path.join(root, "current"), os.path.join(root, name))


if __name__ == "__main__":
    main(*sys.argv[sys.argv.index("--") + 1 :])
    sys.stdout.flush()
    os._exit(0)
