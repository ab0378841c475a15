"""Subversion. See `VersionControl`."""

from __future__ import annotations

import os
import shutil
from functools import partial
from pathlib import Path
from urllib.parse import unquote
from xml.etree import ElementTree as ET

from mesh.jobs.inputs.checkouts.repository import Repository, parse_repository
from mesh.jobs.inputs.checkouts.tool import CheckoutFailed, UnknownRevision, UserCopy, can_prompt, run_tool

_NO_SUCH_REVISION = "E160006"
_UNCHANGED = ("normal", "external", "ignored", "none")


def find_copy(folder: Path, revision: str | None) -> UserCopy | None:
    if shutil.which("svn") is None:
        return None
    try:
        root = Path(run_tool(("svn", "info", "--show-item", "wc-root"), folder))
    except CheckoutFailed:
        return None
    url = run_tool(("svn", "info", "--show-item", "url"), root)
    status = _status(root)
    externals = tuple(path + os.sep for path, state in status if state.get("item") == "external")
    own = (state for path, state in status if not (path + os.sep).startswith(externals))
    # A commit raises the revision of the committed files only, so the root's own may be older.
    newest = max(int(state.get("revision", 0)) for state in own)
    changes = tuple(path for path, state in dict(status).items() if state.get("item") not in _UNCHANGED)
    dates = tuple(_commit_dates(status).items())
    return UserCopy(root, parse_repository("svn", url, root), revision or str(newest), changes, dates)


def other_versions(own: UserCopy, kept: Path) -> list[str]:
    """Return the files of which the user has another committed version, because they are switched, backdated or out of date."""
    rendered = _commit_dates(_status(kept))
    return [
        path for path, date in own.commit_dates if date != rendered.get(path) and (own.root / path).is_file()
    ]


def floating_files(kept: Path) -> list[str]:
    """Return the files that were committed after the checked-out tree. Only an external without a fixed revision has such files."""
    dates = _commit_dates(_status(kept))
    return [path for path, date in dates.items() if date > dates.get(".", date) and (kept / path).is_file()]


def _commit_dates(status: list[tuple[str, ET.Element]]) -> dict[str, str]:
    """Unlike revision numbers, these ISO dates can be compared between repositories."""
    return {path: date for path, state in status if (date := state.findtext("commit/date"))}


def _status(root: Path) -> list[tuple[str, ET.Element]]:
    """Return the state of each path, relative to `root`. An external folder appears twice."""
    status = ET.fromstring(run_tool(("svn", "status", "--verbose", "--xml"), root))
    real = root.resolve()
    return [(os.path.relpath(real / entry.attrib["path"], real), entry[0]) for entry in status.iter("entry")]


def resolve(repository: Repository, revision: str, folder: Path, lock: int) -> str:
    pinned = f"{repository.url}@{revision}"
    try:
        return _svn(repository, folder, lock, "info", "--show-item", "revision", "--", pinned).strip()
    except CheckoutFailed as error:
        if _NO_SUCH_REVISION in str(error):
            raise UnknownRevision(url=repository.url, revision=revision) from error
        raise


def update(repository: Repository, exact: str, folder: Path, lock: int) -> None:
    svn = partial(_svn, repository, folder, lock)
    pinned = f"{repository.url}@{exact}"
    if not (folder / ".svn").exists():
        svn("checkout", "--quiet", "--force", "--", pinned, ".")
        return
    svn("cleanup", "--include-externals")
    svn("revert", "--quiet", "--recursive", ".")
    svn("cleanup", "--quiet", "--include-externals", "--remove-unversioned", "--remove-ignored")
    # A switch skips a folder that takes the place of an external, and removes that external only at its end.
    had_externals = bool(svn("propget", "--recursive", "svn:externals", "."))
    for _ in range(2 if had_externals else 1):
        svn("switch", "--quiet", "--force", "--ignore-ancestry", "--accept", "theirs-full", "--", pinned, ".")


def remove_locks(folder: Path) -> None:
    """`update` always begins with `svn cleanup`, which does that."""


def _svn(repository: Repository, folder: Path, lock: int, *words: str) -> str:
    user, _, password = map(unquote, repository.login.partition(":"))
    options = [f"--username={user}"] if user else []
    if password:
        options += ["--password-from-stdin", "--no-auth-cache"]
    options.append("--force-interactive" if can_prompt() and not password else "--non-interactive")
    return run_tool(("svn", *options, *words), folder, repository, lock=lock, stdin=f"{password}\n".encode())
