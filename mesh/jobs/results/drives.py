"""The drives and shares that this machine has written results to, by their mount points (docs/design/delivery.md).

A mount point without its drive is an ordinary folder. Frames written there would fill the system's disk, and be hidden by
the drive's old frames when it returns.
"""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, suppress
from pathlib import Path

from mesh.blocks.record_file import RecordFile
from mesh.config.paths import Paths
from mesh.errors import ExitCode, MeshError, NotMounted, OtherDrive, storage_error
from mesh.jobs.results.outputs import name_key
from mesh.jobs.results.versions import without_versions
from mesh.model.problems.local_actions import forget_drive
from mesh.system import files, resources
from mesh.system.real_paths import is_mounted, mapped_drive, mount_point, real_path
from mesh.system.storage_errors import is_storage_failure

_MAX_FOLDERS = 1000
"""How many output folders of one mount point have their volume recorded."""


class UnknownDrive(MeshError):
    """No results were written to a drive at {mount}. `mesh drives` lists the mount points."""

    kind = "UnknownDrive"
    exit_code = ExitCode.USAGE


class DriveIsMounted(MeshError):
    """{mount} is mounted, so no job waits for it. To write somewhere else, use -o."""

    kind = "DriveIsMounted"
    exit_code = ExitCode.USAGE


class Drives:
    """Each drive has a record with its mount point. That is an empty string if the user has said that the drive is gone for good."""

    def __init__(self, paths: Paths) -> None:
        self._folder, self._home = paths.drives, paths.home

    def remember(self, mount: str) -> None:
        """Call this while the drive is mounted. A full data folder must not stop the frames, so it raises nothing."""
        if self._read(mount) != mount:
            with suppress(OSError):
                self._write(mount, mount)

    def remember_path(self, path: str | Path) -> None:
        """Like `remember`, for the drives that a path needs."""
        real = real_path(path)
        self._remember_with_letter(mount_point(real), path, real)

    def remember_folder(self, mount: str, folder: str, real: str) -> None:
        """Like `remember_path`. It also records which volume holds an output folder, unless that belongs on another one."""
        self._remember_with_letter(mount, folder, real)
        volume = resources.volume_id(mount)
        # The volume of the data folder changes if the node moves to another machine.
        if not volume or Path(real_path(self._home)).is_relative_to(mount) or self._other_drive(mount, real):
            return
        record = self._volumes(mount)
        volumes = record.read_if_intact() or {}
        if volumes.get(real) != volume:
            with suppress(OSError):
                record.write(dict([*volumes.items(), (real, volume)][-_MAX_FOLDERS:]))

    def remember_unless_forgotten(self, mount: str) -> None:
        """For the mount point of an earlier delivery."""
        if self._read(mount) is None:
            self.remember(mount)

    def stop_waiting_for(self, path: str) -> None:
        """Forget an absent drive, or accept the one that has taken its place. Raises UnknownDrive, DriveIsMounted and OSError."""
        known = self.known()
        mount = os.path.abspath(path)
        if mount not in known and "\0" not in path:
            mount = real_path(path)  # the mount point may have become a link
        if mount not in known:
            raise UnknownDrive(mount=path)
        if not is_mounted(mount, mount):
            self.forget(mount)
        elif self.absent_folders(mount):
            self.forget_folders(mount)
        else:
            raise DriveIsMounted(mount=mount)

    def forget(self, mount: str) -> None:
        """Raises OSError."""
        self.forget_folders(mount)
        self._write(mount, "")

    def forget_folders(self, mount: str) -> None:
        """Accept any drive at this mount point. Raises OSError."""
        files.remove(self._volumes(mount).path)

    def is_forgotten(self, mount: str) -> bool:
        return self._read(mount) == ""

    def known(self) -> list[str]:
        mounts = (_record(file).read_if_intact() for file in self._folder.glob("*.drive"))
        return sorted(filter(None, mounts))

    def missing(self, paths: Iterable[str | Path]) -> NotMounted | None:
        """Return the error for a drive that has held one of these paths and is not mounted now. It touches no other drive."""
        for path in paths:
            real = Path(real_path(path))
            for mount in filter(
                None, (self._read(str(folder)) for folder in (*reversed(real.parents), real))
            ):
                if not is_mounted(mount, real):
                    return not_mounted(mount, path)
                if error := self._other_drive(mount, real):
                    return error
        return None

    def check_mounted(self, folder: str) -> None:
        """Raises NotMounted."""
        if error := self.missing([folder]):
            raise error

    def check_same_drive(self, mount: str, real: str) -> None:
        """Raises OtherDrive."""
        if error := self._other_drive(mount, real):
            raise error

    def absent_folders(self, mount: str) -> list[str]:
        """Return the output folders that are on another volume than the one at this mount point.

        A volume that has the folder, such as a restored backup, counts as the same.
        """
        volumes = self._volumes(mount).read_if_intact()
        if not volumes or not (current := resources.volume_id(mount)):
            return []
        return [
            folder for folder, volume in volumes.items() if volume != current and not os.path.exists(folder)
        ]

    def _remember_with_letter(self, mount: str, path: str | Path, real: str) -> None:
        """A mapped letter is a drive of its own, because it can be absent while its share is there."""
        self.remember(mount)
        if letter := mapped_drive(path, real):
            self.remember(letter)

    def _other_drive(self, mount: str, real: str | Path) -> OtherDrive | None:
        """All versions of an output belong on one drive."""
        place = without_versions(Path(real))
        absent = self.absent_folders(mount)
        folder = next(
            (other for other in absent if place.is_relative_to(without_versions(Path(other)))), None
        )
        return OtherDrive(folder=folder, mount=mount, command=forget_command(mount)) if folder else None

    def _volumes(self, mount: str) -> RecordFile[dict[str, str]]:
        """By output folder: the volume that held it. If an entry is lost, any drive is accepted for that folder."""
        return RecordFile(
            self._record(mount).path.with_suffix(".volumes"),
            lambda volumes: json.dumps(volumes).encode(),
            lambda data: dict(json.loads(data)),
            is_cache=True,
        )

    def _read(self, mount: str) -> str | None:
        # Hardly any folder of a shot's path has a record, and this check is cheaper than a failed read.
        has_record = os.path.exists(os.path.join(self._folder, _record_name(mount)))
        return self._record(mount).read_if_intact() if has_record else None

    def _write(self, mount: str, content: str) -> None:
        self._folder.mkdir(exist_ok=True)
        self._record(mount).write(content)

    def _record(self, mount: str) -> RecordFile[str]:
        return _record(self._folder / _record_name(mount))


