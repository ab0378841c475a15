"""Estimates the minimum memory for rendering a scene, from its JSON alone. Standard library only.

It is known at submission, so a machine does not start a scene that cannot fit, and the user is notified if it fits on
none.
"""

from __future__ import annotations

from collections.abc import Sequence

from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.document import MAX_IMPLIED_ELEMENTS, TRIANGLES, Document
from mesh.scenes.gltf.hierarchy import GltfNode

_TRIANGLE_BYTES = 100
"""The bytes for one triangle: its share of the acceleration tree, its shading data and its vertices."""
_INSTANCE_BYTES = 1500
"""The bytes for one instance while it is placed: its transforms in the scene and the renderer, and its share of a tree."""


def least_memory(document: Document, nodes: Sequence[GltfNode]) -> int:
    """Return a lower bound in bytes. The factors were measured on large scenes, and rounded down.

    Textures, whose size is limited anyway, and deformation are not counted.
    """
    accessors, views = document.objects("accessors"), document.objects("bufferViews")
    meshes = document.objects("meshes")
    instances = 0
    shown: dict[int, int] = {}
    for node in nodes:
        mesh = node.value.index("mesh", len(meshes), "meshes")
        if mesh < 0:
            continue
        primitives = meshes[mesh].objects("primitives")
        instances += len(primitives) * _copies(node.value, accessors, views)
        if mesh not in shown:
            shown[mesh] = sum(_triangles(primitive, accessors, views) for primitive in primitives)
    return sum(shown.values()) * _TRIANGLE_BYTES + instances * _INSTANCE_BYTES


def _copies(node: Value, accessors: Sequence[Value], views: Sequence[Value]) -> int:
    """Return how many instances of its mesh the node has."""
    extension = node.extension("EXT_mesh_gpu_instancing")
    if extension is None:
        return 1
    attributes = extension.required("attributes")
    keys = ("TRANSLATION", "ROTATION", "SCALE")
    return max(_count(attributes, key, accessors, views) for key in keys)


def _triangles(primitive: Value, accessors: Sequence[Value], views: Sequence[Value]) -> int:
    """Estimate a primitive's triangles as a third of its corners. That undercounts strips and fans, which are rare."""
    attributes = primitive.child("attributes")
    if attributes is None or primitive.integer("mode", TRIANGLES) < TRIANGLES:
        return 0
    corners = _count(primitive, "indices", accessors, views)
    return (corners or _count(attributes, "POSITION", accessors, views)) // 3


def _count(owner: Value, key: str, accessors: Sequence[Value], views: Sequence[Value]) -> int:
    """Return an accessor's element count, capped by the bytes of its buffer view, or by `MAX_IMPLIED_ELEMENTS`
    without one.
    """
    index = owner.index(key, len(accessors), "accessors")
    if index < 0:
        return 0
    accessor = accessors[index]
    view = accessor.index("bufferView", len(views), "bufferViews")
    max_count = MAX_IMPLIED_ELEMENTS if view < 0 else views[view].integer("byteLength")
    return min(accessor.integer("count"), max_count)
