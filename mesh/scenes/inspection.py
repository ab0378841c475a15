"""What can be chosen in a scene file: cameras, clips, scenes and variants, from its JSON alone.

Runs in the command line's process at submit: no library, no pixels, no vertices.
"""

from __future__ import annotations

from pathlib import Path

from mesh.lazy.dataclasses import dataclass
from mesh.model.traits import SceneContents
from mesh.scenes.gltf.clips import keys_of, played_together
from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.document import Document, choose, read_document
from mesh.scenes.gltf.hierarchy import camera_nodes, chosen_scene, light_nodes, walk
from mesh.scenes.gltf.lenses import SUN, camera_aspect
from mesh.scenes.gltf.need import least_memory


@dataclass(frozen=True, slots=True)
class CameraInfo:
    """A camera under the name that `--camera` takes. `aspect` is width over height, if the camera specifies it."""

    name: str
    aspect: float | None


@dataclass(frozen=True, slots=True)
class ClipInfo:
    """An animation clip. `duration` is in seconds, or None if the file does not state it.

    `first` is the time of its first keyframe. `step` is the smallest mean interval between a channel's keyframes, or
    0 if no channel has two. `plays` is whether the clip plays by default.
    """

    name: str
    duration: float | None
    first: float | None = None
    step: float = 0.0
    plays: bool = True


@dataclass(frozen=True, slots=True)
class SceneInfo:
    """A summary of a scene file.

    `has_lights` is whether it has punctual lights or emissive materials. `least_memory` is the minimum bytes for
    rendering it. `lux` and `candela` are the intensities of its brightest sun and its brightest other light, or 0
    without one. `generator` is the program that wrote it, according to the file.
    """

    name: str
    cameras: tuple[CameraInfo, ...]
    clips: tuple[ClipInfo, ...]
    scenes: tuple[str, ...]
    variants: tuple[str, ...]
    has_lights: bool
    least_memory: int
    warnings: tuple[str, ...]
    generator: str = ""
    lux: float = 0.0
    candela: float = 0.0

    def check_camera(self, name: str) -> None:
        """Raises NoSuchChoice, listing the cameras, where there is none of this name."""
        choose(self.name, "camera", name, [camera.name for camera in self.cameras])

    def check_clip(self, name: str) -> None:
        choose(self.name, "clip", name, [clip.name for clip in self.clips])

    def check_variant(self, name: str) -> None:
        choose(self.name, "variant", name, self.variants)


def inspect(entry: Path, *, scene: str = "") -> SceneInfo:
    """The choices in a .gltf or .glb file, for its scene called `scene` or its default one.

    Raises BadScene, UnsupportedExtension, UnknownFormat, MissingFiles or NoSuchChoice.
    """
    document = read_document(entry)
    nodes = walk(document, chosen_scene(document, scene))
    lights = [light for _, light in light_nodes(document, nodes)]
    suns, lamps = (
        [light.number("intensity", 1.0) for light in lights if (light.text("type") == SUN) is are_suns]
        for are_suns in (True, False)
    )
    return SceneInfo(
        name=entry.name,
        cameras=tuple(
            CameraInfo(name, camera_aspect(camera)) for name, _, camera in camera_nodes(document, nodes)
        ),
        clips=_clips(document),
        scenes=document.names("scenes"),
        variants=document.names_of_variants(),
        has_lights=bool(lights) or any(_shines(material) for material in document.objects("materials")),
        least_memory=least_memory(document, nodes),
        warnings=document.warnings,
        generator=document.root.required("asset").text("generator"),
        lux=max(suns, default=0.0),
        candela=max(lamps, default=0.0),
    )


def outline(entry: Path) -> tuple[SceneContents, ...]:
    """Raises the errors of `inspect`."""
    document, scenes = read_document(entry), []
    names = document.names("scenes")
    default = max(0, document.root.index("scene", len(names), "scenes")) if names else 0
    for place, name in enumerate(names or ("",)):
        cameras = tuple(
            camera for camera, _, _ in camera_nodes(document, walk(document, chosen_scene(document, name)))
        )
        scenes.append(SceneContents(name, place == default, cameras, "".join(cameras[:1])))
    return tuple(scenes)


def _clips(document: Document) -> tuple[ClipInfo, ...]:
    animations, accessors = document.objects("animations"), document.objects("accessors")
    played = played_together(animations)
    found = []
    for at, (name, animation) in enumerate(zip(document.names("animations"), animations, strict=True)):
        keys = keys_of(animation, accessors)
        found.append(ClipInfo(name, keys.last, keys.first, keys.step, at in played))
    return tuple(found)


def _shines(material: Value) -> bool:
    return any(component > 0.0 for component in material.numbers("emissiveFactor", (0.0, 0.0, 0.0)))
