"""Describes a process's exit status, and tells what kind of end it was.

Many renderers are started by a launcher, so the status may be the launcher's report of how its child has ended. A scene's
program can kill its renderer with any signal, even an unnamed one.
"""

from __future__ import annotations

import signal
from enum import Enum

from mesh.system import processes

_FIRST_CRASH_CODE = 0xC0000000
"""Windows reports a crash as a status from here on, which people look up in hexadecimal."""
_REFUSAL_CODES = (0xC0000022, 0xC0000135, 0xC0000142)
"""Access was denied, or a library could not be found or initialised."""
_FATAL_SIGNALS = (
    "SIGKILL",
    "SIGSEGV",
    "SIGILL",
    "SIGBUS",
    "SIGFPE",
    "SIGABRT",
    "SIGTRAP",
    "SIGSYS",
    "SIGTERM",
)
"""Shells and bubblewrap report these as 128 + N, and further launchers pass that status on unchanged."""
_WRAPPED_SIGNALS = ("SIGKILL", "SIGSEGV", "SIGILL")
"""A Python launcher exits with -N, which arrives as 256 - N. The list is short because ffmpeg reports errors that way."""
_RELAYED = {
    **{128 + number: number for number in signal.Signals if number.name in _FATAL_SIGNALS},
    **{256 - number: number for number in signal.Signals if number.name in _WRAPPED_SIGNALS},
}


class ExitCause(Enum):
    ERROR = "error"
    """The program has chosen to exit."""
    MEMORY = "memory"
    """It was killed as the kernel, a control group or a job object kills a process that uses too much memory."""
    PROCESSOR = "processor"
    """It has used an instruction that the processor lacks."""
    REFUSAL = "refusal"
    """The system has ended it for something that it may not do."""
    CRASH = "crash"


def cause_of(status: int) -> ExitCause:
    """A negative `status` is a signal."""
    status = _of_child(status)
    name = _name(-status) if status < 0 else ""
    if processes.was_killed(status):
        return ExitCause.MEMORY
    if name == "SIGILL" or status == 0xC000001D:
        return ExitCause.PROCESSOR
    if name == "SIGSYS" or status in _REFUSAL_CODES:
        return ExitCause.REFUSAL
    return ExitCause.ERROR if 0 <= status < _FIRST_CRASH_CODE else ExitCause.CRASH


def describe_exit(status: int) -> str:
    """Return a phrase that completes a sentence about the process. A negative `status` is a signal."""
    cause = cause_of(status)
    if cause is ExitCause.ERROR:
        return f"exited with status {status}"
    if status < 0:
        how = f"was killed by {_name(-status)}"
    elif status in _RELAYED:
        how = f"exited with status {status}: it or a program that it started was killed by {_RELAYED[status].name}"
    else:
        how = f"crashed with the code 0x{status:X}"
    if cause is ExitCause.MEMORY:
        return f"{how}, which often means that the machine ran out of memory"
    if cause is ExitCause.PROCESSOR:
        return f"{how}, which often means that it needs a newer processor"
    return how


def _of_child(status: int) -> int:
    return -_RELAYED[status] if status in _RELAYED else status


def _name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"
