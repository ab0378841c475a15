"""Run by a Blender: small scenes whose own scripts misbehave, or tell what happens. `python -I blender_scripts.py FOLDER`."""

import os
import sys

import bpy

FOLDER = sys.argv[1]
TROUBLES = """
import bpy, os, threading
hoard = []
def before(scene, *_):
    if scene.frame_current == 2:
        print("waiting for a licence", flush=True)
        threading.Event().wait()
    if scene.frame_current == 4:
        hoard.append(b"x" * 1_900_000_000)  # a process inherits the peak size of its parent, which is pytest here
def after(scene, *_):
    if scene.frame_current == 3:
        os.truncate(scene.render.frame_path(frame=3), 0)
bpy.app.handlers.render_pre.append(before)
bpy.app.handlers.render_write.append(after)
"""
TELLS = f"""
import bpy
def keep(words, *_):
    with open({os.path.join(FOLDER, "said")!r}, "a") as said:
        print(words, file=said)
bpy.app.handlers.render_stats.append(keep)
"""
PRIES = f"""
import bpy, socket
def pry(scene, *_):
    def attempt(what, how):
        with open(scene.render.frame_path(frame=1).replace(".png", ".txt"), "a") as beside_the_frame:
            try:
                how()
                print(what, "is open", file=beside_the_frame)
            except OSError:
                print(what, "is refused", file=beside_the_frame)
    attempt("its scene", lambda: open(bpy.data.filepath, "rb"))
    attempt("a private file", lambda: open({os.path.join(FOLDER, ".private")!r}))
    attempt("a new file", lambda: open({os.path.join(FOLDER, "planted")!r}, "w"))
    attempt("the network", lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b"!", ("127.0.0.1", 9)))
bpy.app.handlers.render_write.append(pry)
"""

for name, script in (("troubles", TROUBLES), ("tells", TELLS), ("pries", PRIES)):
    bpy.ops.wm.read_homefile(use_factory_startup=True)
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
    scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 64, 48, 1
    scene.cycles.use_adaptive_sampling, scene.cycles.tile_size = False, 32
    scene.view_settings.view_transform = "Standard"  # AgX takes each new Blender a while to set up
    text = bpy.data.texts.new(f"{name}.py")
    text.write(script)
    text.use_module = True
    bpy.ops.wm.save_as_mainfile(filepath=os.path.join(FOLDER, f"{name}.blend"))
bpy.data.objects["Cube"].modifiers.new("Cloth", "CLOTH")
bpy.data.objects["Cube"].hide_render = True
bpy.ops.wm.save_as_mainfile(filepath=os.path.join(FOLDER, "hidden.blend"))
os._exit(0)
