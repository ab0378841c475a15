"""Restricts renderers as far as Windows allows without an administrator. This is not a sandbox: see docs/design/threats.md.

`spawning.py` gives every renderer a restricted token and a job object. `confine` adds low integrity, at which a process can
write only to folders that are labelled for it, and cannot read the files of `files.create_private`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from mesh.system.confined import Confined
from mesh.system.windows import files, registry, spawning, tokens

_DISPLAY_ADAPTERS = r"SYSTEM\CurrentControlSet\Control\Class\{4d36e968-e325-11ce-bfc1-08002be10318}"


def confinement() -> Confined:
    return Confined(0, seccomp=False, restricted=True)


def confine(
    read: Iterable[Path],  # noqa: ARG001 - reading cannot be limited
    write: Iterable[Path],
    *,
    programs: bool = False,  # noqa: ARG001 - they inherit the integrity level
    gpu: bool = False,  # noqa: ARG001 - drivers need nothing more
    writes_code: bool = False,
    lists_folders: bool = False,  # noqa: ARG001 - reading cannot be limited
    ports: Sequence[int] = (),  # noqa: ARG001 - the network cannot be limited
) -> Confined:
    spawning.hide_error_dialogs()
    if not writes_code:  # any scene's script could write to a folder with the label
        for folder in filter(Path.is_dir, write):  # one that is created later inherits the label
            files.open_to_renderers(folder)
        tokens.lower_integrity()
    return confinement()


def can_wrap() -> bool:
    return False


def wrapping(*writable: Path, network: bool = False) -> tuple[str, ...]:  # noqa: ARG001 - there is no second layer
    return ()


def has_private_shared_memory() -> bool:
    return False


def graphics_drivers() -> tuple[str, ...]:
    found = (
        [registry.text(registry.MACHINE, key, name) for name in ("DriverDesc", "DriverVersion")]
        for key in registry.subkeys(registry.MACHINE, _DISPLAY_ADAPTERS)
    )
    # Microsoft's adapters are software: the basic display driver, Remote Desktop and Hyper-V.
    return tuple(f"{name} {version}" for name, version in found if name and not name.startswith("Microsoft"))


def tracing(log: Path) -> tuple[str, ...]:  # noqa: ARG001 - Windows has no tracer
    return ()


def refused(log: Path, since: str = "") -> tuple[str, ...]:  # noqa: ARG001 - as above
    return ()
