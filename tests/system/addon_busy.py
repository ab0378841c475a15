"""Runs inside Blender: turns the checkbox "Render for the Farm" off and on, and prints what the panel draws each time."""

import json
import sys
import time
from unittest.mock import Mock

import bpy

bpy.ops.preferences.addon_install(filepath=sys.argv[-1])
bpy.ops.preferences.addon_enable(module="render_mesh")

from render_mesh import busy_switch, session  # noqa: E402

farm, icons = session.session.farm, []
for hold in ("", "busy", ""):
    if icons:
        bpy.ops.render_mesh.busy()
    deadline = time.monotonic() + 120
    while not farm.status or farm.status["nodes"][0]["hold"] != hold:
        assert time.monotonic() < deadline, farm.status
        farm.wait(1)
    layout = Mock()
    busy_switch.draw(layout)
    icons.append(layout.row().operator.call_args.kwargs["icon"])
sys.stdout.write(json.dumps({"icons": icons}) + "\n")
