# SPDX-License-Identifier: GPL-3.0-or-later
"""Words at the foot of the render window: what the mesh is at, or why no picture comes. That window may cover the panel, and
Blender itself writes into it only while it renders."""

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
    context = bpy.context
    if not (_Shown.text and context.space_data in window.render_views()):
        return
    scale, width = context.preferences.system.ui_scale, context.region.width
    lines = lines_of(_Shown.text, max(20, int(width / (LETTER * scale)) - 3))
    _band(width, (len(lines) + 0.7) * LINE * scale, ALARM if _Shown.is_trouble else CALM)
    blf.size(0, SIZE * scale)
    blf.color(0, 1, 1, 1, 1)
    for place, line in enumerate(reversed(lines)):
        blf.position(0, LETTER * scale, (place + 0.6) * LINE * scale, 0)
        blf.draw(0, line)


def _band(width, height, colour):
    import gpu
    from gpu_extras.batch import batch_for_shader

    shader = gpu.shader.from_builtin("UNIFORM_COLOR")
    shader.bind()
    shader.uniform_float("color", colour)
    corners = ((0, 0), (width, 0), (0, height), (width, height))
    batch_for_shader(shader, "TRI_STRIP", {"pos": corners}).draw(shader)


def register():
    _Shown.handler = bpy.types.SpaceImageEditor.draw_handler_add(_draw, (), "WINDOW", "POST_PIXEL")


def unregister():
    bpy.types.SpaceImageEditor.draw_handler_remove(_Shown.handler, "WINDOW")
