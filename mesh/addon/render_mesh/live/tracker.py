# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds out what has changed since the last saved copy.

Numbers become deltas, as a dictionary from (kind, name, node, field) to a tuple. Only the nodes know which deltas they can
apply. For any other change, and when in doubt, the methods return None, which asks for a new saved copy.
"""

import bpy

from .snapshots import is_animated, kind_of, scene_contents, snapshot

FRAME = ("scene", "", "", "frame")
_ALWAYS_COPIED = (bpy.types.Action, bpy.types.Image, bpy.types.Texture, bpy.types.ParticleSettings)
"""Blender reports changes to these without saying that geometry has changed."""


class Tracker:
    def __init__(self):
        self._snapshots = {}
        self._contents = None
        self._visible = {}
        self._frame = None
        self._unkeyed = {}
        """The changes to animated blocks since the last frame change. Opening a saved copy would reset them."""

    def restart(self, depsgraph, space):
        """Take the scene as the one that was just saved. Returns the deltas that must follow that copy."""
        view_layer = depsgraph.view_layer
        blocks = ((one.original, kind_of(one.original)) for one in depsgraph.ids)
        self._snapshots = {(kind, block.name_full): snapshot(block, kind) for block, kind in blocks if kind}
        self._contents = scene_contents(view_layer.layer_collection)
        self._visible = _visibility(view_layer, None)
        self._frame = depsgraph.scene.frame_current
        unkeyed = {key: self._value(key) for key in self._unkeyed}
        self._unkeyed = {key: value for key, value in unkeyed.items() if value is not None}
        return {FRAME: (self._frame,), **self._unkeyed, **self.visibility_changes(view_layer, space)}

    def edited(self, depsgraph, space):
        """Call this from `depsgraph_update_post`."""
        deltas = {} if depsgraph.scene.frame_current == self._frame else self._set_frame(depsgraph)
        needs_copy = False
        reported = {update.id.original for update in depsgraph.updates}
        for update in depsgraph.updates:
            block = update.id.original
            if kind := kind_of(block):
                needs_copy |= not self._compare(block, kind, deltas)
            needs_copy |= _needs_copy(update, block, kind, reported)
        if depsgraph.id_type_updated("SCENE") or depsgraph.id_type_updated("COLLECTION"):
            needs_copy |= scene_contents(depsgraph.view_layer.layer_collection) != self._contents
            deltas.update(self.visibility_changes(depsgraph.view_layer, space))
        return None if needs_copy else deltas

    def frame_changed(self, depsgraph):
        """Call this from `frame_change_post`. The nodes evaluate the animation themselves."""
        deltas = self._set_frame(depsgraph)
        for update in depsgraph.updates:
            block = update.id.original
            kind = kind_of(block)
            if kind and is_animated(block):
                self._snapshots[kind, block.name_full] = snapshot(block, kind)
            elif kind and not self._compare(
                block, kind, deltas
            ):  # It was edited just before the frame changed.
                return None
        return deltas

    def visibility_changes(self, view_layer, space):
        """The objects that were hidden or revealed, also by the local view of the viewport `space`."""
        before, self._visible = self._visible, _visibility(view_layer, space)
        return {
            ("objects", name, "", "visible"): (float(visible),)
            for name, visible in self._visible.items()
            if before.get(name, visible) != visible
        }

    def _set_frame(self, depsgraph):
        self._frame, self._unkeyed = depsgraph.scene.frame_current, {}
        return {FRAME: (self._frame,)}

    def _compare(self, block, kind, deltas):
        """Add the block's changed values to `deltas`. Returns whether those are all that has changed."""
        name = block.name_full
        before = self._snapshots.get((kind, name))
        now = self._snapshots[kind, name] = snapshot(block, kind)
        if before is None:
            return False
        changed = {
            (kind, name, *key): new for key, new in now.values.items() if before.values.get(key) != new
        }
        deltas.update(changed)
        if is_animated(block):
            self._unkeyed.update(changed)
        return now.structure == before.structure

    def _value(self, key):
        block = self._snapshots.get(key[:2])
        return block and block.values.get(key[2:])


def _visibility(view_layer, space):
    return {
        one.name_full: one.visible_get(view_layer=view_layer, viewport=space) for one in view_layer.objects
    }


def _needs_copy(update, block, kind, reported):
    """Whether an update changes something that snapshots do not cover."""
    if isinstance(block, _ALWAYS_COPIED):
        return True
    if kind == "objects":
        # An object without modifiers is flagged whenever its data is, even for a new colour. The data's own update decides.
        is_data_only = block.data in reported and not any(one.show_viewport for one in block.modifiers)
        return update.is_updated_geometry and not is_data_only
    if kind or block.is_embedded_data or isinstance(block, bpy.types.Scene):
        return False
    return update.is_updated_geometry
