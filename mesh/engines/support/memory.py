"""Errors for scenes and frames that do not fit into memory.

Linux overcommits memory and kills a process when it runs out. A renderer is therefore limited to the
machine's memory, so that a single allocation fails and can be reported. If other programs use too much,
the renderer may still be killed, which `mesh/engines/hosting/host.py` detects.
"""

from __future__ import annotations

from mesh.errors import MeshError
from mesh.system import resources


class SceneTooLarge(MeshError):
    """{entry} needs {need} of memory, but only {total:.1f} GB are available on this machine. Use smaller textures or meshes, or use --memory to request machines with more memory."""

    kind = "SceneTooLarge"

    @classmethod
    def found(cls, entry: str) -> SceneTooLarge:
        """Return the error for a scene that ran out of memory. How much it really needs is unknown."""
        had = resources.machine_memory()
        return cls(entry=entry, need=f"more than {had / 1e9:.1f} GB", total=had / 1e9, least=had + 1)

    @classmethod
    def foreseen(cls, entry: str, need: int) -> SceneTooLarge:
        """Return the error for a scene that is known in advance to need at least `need` bytes."""
        total = resources.machine_memory() / 1e9
        return cls(entry=entry, need=f"at least {need / 1e9:.1f} GB", total=total, least=need)

    @property
    def least(self) -> int:
        """A lower bound on the bytes that the scene needs."""
        least = self.details["least"]
        assert isinstance(least, int)
        return least


class FrameTooLarge(MeshError):
    """{what} cannot be assembled in this machine's {total:.1f} GB of memory. Its pixels are still stored in the mesh, so you can collect it on a machine with more memory."""

    kind = "FrameTooLarge"


def check_memory(entry: str, need: int) -> None:
    """Raise SceneTooLarge if `entry` needs more memory than the machine has, before a minute is spent on
    loading it."""
    if need > resources.machine_memory():
        raise SceneTooLarge.foreseen(entry, need)
