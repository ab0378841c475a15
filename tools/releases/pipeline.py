"""The part of a recorded farm that 0.3.0 added. `pipeline_checks.py` has a check for each kind of data.

Exports are left out, because they do not outlive the node's process.
"""

from __future__ import annotations

import subprocess
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from tools.harness import system_blender
from tools.releases.farm import NODES, PICTURE, Farm, digests, wait
from tools.releases.studio import FOLDER

TRIANGLE = f"submit triangle.gltf {' '.join(PICTURE)}"
CONTESTED = {"local": "local", "shared": "volume/shared"}
"""The folders in which the job NAME-new has taken the file names of the paused job NAME-old."""

_SETTINGS = f"""
[[paths]]
name = "volume"
linux = "{FOLDER}/volume"
[installs]
mirror = "{FOLDER}/mirror"
[delivery]
command = 'echo "$MESH_JOB_NAME" >> {FOLDER}/published.txt'
"""
_FILES = {
    "dialogue.de.srt": "1\n00:00:00,000 --> 00:00:00,080\nHallo\n",
    "tint.py": """
import bpy
bl_info = {"name": "Tint", "version": (1, 0, 0), "blender": (4, 2, 0)}
@bpy.app.handlers.persistent
def tint(scene, *_):
    scene.world.color = (1, 0, 0)
def register():
    bpy.app.handlers.frame_change_pre.append(tint)
def unregister():
    bpy.app.handlers.frame_change_pre.remove(tint)
""",
}
_SOURCES = """
import os, wave, bpy
for speaker in "LR":
    with wave.open(f"mix.{speaker}.wav", "wb") as stem:
        stem.setparams((1, 2, 48000, 0, "NONE", ""))
        stem.writeframes(speaker.encode() * 8000)
bpy.ops.wm.read_factory_settings(use_empty=True)
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 2, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 32, 18, 3
scene.world = bpy.data.worlds.new("sky")
bpy.ops.object.camera_add()
scene.camera = bpy.context.object
scene.use_nodes = True
extra = scene.node_tree.nodes.new("CompositorNodeOutputFile")
extra.base_path = "//passes"
scene.node_tree.links.new(scene.node_tree.nodes["Render Layers"].outputs[0], extra.inputs[0])
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("hold.blend"), compress=True)
os._exit(0)
"""
"""Nothing moves in `hold.blend`, so its frames can be reused."""


def set_up(farm: Farm) -> None:
    """Add to the studio's project, which must be mounted, and to the nodes' settings."""
    for folder in ("volume", "mirror"):
        (FOLDER / folder).mkdir()
    for name, text in _FILES.items():
        (FOLDER / name).write_text(text)
    subprocess.run((system_blender.set_up(), "-c", _SOURCES), cwd=FOLDER, check=True)
    for node in NODES:
        with (farm.folder / node / "mesh.toml").open("a") as settings:
            settings.write(_SETTINGS)


def play(farm: Farm, port: int) -> dict[str, Any]:
    """Use each feature once, and return what the checks compare with. `port` is the founder's."""
    founder, member1, member2 = NODES
    farm = replace(farm, cwd=FOLDER)

    def run(line: str, node: str = founder) -> str:
        return farm.mesh(node, *line.split())

    def job(name: str) -> Any:
        return farm.ask(founder, "show", name)["status"]

    # Output owners: in the data folder, and beside the frames on a shared volume.
    for (name, folder), newer in zip(CONTESTED.items(), (founder, member1), strict=True):
        run(f"{TRIANGLE} --name {name}-old --frames 1-2 -o {folder}/a.#.png --paused --deliver")
        run(f"{TRIANGLE} --name {name}-new --frames 1 -o {folder}/a.#.png --overwrite", newer)

    # Job controls: in the policy, in edits and in an archive.
    run(
        f"{TRIANGLE} --name scouted --frames 1-3 --scout 1 --frame-timeout 1h --max-nodes 1 --deliver -o scouted"
    )
    start = f"{datetime.now(UTC) + timedelta(days=300):%Y-%m-%dT%H:%M}"
    run(f"{TRIANGLE} --name tonight --frames 1-3 --paused --detach")
    run(f"edit tonight --scout 2 --frame-timeout 2h --max-nodes 2 --start-at {start}")
    run(f"{TRIANGLE} --name plate --frame-timeout 1h --max-nodes 1 -o plate --new-version")
    run("archive plate plate.zip")

    # The job graph: an outdated job, a successor, and a shot with its movie and its package.
    run(f"{TRIANGLE} --name comp --after plate -o comp")
    run("rerender plate --frames 1")
    run(f"{TRIANGLE} --name retake --paused --deliver -o retake")
    run("resubmit retake")
    run(
        f"{TRIANGLE} --name shot --frames 1-2 --turntable --fps 24 -o shot --movie shot.mkv --resolution 32x32"
        " --stem mix.L.wav --stem mix.R.wav --subtitles dialogue.de.srt --imf shot_imf --package psnr=50"
    )
    run(f"submit late.gltf {' '.join(PICTURE)} --fps 24 --wait-for-files --movie late.mp4 --deliver -o late")

    # Blender: reused frames with their builds and extra files, and an uploaded add-on.
    run("submit hold.blend --reuse --mix-builds -o hold")
    run("submit hold.blend --name tinted --frames 1 --addon tint.py --allow-scripts -o tinted")
    (FOLDER / "tint.py").unlink()

    # Pools: an open one whose worker has rendered and left, and a revoked one.
    code = run("pools invite campus").strip()
    with farm.running("worker", 0, "--at", f"127.0.0.1:{port}", "--tags", "pool", "--exclusive", code=code):
        run(f"{TRIANGLE} --name pooled --tags pool -o pooled")
    run("pools invite closed")
    run("pools revoke closed")

    # The choices of a machine's owner, and an order to install a Blender that the mirror lacks.
    run("web sharing on", member1)
    run("join --auto-install", member2)
    run(f"machine install {member2} --blender 4.2.1 --detach")

    wait(
        "the scout frame", lambda: job("scouted")["state"] == "paused" and job("scouted")["frames_delivered"]
    )
    wait("the new plate", lambda: job("plate")["delivery"] == "delivered")
    wait("the delivery command", lambda: "pooled" in (FOLDER / "published.txt").read_text())
    wait("the order to fail", lambda: '"failed"' in run("machine list --json"))
    return {
        "pool_invite": code,
        "written": {name: digests(FOLDER / name) for name in ("hold", "pooled")},
    }
