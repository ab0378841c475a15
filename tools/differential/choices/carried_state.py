"""What Blender carries from one frame to the next, other than simulations."""

from __future__ import annotations

from typing import Any

from tools.differential.recipes import Slot, choice
from tools.differential.shot import LAST_CACHED, Shot, add, adopt, bpy, compositor, key


def _cut_twice(shot: Shot) -> None:
    """The side camera focuses nearer, and shows frames 2 and 3."""
    for frame, name, distance in ((1, "Front", 8), (2, "Side", 1), (4, "Front", 8)):
        camera = bpy.data.objects[name, None]
        camera.data.dof.focus_distance = distance
        shot.scene.timeline_markers.new(name, frame=frame).camera = camera

    def arrive_at_first_frame() -> None:
        """A part of the range must look as in the whole animation, and a still as after F12."""
        first, is_still = shot.frames[0], len(shot.frames) == 1
        for scene in bpy.data.scenes:  # a render takes the playhead of the scene on the screen
            scene.frame_set(first if is_still else first - 1)

    shot.overrides.append(arrive_at_first_frame)


def _variable(driver: Any) -> Any:
    variable = driver.variables.new()
    variable.name = "value"
    return variable


@choice(Slot.WHAT, has="settled", avoids="compositor other_scene every_layer")
def defocused_cut(shot: Shot) -> None:
    """A Defocus node takes its focus from cameras that markers switch."""
    add()

    def composite() -> None:
        _cut_twice(shot)
        shot.scene.view_layers[0].use_pass_z = True
        tree, layers, result = compositor(shot.scene)
        node = tree.nodes.new("CompositorNodeDefocus")
        node.use_zbuffer, node.f_stop, node.blur_max = True, 0.3, 4
        tree.links.new(layers.outputs["Image"], node.inputs[0])
        tree.links.new(layers.outputs["Depth"], node.inputs[1])
        tree.links.new(node.outputs[0], result)

    shot.after_route.append(composite)
    shot.remove_feature = shot.after_route.clear


@choice(Slot.WHAT, has="settled", avoids="other_exposure")
def exposure_of_camera(shot: Shot) -> None:
    """A driver of the scene reads the active camera. `--exposure` would replace that driver."""
    add()

    def drive() -> None:
        _cut_twice(shot)
        driver = shot.scene.view_settings.driver_add("exposure").driver
        target = _variable(driver).targets[0]
        target.id_type, target.id, target.data_path = "SCENE", shot.scene, "camera.data.dof.focus_distance"
        driver.expression = "value / 4"

    shot.after_route.append(drive)
    shot.remove_feature = shot.after_route.clear


@choice(Slot.WHAT, has="settled geometry moves")
def failing_driver(shot: Shot) -> None:
    """It divides by zero at frame 2. With Persistent Data, it would stay disabled."""
    cube = add()
    cube.driver_add("location", 0).driver.expression = "2 / (frame - 2)"
    shot.remove_feature = cube.animation_data_clear


@choice(Slot.WHAT, has="settled geometry moves")
def bone_reads_itself(shot: Shot) -> None:
    """A bone's scale follows its own position. With Persistent Data, that would be the position in the previous frame."""
    bpy.ops.object.armature_add()
    rig, cube = adopt("Rig"), add()
    cube.parent, cube.parent_type, cube.parent_bone, cube.location.y = rig, "BONE", "Bone", -1
    bone = rig.pose.bones["Bone"]
    key(bone, "location", {0: (0, 0, 0), LAST_CACHED: (2, 0, 0)})
    driver = bone.driver_add("scale", 0).driver
    variable = _variable(driver)
    variable.type, driver.expression = "TRANSFORMS", "0.5 + value"
    target = variable.targets[0]
    target.id, target.bone_target, target.transform_space = rig, "Bone", "LOCAL_SPACE"
    shot.remove_feature = rig.animation_data_clear
