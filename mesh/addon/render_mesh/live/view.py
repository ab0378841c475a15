# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts the matrices of a viewport to a `LiveView` of the control API."""

import math

MAX_SIDE = 8192
MAX_PIXELS = 4096 * 2160


def live_view(size, camera_to_world, projection, clip_end, camera=""):
    """Both matrices are 4 x 4, by rows, and `projection` is the region's `window_matrix`.

    That matrix already holds the lens, sensor, shift and zoom of any kind of view. It has too few digits to recover the far
    plane of a perspective view, which `clip_end` therefore gives. `camera` names the camera of a camera view.
    """
    x, y, z, w = projection
    if w[3] == 0:
        kind, shift = "perspective", (x[2] / x[0], y[2] / y[1])
        clip = z[3] / (z[2] - 1), clip_end
    else:
        kind, shift = "orthographic", (-x[3] / x[0], -y[3] / y[1])
        clip = (z[3] + 1) / z[2], (z[3] - 1) / z[2]
    width, height = _limited(*size)
    return {
        "width": width,
        "height": height,
        "matrix": [value for row in camera_to_world[:3] for value in row],
        "projection": kind,
        "half_width": 1 / x[0],
        "half_height": 1 / y[1],
        "shift_x": shift[0],
        "shift_y": shift[1],
        "clip_start": clip[0],
        "clip_end": clip[1],
        "camera": camera,
    }


def _limited(width, height):
    width, height = max(1, width), max(1, height)
    scale = min(1, MAX_SIDE / max(width, height), math.sqrt(MAX_PIXELS / (width * height)))
    return max(1, int(width * scale)), max(1, int(height * scale))
