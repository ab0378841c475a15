"""Plain descriptions of scenes, from which both the submitted file and the references are built."""

from __future__ import annotations

from dataclasses import dataclass, replace

from tools.differential.batches.recipes import Recipe, chosen

SHOWN, SECOND, THIRD = "Hero", "Set", "Fog"
"""The view layers. A compositor that reads just one reads the first."""
_SPARE_SET = "spare/set.blend"


@dataclass(frozen=True, slots=True)
class Block:
    name: str
    library: str
    """The path of its file from the shot's folder, or nothing if it is the shot's own."""

    @property
    def library_name(self) -> str:
        """Blender numbers libraries that have the same file name."""
        return "set.blend.001" if self.library == _SPARE_SET else self.library.rpartition("/")[2]

    @property
    def full_name(self) -> str:
        return f"{self.name} [{self.library_name}]" if self.library else self.name


@dataclass(frozen=True, slots=True)
class Camera(Block):
    angle: int
    """Its place on a circle around the props, in degrees. No two cameras have the same."""


@dataclass(frozen=True, slots=True)
class Layer:
    name: str
    passes: frozenset[str] = frozenset()
    is_enabled: bool = True


@dataclass(frozen=True, slots=True)
class Source:
    """A layer's image, which is mixed with one of its passes if `pass_name` is set."""

    layer: str
    pass_name: str = ""

    @property
    def node(self) -> str:
        return f"Read{self.layer}"


@dataclass(frozen=True, slots=True)
class FileInput:
    node: str
    name: str
    sources: tuple[Source, ...]


@dataclass(frozen=True, slots=True)
class Compositor:
    """Each output gets a mix of its sources."""

    main: tuple[Source, ...]
    files: tuple[FileInput, ...] = ()
    backdrop: Scene | None = None
    """Another scene, which the node `BACKDROP_NODE` mixes into the main output."""
    is_graded: bool = False
    wiring: str = "direct"
    """A way to arrange the nodes, which does not change the picture."""


BACKDROP_NODE = "ReadPlate"


@dataclass(frozen=True, slots=True)
class Scene(Block):
    props: int
    """The number of its set of objects, or 0 if it has none."""
    layers: tuple[Layer, ...]
    active: Camera
    objects: tuple[Camera, ...]
    """The cameras in its collections."""
    marker: Camera | None = None
    """A marker binds this camera to the only frame."""
    instanced: tuple[Camera, ...] = ()
    background: Scene | None = None
    compositor: Compositor | None = None
    is_multilayer: bool = False

    @property
    def cameras(self) -> list[Camera]:
        """Those that `--cameras all` means."""
        return list(dict.fromkeys(filter(None, (*self.objects, self.active, self.marker))))

    @property
    def other_cameras(self) -> list[Camera]:
        behind = self.background.objects if self.background else ()
        return [camera for camera in (*self.instanced, *behind) if camera not in self.cameras]

    @property
    def saved_camera(self) -> Camera:
        return self.marker or self.active

    @property
    def backdrop(self) -> Scene | None:
        return self.compositor.backdrop if self.compositor else None


_MAIN, OWN_CAMERA = Camera("Main", "", 0), Camera("Camera", "", 25)
_LINKED_CAMERAS = {
    "own_cameras": (),
    "linked_camera": (Camera("Dolly", "lib/set.blend", 50),),
    "linked_namesake": (Camera("Camera", "lib/set.blend", 50),),
    "two_libraries": (Camera("Dolly", "lib/set.blend", 50), Camera("Dolly", "lib/props.blend", 75)),
    "same_file_name": (Camera("Camera", "lib/set.blend", 50), Camera("Camera", _SPARE_SET, 75)),
}
_OTHER_SCENES = {
    "one_scene": (),
    "own_scene": (("Night", ""),),
    "linked_scene": (("Night", "lib/old.blend"),),
    "namesake_scene": (("Shot", "lib/old.blend"),),
    "two_linked_scenes": (("Night", "lib/old.blend"), ("Night", "lib/older.blend")),
}


