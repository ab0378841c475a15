"""Job objects. A job contains a process and its descendants, and can limit or end them together.

The job that stands in for a process group is named after its leader's process id. The name exists while any process has
a handle to the job.
"""

from __future__ import annotations

import ctypes
import errno
import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from ctypes import byref, c_size_t, sizeof
from ctypes.wintypes import BOOL, DWORD, HANDLE, LPCWSTR, LPVOID

from mesh.system.windows.api import closing_handle, function

PROCESS_MEMORY, JOB_MEMORY = 0x100, 0x200
NO_CRASH_DIALOGS, WITHOUT_CHILDREN, ENDS_WITH_HANDLE = 0x400, 0x1000, 0x2000
_EXTENDED_LIMITS = 9
_ALL_ACCESS = 0x1F001F

assign = function("kernel32.AssignProcessToJobObject", HANDLE, HANDLE)
terminate = function("kernel32.TerminateJobObject", HANDLE, DWORD)
_create = function("kernel32.CreateJobObjectW", LPVOID, LPCWSTR, returns=HANDLE)
_open = function("kernel32.OpenJobObjectW", DWORD, BOOL, LPCWSTR, returns=HANDLE)
_get = function("kernel32.QueryInformationJobObject", HANDLE, DWORD, LPVOID, DWORD, LPVOID)
_set = function("kernel32.SetInformationJobObject", HANDLE, DWORD, LPVOID, DWORD)


class JobLimits(ctypes.Structure):
    """JOBOBJECT_EXTENDED_LIMIT_INFORMATION on 64-bit Windows."""

    _fields_ = (
        ("times", ctypes.c_int64 * 2),
        ("flags", DWORD),
        ("unused", ctypes.c_uint64 * 11),
        ("process_memory", c_size_t),
        ("job_memory", c_size_t),
        ("peaks", c_size_t * 2),
    )


def create(flags: int = 0, *, leader: int | None = None) -> int:
    job: int = _create(None, None if leader is None else _name(leader))
    with changing_limits(job) as wanted:
        wanted.flags = flags
    return job


def group_of(leader: int) -> AbstractContextManager[int]:
    """Open the job of a process group. Raises ProcessLookupError."""
    try:
        return closing_handle(_open(_ALL_ACCESS, False, _name(leader)))
    except FileNotFoundError:
        raise ProcessLookupError(errno.ESRCH, os.strerror(errno.ESRCH)) from None


def limits(job: int | None) -> JobLimits:
    """Return the limits of a job, or for None those of this process's innermost job."""
    found = JobLimits()
    _get(job, _EXTENDED_LIMITS, byref(found), sizeof(found), None)
    return found


@contextmanager
def changing_limits(job: int) -> Iterator[JobLimits]:
    changed = limits(job)
    before = bytes(changed)
    yield changed
    if bytes(changed) != before:
        _set(job, _EXTENDED_LIMITS, byref(changed), sizeof(changed))


def _name(leader: int) -> str:
    return f"render-mesh-group-{leader}"