def _record_name(mount: str) -> str:
    return f"{hashlib.sha256(os.fsencode(name_key(mount))).hexdigest()[:32]}.drive"


def _record(file: Path) -> RecordFile[str]:
    """It is not synced, because the node restores it from its deliveries when it starts."""
    return RecordFile(
        file, lambda mount: json.dumps(mount).encode(), lambda data: str(json.loads(data)), is_cache=True
    )


def wait_for_drive(path: str, working: Callable[[str], AbstractContextManager[object]]) -> None:
    """Wait until the drive of an absolute path answers. `working` gets a sentence that names it. Raises StorageFailed."""
    with working(f"Waiting for the drive or server that holds {path}."):
        _ask_volume(Path(path))


def _ask_volume(path: Path) -> None:
    """No client caches the free space, so this reaches the server. Raises StorageFailed."""
    for place in (path, *path.parents):
        try:
            resources.disk_usage(place)
        except ValueError:  # it is no valid path, as a later check reports
            return
        except OSError as error:
            if is_storage_failure(error):
                raise storage_error(error, path) from error
        else:
            return


def not_mounted(mount: str, folder: str | Path) -> NotMounted:
    return NotMounted(folder=folder, mount=mount, command=forget_command(mount))


def forget_command(mount: str) -> str:
    return forget_drive(mount).placed_command


def is_on_drive(drive: str, places: Iterable[str | Path]) -> bool:
    """Return whether a job's `destination_drive` can hold any of these places. A node of 0.4.0 reports none.

    Give a place by its real path, and also as the user has named it, in case its folder was moved and replaced by a link.
    """
    mount = os.path.join(name_key(drive), "")
    return not drive or any(
        os.path.join(name_key(os.path.abspath(place)), "").startswith(mount) for place in places
    )
