"""The arrays of evaluated meshes, hair, point clouds, volumes and instances."""

from __future__ import annotations

import os
from array import array
from collections.abc import Collection, Iterator
from hashlib import sha256
from typing import Any

import bpy

from .contents import content, digest_of_file
from .limits import NotComparable
from .properties import column, columns

_EDITING_STATE = (".select", ".hide_", ".sculpt_", ".uv_select", ".vs.", ".es.", ".pn.")
_VDB_HEADER = 57
"""Bytes up to the end of the random identifier that each saved file gets."""


def arrays_of(thing: Any, shader_names: Collection[str]) -> Iterator[object]:
    """Yield the digests of an evaluated object's geometry. `shader_names` are the attributes that shaders ask for."""
    data = thing.data
    if thing.type == "VOLUME":
        yield _grids(thing)
        return
    yield from _attributes(data)
    if thing.type == "CURVES":
        yield columns(data.curve_offset_data)
    if thing.type == "MESH":
        yield from _mesh(data)
        if groups := {one.index: one.name for one in thing.vertex_groups if one.name in shader_names}:
            yield [[(groups.get(one.group), one.weight) for one in vertex.groups] for vertex in data.vertices]


def _attributes(data: Any, unset: str = "") -> Iterator[object]:
    for one in sorted(data.attributes, key=lambda one: one.name):
        if not one.name.startswith(_EDITING_STATE) and one.name != unset:
            yield one.name, one.domain, one.data_type, columns(one.data)


def _mesh(mesh: Any) -> Iterator[object]:
    yield column(mesh.polygons, "loop_start"), column(mesh.vertices, "undeformed_co")
    yield [(one.name, one.active_render, one.active) for one in mesh.uv_layers]
    yield [one.name for one in mesh.color_attributes], mesh.color_attributes.render_color_index
    if bpy.app.version >= (4, 1):
        yield mesh.has_custom_normals and columns(mesh.corner_normals)
    elif mesh.has_custom_normals:
        raise NotComparable("custom normals before Blender 4.1")
    else:  # these were no attributes yet
        layers = (one.data for one in (*mesh.uv_layers, *getattr(mesh, "vertex_creases", ())))
        yield from map(columns, (mesh.vertices, mesh.edges, *layers))
        yield column(mesh.loops, "vertex_index")
        yield column(mesh.polygons, "use_smooth"), column(mesh.polygons, "material_index")


def _grids(thing: Any) -> bytes:
    """Blender shows no voxels to Python, but it can save them."""
    grids = thing.data.grids
    if thing.original.type == "VOLUME" and not thing.modifiers and not thing.data.packed_file:
        grids.load()
        return content(grids.frame_filepath)
    path = os.path.join(bpy.app.tempdir, "fingerprint.vdb")
    if not grids.save(path):
        raise NotComparable(f"the volume {thing.name}")
    try:
        return digest_of_file(path, _VDB_HEADER)
    finally:
        os.unlink(path)


def particles_of(thing: Any, system: Any) -> Iterator[object]:
    """Yield what the Particle Info node reads, and the points of each strand of hair."""
    settings = system.settings
    if settings.render_type in ("OBJECT", "COLLECTION"):
        names = ("birth_time", "lifetime", "location", "rotation", "size", "velocity", "angular_velocity")
        yield [column(system.particles, name) for name in names]
    if settings.type == "HAIR" and settings.render_type == "PATH":
        steps = range(2**settings.render_step + 1 + (settings.kink == "SPIRAL") * settings.kink_extra_steps)
        points, point_at = array("f"), system.co_hair
        for strand in range(len(system.particles) + len(system.child_particles)):
            for step in steps:
                points.extend(point_at(thing, particle_no=strand, step=step))
        yield sha256(points).digest()


def instance_attributes(thing: Any) -> Iterator[object]:
    """Yield the attributes of the instances that an object's geometry nodes make, at every level."""
    if not hasattr(thing, "evaluated_geometry"):
        raise NotComparable("instance attributes before Blender 4.5")
    pending = [thing.evaluated_geometry()]
    for geometry in pending:
        if points := geometry.instances_pointcloud():
            yield from _attributes(points, unset="position")  # Blender leaves that memory as it finds it
            pending += [one for one in geometry.instance_references() if hasattr(one, "instances_pointcloud")]
