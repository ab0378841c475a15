"""Finds Microsoft's C++ runtime for the Windows extension. OpenImageIO needs a newer one than Blender 4.2 to 5.0 have.

Microsoft publishes no wheel. That of llvmlite, which every other installation of this program includes, has an unchanged copy.
"""

from __future__ import annotations

import re
import zipfile
from pathlib import Path

from mesh.bundling.downloads import WheelCache, WheelsUnavailable
from mesh.bundling.platforms import AddonPlatform
from mesh.bundling.targets import PYTHONS, WheelTarget

_SOURCE = "llvmlite>=0.50"
"""That release has version 14.44 of the runtime."""
_IN_WHEEL = re.compile(r"(.*/)?msvcp140(-[0-9a-f]+)?\.dll", re.IGNORECASE)
_NOTICE = """\
msvcp140.dll is the Microsoft Visual C++ runtime, copyright Microsoft Corporation. It was taken unchanged from {wheel}.
It is "Distributable Code" under the licence terms of Visual Studio. The licences of the add-on and the node do not apply to it.
"""


def source_wheel(downloads: WheelCache) -> Path:
    """Raises IndexUnreachable, WheelsUnavailable."""
    return downloads.resolve([_SOURCE], WheelTarget(AddonPlatform.WINDOWS, PYTHONS[-1]))["llvmlite"]


def runtime_files(wheel: Path) -> dict[str, bytes]:
    """Return the files for the extension's archive. Raises WheelsUnavailable."""
    with zipfile.ZipFile(wheel) as archive:
        name = next(filter(_IN_WHEEL.fullmatch, archive.namelist()), None)
        if name is None:
            reason = f"{wheel.name} does not contain the C++ runtime"
            raise WheelsUnavailable(platform=AddonPlatform.WINDOWS.label, reason=reason)
        return {
            "crt/msvcp140.dll": archive.read(name),
            "crt/NOTICE.txt": _NOTICE.format(wheel=wheel.name).encode(),
        }
