"""Commands for a POSIX shell."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

HAS_UNIX_TOOLS: bool = True

quote = shlex.quote
join = shlex.join


def runnable(command: Sequence[str]) -> tuple[str, ...]:
    return tuple(command)


def in_shell(line: str) -> tuple[str, ...]:
    return "/bin/sh", "-c", line
