"""Describes a process's exit status. A scene's program can kill its renderer with any signal, even an
unnamed one."""

from __future__ import annotations

import signal

from mesh.system import processes

_FIRST_CRASH_CODE = 0xC0000000
"""Windows reports a crash as a status from here on, which people look up in hexadecimal."""


def describe_exit(status: int) -> str:
    """Return a phrase that completes a sentence about the process. A negative `status` is a signal."""
    if 0 <= status < _FIRST_CRASH_CODE:
        return f"exited with status {status}"
    how = f"was killed by {_name(-status)}" if status < 0 else f"crashed with the code 0x{status:X}"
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
