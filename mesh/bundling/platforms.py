"""The platforms that an extension can be built for. This module is quick to import."""

from __future__ import annotations

from enum import StrEnum

import mesh


class AddonPlatform(StrEnum):
    WINDOWS = "windows"
    MACOS = "macos"
    LINUX = "linux"

    @property
    def label(self) -> str:
        return "macOS" if self is AddonPlatform.MACOS else self.capitalize()

    @property
    def file_name(self) -> str:
        return f"render_mesh-{mesh.__version__}-{self}.zip"
