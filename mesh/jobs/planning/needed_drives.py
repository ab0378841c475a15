"""Checks the drives and shares that a request needs, before the planner relies on what they hold."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from mesh.errors import MeshError, NotMounted
from mesh.jobs.files.sending import is_read_only
from mesh.jobs.planning.caller import Caller
from mesh.jobs.results.drives import Drives, wait_for_drive
from mesh.jobs.results.outputs import DEFAULT_FOLDER
from mesh.jobs.spec.job_spec import JobSpec, is_built_in_config
from mesh.jobs.spec.keys import PathBase, Permission
from mesh.jobs.spec.options import FIELDS
from mesh.jobs.submission import NoSceneFile, wanted
from mesh.system.real_paths import mounts_below


class SceneNotMounted(NoSceneFile):
    """{reason}"""

    kind = NoSceneFile.kind


class NeededDrives:
    """Serves one request."""

    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        self._answered: set[str] = set()

    def wait_for(self, paths: Iterable[str | Path]) -> None:
        """Name the path whose drive is slow to answer. Raises StorageFailed, because a failing drive would look empty."""
        for path in map(os.path.abspath, paths):
            if path not in self._answered:
                wait_for_drive(path, self._caller.working)
                self._answered.add(path)

    def wait_for_extra(self, spec: JobSpec) -> None:
        """Like `wait_for`, for the files that options name, and for the mounts inside the folders of `--with`."""
        if spec.checks_out or self._caller.readable or self._caller.is_foreign:  # it may name any server
            return
        self.wait_for(_option_inputs(spec))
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

    def missing_input(self, file: Path) -> NotMounted | None:
        """Return the error for a file that is absent because its drive is not mounted. Other people's files get none."""
        if self._caller.readable or self._caller.is_foreign or "\0" in str(file) or os.path.exists(file):
            return None
        return Drives(self._caller.paths).missing([file])

    def behind(self, error: MeshError) -> NotMounted | None:
        """If an error is about missing files, return the one for a drive that they are on and that is not mounted."""
        files = (Path(path) for part in error.each for path in wanted(part))
        return next(filter(None, map(self.missing_input, files)), None)

    @contextmanager
    def reading_scenes(self, spec: JobSpec, files: Iterable[Path]) -> Iterator[None]:
        """If the block fails because a drive is not mounted, report that instead. Raises SceneNotMounted and NotMounted."""
        try:
            yield
        except MeshError as error:
            may_be_absent = spec.wait_for_files or spec.snapshot or spec.checks_out
            for file in () if may_be_absent else files:
                if missing := self.missing_input(file):
                    raise SceneNotMounted(file=file, reason=str(missing)) from error
            if not spec.wait_for_files and (missing := self.behind(error)):
                raise missing from error
            raise

    def missing(self, spec: JobSpec, output: str | None) -> NotMounted | None:
        """Return the error for a drive that the results belong on, and that is not mounted. Raises StorageFailed."""
        paths = result_paths(spec, output)
        self.wait_for(paths)
        return Drives(self._caller.paths).missing(paths)


def reason_to_wait(error: MeshError) -> str:
    """The message for a request that is tried again. The error's own advice is to choose another place, which that request cannot do."""
    if not is_read_only(error):
        return error.marked_text
    details = (error.cause or error).details
    place = details.get("folder") or details.get("path") or "its output"
    return f"The drive of {place} is read-only. Repair it, or mount it for writing."


def _option_inputs(spec: JobSpec) -> Iterator[str]:
    """Yield the files that options such as `--sound` name."""
    for key in FIELDS.values():
        if key.path is PathBase.CURRENT and key.permission is not Permission.WRITE:
            value = getattr(spec, key.name)
            for path in value if key.repeats else (value,):
                if path and not is_built_in_config(key.name, str(path)):
                    yield str(path)


def result_paths(spec: JobSpec, output: str | None) -> list[str]:
    """Return where a request writes its frames, its movie and its package."""
    return [output or DEFAULT_FOLDER, *filter(None, (spec.movie, spec.dcp, spec.imf))]
