"""Tells an attempt whose drive hangs from one whose scene takes long to inspect."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import trio

from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.ids import JobId
from mesh.model.requests import BlockerKind
from mesh.services.requests.request import Request
from mesh.services.requests.views import destination_of
from mesh.system import resources
from mesh.system.real_paths import current_mount

_PROBE_SECONDS = 15.0
"""Between two probes. Most attempts end before the first."""
_SILENT_SECONDS = 60.0


def drives_of(request: Request) -> dict[str, Path]:
    """Return the folders of the scene and the destination by their mount points. It touches no drive."""
    mounts = set(resources.mount_points())
    paths = map(Path, filter(None, (request.body.scene, destination_of(request))))
    return {current_mount(str(path), path.anchor, mounts): path.parent for path in paths}


class SilentDrives:
    def __init__(self, changed: Callable[[], None]) -> None:
        self._changed = changed
        self._silent: dict[JobId, str] = {}
        self._threads: defaultdict[Path, trio.CapacityLimiter] = defaultdict(lambda: trio.CapacityLimiter(1))
        """A drive that hangs holds one thread, however many requests wait for it."""

    def shown(self, request: Request) -> Request:
        """Return the request as the views show it. Storing this blocker would end the attempt, which may yet succeed."""
        if request.job not in self._silent or not request.is_open:
            return request
        blocker = Blocker(BlockerKind.FILES, cause=BlockerCause.SILENT_DRIVE, name=self._silent[request.job])
        return replace(request, blocker=blocker)

    async def watch(self, request: Request) -> None:
        """Run this for as long as an attempt lasts."""
        while True:
            await trio.sleep(_PROBE_SECONDS)
            for mount, folder in drives_of(request).items():
                # The root does not hang, so a link leads from there to another drive.
                await self._probe(request.job, "" if mount == "/" else mount, folder)

    async def _probe(self, job: JobId, mount: str, folder: Path) -> None:
        async def report_later() -> None:
            await trio.sleep(_SILENT_SECONDS)
            self._silent[job] = mount
            self._changed()

        limiter = self._threads[Path(mount) if mount else folder]
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(report_later)
                await trio.to_thread.run_sync(_ask, folder, abandon_on_cancel=True, limiter=limiter)
                nursery.cancel_scope.cancel()
        finally:
            if self._silent.pop(job, None) is not None:
                self._changed()


def _ask(folder: Path) -> None:
    """A client may have a folder's status in its cache, but it asks the server for the free space. An error is an answer too."""
    with suppress(OSError, ValueError):
        resources.disk_usage(folder)
