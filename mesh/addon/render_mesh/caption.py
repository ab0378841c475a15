# SPDX-License-Identifier: GPL-3.0-or-later
"""Text at the bottom of the render window: the farm's progress, or why no picture comes. That window may cover the panel, and
Blender itself writes into it only while it renders. The live viewport draws its status in the same way."""

import blf
import bpy

from . import window
from .words import lines_of

SIZE, LINE, LETTER = 12, 18, 7
"""Pixels of the font, of a line, and of an average letter."""
CALM, ALARM = (0.1, 0.1, 0.1, 1.0), (0.45, 0.08, 0.08, 1.0)


class _Shown:
    text = ""
    is_trouble = False
    handler = None


def write(text, is_trouble):
    """Instead of what stands there."""
    if (text, is_trouble) != (_Shown.text, _Shown.is_trouble):
        _Shown.text, _Shown.is_trouble = text, is_trouble
        for area in window.image_editors():
            area.tag_redraw()


def _draw():
    if _Shown.text and bpy.context.space_data in window.render_views():
        draw_band(_Shown.text, _Shown.is_trouble)


def draw_band(text, is_trouble, compact=False):
    """Draw text at the bottom of the current region. A `compact` band fills only the right corner."""
    scale, room = bpy.context.preferences.system.ui_scale, bpy.context.region.width
    lines = lines_of(text, max(20, int(room / (LETTER * scale)) - 3))
    blf.size(0, SIZE * scale)
    width = max(blf.dimensions(0, line)[0] for line in lines) + 2 * LETTER * scale if compact else room
    left = round(room - width)
    _rectangle(left, width, (len(lines) + 0.7) * LINE * scale, ALARM if is_trouble else CALM)
    blf.color(0, 1, 1, 1, 1)
    for place, line in enumerate(reversed(lines)):
        blf.position(0, left + LETTER * scale, (place + 0.6) * LINE * scale, 0)
        blf.draw(0, line)


def _rectangle(left, width, height, colour):
    import gpu
    from gpu_extras.batch import batch_for_shader

    shader = gpu.shader.from_builtin("UNIFORM_COLOR")
    shader.bind()
    shader.uniform_float("color", colour)
    corners = ((left, 0), (left + width, 0), (left, height), (left + width, height))
    batch_for_shader(shader, "TRI_STRIP", {"pos": corners}).draw(shader)


def register():
    _Shown.handler = bpy.types.SpaceImageEditor.draw_handler_add(_draw, (), "WINDOW", "POST_PIXEL")


def unregister():
    bpy.types.SpaceImageEditor.draw_handler_remove(_Shown.handler, "WINDOW")
