"""Finds out what the sandbox refused, by running a command under strace.

Landlock and seccomp log refusals only to the kernel's audit log, which ordinary users cannot read.
"""

from __future__ import annotations

import re
import shutil
from pathlib import Path

_FAILED = re.compile(r"^\d+ +(?P<call>\w+)\((?P<arguments>.*)\) += -1 (?P<error>E\w+)", re.MULTILINE)
_QUOTED = re.compile(r'@?"((?:[^"\\]|\\.)*)"')
_REFUSALS = ("EACCES", "EPERM", "EROFS")
_WRITES = re.compile("O_WRONLY|O_RDWR")


def tracing(log: Path) -> tuple[str, ...]:
    strace = shutil.which("strace")
    if strace is None:
        return ()
    return (strace, "-f", "-qq", "--failed-only", "--signal=none", "-o", str(log))


def refused(log: Path, since: str = "") -> tuple[str, ...]:
    try:
        text = log.read_text(errors="replace")
    except FileNotFoundError:
        return ()
    calls = _FAILED.finditer(text, max(0, text.find(since)))
    # The filter makes `connect` look as if nothing were listening.
    denied = (call for call in calls if call["error"] in _REFUSALS or call["call"] == "connect")
    return tuple(dict.fromkeys(_describe(call["call"], call["arguments"]) for call in denied))


def _describe(call: str, arguments: str) -> str:
    path = _QUOTED.search(arguments)
    if path is None:
        return f"{call}({arguments})" if call.startswith("socket") else call
    if call in ("open", "openat"):
        call = "write" if _WRITES.search(arguments[path.end() :]) else "read"
    return f"{call} {path[1]}"
