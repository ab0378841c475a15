"""Reads every property that Blender lists for a structure. A property counts unless `_IGNORED` names it."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from dataclasses import dataclass
from hashlib import sha256
from typing import Any

import bpy

from .limits import NotComparable

_IGNORED = {
    # Bookkeeping and the user interface
    "": "rna_type select show_expanded is_active is_override_data bl_system_properties",
    "ID": """session_uid users use_fake_user use_extra_user original tag preview asset_data is_evaluated is_runtime_data
        is_editable is_library_indirect library library_weak_reference override_library animation_data name_full""",
    "Node": """location location_absolute width width_hidden height dimensions label hide parent color_tag use_custom_color
        show_options show_preview show_texture panel_states""",
    "NodeSocket": """node hide hide_value label description display_shape link_limit pin_gizmo is_icon_visible is_inactive
        inferred_structure_type""",
    "NodeTree": "view_center grease_pencil annotation",
    "Material": "texture_paint_images texture_paint_slots paint_active_slot paint_clone_slot",
    "Camera": "background_images",
    "Modifier": "execution_time persistent_uid",
    # `limits.py` adds the frame if something reads it. Objects count if the dependency graph shows them.
    "Scene": """frame_current frame_subframe frame_float frame_current_final frame_start frame_end frame_step
        frame_preview_start frame_preview_end timeline_markers objects collection background_set
        rigidbody_world sequence_editor active_clip tool_settings cursor transform_orientation_slots keying_sets
        keying_sets_all grease_pencil annotation display eevee""",
    "ViewLayer": "objects layer_collection active_layer_collection depsgraph",
    "RenderSettings": "threads threads_mode use_persistent_data bake stamp_note_text",
    # These reach the picture only through evaluated matrices and geometry.
    "Object": """data parent constraints modifiers instance_collection rigid_body rigid_body_constraint soft_body collision
        field bound_box dimensions matrix_local mode motion_path animation_visualization active_material
        active_material_index active_shape_key active_shape_key_index vertex_groups particle_systems image_user
        hide_select hide_viewport display show_wire show_all_edges show_name show_axis show_bounds show_in_front""",
    "PoseBone": "bone constraints custom_shape motion_path",
    "ParticleSystem": "particles child_particles point_cache cloth targets reactor_target_object parent dt_frac",
    "ParticleSettings": "texture_slots active_texture effector_weights collision_collection instance_collection",
    "FluidDomainSettings": "effector_weights effector_group fluid_group force_collection guide_parent",
    "CacheFile": "frame object_paths",
    # `contents.py` reads the files. Most of these would load the image.
    "Image": """pixels size resolution depth channels is_float has_data is_dirty bindcode frame_duration file_format type
        packed_file packed_files render_slots""",
    "UDIMTile": "size channels",
    "ImageUser": "frame_current",
    # `geometry.py` reads the arrays.
    "Mesh": "shape_keys total_vert_sel total_edge_sel total_face_sel",
    "Curves": "surface",
    "Volume": "packed_file",
}
_IGNORED_PREFIXES = ("bl_", "preview_", "use_preview_")
_PATHS = ("FILE_PATH", "DIR_PATH")
"""These differ from node to node."""
_TYPE_CODES = {"FLOAT": "f", "INT": "i", "BOOLEAN": "?"}
_LONG = 64
"""Longer arrays are read in one call."""


@dataclass(frozen=True)
class PropertyLayout:
    """The names of a structure's properties, by how they are read."""

    values: list[str]
    flags: list[str]
    arrays: list[str]
    pointers: list[str]
    collections: list[str]


_layouts: dict[int, PropertyLayout] = {}


def forget_layouts() -> None:
    """Blender makes types for the inputs of node groups. They share their names, and last only as long as the group."""
    _layouts.clear()


def layout_of(thing: Any) -> PropertyLayout:
    """Raises NotComparable for a kind of property that Blender did not have when this was written."""
    struct = thing.bl_rna
    if (address := struct.as_pointer()) not in _layouts:
        ignored, layout = set(_ignored_in(struct)), PropertyLayout([], [], [], [], [])
        for one in struct.properties:
            is_ignored = one.identifier in ignored or one.identifier.startswith(_IGNORED_PREFIXES)
            if not (is_ignored or (one.type == "STRING" and one.subtype in _PATHS)):
                _group_for(one, layout).append(one.identifier)
        _layouts[address] = layout
    return _layouts[address]


def _ignored_in(struct: Any) -> Iterator[str]:
    yield from _IGNORED[""].split()
    while struct:
        yield from _IGNORED.get(struct.identifier, "").split()
        struct = struct.base


def _group_for(one: Any, layout: PropertyLayout) -> list[str]:
    if one.type in _TYPE_CODES:
        return layout.arrays if one.is_array else layout.values
    if one.type in ("STRING", "ENUM"):
        return layout.flags if one.is_enum_flag else layout.values
    if one.type in ("POINTER", "COLLECTION"):
        return layout.pointers if one.type == "POINTER" else layout.collections
    raise NotComparable(f"the property {one.identifier}")


def own_values(thing: Any) -> list[object]:
    """Return the values of all properties that are neither pointers nor collections."""
    layout = layout_of(thing)
    return [
        thing.bl_rna.identifier,
        [getattr(thing, name) for name in layout.values],
        [sorted(getattr(thing, name)) for name in layout.flags],
        [plain(getattr(thing, name)) for name in layout.arrays],
    ]


def plain(value: Any) -> object:
    """Return a number, text or array in a form whose `repr` has all its digits."""
    if isinstance(value, (int, float, str)):
        return value
    if len(value) > _LONG and isinstance(value, bpy.types.bpy_prop_array) and isinstance(value[0], float):
        return digest_of_floats(value, len(value))
    items = value[:]
    return items if items and isinstance(items[0], (int, float)) else [plain(one) for one in items]


def digest_of_floats(values: Any, count: int, *name: str) -> bytes:
    buffer = array("f", [0]) * count
    values.foreach_get(*name, buffer)
    return sha256(buffer).digest()


def column(items: Any, name: str) -> bytes:
    """Return the digest of one property of all items in a collection."""
    if not items:
        return b""
    about = items[0].bl_rna.properties[name]
    if about.type not in _TYPE_CODES:
        return sha256(repr([getattr(one, name) for one in items]).encode()).digest()
    code = _TYPE_CODES[about.type]
    if code == "i" and about.subtype == "UNSIGNED" and bpy.app.version >= (4, 1):
        code = "I"  # Blender converts each item unless it gets the type that it expects
    buffer = _zeros(code, len(items) * max(1, about.array_length))
    items.foreach_get(name, buffer)
    return sha256(buffer).digest()


def _zeros(code: str, count: int) -> Any:
    if code == "?":  # arrays have no such type, and older versions cannot fill a view
        return memoryview(bytearray(count)).cast("?") if bpy.app.version >= (4, 1) else bytearray(count)
    return array(code, [0]) * count


def columns(items: Any) -> list[bytes]:
    """Return the digests of the plain properties of a collection's items, which all have one type."""
    if not items:
        return []
    layout = layout_of(items[0])
    return [column(items, name) for name in (*layout.values, *layout.arrays)]
