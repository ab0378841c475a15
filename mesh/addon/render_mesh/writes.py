# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets timers and handlers change the open file in older Blenders.

Blender forbids changes while it draws the interface, and 3.4 has one flag for that in all threads. If a render begins during a
redraw, the flag can stay set until Blender is closed. Blender lifts it for operators and for the getter of a property, but a timer
cannot call an operator then, so the work is done in a getter. Blender 4.5 does not have the fault.
"""

from collections.abc import Callable
from concurrent.futures import Future
from functools import wraps
from typing import Any

import bpy

_PROPERTY = "render_mesh_writes"
_calls: list[tuple[Callable[[], Any], Future]] = []


def allowed(function: Callable[..., Any]) -> Callable[..., Any]:
    """Decorates a function that runs on the main thread, outside of drawing."""
    if bpy.app.version >= (4, 5):
        return function

    @wraps(function)
    def call(*arguments: Any) -> Any:
        outcome = Future()
        _calls.append((lambda: function(*arguments), outcome))
        getattr(bpy.context.window_manager, _PROPERTY)
        return outcome.result(timeout=0)

    return call


def _run(_manager: bpy.types.WindowManager) -> bool:
    if _calls:  # the Outliner reads the property too
        function, outcome = _calls.pop()
        try:
            outcome.set_result(function())
        except Exception as error:  # noqa: BLE001 - raised in the caller; Blender would only print it
            outcome.set_exception(error)
    return True


def register() -> None:
    setattr(bpy.types.WindowManager, _PROPERTY, bpy.props.BoolProperty(get=_run, options={"HIDDEN"}))


def unregister() -> None:
    delattr(bpy.types.WindowManager, _PROPERTY)
