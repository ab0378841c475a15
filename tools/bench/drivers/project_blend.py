"""Run by Blender's Python: writes the .blend and the VDB files of the mixed project.

`python project_blend.py FOLDER BLEND_BYTES VOLUMES`
"""

import importlib
import sys
from pathlib import Path

import bpy
import numpy as np

POINTS = 250_000
"""In each scan. A point takes 20 bytes."""
PROPS_PER_SCAN = 10
VOXELS = 128


def main(folder: Path, size: int, volumes: int) -> None:
    rng = np.random.default_rng(1)
    bpy.ops.wm.read_factory_settings(use_empty=True)
    for number in range(max(1, size // (20 * POINTS))):
        scan = bpy.data.meshes.new(f"scan.{number}")
        scan.vertices.add(POINTS)
        steps = rng.random((POINTS, 3), np.float32) - 0.5
        scan.vertices.foreach_set("co", np.cumsum(steps, axis=0).ravel())
        scan.attributes.new("wear", "FLOAT", "POINT").data.foreach_set(
            "value", rng.random(POINTS, np.float32)
        )
        scan.attributes.new("part", "INT", "POINT").data.foreach_set(
            "value", rng.integers(50, size=POINTS, dtype=np.int32)
        )
        for _ in range(PROPS_PER_SCAN):
            prop = bpy.data.objects.new("prop", scan)
            prop.location = rng.random(3) * 100
            bpy.context.scene.collection.objects.link(prop)
    bpy.ops.wm.save_as_mainfile(filepath=str(folder / "set.blend"), compress=False)
    # The bpy module has Blender's OpenVDB bindings, but does not put them on the path.
    sys.path += map(str, Path(bpy.utils.resource_path("LOCAL")).glob("python/lib/*/site-packages"))
    openvdb = importlib.import_module("openvdb")
    x, y, z = np.ogrid[-1 : 1 : VOXELS * 1j, -1 : 1 : VOXELS * 1j, -1 : 1 : VOXELS * 1j]
    cloud = np.maximum(0, 1 - x * x - y * y - z * z).astype(np.float32)
    for number in range(volumes):
        grid = openvdb.FloatGrid()
        grid.name = "density"
        grid.copyFromArray(cloud * rng.random(cloud.shape, np.float32))
        openvdb.write(str(folder / f"smoke.{number:04d}.vdb"), grid)


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
