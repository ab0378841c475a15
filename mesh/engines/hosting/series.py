"""Decides which jobs may share a renderer process: versions of one scene, from one submitter, for one build.

A sandboxed process cannot be given access to another folder later. So the scenes of a series are unpacked
side by side in a folder that holds nothing else, and the series' processes may read that folder.
"""

from __future__ import annotations

import os
from base64 import b32encode
from hashlib import blake2b
from pathlib import Path

from mesh.model.ids import NodeId
from mesh.model.manifest import Manifest

_SECRET = os.urandom(16)
"""Without it, a submitter could search for two scenes with the same short name. A node unpacks its scenes again after a restart."""


def scene_folder(scenes: Path, manifest: Manifest, submitter: NodeId) -> Path:
    """Return the folder below `scenes` into which a job's scene is unpacked. `submitter` is the node that
    signed the job. Unlike the manifest's contents, that cannot be forged."""
    if manifest.traits.series:
        same = submitter, manifest.submitter, manifest.traits.series, manifest.engine, manifest.build
        scenes /= _short_name(repr(same).encode())
    return scenes / _short_name(manifest.scene_root)


def _short_name(identity: bytes) -> str:
    """Return 16 characters for 80 bits. On Windows, these folders and the scene's own paths share 259 characters."""
    return b32encode(blake2b(identity, digest_size=10, key=_SECRET).digest()).decode().lower()


def series_folder(manifest: Manifest, scene_dir: Path) -> Path | None:
    """Return the folder that a job in `scene_dir` shares with the rest of its series, or None if it has no
    series."""
    return scene_dir.parent if manifest.traits.series else None
