"""The `FileWatch` of platforms that cannot report a program's file accesses."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext


class Unwatched:
    def __init__(self, system: str) -> None:
        self.calls = 0
        self.problem = f"{system} does not report which files a program opens"

    def starting(self) -> AbstractContextManager[tuple[tuple[str, ...], tuple[int, ...]]]:
        return nullcontext(((), ()))

    def listening(self) -> AbstractContextManager[None]:
        return nullcontext()