def scenes_of(recipe: Recipe) -> list[Scene]:
    """All scenes of the submitted file. It is saved with the first one on the screen."""
    plain = Scene(
        "Shot",
        "",
        props=1,
        layers=_layers(recipe),
        active=_MAIN,
        objects=(_MAIN, OWN_CAMERA, *_LINKED_CAMERAS[chosen(recipe, "cameras")]),
        compositor=_compositor(recipe),
        is_multilayer="multilayer_exr" in recipe,
    )
    shot = _with_rig(plain, chosen(recipe, "rig"))
    if shot.compositor:
        backdrop = _backdrop(shot, chosen(recipe, "backdrop"))
        shot = replace(shot, compositor=replace(shot.compositor, backdrop=backdrop))
    scenes = [shot, *filter(None, (shot.background, shot.backdrop))]
    for number, (name, library) in enumerate(_OTHER_SCENES[chosen(recipe, "scenes")], 1):
        camera = Camera("Camera", library, -10 * number) if library else OWN_CAMERA
        scenes.append(
            replace(plain, name=name, library=library, props=2 + number, active=camera, objects=(camera,))
        )
    return scenes


def _pass(recipe: Recipe) -> str:
    return chosen(recipe, "pass").replace("no_pass", "")


def _layers(recipe: Recipe) -> tuple[Layer, ...]:
    """Each has passes that no node reads, and that a job must neither lose nor gain."""
    shown = Layer(SHOWN, frozenset(filter(None, ("normal", _pass(recipe)))))
    second, third = Layer(SECOND, frozenset(("other_aov", "other_light_group"))), Layer(THIRD)
    return {
        "two_layers": (shown, second),
        "second_is_shown": (second, shown),
        "three_layers": (shown, second, third),
        "disabled_layer": (shown, replace(third, is_enabled=False), second),
        "shown_is_disabled": (replace(shown, is_enabled=False), second, third),
    }[chosen(recipe, "layers")]


def _compositor(recipe: Recipe) -> Compositor | None:
    shown, second = Source(SHOWN, _pass(recipe)), Source(SECOND)
    each = [shown if layer.name == SHOWN else Source(layer.name) for layer in _layers(recipe)]
    nodes = tuple(FileInput(f"Write{source.layer}", source.layer, (source,)) for source in each)
    inputs = (*(replace(one, node="Write") for one in nodes), FileInput("Write", "Both", (shown, second)))
    compositor = {
        "no_compositor": None,
        "one_layer": Compositor((shown,)),
        "one_layer_to_files": Compositor((Source(SHOWN),), (FileInput("Write", "Pass", (shown,)),)),
        "file_node_per_layer": Compositor((shown,), nodes),
        "file_input_per_layer": Compositor((shown,), inputs),
        "combined": Compositor((shown, second)),
        "combined_and_files": Compositor((shown, second), nodes),
    }[chosen(recipe, "compositor")]
    wiring = chosen(recipe, "wiring")
    return compositor and replace(compositor, wiring=wiring, is_graded=wiring == "nested_groups")


def _with_rig(shot: Scene, choice: str) -> Scene:
    name = "Camera" if choice in ("namesake_in_rig", "idle_rig") else "Crane"
    rig = Camera(name, "lib/rig.blend", -35), Camera("Witness", "lib/rig.blend", -50)
    survey = Camera("Survey", "", -65)
    location = Scene("Location", "", props=0, layers=(Layer(THIRD),), active=survey, objects=(survey,))
    return {
        "no_rig": shot,
        "own_marker": replace(shot, marker=OWN_CAMERA),
        "active_in_rig": replace(shot, instanced=rig, active=rig[0]),
        "marker_in_rig": replace(shot, instanced=rig, marker=rig[0]),
        "namesake_in_rig": replace(shot, instanced=rig, active=rig[0]),
        "idle_rig": replace(shot, instanced=rig),
        "background_camera": replace(shot, background=location),
    }[choice]


def _backdrop(shot: Scene, choice: str) -> Scene | None:
    """Its layer is named like one of the shot's."""
    sharing = Scene(
        "Backdrop",
        "",
        props=2,
        layers=(Layer(SHOWN),),
        active=shot.active,
        objects=(_MAIN,),
        marker=shot.marker,
    )
    own, linked = Camera("Far", "", -80), Camera("Main", "lib/plate.blend", -80)
    apart = replace(sharing, marker=None)
    return {
        "no_backdrop": None,
        "shared_camera": sharing,
        "backdrop_camera": replace(apart, active=own, objects=(own,)),
        "backdrop_marker": replace(sharing, marker=own, objects=(own,)),
        "linked_backdrop": replace(
            apart, name="Shot", library=linked.library, active=linked, objects=(linked,)
        ),
    }[choice]
