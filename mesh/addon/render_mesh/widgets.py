# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws wrapped text, notes that unfold, and switches for what the node stores."""

from itertools import zip_longest

import bpy

from .option_names import LIBRARIES, ON_PROCESSORS, options_in, proposes_libraries
from .settings import checkbox
from .words import folded_lines, lines_of, with_commands, without_backticks

LETTER = 6.5
"""Pixels of an average letter, to break lines: labels do not do that themselves."""
NOTE_LINES = 3
DIALOG = 460
"""The width of dialogs, in pixels."""

_unfolded = set()


def _columns(context):
    return max(20, int(context.region.width / (LETTER * context.preferences.system.ui_scale)) - 10)


def _draw_lines(layout, lines, icon):
    column = layout.column(align=True)
    column.scale_y = 0.8 if lines[1:] else 1.0
    for line in lines:
        column.label(text=line, icon=icon, translate=False)
        icon = "BLANK1" if icon != "NONE" else icon


def _lines(layout, text, icon, width, room_for=""):
    pairs = zip_longest(lines_of(text, width), lines_of(room_for, width), fillvalue="")
    _draw_lines(layout, [line for line, _ in pairs], icon)


def _draw_checkboxes(context, layout, text):
    for option in options_in(text):
        if option == ON_PROCESSORS:
            layout.prop_enum(context.scene.render_mesh, "device", "cpu", text="Use Processors")
        else:
            layout.prop(*checkbox(context.scene, option))
    if proposes_libraries(text):
        layout.operator(
            "preferences.addon_show", text=f"{LIBRARIES}…", icon="PREFERENCES"
        ).module = __package__


def write(context, layout, text, icon="NONE", room_for=""):
    """Wrap a text in a panel. It takes at least as many lines as `room_for` would."""
    _lines(layout, text, icon, _columns(context), room_for)


def explain(layout, text, icon="INFO"):
    """Wrap a text in a dialog."""
    _lines(layout, text, icon, int(DIALOG / LETTER))


def message(context, layout, text, icon, folder=""):
    """Draw a whole message, the checkboxes that it names, and a button for each command that it proposes."""
    words, commands = with_commands(text, folder)
    write(context, layout, without_backticks(words), icon)
    _draw_checkboxes(context, layout, text)
    for command in commands:
        label = f"Copy “{command}”"
        if command not in words or (len(label) > _columns(context) and not commands[1:]):
            label = "Copy Command"
        layout.operator("render_mesh.copy", text=label, icon="COPYDOWN").command = command


def advice(context, layout, text):
    """Draw a text and the checkboxes that it names."""
    write(context, layout, without_backticks(text))
    _draw_checkboxes(context, layout, text)


def heading(context, layout, text, icon, key, tooltip):
    """Draw a text with an arrow, and return whether it is unfolded. It stays so while `key` is the same."""
    row = layout.row(align=True)
    _lines(row, text, icon, _columns(context) - 3)
    arrow = "DOWNARROW_HLT" if key in _unfolded else "RIGHTARROW"
    button = row.operator("render_mesh.details", text="", icon=arrow, emboss=False)
    button.key, button.text = key, tooltip
    return key in _unfolded


def progress(context, layout, fraction, text):
    """The text is below the bar, which would cut it off."""
    percent = f"{100 * fraction:.0f} %"
    if hasattr(layout, "progress"):  # since Blender 4.0
        layout.progress(factor=fraction, text=percent)
    else:
        text = f"{percent} · {text}"
    write(context, layout, text, icon="BLANK1")


def note(context, layout, text, icon="INFO", folder="", details=()):
    """Draw a few lines, and the checkboxes that they name. If there is more, an arrow unfolds the message and its `details`."""
    words, commands = with_commands(text, folder)
    words = without_backticks(words)
    lines = folded_lines(words, _columns(context) - 3, NOTE_LINES)
    is_cut = commands or "".join("".join(lines).split()) != "".join(words.split())
    rest = [text, *details] if is_cut else details
    row = layout.row(align=True)
    _draw_lines(row, lines, icon)
    whole = "\n".join(rest)
    if not (is_cut and whole in _unfolded):
        _draw_checkboxes(context, layout, text)
    if not rest:
        return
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

    confirm = ""
    """The label of the button that is otherwise called OK."""

    def invoke(self, context, _event):
        label = {"confirm_text": self.confirm} if self.confirm and bpy.app.version >= (4, 1) else {}
        return context.window_manager.invoke_props_dialog(self, width=DIALOG, **label)


class SubPanel:
    bl_parent_id = "RENDER_PT_mesh"
    bl_space_type = "PROPERTIES"
    bl_region_type = "WINDOW"


class RENDER_MESH_OT_details(bpy.types.Operator):
    bl_idname = "render_mesh.details"
    bl_label = "Details"
    bl_options = {"INTERNAL"}

    text: bpy.props.StringProperty()
    key: bpy.props.StringProperty(options={"SKIP_SAVE"})

    @classmethod
    def description(cls, _context, properties):
        return without_backticks(properties.text)

    def execute(self, _context):
        _unfolded.symmetric_difference_update({self.key or self.text})
        return {"FINISHED"}


register, unregister = bpy.utils.register_classes_factory((RENDER_MESH_OT_details,))
