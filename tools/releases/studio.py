"""The part of a recorded farm that 0.2.0 added: deliveries, movies, bakes, stills, watched folders, orders and logins."""

from __future__ import annotations

import fcntl
import json
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urljoin

from tools.harness import system_blender
from tools.releases.farm import NODES, PICTURE, Farm, digests, wait

NAME = "studio"
"""The project folder's name in the archive."""
FOLDER = Path("/tmp/recorded-studio")
"""Where the project is while it is recorded. Records contain this path, so it must say nothing about the machine."""

_JOB_FILE = 'file = "watched.gltf"\nresolution = "32x18"\nsamples = 4\noutput = "frames/watched.####.png"\n'
_SCENES = """
import os, bpy
def save(name):
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath(name), compress=True)
bpy.ops.wm.read_factory_settings(use_empty=True)
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 32, 18, 3
bpy.ops.object.camera_add(location=(0, 0, 5))
scene.camera = bpy.context.object
text = bpy.data.texts.new("track.py")
text.write("import bpy; open(bpy.path.abspath('//.tra' + 'ck')).close()")
text.use_module = True
save("tracked.blend")
bpy.data.texts.remove(text)
bpy.ops.mesh.primitive_grid_add(x_subdivisions=3, y_subdivisions=3)
bpy.context.object.modifiers.new("cloth", "CLOTH").point_cache.frame_end = 3
save("cloth.blend")
os._exit(0)
"""
"""`tracked.blend` reads a hidden file, which is uploaded only if the user agrees."""


@contextmanager
def set_up(farm: Farm) -> Iterator[None]:
    """Create the project, and configure the nodes for it."""
    blender = system_blender.set_up()
    (farm.folder / NAME).mkdir()
    with mounted(farm.folder / NAME):
        (FOLDER / "inbox").mkdir()
        (FOLDER / ".track").write_text("1,2,3")
        for scene in ("triangle.gltf", "inbox/watched.gltf"):
            shutil.copy(farm.folder / "triangle.gltf", FOLDER / scene)
        subprocess.run((blender, "-c", _SCENES), cwd=FOLDER, check=True)
        founder = farm.folder / NODES[0]
        with (founder / "mesh.toml").open("a") as settings:
            settings.write(f'[[watch]]\nfolder = "{FOLDER}/inbox"\nsettle_seconds = 1\n')
        link_blender(founder, blender)
        yield


def link_blender(home: Path, python: Path) -> None:
    """Give a node this Blender without naming it in mesh.toml."""
    installed = home / "engines" / "blender" / system_blender.USUAL
    installed.parent.mkdir(parents=True)
    installed.symlink_to(python.parents[1])


@contextmanager
def mounted(project: Path) -> Iterator[None]:
    """Keep a project at `FOLDER`, where the records expect it. Other processes that need that path wait."""
    lock_file = FOLDER.with_suffix(".lock")
    with lock_file.open("r" if lock_file.exists() else "a") as lock:  # it may belong to another user
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(FOLDER, ignore_errors=True)  # a killed run leaves it behind
        shutil.move(project, FOLDER)
        try:
            yield
        finally:
            shutil.move(FOLDER, project)


def play(farm: Farm) -> dict[str, Any]:
    """Use each feature once, and return what the tests compare with."""
    founder, member1, member2 = NODES
    farm = replace(farm, cwd=FOLDER)

    def run(line: str, *more: str) -> None:
        farm.mesh(founder, *line.split(), *more)

    def job(name: str) -> Any:
        return farm.ask(founder, "show", name)["status"]

    (FOLDER / "inbox/watched.toml").write_text(_JOB_FILE)
    run(
        "submit triangle.gltf --name delivering --frames 1-4 --turntable --paused --deliver -o delivering",
        *PICTURE,
    )
    run("edit delivering --frames 1-2")
    run("resume delivering")
    run("encode finished --fps 24 -o review.mp4")
    run("archive finished finished.zip")
    run("submit triangle.gltf --name still --resolution 32x18 --progressive --noise-limit 0.05 -o still")
    run("submit cloth.blend -o cloth")
    run("submit tracked.blend --frames 1 --allow-scripts --detach")
    farm.submit(founder, "deleted", "--seed", "5", "--paused")
    run("delete deleted")
    run(f"machine set {member1} --tags gpu,fast")
    run(f"machine drain {member2}")
    status = FOLDER / "inbox/watched.toml.status.json"
    wait("the watched job", lambda: status.exists() and json.loads(status.read_bytes())["state"] == "done")
    wait("half of the delivery", lambda: job("delivering")["frames_delivered"] == 2)
    wait("the missing file", lambda: '"outside"' in farm.mesh(founder, "files", "tracked", "--json"))
    ended = {"finished", "still", "cloth", "watched"}
    wait("the history", lambda: ended <= {one["name"] for one in farm.ask(founder, "history")["jobs"]})
    return {
        "login": _log_in(farm.ask(founder, "web")),
        "links": farm.ask(founder, "web", "links"),
        "history": farm.ask(founder, "history"),
        "machines": farm.ask(founder, "machine", "list"),
        "missing": farm.ask(founder, "files", "tracked"),
        "written": {name: digests(FOLDER / name) for name in ("still", "cloth")},
        "recorded_at": round(time.time()),
    }


def _log_in(link: dict[str, Any]) -> dict[str, str]:
    """Follow a login link as a browser does, and return the headers of its session."""
    headers = {"Authorization": f"Bearer {link['token']}"}
    with urllib.request.urlopen(
        urllib.request.Request(urljoin(link["url"], "/v1/web/login"), b"{}", headers)
    ) as answer:
        return {
            "Cookie": answer.headers["set-cookie"].partition(";")[0],
            "X-CSRF-Token": json.load(answer)["csrf_token"],
        }
