"""Runs inside Blender: a picture of four flat squares, and the settings that actions change.

One square has the edited colour, one a texture with a relative path, one is brighter than white, and one leaves after frame 1.
"""

import math

import bpy
from actions import COLORS

SIZE = 32
"""Each square is one block of a JPEG, which then keeps its colour."""
_SWITCH = {"on": True, "off": False}


def _square(name, x, y, color):
    material = bpy.data.materials.new(name)
    material.use_nodes = True
    nodes = material.node_tree.nodes
    light = nodes.new("ShaderNodeEmission")
    material.node_tree.links.new(light.outputs[0], nodes["Material Output"].inputs[0])
    _tint(material, color)
    bpy.ops.mesh.primitive_plane_add(size=1, location=(x, y, 0))
    square = bpy.context.view_layer.objects.active
    square.data.materials.append(material)
    return square


def _tint(material, color):
    material.diffuse_color = material.node_tree.nodes["Emission"].inputs[0].default_value = (*color, 1)


def build():
    scene = bpy.context.scene
    for thing in bpy.data.objects:
        bpy.data.objects.remove(thing)
    _square("edited", 0.5, 0.5, COLORS["green"])
    _square("lamp", -0.5, -0.5, (1.5, 1.2, 0.3))
    leaving = _square("leaving", -0.5, 0.5, (0.1, 0.2, 0.7))
    for frame in (1, 2):
        leaving.keyframe_insert("location", frame=frame)
        leaving.location.x -= 10
    tree = _square("textured", 0.5, -0.5, (1, 1, 1)).active_material.node_tree
    texture = tree.nodes.active = tree.nodes.new("ShaderNodeTexImage")
    texture.image = bpy.data.images.load("//wood.png")
    texture.image.filepath = "//wood.png"
    tree.links.new(texture.outputs[0], tree.nodes["Emission"].inputs[0])
    for name, angle in (("turned", math.pi / 2), ("upright", 0)):
        scene.camera = camera = bpy.data.objects.new(name, bpy.data.cameras.new(name))
        camera.data.type, camera.data.ortho_scale = "ORTHO", 2
        camera.location.z, camera.rotation_euler.z = 5, angle
        scene.collection.objects.link(camera)
    render = scene.render
    render.resolution_x = render.resolution_y = SIZE
    render.engine, render.filepath, render.border_min_x, scene.frame_end = "CYCLES", "//render/", 0.5, 2
    scene.cycles.samples, scene.cycles.use_denoising, scene.eevee.taa_render_samples = 1, False, 1
    scene.display.render_aa, scene.view_settings.view_transform = "OFF", "Filmic"
    scene.display.shading.light, scene.display.shading.color_type = "FLAT", "TEXTURE"


def _plain_settings():
    """Those that are one property each: its holder, its name, and its value for each word."""
    scene = bpy.context.scene
    eevee = "BLENDER_EEVEE_NEXT" if (4, 2) <= bpy.app.version < (5, 0) else "BLENDER_EEVEE"
    engines = {"cycles": "CYCLES", "workbench": "BLENDER_WORKBENCH", "eevee": eevee}
    found = {
        "camera": (scene, "camera", {thing.data.name: thing for thing in bpy.data.objects}),
        "frame": (scene, "frame_current", {"1": 1, "2": 2}),
        "engine": (scene.render, "engine", engines),
        "region": (scene.render, "use_border", _SWITCH),
        "exposure": (scene.view_settings, "exposure", {"-2": -2, "0": 0, "1": 1}),
    }
    if hasattr(scene, "render_mesh"):
        found["save_first"] = scene.render_mesh, "save_first", _SWITCH
        found["show_while"] = scene.render_mesh, "wait", _SWITCH
        if hasattr(scene.render_mesh, "frames"):  # since 0.4.0
            found["frames"] = scene.render_mesh, "frames", {"all": "", "2": "2"}
    return found


def settings():
    """Return the values that `change` takes. They are read from Blender, which alone knows what an undo has done."""
    scene, color = bpy.context.scene, bpy.data.materials["edited"].diffuse_color
    return {
        **{
            name: next(word for word, value in values.items() if value == getattr(holder, attribute))
            for name, (holder, attribute, values) in _plain_settings().items()
        },
        "color": min(COLORS, key=lambda name: math.dist(COLORS[name], color[:3])),
        "format": scene.render.image_settings.file_format,
        # Each format keeps as much of these as it can from the previous one.
        "format_depth": scene.render.image_settings.color_depth,
        "format_mode": scene.render.image_settings.color_mode,
        "output": scene.render.filepath,
        "view": scene.view_settings.view_transform,
        "look": scene.view_settings.look.replace(" ", "_"),
    }


def change(name, value):
    scene = bpy.context.scene
    match name:
        case "color":
            _tint(bpy.data.materials["edited"], COLORS[value])
        case "format":
            form = scene.render.image_settings
            if hasattr(form, "media_type"):  # since 5.0
                form.media_type = {"OPEN_EXR_MULTILAYER": "MULTI_LAYER_IMAGE", "FFMPEG": "VIDEO"}.get(
                    value, "IMAGE"
                )
            form.file_format = value
        case "format_depth":
            scene.render.image_settings.color_depth = value
        case "format_mode":
            scene.render.image_settings.color_mode = value
        case "output":
            scene.render.filepath = value
        case "view":
            scene.view_settings.view_transform = value
        case "look":
            scene.view_settings.look = value.replace("_", " ")
        case _:
            holder, attribute, values = _plain_settings()[name]
            setattr(holder, attribute, values[value])
