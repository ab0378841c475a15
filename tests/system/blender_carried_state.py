"""Runs in Blender: saves a small scene for each kind of state that passes from frame to frame, and renders it without the farm.

python blender_carried_state.py FOLDER
"""

import os
import sys
from pathlib import Path

import bpy

sys.path.append(str(Path(__file__).parents[2]))

from tools.differential.choices import carried_state
from tools.differential.shot import Shot, add, adopt, compositor, furnish, key, window

FOLDER = Path(sys.argv[-1])


def apply(choice, shot):
    choice(shot)
    while shot.after_route:
        shot.after_route.pop()()


def drive(owner, path, index, source, source_path, expression="value"):
    driver = owner.driver_add(path, index).driver
    variable = driver.variables.new()
    variable.name, driver.expression = "value", expression
    target = variable.targets[0]
    target.id_type, target.id, target.data_path = source.id_type, source, source_path


def defocus(shot):
    apply(carried_state.defocused_cut, shot)


def defocus_with_steps(shot):
    """Time is stretched, so the cuts are at frames 4 and 8. The marker of a hidden camera has no effect."""
    defocus(shot)
    shot.scene.frame_end, shot.scene.frame_step, shot.scene.render.frame_map_new = 11, 2, 200
    hidden = bpy.data.objects["Front"].copy()
    hidden.hide_render = True
    shot.scene.timeline_markers.new("Hidden", frame=3).camera = hidden


def defocus_of_other_scene(shot):
    defocus(shot)
    other = furnish(bpy.data.scenes.new("Other"))
    other.collection.children.link(bpy.data.collections["Asset"])
    other.view_layers[0].use_pass_z = True
    for marker in shot.scene.timeline_markers:
        other.timeline_markers.new(marker.name, frame=marker.frame).camera = marker.camera
    shot.scene.timeline_markers.clear()
    tree = getattr(shot.scene, "compositing_node_group", None) or shot.scene.node_tree
    tree.nodes["Defocus"].scene = tree.nodes["Render Layers"].scene = other


def exposure(shot):
    apply(carried_state.exposure_of_camera, shot)


def exposure_through_object(shot):
    """The compositor's driver reads an object, whose own driver reads the camera."""
    add()
    for frame, name in ((1, "Front"), (2, "Side"), (4, "Front")):
        shot.scene.timeline_markers.new(name, frame=frame).camera = bpy.data.objects[name]
    relay = bpy.data.objects.new("Relay", None)
    shot.scene.collection.objects.link(relay)
    drive(relay, "location", 0, shot.scene, "camera.location[0]")
    tree, layers, result = compositor(shot.scene)
    node = tree.nodes.new("CompositorNodeExposure")
    tree.links.new(layers.outputs["Image"], node.inputs[0])
    tree.links.new(node.outputs[0], result)
    drive(node.inputs[1], "default_value", -1, relay, "location[0]", "value / 3")


def wheel(_shot):
    """Its place in the world turns it. With Persistent Data, that is its place in the frame that was rendered before."""
    cube = add()
    key(cube, "location", {1: (-1, 0, 0), 4: (1, 0, 0)})
    driver = cube.driver_add("rotation_euler", 1).driver
    variable = driver.variables.new()
    variable.type, driver.type = "TRANSFORMS", "SUM"
    variable.targets[0].id = cube


def accumulating_object(shot):
    wheel(shot)
    bpy.data.objects["Subject"].animation_data.drivers[0].driver.variables[0].targets[
        0
    ].transform_type = "ROT_Y"


def failing_driver(shot):
    apply(carried_state.failing_driver, shot)


def failing_driver_in_bake(shot):
    """The bake plays the frame in which the driver fails. The cloth is out of sight."""
    failing_driver(shot)
    cloth = add()
    cloth.location.z = 50
    cloth.modifiers.new("Cloth", "CLOTH").point_cache.frame_end = 4


def cloth_with_cuts(shot):
    exposure(shot)
    add().modifiers.new("Cloth", "CLOTH").point_cache.frame_end = 4


def broken_driver(shot):
    """It fails in every frame. Only the render finds that out, because the viewport does not evaluate it."""
    cube = add()
    cube.hide_viewport = True
    drive(cube, "location", 0, shot.scene.camera, '["deleted"]')


def squash(shot):
    """A bone keeps its volume: its width follows its own length."""
    apply(carried_state.bone_reads_itself, shot)
    rig = bpy.data.objects["Rig"]
    rig.pose.bones["Bone"].keyframe_insert("scale", index=1, frame=1)
    rig.pose.bones["Bone"].scale.y = 3
    rig.pose.bones["Bone"].keyframe_insert("scale", index=1, frame=4)
    driver = rig.animation_data.drivers[0].driver
    driver.expression, driver.variables[0].targets[0].transform_type = "1 / sqrt(value)", "SCALE_Y"


def focus_pull(shot):
    """The camera's own Depth of Field is off."""
    defocus(shot)
    shot.scene.timeline_markers.clear()
    key(shot.scene.camera.data.dof, "focus_distance", {1: 8, 2: 8, 3: 1})


def defocus_without_depth(shot):
    defocus(shot)
    tree = getattr(shot.scene, "compositing_node_group", None) or shot.scene.node_tree
    tree.nodes["Defocus"].use_zbuffer = False


def infallible_drivers(shot):
    """Nothing divides by a variable, and the only camera has the property."""
    shot.scene.view_settings.driver_add(
        "exposure"
    ).driver.expression = "pow(fmod(frame, 24) / (2 * pi), 2) / -9"
    drive(add(), "location", 0, shot.scene, "camera.data.lens")


