"""Run by a Blender: scenes whose handlers use the output, in FOLDER/NAME/shot. Blender alone renders a copy in FOLDER/NAME/alone."""

import os
import shutil
import sys

import bpy

FOLDER = sys.argv[-1]
HELPERS = """
import bpy, json, os, shutil
handlers = bpy.app.handlers
def node(scene):
    tree = scene.compositing_node_group if bpy.app.version >= (5, 0) else scene.node_tree
    return tree.nodes["Passes"]
FOLDER = "directory" if bpy.app.version >= (5, 0) else "base_path"
def slot(scene):
    return (node(scene), "file_name") if bpy.app.version >= (5, 0) else (node(scene).file_slots[0], "path")
def output(scene):
    return os.path.dirname(bpy.path.abspath(scene.render.filepath))
def write(path, content, mode="w"):
    with open(path, mode) as file:
        print(json.dumps(content, sort_keys=True), file=file)
def on(name):
    return lambda function: getattr(handlers, name).append(lambda scene, *_: function(scene))
"""
SCRIPTS = {
    "observes": """
seen = {}
def observer(name):
    def observe(scene, *_):
        path = os.path.relpath(scene.render.frame_path(frame=7), bpy.path.abspath("//"))
        paths = scene.render.filepath, path, getattr(node(scene), FOLDER), getattr(*slot(scene))
        seen[name] = [scene.frame_start, scene.frame_end, scene.frame_step, *paths]
    return observe
for name in dir(handlers):
    if name.startswith(("render_", "frame_change", "composite_")) and name not in ("render_stats", "render_complete"):
        getattr(handlers, name).append(observer(name))
@on("render_write")
def _(scene):
    frame = scene.render.frame_path()
    write(frame + ".json", [seen, os.path.getsize(frame) > 0])
@on("frame_change_post")
def _(scene):
    os.makedirs(output(scene) + "/cameras", exist_ok=True)
    write(output(scene) + "/cameras/camera_%d.json" % scene.frame_current, scene.frame_current)
@on("render_post")
def _(scene):
    os.makedirs(bpy.path.abspath("//sh0010"), exist_ok=True)
    write(bpy.path.abspath("//sh0010/hero_%d.json" % scene.frame_current), 0)
    write(output(scene) + "/cam_v0002.%04d.json" % scene.frame_current, 0)
""",
    "moves": """
@on("render_init")
def _(scene):
    setattr(node(scene), FOLDER, getattr(node(scene), FOLDER) + scene.camera.name + "/")
    setattr(*slot(scene), "graded_")
    os.mkdir(bpy.path.abspath("//out/fresh"))
@on("render_post")
def _(scene):
    folder = bpy.path.abspath(getattr(node(scene), FOLDER))
    name = "%s%04d.png" % (getattr(*slot(scene)), scene.frame_current)
    shutil.copyfile(os.path.join(folder, name), os.path.join(output(scene), "fresh", name))
""",
    "moves_late": """
on("render_pre")(lambda scene: setattr(node(scene), FOLDER, "//passes/late/"))
""",
    "tokens": """
@on("render_init")
def _(scene):
    scene["saved"] = scene.render.filepath
    scene.render.filepath = scene.render.filepath.replace("$camera", scene.camera.name)
    setattr(node(scene), FOLDER, os.path.join(output(scene), "passes"))
@on("render_write")
def _(scene):
    setattr(*slot(scene), "after_")
    os.rename(scene.render.frame_path(), output(scene) + "/final_%04d.png" % scene.frame_current)
    write(output(scene) + "/log.txt", scene.frame_current, "a")
    write(bpy.path.abspath("//scratch.txt"), 0)
@on("render_complete")
def _(scene):
    write(output(scene) + "/done.json", [scene.frame_start, scene.frame_end])
    scene.render.filepath = scene["saved"]
""",
    "absolute": """
@on("render_init")
def _(scene):
    handlers.frame_change_pre.append(move)
def move(scene, *_):
    setattr(node(scene), FOLDER, "HOME/elsewhere/masks")
@on("render_write")
def _(scene):
    write(output(scene) + "/meta_%04d.xml" % scene.frame_current, os.path.basename(scene.render.filepath))
""",
    "hard_coded": """
@on("render_pre")
def _(scene):
    scene.render.filepath = "HOME/out/shot."
    write("HOME/out/meta_%04d.json" % scene.frame_current, 0)
""",
    "saves_hard_coded": """
on("render_write")(lambda scene: bpy.data.images["Render Result"].save_render("HOME/out/meta_0001.png"))
""",
    "escapes": """
on("render_pre")(lambda scene: setattr(*slot(scene), "../../up_"))
""",
    "other_format": """
on("render_pre")(lambda scene: setattr(scene.render.image_settings, "file_format", "JPEG"))
""",
}
OUTPUTS = {
    "tokens": "//out/$camera/take.",
    "absolute": "HOME/out/shot.",
    "saves_hard_coded": "HOME/out/shot.",
}
COMPARED = ("observes", "moves", "moves_late")


def add_file_output(scene):
    if bpy.app.version >= (5, 0):
        tree = scene.compositing_node_group = bpy.data.node_groups.new("Compositor", "CompositorNodeTree")
        tree.interface.new_socket("Image", in_out="OUTPUT", socket_type="NodeSocketColor")
        layers, node = tree.nodes.new("CompositorNodeRLayers"), tree.nodes.new("CompositorNodeOutputFile")
        tree.links.new(layers.outputs[0], tree.nodes.new("NodeGroupOutput").inputs[0])
        node.directory, node.file_name, node.format.media_type = "//passes/", "beauty_", "IMAGE"
        node.file_output_items.new("RGBA", "x").name = ""
        scene.render.compositor_device = "CPU"
    else:
        scene.use_nodes = True
        tree = scene.node_tree
        layers, node = tree.nodes["Render Layers"], tree.nodes.new("CompositorNodeOutputFile")
        node.base_path, node.file_slots[0].path = "//passes/", "beauty_"
    node.name, node.format.file_format = "Passes", "PNG"
    tree.links.new(layers.outputs[0], node.inputs[0])


for name, script in SCRIPTS.items():
    home = os.path.join(FOLDER, name)
    os.makedirs(os.path.join(home, "shot", "out"))
    bpy.ops.wm.read_homefile(use_factory_startup=True)
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
    scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 16, 12, 3
    scene.view_settings.view_transform, scene.render.use_motion_blur = "Standard", name == "observes"
    scene.render.filepath = OUTPUTS.get(name, "//out/shot.").replace("HOME", home)
    add_file_output(scene)
    if name == "observes":  # a cache in the same folder as the output
        scene.objects["Cube"].modifiers.new("Nodes", "NODES")
        if hasattr(modifier := scene.objects["Cube"].modifiers["Nodes"], "bake_directory"):
            modifier.bake_directory = "//"
    text = bpy.data.texts.new("handlers.py")
    text.write(HELPERS + script.replace("HOME", home))
    text.use_module = True
    bpy.ops.wm.save_as_mainfile(filepath=os.path.join(home, "shot", "shot.blend"))
    if name in COMPARED:
        copy = shutil.copytree(os.path.join(home, "shot"), os.path.join(home, "alone"))
        bpy.ops.wm.open_mainfile(filepath=os.path.join(copy, "shot.blend"), use_scripts=True)
        bpy.ops.render.render(animation=True)
os._exit(0)
