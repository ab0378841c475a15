"""Describes a process's exit status. A scene's program can kill its renderer with any signal, even an
unnamed one."""

from __future__ import annotations

import signal

from mesh.system import processes


def describe_exit(status: int) -> str:
    """Return a phrase that completes a sentence about the process. A negative `status` is a signal."""
    if status >= 0:
        return f"exited with status {status}"
    how = f"was killed by {_name(-status)}"
    return (
        f"{how}, which often means that the machine ran out of memory"
        if processes.was_killed(status)
        else how
    )


def _name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"
