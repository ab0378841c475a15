"""The limit on open files."""

from __future__ import annotations

import resource
from contextlib import suppress

_WANTED = (1 << 16, 10_240)
"""macOS reports no hard limit, but may refuse more than the second number."""


def allow_many_files() -> None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in _WANTED:
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, wanted), hard))
            return
