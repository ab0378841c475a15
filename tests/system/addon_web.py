"""Runs inside Blender: presses "Open Web Page", and prints the link that the browser is given."""

import json
import queue
import sys
import time
import webbrowser

import bpy

bpy.ops.preferences.addon_install(filepath=sys.argv[-1])
bpy.ops.preferences.addon_enable(module="render_mesh")

from render_mesh import session  # noqa: E402

opened = queue.SimpleQueue()
webbrowser.open = opened.put
deadline = time.monotonic() + 120
while not bpy.ops.render_mesh.web.poll():
    assert time.monotonic() < deadline
    session.session.farm.wait(1)
bpy.ops.render_mesh.web()
while opened.empty():
    assert time.monotonic() < deadline, session.session.word
    session.session.farm.wait(0.1)
    session.session.look()
sys.stdout.write(json.dumps({"url": opened.get()}) + "\n")
