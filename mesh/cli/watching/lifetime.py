"""Ends a child process when its parent ends, however that happens."""

from __future__ import annotations

import threading

from mesh.system import pipes, processes


def end_with_parent() -> None:
    """Kill this process and its group once standard input closes. The process must lead a group of its own."""

    def wait() -> None:
        pipes.discard_input()
        processes.kill_own_group()

    threading.Thread(target=wait, daemon=True).start()
