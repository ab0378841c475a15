"""Temporary folders, and publishing what was prepared in them.

`tempfile` is unsuitable on Windows. Files keep its folders' owner-only access list when they are moved out, it tries new names
almost without end in a folder that it cannot write to, and its cleanup fails while a virus scanner has a file open.
"""

from __future__ import annotations

import atexit
import errno
import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from pathlib import Path

from mesh.system import files
from mesh.system.busy import when_free

PUBLISH_SECONDS = 30.0
"""How long to wait for a folder. A virus scanner needs longer for a package than for one frame."""
_scope: ContextVar[ExitStack | None] = ContextVar("scope", default=None)


def new_folder(parent: Path | None = None, prefix: str = "") -> Path:
    """Create a folder with an unused name. Its files get the rights that they would get in `parent`.

    Without `parent`, it is a private folder among the system's temporary files.
    """
    mode = files.PRIVATE_FOLDER if parent is None else files.STAGING_FOLDER
    while True:
        folder = Path(parent or tempfile.gettempdir(), prefix + os.urandom(4).hex()).absolute()
        with suppress(FileExistsError):
            folder.mkdir(mode)
            return folder


@contextmanager
def staging_folder(parent: Path | None = None, prefix: str = "") -> Iterator[Path]:
    """Yield a `new_folder`, and remove what is left of it at the end."""
    folder = new_folder(parent, prefix)
    try:
        yield folder
    finally:
        files.remove_tree(folder)


@cache
def process_folder(prefix: str) -> Path:
    """Return a private temporary folder that is removed when this process exits. Each prefix has one."""
    folder = new_folder(prefix=prefix)
    atexit.register(files.remove_tree, folder)
    return folder


@contextmanager
def temporary_scope() -> Iterator[None]:
    """Lets a process that keeps running remove the files that a command would remove at its exit."""
    with ExitStack() as stack:
        stack.callback(_scope.reset, _scope.set(stack))
        yield


def remove_later(remove: Callable[[Path], object], path: Path) -> None:
    """Call `remove` at the end of this thread's `temporary_scope`, or else when the process exits."""
    removal = atexit.register(partial(remove, path))  # a thread that is abandoned never leaves its scope
    if (scope := _scope.get()) is not None:
        scope.callback(atexit.unregister, removal)
        scope.callback(removal)


def publish_file(source: Path, target: Path) -> None:
    """Like `files.replace`, but `target` may be on another disk."""
    try:
        files.replace(source, target)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
        with staging_folder(target.parent, ".mesh-") as folder:
            shutil.copyfile(source, folder / "copy")
            files.sync(folder / "copy")
            files.replace(folder / "copy", target)
        files.remove(source)


def publish_folder(source: Path, target: Path, former: Path | None = None) -> None:
    """Give a folder the name `target`, on the same disk. The folder that has this name is deleted only afterwards.

    No system replaces a folder in one step, so the old one is first renamed to `former`, by default a hidden neighbour. If
    the new one cannot take its place, it gets its name back. After a crash, `restore_folder` does that.
    """
    former = former or _former(target)
    restore_folder(target, former)
    if os.path.lexists(target):
        files.remove_tree(former)
        rename_folder(target, former)
    try:
        rename_folder(source, target)
    except BaseException:
        try:
            restore_folder(target, former)
        except OSError as error:
            raise OSError(error.errno, f"{error.strerror}. The previous version is in {former}") from error
        raise
    files.sync(target.parent)
    with suppress(OSError):
        files.replace(former, source)  # so that a crash leaves no partly deleted folder to be restored
    for old in (source, former):
        files.remove_tree(old)


def restore_folder(target: Path, former: Path | None = None) -> None:
    """Give the old folder its name back, if `publish_folder` was interrupted."""
    former = former or _former(target)
    if os.path.lexists(former) and not os.path.lexists(target):
        rename_folder(former, target)


def rename_folder(source: Path, target: Path) -> None:
    """Give a folder an unused name. This waits longer than `files.replace`, because any open file in it prevents that."""
    when_free(partial(os.rename, source, target), PUBLISH_SECONDS)


def remove_folder(folder: Path) -> None:
    """Like `files.remove_tree`, but raises OSError if anything is left."""
    files.remove_tree(folder)
    if os.path.lexists(folder):
        shutil.rmtree(folder)


def _former(target: Path) -> Path:
    return target.with_name(f".{target.name}.mesh-former")
