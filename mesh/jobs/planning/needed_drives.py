"""Checks the drives and shares that a request needs, before the planner relies on what they hold."""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path

from mesh.errors import NotMounted, storage_error
from mesh.jobs.planning.caller import Caller
from mesh.jobs.results.drives import Drives
from mesh.jobs.results.outputs import DEFAULT_FOLDER
from mesh.jobs.spec.job_spec import JobSpec
from mesh.system import resources
from mesh.system.real_paths import mounts_below
from mesh.system.storage_errors import is_storage_failure


class NeededDrives:
    """Serves one request."""

    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        self._answered: set[str] = set()

    def wait_for(self, paths: Iterable[str | Path]) -> None:
        """Name the path whose drive is slow to answer. Raises StorageFailed, because a failing drive would look empty."""
        for path in map(os.path.abspath, paths):
            if path not in self._answered:
                with self._caller.working(f"Waiting for the drive or server that holds {path}."):
                    _ask_volume(Path(path))
                self._answered.add(path)

    def wait_for_extra(self, spec: JobSpec) -> None:
        """Like `wait_for`, for what `--with` names, and for the mounts inside those folders."""
        if spec.checks_out or self._caller.readable or self._caller.is_foreign:  # it may name any server
            return
        of_template = spec.options.get("extra")  # it is validated later
        patterns = [*spec.extra, *(of_template if isinstance(of_template, list | tuple) else [of_template])]
        folders = dict.fromkeys((Path(spec.folder), *(file.parent for file in spec.scenes)))
        places = [
            os.path.abspath(folder / os.path.expanduser(pattern))
            for pattern in patterns
            if isinstance(pattern, str) and "\0" not in pattern
            for folder in folders
        ]
        if places:
            self.wait_for(places)
            self.wait_for(sorted(mounts_below(places)))

    def missing(self, spec: JobSpec, output: str | None) -> NotMounted | None:
        """Return the error for a drive that the results belong on, and that is not mounted. Raises StorageFailed."""
        paths = result_paths(spec, output)
        self.wait_for(paths)
        return Drives(self._caller.paths).missing(paths)


def result_paths(spec: JobSpec, output: str | None) -> list[str]:
    """Return where a request writes its frames, its movie and its package."""
    return [output or DEFAULT_FOLDER, *filter(None, (spec.movie, spec.dcp, spec.imf))]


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
