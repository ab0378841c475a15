"""The drives command: the drives and shares that this machine has written results to."""

from __future__ import annotations

import math
import os

import click
import trio

from mesh.cli.shared.common import json_option, print_json, telling
from mesh.cli.shared.misuse import MeshCommand
from mesh.config.paths import Paths
from mesh.jobs.results.drives import Drives
from mesh.lazy.dataclasses import dataclass
from mesh.model.words import harmless
from mesh.services.delivery.stored_mounts import stored_mounts
from mesh.system import resources
from mesh.system.real_paths import is_mounted
from mesh.system.storage_errors import is_storage_failure

_PATIENCE_SECONDS = 10.0
"""How long the list waits for drives. A disk that has spun down needs a few seconds."""
_SILENT = f"no answer within {_PATIENCE_SECONDS:.0f} s"


@dataclass(frozen=True, slots=True)
class DriveStatus:
    mount: str
    mounted: bool
    error: str = ""
    """Why a drive that the system still lists cannot be used. `mounted` is then false."""


@click.command(cls=MeshCommand)
@click.option("--forget", metavar="MOUNT_POINT", help="Stop waiting for the drive that was mounted here.")
@json_option
def drives(forget: str | None, as_json: bool) -> None:
    """List the drives that results were written to, or forget one.

    Nothing is written below the mount point of such a drive while it is not mounted. Updates and deliveries wait, and continue
    when it is back. If its folders have moved to another disk for good and have kept their paths, forget the drive.

    \b
    Examples:
      mesh drives
      mesh drives --forget /media/usb
    """
    paths = Paths.locate()
    known = Drives(paths)
    for mount in stored_mounts(paths):  # a node of 0.4.0 has them only there
        known.remember_unless_forgotten(mount)
    if forget is not None:
        known.stop_waiting_for(forget)
        if as_json:
            print_json({"forgotten": forget})
        else:
            click.echo(harmless(f"Jobs no longer wait for a drive at {forget}."))
        return
    found = trio.run(_statuses, known.known())
    if as_json:
        print_json(found)
    else:
        lines = [f"{drive.mount}: {_in_words(drive)}" for drive in found]
        for line in lines or ["This machine has not written any results yet."]:
            click.echo(harmless(line))


async def _statuses(mounts: list[str]) -> list[DriveStatus]:
    """Ask all drives at once. The thread of one that hangs is left behind."""
    answers = {mount: DriveStatus(mount, mounted=False, error=_SILENT) for mount in mounts}
    threads = trio.CapacityLimiter(math.inf)

    async def ask(mount: str) -> None:
        with telling(harmless(f"Waiting for the drive or server at {mount}.")):
            answers[mount] = await trio.to_thread.run_sync(
                _status, mount, abandon_on_cancel=True, limiter=threads
            )

    with trio.move_on_after(_PATIENCE_SECONDS):
        async with trio.open_nursery() as nursery:
            for mount in mounts:
                nursery.start_soon(ask, mount)
    return list(answers.values())


def _status(mount: str) -> DriveStatus:
    if is_mounted(mount, mount):
        return DriveStatus(mount, mounted=True)
    try:
        os.stat(mount)
    except OSError as error:
        if is_storage_failure(error) and mount in resources.mount_points():
            return DriveStatus(mount, mounted=False, error=error.strerror or str(error))
    return DriveStatus(mount, mounted=False)


def _in_words(drive: DriveStatus) -> str:
    if drive.error == _SILENT:
        return f"{_SILENT}. Check its cable or its server."
    if drive.error:
        return f"mounted, but it fails: {drive.error}. Unmount it and mount it again."
    return "mounted" if drive.mounted else "not mounted"
