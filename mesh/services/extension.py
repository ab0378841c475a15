"""Builds extensions in a child process, one at a time, so that the node's loop only reads their progress."""

from __future__ import annotations

import json
import math
import sys
from collections.abc import AsyncGenerator
from pathlib import Path

import trio

from mesh.api.bodies.extension import ExtensionBuild, ExtensionState
from mesh.bundling.platforms import AddonPlatform
from mesh.errors import MeshError
from mesh.services.file_chunks import file_chunks
from mesh.system.child import Child

_BUILDER = (sys.executable, "-P", "-m", "mesh.bundling")


class ExtensionNotBuilt(MeshError):
    """The extension for {platform} has not been built on this node. An admin can build it on the web page, under Invite."""

    kind = "ExtensionNotBuilt"


class ExtensionBuilds:
    def __init__(self, cache: Path, builder: tuple[str, ...] = _BUILDER) -> None:
        self._cache = cache
        self._builder = builder
        self._builds = {platform: ExtensionBuild(platform) for platform in AddonPlatform}
        self._files: dict[AddonPlatform, Path] = {}
        self._requested, self._requests = trio.open_memory_channel[AddonPlatform](math.inf)

    def status(self, platform: AddonPlatform) -> ExtensionBuild:
        build = self._builds[platform]
        if build.state is ExtensionState.READY and not self._files[platform].exists():
            return ExtensionBuild(platform)  # the cache was emptied
        return build

    def start(self, platform: AddonPlatform) -> ExtensionBuild:
        if self.status(platform).state in (ExtensionState.ABSENT, ExtensionState.FAILED):
            self._builds[platform] = ExtensionBuild(platform, ExtensionState.BUILDING, "Waiting to start.")
            self._requested.send_nowait(platform)
        return self._builds[platform]

    def download(self, platform: AddonPlatform) -> AsyncGenerator[bytes, None]:
        """Raises ExtensionNotBuilt."""
        if self.status(platform).state is not ExtensionState.READY:
            raise ExtensionNotBuilt(platform=platform.label)
        return file_chunks(self._files[platform])

    async def run(self) -> None:
        async for platform in self._requests:
            failure = "The build was interrupted. Try again."
            try:
                failure = await self._build(platform)
            except (OSError, ValueError) as error:
                failure = f"The build failed: {error}."
            finally:
                if failure:
                    self._builds[platform] = ExtensionBuild(platform, ExtensionState.FAILED, failure)

    async def _build(self, platform: AddonPlatform) -> str:
        """Return an error message if it fails."""
        command = (*self._builder, platform.value, str(self._cache))
        report = {"progress": "Checking which libraries it needs."}
        self._builds[platform] = ExtensionBuild(platform, ExtensionState.BUILDING, report["progress"])
        with Child(command) as child:
            async for line in child.lines():
                report = json.loads(line)
                if "progress" in report:
                    self._builds[platform] = ExtensionBuild(
                        platform, ExtensionState.BUILDING, report["progress"]
                    )
        if "file" not in report:
            command_line = f"mesh addon --standalone --platform {platform}"
            return report.get(
                "error", f"The build stopped unexpectedly. Run `{command_line}` on this node to see why."
            )
        file = self._files[platform] = Path(report["file"])
        size = (await trio.Path(file).stat()).st_size
        self._builds[platform] = ExtensionBuild(platform, ExtensionState.READY, size=size)
        return ""
