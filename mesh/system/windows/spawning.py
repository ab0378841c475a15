"""Starts a renderer with CreateProcessAsUser, because `subprocess` cannot give a process another token."""

from __future__ import annotations

import _winapi
import ctypes
import msvcrt
import os
import subprocess
import weakref
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from ctypes import byref, c_size_t, sizeof
from ctypes.wintypes import BOOL, DWORD, HANDLE, LPCWSTR, LPVOID, LPWSTR
from pathlib import Path

from mesh.system.windows import jobs, tokens
from mesh.system.windows.api import close_handle, closing_handle, function, unchecked

SUSPENDED = 0x4
_UNICODE_ENVIRONMENT, _EXTENDED_STARTUP = 0x400, 0x80000
_HANDLE_LIST = 0x20002
_POWER_THROTTLING, _THROTTLING_VERSION, _EXECUTION_SPEED = 4, 1, 1
_NO_ERROR_DIALOGS = 0x8003
"""For a missing disk or library, a crash, and a file that cannot be opened."""

_create_process = function(
    "advapi32.CreateProcessAsUserW",
    *(HANDLE, LPCWSTR, LPWSTR, LPVOID, LPVOID, BOOL, DWORD, LPVOID, LPCWSTR, LPVOID, LPVOID),
)
_new_attributes = function("kernel32.InitializeProcThreadAttributeList", LPVOID, DWORD, DWORD, LPVOID)
_set_attribute = function(
    "kernel32.UpdateProcThreadAttribute", LPVOID, DWORD, c_size_t, LPVOID, c_size_t, LPVOID, LPVOID
)
_delete_attributes = unchecked("kernel32.DeleteProcThreadAttributeList", LPVOID)
_resume = unchecked("kernel32.ResumeThread", HANDLE)
_set_error_mode = unchecked("kernel32.SetErrorMode", DWORD)


class _Startup(ctypes.Structure):
    """STARTUPINFOEXW."""

    _fields_ = (
        ("size", DWORD),
        ("names", LPVOID * 3),
        ("window", DWORD * 7),
        ("flags", DWORD),
        ("reserved", LPVOID * 2),
        ("streams", HANDLE * 3),
        ("attributes", LPVOID),
    )


class _Created(ctypes.Structure):
    _fields_ = (("process", HANDLE), ("thread", HANDLE), ("pid", DWORD), ("thread_id", DWORD))


def hide_error_dialogs() -> None:
    """Make this process and its future children fail at once, where Windows would wait for a click."""
    _set_error_mode(_NO_ERROR_DIALOGS)


def use_fast_cores(process: int) -> None:
    """Turn off power throttling for a process handle, and leave its priority as it is.

    Windows may confine a process with a low priority or without a visible window to the efficiency cores.
    """
    state = (DWORD * 3)(_THROTTLING_VERSION, _EXECUTION_SPEED, 0)  # PROCESS_POWER_THROTTLING_STATE
    with suppress(AttributeError):  # a system that lacks the call does not throttle
        set_information = unchecked("kernel32.SetProcessInformation", HANDLE, DWORD, LPVOID, DWORD)
        set_information(process, _POWER_THROTTLING, state, sizeof(state))


class RestrictedProcess:
    """Leads a job that ends when this object is deleted or this process ends, however that happens."""

    def __init__(
        self, command: Sequence[str], streams: Sequence[int], env: Mapping[str, str], cwd: Path
    ) -> None:
        hide_error_dialogs()
        created = _create_suspended(command, streams, env, cwd)
        self.pid: int = created.pid
        self._handle: int = created.process
        weakref.finalize(self, close_handle, self._handle).atexit = False
        with closing_handle(created.thread) as thread:
            try:
                job = jobs.create(jobs.ENDS_WITH_HANDLE | jobs.NO_CRASH_DIALOGS, leader=self.pid)
                weakref.finalize(self, close_handle, job)
                jobs.assign(job, self._handle)
            except OSError:
                _winapi.TerminateProcess(self._handle, 1)
                raise
            use_fast_cores(self._handle)
            _resume(thread)

    def wait(self) -> int:
        _winapi.WaitForSingleObject(self._handle, _winapi.INFINITE)
        return _winapi.GetExitCodeProcess(self._handle)


def _create_suspended(
    command: Sequence[str], streams: Sequence[int], env: Mapping[str, str], cwd: Path
) -> _Created:
    handles = (HANDLE * 3)(*map(msvcrt.get_osfhandle, streams))
    attributes = ctypes.create_string_buffer(256)
    startup = _Startup(
        size=sizeof(_Startup),
        flags=subprocess.STARTF_USESTDHANDLES,
        streams=handles,
        attributes=ctypes.addressof(attributes),
    )
    variables = "".join(f"{name}={env[name]}\0" for name in sorted(env, key=str.upper))
    flags = SUSPENDED | _UNICODE_ENVIRONMENT | _EXTENDED_STARTUP
    flags |= subprocess.BELOW_NORMAL_PRIORITY_CLASS | subprocess.CREATE_NO_WINDOW
    created = _Created()
    with ExitStack() as stack:
        _new_attributes(attributes, 1, 0, byref(c_size_t(sizeof(attributes))))
        stack.callback(_delete_attributes, attributes)
        _set_attribute(attributes, 0, _HANDLE_LIST, handles, sizeof(handles), None, None)
        for stream in streams:
            os.set_inheritable(stream, True)
        _create_process(
            stack.enter_context(tokens.restricted()),
            *(command[0], ctypes.create_unicode_buffer(subprocess.list2cmdline(command)), None, None, True),
            *(flags, ctypes.create_unicode_buffer(variables), str(cwd), byref(startup), byref(created)),
        )
    return created