def cycle_in_hidden_instance(shot):
    """The viewport does not evaluate the instance."""
    cycle(shot)
    instance = bpy.data.objects.new("Instance", None)
    instance.instance_type, instance.instance_collection = "COLLECTION", bpy.data.collections["Asset"]
    instance.hide_viewport = True
    shot.scene.collection.children.unlink(instance.instance_collection)
    shot.scene.collection.objects.link(instance)


def cycle_of_hidden_modifiers(_shot):
    pair = add(name="Left"), add(name="Right")
    for wrapped, target in (pair, reversed(pair)):
        wrapped.modifiers.new("Wrap", "SHRINKWRAP").target, wrapped.hide_viewport = target, True


def cycle_through_collection(shot):
    """Each hidden object subtracts the visible collection that has the other."""
    pair = add(name="Left"), add(name="Right")
    for cut, cutter in (pair, reversed(pair)):
        collection = bpy.data.collections.new(cutter.name)
        shot.scene.collection.children.link(collection)
        collection.objects.link(cutter)
        boolean = cut.modifiers.new("Cut", "BOOLEAN")
        boolean.operand_type, boolean.collection, cut.hide_viewport = "COLLECTION", collection, True


def itasc(_shot):
    bpy.ops.object.armature_add()
    rig, target = adopt("Rig"), add()
    key(target, "location", {1: (-2, 0, 0), 3: (2, 0, 1)})
    rig.pose.bones["Bone"].constraints.new("IK").target = target
    rig.pose.ik_solver = "ITASC"
    rig.pose.ik_param.mode = "SIMULATION"


def itasc_with_kept_data(shot):
    itasc(shot)
    shot.scene.render.use_persistent_data = True


def cycle(_shot):
    cube = add()
    drive(cube, "location", 0, cube, "location[0]", "value + 0.1")


def cycle_in_other_scene(shot):
    cycle(shot)
    window().scene = bpy.data.scenes.new("Empty")


def accumulating_bone(shot):
    apply(carried_state.bone_reads_itself, shot)
    bpy.data.objects["Rig"].animation_data.drivers[0].driver.variables[0].targets[
        0
    ].transform_type = "SCALE_X"


def drivers_out_of_order(shot):
    shot.scene["level"] = 0.0
    drive(shot.scene.view_settings, "exposure", -1, shot.scene, '["level"]')
    shot.scene.driver_add('["level"]').driver.expression = "frame / 3"


def failing_scene_driver(shot):
    shot.scene.view_settings.driver_add("exposure").driver.expression = "1 / (frame - 2)"


def python_driver(shot):
    shot.scene.view_settings.driver_add("exposure").driver.expression = "log10(abs(frame - 2))"


def driver_with_equal_edges(shot):
    add().driver_add("location", 0).driver.expression = "smoothstep(2, frame, 3)"


def random_strokes(shot):
    shot.scene.render.use_freestyle = shot.scene.view_layers[0].use_freestyle = True
    lineset = shot.scene.view_layers[0].freestyle_settings.linesets.new("Lines")
    lineset.linestyle.geometry_modifiers.new("Noise", "SPATIAL_NOISE")


def feedback(shot):
    """The compositor reads the frames that an earlier render has left."""
    shot.scene.render.filepath = "//defocus/"
    tree, _, result = compositor(shot.scene)
    node = tree.nodes.new("CompositorNodeImage")
    node.image = bpy.data.images.load("//defocus/0001.png")
    node.image.source, node.frame_duration = "SEQUENCE", 4
    tree.links.new(node.outputs[0], result)


def handler(_shot):
    text = bpy.data.texts.new("count.py")
    text.write("import bpy\nbpy.app.handlers.frame_change_pre.append(print)\n")
    text.use_module = True


def ordinary(shot):
    """Nothing reads the cameras that are switched, and the scene's drivers are in order."""
    shot.scene.timeline_markers.new("Cut", frame=2).camera = bpy.data.objects["Side"]
    shot.scene["level"] = 0.0
    shot.scene.driver_add('["level"]').driver.expression = "frame / 3"
    drive(shot.scene.view_settings, "exposure", -1, shot.scene, '["level"]')


def save(build):
    shot = Shot(FOLDER)
    shot.start_file()
    shot.scene.collection.children.link(bpy.data.collections.new("Asset"))
    build(shot)
    shot.scene.frame_set(1)
    shot.save(f"{build.__name__}.blend")
    return shot


for rendered in (
    *(defocus, defocus_with_steps, defocus_of_other_scene, exposure, exposure_through_object),
    *(failing_driver, failing_driver_in_bake, squash, wheel),
):
    saved = save(rendered)
    saved.scene.frame_set(3)
    saved.save(f"{rendered.__name__}_scrubbed.blend")
    saved.scene.render.filepath = f"//{rendered.__name__}/still.png"
    bpy.ops.render.render(write_still=True)
    saved.open(f"{rendered.__name__}.blend")
    saved.scene.render.filepath = f"//{rendered.__name__}/"
    bpy.ops.render.render(animation=True)
for inspected in (
    *(itasc, itasc_with_kept_data, cycle, cycle_in_other_scene, accumulating_bone, drivers_out_of_order),
    *(failing_scene_driver, random_strokes, feedback, handler, ordinary, infallible_drivers, cloth_with_cuts),
    *(
        python_driver,
        driver_with_equal_edges,
        accumulating_object,
        broken_driver,
        focus_pull,
        defocus_without_depth,
        cycle_in_hidden_instance,
        cycle_of_hidden_modifiers,
        cycle_through_collection,
    ),
):
    save(inspected)
sys.stdout.flush()
os._exit(0)
