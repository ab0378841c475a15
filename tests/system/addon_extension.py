"""Runs inside a Blender without a window, and uses the extension as an artist does. It prints what happened as JSON.

python addon_extension.py join EXTENSION.zip FOLDER CODE ADDRESS [denoised]
python addon_extension.py upgrade NEWER.zip OLDER.zip
"""

import json
import os
import shutil
import sys
import time
import traceback
from importlib import import_module
from importlib.util import find_spec

import bpy

PACKAGE = "bl_ext.user_default.render_mesh"
PATIENCE = float(os.environ.get("MESH_TEST_PATIENCE", "150"))


def install(archive):
    """This is what dropping the file into Blender does. Returns the add-on's session."""
    bpy.ops.extensions.package_install_files(filepath=archive, repo="user_default", enable_on_install=True)
    return import_module(f"{PACKAGE}.session").session


def until(wanted):
    deadline = time.monotonic() + PATIENCE
    while not wanted():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)


def settle(session):
    """Wait for what the buttons have started, and return the panel's message."""
    until(lambda: all(errand.is_over for errand, _ in session._awaited))
    session.look()
    return session.word


def refusal(operator, **properties):
    try:
        operator(**properties)
    except RuntimeError as error:
        return str(error)
    return ""


def join(archive, folder, code, address, denoised=False):
    session, buttons = install(archive), bpy.ops.render_mesh
    facts = {"offline": [refusal(buttons.join, code=code), refusal(buttons.frame, start=True)]}
    bpy.context.preferences.system.use_online_access = True
    buttons.join(code="1234", address=address)
    facts["wrong code"] = settle(session)
    buttons.join(code=f" {code}\n", address=address)
    assert settle(session) == "", session.word
    until(lambda: session.farm.status)
    facts["asked"] = session.farm.consent["needed"] and session.farm.consent["answer"] is None
    if facts["asked"]:
        buttons.consent(allow=True)
        assert settle(session) == "", session.word

    scene = bpy.context.scene
    scene.render.resolution_x, scene.render.resolution_y = 48, 27
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 2, False
    scene.render_mesh.wait = False
    # The node itself passes a progressive still to the denoiser, as an EXR.
    scene.render_mesh.progressive = scene.cycles.use_denoising = bool(denoised)
    bpy.ops.wm.save_as_mainfile(filepath=os.path.join(folder, "shot.blend"))
    buttons.frame()
    frame = session.sent[0]
    until(lambda: frame.is_over)
    assert frame.trouble == "", frame.trouble
    shutil.copyfile(frame.picture, os.path.join(folder, "frame.exr"))

    # The animation stays unfinished, because the only machine that renders is taken back.
    session.farm.node.post("/v1/busy", {})
    scene.frame_end, scene.render.filepath, scene.cycles.use_denoising = 2, "//out/", False
    buttons.animation()
    animation = session.sent[0]
    until(lambda: animation.job or animation.is_over)
    assert animation.trouble == "", animation.trouble
    visible = [name for name in ("mesh", "trio", "cryptography", "PIL") if find_spec(name)]
    return {**facts, "animation": animation.job, "visible": visible, "on path": shutil.which("mesh")}


def upgrade(newer, older):
    programs = []
    for archive in (newer, older):
        session = install(archive)
        assert settle(session) == "", session.word
        programs.append(session.farm.node.get("/v1/program"))
    folder = os.path.dirname(import_module(PACKAGE).__file__)
    bpy.ops.extensions.package_uninstall(repo_directory=os.path.dirname(folder), pkg_id="render_mesh")
    return {"programs": programs, "removed": not os.path.exists(folder)}


status = 0
try:
    bpy.ops.wm.read_factory_settings()
    result = {"join": join, "upgrade": upgrade}[sys.argv[1]](*sys.argv[2:])
    sys.stdout.write(f"\n{json.dumps(result)}\n")
    sys.stdout.flush()
except Exception:  # noqa: BLE001 - it must reach the exit below
    traceback.print_exc()
    status = 1
os._exit(status)  # Blender may hang at its own exit
