"""What the owner of a machine says of its Blenders, in the table `[engines.blender]` of mesh.toml:

programs = ["/studio/blender-4.5/blender"]   # beside those in PATH, in the usual folders, and installed by `mesh engines`
devices = ["optix", "cuda:1"]                # of those that are here, jobs get these; all where nothing is said
together = true                              # several cards render each frame together, and not each a frame of its own
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from mesh.config import values
from mesh.engines.blender.settings import Device
from mesh.errors import BadConfig

_SETTINGS = {
    "programs": values.tuple_of(values.text(r".+", "paths of Blender programs")),
    "devices": values.tuple_of(
        values.text(
            rf"({'|'.join(device.value for device in Device if device is not Device.GPU)})(:\d{{1,2}})?",
            "device types such as optix, or single cards such as optix:0",
        )
    ),
    "together": values.flag,
}


def read_settings(settings: Mapping[str, object]) -> dict[str, Any]:
    """Raises BadConfig."""
    read: dict[str, Any] = {"programs": (), "devices": (), "together": False}
    for name, value in settings.items():
        where = {"field": f"engines.blender.{name}", "where": "mesh.toml"}
        if name not in _SETTINGS:
            raise BadConfig(
                **where, reason="there is no such setting", hint=f"Valid settings: {', '.join(_SETTINGS)}."
            )
        try:
            read[name] = _SETTINGS[name](value)
        except ValueError as error:
            raise BadConfig(**where, reason=f"it is {value!r}", hint=f"Write {error}.") from None
    return read
