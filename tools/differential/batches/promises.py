"""What docs/batches.md promises for a recipe. This reads designs, never a Blender file."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from tools.differential.batches.designs import (
    BACKDROP_NODE,
    Block,
    Camera,
    Compositor,
    Layer,
    Scene,
    Source,
    scenes_of,
)
from tools.differential.batches.recipes import Recipe
from tools.differential.batches.requests import Request, has_namesake, request_of

Words = tuple[str, ...]
"""One message must contain all of them."""


@dataclass(frozen=True, slots=True)
class Job:
    name: str
    scene: Scene
    """What an artist would build to get this job alone: it has one camera, and links nothing."""
    frames: str
    """The path of its frames in the output folder, up to the number."""
    file_outputs: str
    """The folder below which its File Output nodes write."""


@dataclass(slots=True)
class Promise:
    arguments: list[str]
    output: str
    jobs: list[Job] = field(default_factory=list)
    notes: list[Words] = field(default_factory=list)
    refusals: list[Words] = field(default_factory=list)
    """If there are any, nothing is rendered."""
    control: Scene | None = None
    """For a single job, the picture without any option."""


def promise_of(recipe: Recipe) -> Promise:
    in_file = scenes_of(recipe)
    request = request_of(recipe, in_file)
    promise = Promise(request.arguments, _output(request, has_placeholders="placeholders" in recipe))
    if request.ambiguous_name:
        promise.refusals.append((request.ambiguous_name,))
        return promise
    for scene in request.scenes:
        cameras: list[Camera | None] = [camera for camera in scene.cameras if camera in request.cameras]
        if request.cameras and not cameras:
            messages = promise.notes if "all_scenes" in recipe else promise.refusals
            messages.append((scene.name,))
            continue
        promise.notes += _notes(scene, request, wants_all_cameras="all_cameras" in recipe)
        enabled: list[Layer | None] = [layer for layer in scene.layers if layer.is_enabled]
        for camera in cameras or [None]:
            for layer in enabled if request.varies_layers else [None]:
                _add_job(promise, request, in_file, scene, camera, layer)
    if len(promise.jobs) == 1:
        promise.control = _seen_through(in_file[0], None, moves_backdrop=False)
    return promise


def _output(request: Request, *, has_placeholders: bool) -> str:
    if request.is_batch and not has_placeholders:
        return ""
    axes = {
        "{scene}/": request.varies_scenes,
        "{camera}/": request.is_batch and request.cameras,
        "{layer}/": request.varies_layers,
    }
    return "".join(axis for axis, is_used in axes.items() if is_used) + "shot.####"


def _label(block: Block, among: Iterable[Block]) -> str:
    return (
        f"{block.name}_{block.library_name}" if block.library and has_namesake(block, among) else block.name
    )


def _notes(scene: Scene, request: Request, *, wants_all_cameras: bool) -> Iterator[Words]:
    if wants_all_cameras:
        yield from ((camera.name, "left out") for camera in scene.other_cameras)
    if request.varies_layers:
        yield from ((layer.name, "left out") for layer in scene.layers if not layer.is_enabled)
    if request.cameras and scene.backdrop and not _backdrop_follows(scene, request):
        yield BACKDROP_NODE, scene.backdrop.name


def _backdrop_follows(scene: Scene, request: Request) -> bool:
    if not (request.varies_cameras and scene.backdrop):
        return False
    return {scene.backdrop.active, scene.backdrop.marker} <= {scene.active, scene.marker, None}


def _add_job(
    promise: Promise,
    request: Request,
    in_file: Sequence[Scene],
    scene: Scene,
    camera: Camera | None,
    layer: Layer | None,
) -> None:
    labels = {
        "scene": _label(scene, in_file),
        "camera": _label(camera, scene.cameras) if camera else "",
        "layer": layer.name if layer else "",
    }
    is_in_name = {"scene": len(in_file) > 1, "camera": request.varies_cameras, "layer": request.varies_layers}
    name = "-".join(("shot", *(label for axis, label in labels.items() if is_in_name[axis])))
    expected = _seen_through(scene, camera, moves_backdrop=_backdrop_follows(scene, request))
    if layer:
        expected = _with_only(expected, layer)
        _add_empty_inputs(promise, name, expected, layer)
    if promise.output:
        frames = promise.output.format(**labels).rstrip("#")
        promise.jobs.append(Job(name, expected, frames, frames.rpartition("/")[0]))
    else:
        promise.jobs.append(Job(name, expected, f"{name}.", name))


def _seen_through(scene: Scene, camera: Camera | None, *, moves_backdrop: bool) -> Scene:
    """The scene without libraries, rigs, markers and node groups."""
    compositor = scene.compositor and replace(scene.compositor, wiring="direct")
    if compositor and compositor.backdrop:
        backdrop = _seen_through(
            compositor.backdrop, camera if moves_backdrop else None, moves_backdrop=False
        )
        compositor = replace(compositor, backdrop=replace(backdrop, name="Backdrop"))
    angle = (camera or scene.saved_camera).angle
    only = Camera(f"At {angle}", "", angle)
    return Scene(
        "Expected",
        "",
        props=scene.props,
        layers=scene.layers,
        active=only,
        objects=(only,),
        compositor=compositor,
        is_multilayer=scene.is_multilayer,
    )


def _layers_in(sources: Iterable[Source]) -> set[str]:
    return {source.layer for source in sources}


def _with_only(scene: Scene, layer: Layer) -> Scene:
    """The scene in which only this layer is rendered."""
    compositor = scene.compositor
    if not compositor:
        return replace(scene, layers=(layer,))
    if len(shown := _layers_in(compositor.main)) == 1 and layer.name not in shown:
        compositor, needed = _reading(compositor, layer.name)
        layer = replace(layer, passes=layer.passes | needed)
    read = _layers_in((*compositor.main, *(source for one in compositor.files for source in one.sources)))
    layers = tuple(
        layer if other.name == layer.name else replace(other, is_enabled=False)
        for other in scene.layers
        if other.name in read | {layer.name}
    )
    return replace(scene, layers=layers, compositor=compositor)


def _reading(compositor: Compositor, layer: str) -> tuple[Compositor, set[str]]:
    """The compositor whose main output reads this layer instead of its only one, and the passes that it needs there."""

    def moved(sources: Sequence[Source]) -> tuple[Source, ...]:
        needed.update(source.pass_name for source in sources if source.pass_name)
        return tuple(replace(source, layer=layer) for source in sources)

    needed, replaced = set[str](), _layers_in(compositor.main)
    if all(_layers_in(one.sources) == replaced for one in compositor.files):
        files = tuple(replace(one, sources=moved(one.sources)) for one in compositor.files)
    else:
        files = tuple(one for one in compositor.files if replaced.isdisjoint(_layers_in(one.sources)))
    return replace(compositor, main=moved(compositor.main), files=files), needed


def _add_empty_inputs(promise: Promise, job: str, scene: Scene, layer: Layer) -> None:
    if not (compositor := scene.compositor):
        return
    if layer.name in _layers_in(compositor.main):
        promise.notes += [(source.node, job) for source in compositor.main if source.layer != layer.name]
    elif scene.is_multilayer or any(layer.name in _layers_in(one.sources) for one in compositor.files):
        promise.notes.append((job, "frames", "empty"))
    else:
        promise.refusals.append((layer.name,))
