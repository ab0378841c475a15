"""Slots, through which rendering nodes and the submitter's node share the writing of a job's frames on a volume.

The submitter's node creates a hidden folder in the destination. That shows that it may write there itself, and that the volume
is mounted. Each frame belongs to the first node that creates an entry for it: a rendering node creates a file, and fills it in
when the frame is written; the submitter's node creates a folder. All methods block while the mount hangs.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from mesh.blocks.errors import BadTree
from mesh.blocks.tree import check_path
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId
from mesh.system import files as system_files

_MAX_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class FrameSlot:
    """A rendering node has claimed a frame. The fields are empty until it has written the frame."""

    pixels: Digest | None = None
    files: tuple[tuple[str, str], ...] = ()
    """The absolute path and the SHA-256 of each file."""


class FrameSlots:
    def __init__(self, destination: Path, job: JobId) -> None:
        self._destination = destination
        self.folder = destination / f".mesh-{job.hex()[:32]}"

    def create(self) -> None:
        """Every user who may write to the destination may write slots. Raises OSError."""
        self.folder.mkdir(exist_ok=True)
        with suppress(OSError):  # some file systems have no modes
            shutil.copymode(self._destination, self.folder)

    def remove(self) -> None:
        system_files.remove_tree(self.folder)

    def claim(self, frame: int) -> None:
        """Claim a frame for this rendering node. Raises OSError if it is taken, or if the folder does not exist."""
        (self.folder / str(frame)).touch(exist_ok=False)

    def complete(self, frame: int, pixels: Digest, files: Mapping[str, str]) -> None:
        """`files` has the SHA-256 of each file, by its path in the destination. Raises OSError."""
        draft = self.folder / f"{frame}.new"
        with draft.open("x") as file:
            json.dump({"pixels": pixels.hex(), "files": files}, file)
        system_files.replace(draft, self.folder / str(frame))

    def take(self, frame: int) -> FrameSlot | None:
        """Claim a frame for the submitter's node. Returns the slot if a rendering node was first."""
        entry = self.folder / str(frame)
        with suppress(OSError):
            entry.mkdir()
        if not entry.is_file():
            return None
        try:
            with entry.open("rb") as file:
                written = json.loads(file.read(_MAX_BYTES))
            for name in written["files"]:
                check_path(name)
            files = tuple((str(self._destination / name), str(one)) for name, one in written["files"].items())
            return FrameSlot(Digest(bytes.fromhex(written["pixels"])), files)
        except (OSError, ValueError, TypeError, KeyError, AttributeError, RecursionError, BadTree):
            return FrameSlot()
