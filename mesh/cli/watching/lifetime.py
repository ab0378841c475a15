"""Ends a child process when its parent ends, however that happens."""

from __future__ import annotations

import os
import sys
import threading

from mesh.system import processes


def end_with_parent() -> None:
    """Kill this process and its group once standard input closes. The process must lead a group of its own."""
    descriptor = sys.stdin.fileno()

    def wait() -> None:
        while os.read(descriptor, 4096):
            pass
        processes.kill_own_group()

    threading.Thread(target=wait, daemon=True).start()
