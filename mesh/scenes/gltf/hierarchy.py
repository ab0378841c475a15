"""The chosen scene's tree of nodes in drawing order, and each node's rest pose. Standard library only.

The reader and the cheap inspection at submission share it, so both see the same nodes. A node with two parents or in
a cycle is refused, because glTF requires a strict tree (section 3.5.2). If a scene lists a node twice, or lists a
descendant of another of its nodes, that node appears once, at its place in the tree.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.document import Document, choose, unique_names
from mesh.scenes.gltf.lenses import LAMPS
from mesh.scenes.matrices import IDENTITY, Matrix, from_columns


@dataclass(frozen=True, slots=True)
class GltfNode:
    """A node with its index in the file, its parent's position in the drawing order (-1 for a root), and its pose.

    The pose is `matrix` if that is set, and otherwise translation, rotation and scale.
    """

    index: int
    parent: int
    name: str
    value: Value
    matrix: Matrix | None
    translation: tuple[float, ...]
    rotation: tuple[float, ...]
    scale: tuple[float, ...]


def chosen_scene(document: Document, name: str) -> Value | None:
    """The scene called `name`, or the file's default one; None where the file has no scenes at all."""
    scenes = document.objects("scenes")
    if name:
        return scenes[choose(document.path.name, "scene", name, document.names("scenes"))]
    default = document.root.index("scene", len(scenes), "scenes") if scenes else -1
    return scenes[max(default, 0)] if scenes else None


def walk(document: Document, scene: Value | None) -> tuple[GltfNode, ...]:
    """Return the scene's nodes, each parent before its children. Without a scene, return all nodes of the file."""
    values = document.objects("nodes")
    children = [value.indices("children", len(values), "nodes") for value in values]
    _check_tree(values, children)
    if scene is None:
        below = {child for row in children for child in row}
        roots: Sequence[int] = [at for at in range(len(values)) if at not in below]
    else:
        named = dict.fromkeys(scene.indices("nodes", len(values), "nodes"))
        below = _below(named, children)
        roots = [root for root in named if root not in below]
    nodes: list[GltfNode] = []
    pending = [(root, -1) for root in reversed(roots)]
    while pending:
        index, parent = pending.pop()
        place = len(nodes)
        nodes.append(_node(index, parent, values[index]))
        pending.extend((child, place) for child in reversed(children[index]))
    return tuple(nodes)


def _below(nodes: Iterable[int], children: Sequence[Sequence[int]]) -> set[int]:
    """Return all descendants of these nodes."""
    found: set[int] = set()
    for node in nodes:
        pending = list(children[node])
        while pending:
            child = pending.pop()
            if child not in found:
                found.add(child)
                pending.extend(children[child])
    return found


def _check_tree(values: Sequence[Value], children: Sequence[Sequence[int]]) -> None:
    parent = [-1] * len(values)
    for index, row in enumerate(children):
        for child in row:
            if parent[child] >= 0:
                values[child].fail(f"is a child of both nodes[{parent[child]}] and nodes[{index}]")
            parent[child] = index
    state = [0] * len(values)
    for start in range(len(values)):
        at, trail = start, []
        while at >= 0 and state[at] == 0:
            state[at] = 1
            trail.append(at)
            at = parent[at]
        if at >= 0 and state[at] == 1:
            values[at].fail("is its own ancestor")
        for passed in trail:
            state[passed] = 2


def _node(index: int, parent: int, value: Value) -> GltfNode:
    matrix = from_columns(value.numbers("matrix", IDENTITY)) if value.has("matrix") else None
    return GltfNode(
        index,
        parent,
        value.text("name") or f"node {index + 1}",
        value,
        matrix,
        value.numbers("translation", (0.0, 0.0, 0.0)),
        value.numbers("rotation", (0.0, 0.0, 0.0, 1.0)),
        value.numbers("scale", (1.0, 1.0, 1.0)),
    )


def camera_nodes(document: Document, nodes: Sequence[GltfNode]) -> tuple[tuple[str, int, Value], ...]:
    """Return the scene's cameras in drawing order, as (display name, position of its node, camera).

    A camera gets its node's name, which is what authoring programs show. If the node has none, it keeps its own.
    """
    cameras = document.objects("cameras")
    found = []
    for place, node in enumerate(nodes):
        index = node.value.index("camera", len(cameras), "cameras")
        if index >= 0:
            name = node.value.text("name") or cameras[index].text("name") or f"camera {index + 1}"
            found.append((name, place, cameras[index]))
    names = unique_names(name for name, _, _ in found)
    return tuple((name, place, camera) for name, (_, place, camera) in zip(names, found, strict=True))


def lamps(document: Document) -> tuple[Value, ...]:
    """Return all punctual lights of the file, whether or not a node uses them."""
    extension = document.root.extension("KHR_lights_punctual")
    return () if extension is None else extension.objects("lights")


def light_nodes(document: Document, nodes: Sequence[GltfNode]) -> tuple[tuple[int, Value], ...]:
    """The scene's punctual lights in drawing order: the node's place and the light. Those of unknown kinds are left
    out."""
    lights = lamps(document)
    found = []
    for place, node in enumerate(nodes):
        reference = node.value.extension("KHR_lights_punctual")
        if reference is not None:
            index = reference.index("light", len(lights), "lights")
            if index >= 0 and lights[index].text("type") in LAMPS:
                found.append((place, lights[index]))
            elif index >= 0:
                lights[index].note("lights of unknown types are ignored", key="type")
    return tuple(found)
