"""What the user asks of `mesh submit`, and the change to the file that means the same in Blender."""

from __future__ import annotations

from functools import partial

from tools.differential.recipes import Slot, choice
from tools.differential.shot import LAST_FRAME, Shot, bpy, compositor, furnish, set_format, window


def _frames(shot: Shot, frames: range) -> None:
    shot.frames = frames
    shot.arguments += ["--frames", ",".join(map(str, frames))]


@choice(Slot.FRAMES)
def all_frames(_: Shot) -> None:
    pass


@choice(Slot.FRAMES)
def one_frame(shot: Shot) -> None:
    _frames(shot, range(3, 4))


@choice(Slot.FRAMES)
def every_second_frame(shot: Shot) -> None:
    _frames(shot, range(2, LAST_FRAME + 1, 2))


@choice(Slot.FRAMES, avoids="scene_strip")
def past_the_end(shot: Shot) -> None:
    _frames(shot, range(LAST_FRAME + 1, LAST_FRAME + 3))


@choice(Slot.OVERRIDE)
def as_saved(_: Shot) -> None:
    pass


@choice(Slot.OVERRIDE)
def other_camera(shot: Shot) -> None:
    shot.arguments += ["--camera", "Side"]
    shot.overrides.append(lambda: shot.scene.timeline_markers.clear())  # noqa: PLW0108 - the file is opened again
    shot.overrides.append(lambda: setattr(shot.scene, "camera", shot.scene.objects["Side"]))


@choice(Slot.OVERRIDE, avoids="split")
def other_size(shot: Shot) -> None:
    shot.arguments += ["--resolution", "72x48"]
    shot.overrides.append(lambda: setattr(shot.scene.render, "resolution_percentage", 150))


@choice(Slot.OVERRIDE)
def other_samples(shot: Shot) -> None:
    shot.arguments += ["--samples", "2"]
    shot.overrides.append(lambda: setattr(shot.scene.cycles, "samples", 2))


@choice(Slot.OVERRIDE)
def other_exposure(shot: Shot) -> None:
    shot.arguments += ["--exposure", "-1"]
    shot.overrides.append(lambda: setattr(shot.scene.view_settings, "exposure", -1))


@choice(Slot.OVERRIDE, needs="png")
def other_format(shot: Shot) -> None:
    shot.arguments += ["--file-format", "exr"]
    shot.overrides.append(lambda: set_format(shot.scene.render.image_settings, "OPEN_EXR"))


@choice(Slot.OVERRIDE)
def named_scene(shot: Shot) -> None:
    """The file is saved with another scene on the screen."""
    window().scene = furnish(bpy.data.scenes.new("Empty"))
    shot.arguments += ["--scene", shot.rendered]


@choice(Slot.OVERRIDE, avoids="split")
def percentage(shot: Shot) -> None:
    shot.scene.render.resolution_percentage = 50
    shot.arguments += ["--resolution", "150%"]
    shot.overrides.append(lambda: setattr(shot.scene.render, "resolution_percentage", 150))


@choice(Slot.OVERRIDE, avoids="scene_strip")
def every_camera(shot: Shot) -> None:
    """A marker binds one of the cameras."""

    def look_through(name: str) -> None:
        shot.scene.timeline_markers.clear()
        shot.scene.camera = shot.scene.objects[name]

    shot.scene.timeline_markers.new("Cut", frame=2).camera = shot.scene.objects["Front"]
    shot.arguments += ["--cameras", "all"]
    shot.output, shot.batch = (
        "{camera}/shot.####",
        {name: partial(look_through, name) for name in ("Front", "Side")},
    )


@choice(Slot.OVERRIDE, avoids="compositor other_scene scene_strip file_output composited_plate progressive")
def every_layer(shot: Shot) -> None:
    """The second layer has no sky, and the compositor reads the first."""

    def keep(name: str) -> None:
        for layer in shot.scene.view_layers:
            layer.use = layer.name == name
        tree = getattr(shot.scene, "compositing_node_group", None) or shot.scene.node_tree
        tree.nodes["Render Layers"].layer = name

    shot.scene.view_layers.new("Dark").use_sky = False
    compositor(shot.scene)
    shot.arguments.append("--each-view-layer")
    shot.output, shot.batch = (
        "{layer}/shot.####",
        {layer.name: partial(keep, layer.name) for layer in shot.scene.view_layers},
    )


@choice(Slot.OVERRIDE, avoids="other_scene scene_strip")
def every_scene(shot: Shot) -> None:
    """The file is saved with a scene on the screen that has no camera, and is left out."""
    window().scene = bpy.data.scenes.new("Empty")
    shot.arguments += ["--scenes", "all"]
    shot.output, shot.batch = "{scene}/shot.####", {shot.rendered: lambda: None}


@choice(Slot.MODE)
def ordinary(_: Shot) -> None:
    pass


@choice(Slot.MODE, needs="simulation", avoids="baked")
def played(shot: Shot) -> None:
    shot.arguments.append("--play-simulations")


@choice(Slot.MODE, avoids="one_frame")
def reused(shot: Shot) -> None:
    """All earlier scenes of the run with this choice are sources."""
    shot.arguments.append("--reuse")


@choice(Slot.MODE, needs="one_frame two_nodes")
def split(_: Shot) -> None:
    """The farm splits a still only if one side has more than 256 pixels."""
    for scene in bpy.data.scenes:
        scene.render.resolution_x, scene.render.resolution_y = 264, 176


# The manual lists what progressive stills do not support.
@choice(
    Slot.MODE,
    needs="one_frame settled sample_ranges",
    avoids="border stereo grease_pencil scene_strip compositor movie",
)
def progressive(shot: Shot) -> None:
    shot.scene.cycles.samples, shot.is_exact = 4, False
    shot.arguments.append("--progressive")


@choice(Slot.PASSES)
def frames_only(_: Shot) -> None:
    pass


@choice(Slot.PASSES, avoids="scene_strip composited_scene")
def kept_passes(shot: Shot) -> None:
    """The file has two passes, and the request adds one. The farm refuses a scene that only shows others, which has none."""

    def turn_on(*names: str) -> None:
        for layer in shot.scene.view_layers:
            for name in names:
                setattr(layer, f"use_pass_{name}", True)

    turn_on("z", "normal")
    shot.arguments += ["--keep-passes", "--pass", "diffuse-color"]
    shot.overrides.append(partial(turn_on, "diffuse_color"))
    shot.keeps_passes = True


@choice(Slot.NODES)
def one_node(shot: Shot) -> None:
    shot.arguments += ["--on", "local"]


@choice(Slot.NODES)
def two_nodes(shot: Shot) -> None:
    shot.arguments += ["--chunk", "1"]
