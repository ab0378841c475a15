# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws wrapped text, notes that unfold, and switches for what the node stores."""

from itertools import zip_longest

import bpy

from .settings import checkbox
from .words import first_line, lines_of, options_in, with_commands

LETTER = 6.5
"""Pixels of an average letter, to break lines: labels do not do that themselves."""
DIALOG = 460
"""The width of dialogs, in pixels."""

_unfolded = set()


def _columns(context):
    return max(20, int(context.region.width / (LETTER * context.preferences.system.ui_scale)) - 10)


def _lines(layout, text, icon, width, room_for=""):
    column = layout.column(align=True)
    column.scale_y = 0.8
    for line, _ in zip_longest(lines_of(text, width), lines_of(room_for, width), fillvalue=""):
        column.label(text=line, icon=icon)
        icon = "BLANK1" if icon != "NONE" else icon


def write(context, layout, text, icon="NONE", room_for=""):
    """Wrap a text in a panel. It takes at least as many lines as `room_for` would."""
    _lines(layout, text, icon, _columns(context), room_for)


def explain(layout, text, icon="INFO"):
    """Wrap a text in a dialog."""
    _lines(layout, text, icon, int(DIALOG / LETTER))


def message(context, layout, text, icon, folder=""):
    """Draw a whole message, the checkboxes that it names, and a button for each command that it proposes."""
    words, commands = with_commands(text, folder)
    write(context, layout, words, icon)
    for option in options_in(text):
        layout.prop(*checkbox(context.scene, option))
    for command in commands:
        label = f"Copy “{command}”" if command in words else "Copy Command"
        layout.operator("render_mesh.copy", text=label, icon="COPYDOWN").command = command


def note(context, layout, text, icon="INFO", folder="", details=()):
    """Draw one line. If there is more to the message, an arrow unfolds it and its `details`."""
    line = first_line(text, _columns(context))
    row = layout.row(align=True)
    row.label(text=line, icon=icon)
    rest = [text, *details] if line != text or options_in(text) or with_commands(text)[1] else details
    if not rest:
        return
    whole = "\n".join(rest)
    arrow = "DOWNARROW_HLT" if whole in _unfolded else "RIGHTARROW"
    row.operator("render_mesh.details", text="", icon=arrow, emboss=False).text = whole
    if whole in _unfolded:
        box = layout.box()
        for part in rest:
            message(context, box, part, "NONE", folder)


def switch(layout, operator, is_on):
    """Draw an operator as a checkbox, and return its properties. It is disabled while `is_on` is None."""
    row = layout.row()
    row.enabled, row.alignment = is_on is not None, "LEFT"
    return row.operator(operator, icon="CHECKBOX_HLT" if is_on else "CHECKBOX_DEHLT", emboss=False)


class Dialog:
    """An operator whose button opens a dialog first."""

    def invoke(self, context, _event):
        return context.window_manager.invoke_props_dialog(self, width=DIALOG)


class SubPanel:
    bl_parent_id = "RENDER_PT_mesh"
    bl_space_type = "PROPERTIES"
    bl_region_type = "WINDOW"


class RENDER_MESH_OT_details(bpy.types.Operator):
    bl_idname = "render_mesh.details"
    bl_label = "Details"
    bl_options = {"INTERNAL"}

    text: bpy.props.StringProperty()

    @classmethod
    def description(cls, _context, properties):
        return properties.text

    def execute(self, _context):
        _unfolded.symmetric_difference_update({self.text})
        return {"FINISHED"}


register, unregister = bpy.utils.register_classes_factory((RENDER_MESH_OT_details,))
