"""Finds the points that are used to frame a scene without a camera. They are its vertices, or the corners
of each mesh's bounding box if there are too many. If even those are too many, the scene's overall box is
used."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from mesh.scenes.description import SceneDescription, Snapshot

Points = NDArray[np.float64]

_MOST = 4_000_000
"""The maximum number of points to process individually."""


def outline(scene: SceneDescription, snapshot: Snapshot) -> Points | None:
    """Return world-space points (n, 3) that enclose the scene at one time, or None if it is empty or has
    too many instances."""
    if 8 * len(snapshot.instances) > _MOST:
        return None
    boxes: dict[int, Points] = {}
    shown = [(one.deformed or scene.meshes[one.mesh], one.transform) for one in snapshot.instances]
    total = sum(len(mesh.positions) for mesh, _ in shown)
    parts = []
    for mesh, transform in shown:
        points = boxes.get(id(mesh))
        if points is None:
            points = mesh.positions.astype(np.float64)
            points = points[np.isfinite(points).all(axis=1)]
            if total > _MOST and len(points) > 8:
                low, high = points.min(axis=0), points.max(axis=0)
                points = np.array([[(low, high)[at >> k & 1][k] for k in range(3)] for at in range(8)])
                boxes[id(mesh)] = points
        x, y, z = points[:, 0], points[:, 1], points[:, 2]
        # Elementwise, since a matrix product rounds differently on every processor.
        rows = [row[0] * x + row[1] * y + row[2] * z + row[3] for row in transform.tolist()[:3]]
        parts.append(np.stack(rows, axis=1))
    found = np.concatenate(parts) if parts else np.zeros((0, 3))
    found = found[np.isfinite(found).all(axis=1)]
    return found if len(found) else None
