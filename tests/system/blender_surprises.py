"""Run by any Blender, also 3.4: small scenes that would come out otherwise than people expect. The last argument is the folder."""

import os
import sys

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_compositor import compositor
from blender_small import FOLDER, saved

with saved("eevee") as scene:
    scene.render.engine = "BLENDER_EEVEE_NEXT" if (4, 2) <= bpy.app.version < (5, 0) else "BLENDER_EEVEE"

with saved("styled") as scene:
    scene.render.use_freestyle = True
    style = bpy.data.texts.new("style.py")
    style.write(f"open({os.path.join(FOLDER, 'ran')!r}, 'w').close()")
    freestyle = scene.view_layers[0].freestyle_settings
    freestyle.mode = "SCRIPT"
    freestyle.modules.new().script = style

with saved("edit") as scene:
    scene.render.resolution_x, scene.render.resolution_y = 128, 96
    grid = bpy.data.images.new("grid", 128, 96)
    grid.generated_type = "COLOR_GRID"
    grid.save_render(os.path.join(FOLDER, "grid.png"))
    editor = scene.sequence_editor_create()
    strips = editor.strips if hasattr(editor, "strips") else editor.sequences
    strips.new_image("grid", os.path.join(FOLDER, "grid.png"), 1, 1)

with saved("layers") as scene:
    scene.view_layers.new("Second")
    compositor(scene)

with saved("files") as scene:
    tree, passes, _ = compositor(scene)
    for folder, name, form in (
        ("//masks", "a", "PNG"),
        ("/studio/deep", "b_##_c", "OPEN_EXR"),
        ("//", "sub/", "JPEG"),
        ("//layers/", "all", "OPEN_EXR_MULTILAYER"),
        ("//unforeseen", "d_#.png", "PNG"),
    ):
        node = tree.nodes.new("CompositorNodeOutputFile")
        if hasattr(node, "directory"):
            node.format.media_type = "MULTI_LAYER_IMAGE" if name == "all" else "IMAGE"
            node.directory, node.file_name = folder, ""
            for item in (name, "unlinked"):
                node.file_output_items.new("RGBA", item)
        else:
            node.base_path, node.file_slots[0].path = folder + name * (name == "all"), name
            node.file_slots.new("unlinked")
        node.format.file_format = form
        tree.links.new(passes["Image"], node.inputs[0])

with saved("stamped") as scene:
    scene.render.use_stamp = True

sys.stdout.flush()
os._exit(0)
