"""Keeps the machine awake. The display may still turn off, and the user can still put the machine to sleep."""

from __future__ import annotations

import ctypes
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack, asynccontextmanager
from ctypes.wintypes import DWORD, HANDLE, LPCWSTR, LPVOID

from mesh.system.windows.api import closing_handle, function, unchecked

_SIMPLE_STRING = 1
_SYSTEM_REQUIRED, _EXECUTION_REQUIRED = 1, 3
"""Without the second request, Modern Standby suspends programs when the display turns off."""

_create_request = function("kernel32.PowerCreateRequest", LPVOID, returns=HANDLE)
_set_request = function("kernel32.PowerSetRequest", HANDLE, DWORD)
_clear_request = unchecked("kernel32.PowerClearRequest", HANDLE, DWORD)


class _ReasonContext(ctypes.Structure):
    _fields_ = (("version", DWORD), ("flags", DWORD), ("reason", LPCWSTR), ("details", LPVOID * 2))


def can_stay_awake() -> bool:
    return True


@asynccontextmanager
async def awake(reason: str, refused: Callable[[str], None]) -> AsyncIterator[None]:
    """The requests belong to a handle, so they end with the process. `powercfg /requests` shows the reason."""
    context = _ReasonContext(flags=_SIMPLE_STRING, reason=reason)
    with ExitStack() as stack:
        try:
            request = stack.enter_context(closing_handle(_create_request(ctypes.byref(context))))
            for kind in (_SYSTEM_REQUIRED, _EXECUTION_REQUIRED):
                _set_request(request, kind)
                stack.callback(_clear_request, request, kind)
        except OSError:
            refused("Windows refused the request")
        yield
