"""The working copies that this machine keeps between jobs, so that the next checkout downloads only what has changed.

    checkouts/NAME-DIGEST/1.lock     locked from the checkout until the node has the files
    checkouts/NAME-DIGEST/1/NAME/    the working copy

A repository gets further copies only if one command needs several of its revisions. The two folders above a copy hold nothing
else, because a scene's project may include them.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from hashlib import blake2b
from itertools import count
from pathlib import Path

from mesh.identity.files import make_private_folder
from mesh.jobs.inputs.checkouts import git, svn
from mesh.jobs.inputs.checkouts.repository import Repository, check_revision
from mesh.jobs.inputs.checkouts.tool import CheckoutFailed, VersionControl
from mesh.lazy.dataclasses import dataclass
from mesh.model.provenance import SourceRevision
from mesh.node.errors import HomeUnwritable
from mesh.system import files, locks

SYSTEMS: Mapping[str, VersionControl] = {"git": git, "svn": svn}
_CLEAN = b"clean"
"""The content of the lock file, unless the last checkout was interrupted or has failed."""


@dataclass(frozen=True, slots=True)
class Checkout:
    root: Path
    source: SourceRevision
    user_root: Path | None = None
    """The user's own working copy of the repository, if the request was made in one."""


class WorkingCopies:
    """The checkouts of one command. They do not change until `release` is called or the process ends."""

    def __init__(self, folder: Path, report: Callable[[str], None]) -> None:
        """`report` receives a message if the command has to wait."""
        self._folder = folder
        self._report = report
        self._locks: list[int] = []
        self._checkouts: dict[tuple[Repository, str], Checkout] = {}

    def check_out(self, repository: Repository, revision: str) -> Checkout:
        """Raises BadRevision, UnknownRevision, ToolMissing, CheckoutFailed and HomeUnwritable."""
        check_revision(repository.system, revision)
        if (repository, revision) not in self._checkouts:
            try:
                root, lock = self._lock_copy(repository)
                exact = _bring_to(repository, revision, root, lock)
            except OSError as error:
                raise HomeUnwritable(home=self._folder, reason=error.strerror) from error
            source = SourceRevision(repository.system, repository.url, exact)
            self._checkouts[repository, revision] = Checkout(root, source)
        return self._checkouts[repository, revision]

    def release(self) -> None:
        self._checkouts.clear()
        while self._locks:
            os.close(self._locks.pop())

    def _lock_copy(self, repository: Repository) -> tuple[Path, int]:
        """Only a command that holds no lock yet waits for one, so two commands cannot wait for each other."""
        digest = blake2b(f"{repository.system} {repository.url}".encode(), digest_size=6).hexdigest()
        copies = self._folder / f"{repository.name}-{digest}"
        make_private_folder(self._folder)
        copies.mkdir(exist_ok=True)
        for number in count(1):
            lock = locks.open_lock(copies / f"{number}.lock")
            if locks.try_acquire(lock):
                break
            if not self._locks:
                self._report(f"Waiting for another command that uses the working copy of {repository.url}.")
                locks.acquire(lock)
                break
            os.close(lock)
        self._locks.append(lock)
        return copies / str(number) / repository.name, lock


def _bring_to(repository: Repository, revision: str, root: Path, lock: int) -> str:
    """Update a locked working copy, and return its exact revision. A copy that fails twice in a row is made again."""
    system = SYSTEMS[repository.system]
    is_suspect = root.exists() and locks.read_note(lock, len(_CLEAN)) != _CLEAN
    root.mkdir(parents=True, exist_ok=True)
    system.remove_locks(root)
    exact = system.resolve(repository, revision, root, lock)
    locks.write_note(lock, b"")
    try:
        system.update(repository, exact, root, lock)
    except CheckoutFailed:
        if not is_suspect:
            raise
        files.remove_tree(root)
        root.mkdir(exist_ok=True)
        system.update(repository, system.resolve(repository, exact, root, lock), root, lock)
    locks.write_note(lock, _CLEAN)
    return exact
