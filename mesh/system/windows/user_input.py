"""Finds the time since the last keyboard or mouse input. No keystroke is read.

Windows reports that time only for the caller's own session. Any other session counts as used while it is connected and
unlocked. That is all that a node can know if it was started at boot.
"""

from __future__ import annotations

import ctypes
import os
import struct
from ctypes import byref, wintypes

_SERVICES_SESSION = 0
_ACTIVE, _LOCKED = 0, 0
_SESSION_INFO_EX = 25
_LOCK_STATE = struct.Struct("<16xi")
"""`SessionFlags` in a WTSINFOEXW."""
_kernel32, _user32, _wts = map(ctypes.WinDLL, ("kernel32", "user32", "wtsapi32"))


class _LastInput(ctypes.Structure):
    _fields_ = (("size", wintypes.UINT), ("ticks", wintypes.DWORD))


class _Session(ctypes.Structure):
    _fields_ = (("id", wintypes.DWORD), ("station", wintypes.LPWSTR), ("state", ctypes.c_int))


class _Monitor:
    def __init__(self) -> None:
        session = wintypes.DWORD()
        _kernel32.ProcessIdToSessionId(os.getpid(), byref(session))
        self._session = session.value

    @property
    def sources(self) -> tuple[str, ...]:
        return ("sessions",) if self._session == _SERVICES_SESSION else ("desktop", "sessions")

    def idle_seconds(self) -> float | None:
        if any(one != self._session and not _is_locked(one) for one in _active_sessions()):
            return 0.0
        last = _LastInput(ctypes.sizeof(_LastInput))
        if self._session == _SERVICES_SESSION or not _user32.GetLastInputInfo(byref(last)):
            return None
        return float((_kernel32.GetTickCount() - last.ticks) % 2**32 / 1000)  # the counter wraps

    def close(self) -> None:
        """Nothing is kept open."""


def _active_sessions() -> list[int]:
    sessions, count = ctypes.POINTER(_Session)(), wintypes.DWORD()
    if not _wts.WTSEnumerateSessionsW(None, 0, 1, byref(sessions), byref(count)):
        return []
    active = [one.id for one in sessions[: count.value] if one.state == _ACTIVE]
    _wts.WTSFreeMemory(sessions)
    return active


def _is_locked(session: int) -> bool:
    """A session that this user may not query counts as unlocked."""
    info, size = ctypes.c_void_p(), wintypes.DWORD()
    if not _wts.WTSQuerySessionInformationW(None, session, _SESSION_INFO_EX, byref(info), byref(size)):
        return False
    (state,) = _LOCK_STATE.unpack(ctypes.string_at(info, _LOCK_STATE.size))
    _wts.WTSFreeMemory(info)
    return bool(state == _LOCKED)


def open_monitor() -> _Monitor:
    return _Monitor()
