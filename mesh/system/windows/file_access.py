"""Windows cannot report a program's file accesses without a driver or an administrator, so programs run unwatched."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from mesh.system.interface import FileObserver

SYSTEM_PREFIXES: tuple[str, ...] = ()


class Unwatched:
    calls = 0
    problem = "Windows does not report which files a program opens"

    def starting(self) -> AbstractContextManager[tuple[tuple[str, ...], tuple[int, ...]]]:
        return nullcontext(((), ()))


def watch(observer: FileObserver) -> Unwatched:  # noqa: ARG001 - it is never called
    return Unwatched()
