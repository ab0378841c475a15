"""A random token that identifies one run of the node without a clock. A counter would repeat itself after a restore."""

from __future__ import annotations

import secrets
from contextlib import suppress

from mesh.config.paths import Paths
from mesh.system import files

_FILE = "run-token"


def new_run_token(paths: Paths) -> str:
    """The node calls this once, before it serves clients."""
    token = secrets.token_hex(8)
    with suppress(OSError):  # a full disk must not stop the node, and still loses the old token
        files.write(paths.home / _FILE, token.encode())
    return token


def read_run_token(paths: Paths) -> bytes:
    """Empty for a node of release 0.5.0 or earlier."""
    with suppress(OSError):
        return files.read(paths.home / _FILE)
    return b""
