"""Declares functions of the Windows API so that they raise OSError when they fail."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from ctypes.wintypes import BOOL, DWORD, HANDLE, LPVOID
from functools import cache
from typing import Any

CURRENT_PROCESS = -1
_INVALID_HANDLE = HANDLE(-1).value


class SecurityAttributes(ctypes.Structure):
    _fields_ = (("size", DWORD), ("descriptor", LPVOID), ("inherit", BOOL))


def function(name: str, *arguments: type, returns: type = BOOL) -> Callable[..., Any]:
    """Declare `library.Function`, which reports a failure as zero or an invalid handle, and sets the last error."""
    call = unchecked(name, *arguments, returns=returns)

    def checked(*values: object) -> Any:
        result = call(*values)
        if not result or result == _INVALID_HANDLE:
            raise ctypes.WinError(ctypes.get_last_error())
        return result

    return checked


def status_function(name: str, *arguments: type) -> Callable[..., None]:
    """Declare `library.Function`, which returns an error code or zero."""
    call = unchecked(name, *arguments, returns=DWORD)

    def checked(*values: object) -> None:
        if code := call(*values):
            raise ctypes.WinError(code)

    return checked


def unchecked(name: str, *arguments: type, returns: type = BOOL) -> Callable[..., Any]:
    library, _, symbol = name.partition(".")
    call = _library(library)[symbol]
    call.argtypes, call.restype = arguments, returns
    return call


@cache
def _library(name: str) -> ctypes.WinDLL:
    return ctypes.WinDLL(name, use_last_error=True)


close_handle = function("kernel32.CloseHandle", HANDLE)
_local_free = unchecked("kernel32.LocalFree", LPVOID, returns=LPVOID)


@contextmanager
def closing_handle(handle: int) -> Iterator[int]:
    try:
        yield handle
    finally:
        close_handle(handle)


@contextmanager
def allocated(call: Callable[[Any], object]) -> Iterator[int]:
    """Call a function that allocates its result and stores the address through its argument. Yields the address."""
    address = LPVOID()
    call(ctypes.byref(address))
    try:
        yield address.value or 0
    finally:
        _local_free(address)
