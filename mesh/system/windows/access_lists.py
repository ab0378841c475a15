"""Reads and writes security descriptors in their text form, SDDL.

https://learn.microsoft.com/windows/win32/secauthz/security-descriptor-string-format
"""

from __future__ import annotations

import ctypes
import re
from contextlib import AbstractContextManager
from ctypes import byref
from ctypes.wintypes import BOOL, DWORD, HANDLE, LPCWSTR, LPVOID

from mesh.system.windows.api import allocated, function, status_function

_FILE = _REVISION = 1
_ACCESS_LIST, _LABEL, _NOT_INHERITED = 0x4, 0x10, 0x80000000
EVERYONE = "S-1-1-0"
SYSTEM = "S-1-5-18"
ADMINISTRATORS = "S-1-5-32-544"

_parse = function(
    "advapi32.ConvertStringSecurityDescriptorToSecurityDescriptorW", LPCWSTR, DWORD, LPVOID, LPVOID
)
_format = function(
    "advapi32.ConvertSecurityDescriptorToStringSecurityDescriptorW", LPVOID, DWORD, DWORD, LPVOID, LPVOID
)
_parse_sid = function("advapi32.ConvertStringSidToSidW", LPCWSTR, LPVOID)
_format_sid = function("advapi32.ConvertSidToStringSidW", LPVOID, LPVOID)
_access_list_of = function("advapi32.GetSecurityDescriptorDacl", *[LPVOID] * 4)
_label_of = function("advapi32.GetSecurityDescriptorSacl", *[LPVOID] * 4)
_get = status_function("advapi32.GetNamedSecurityInfoW", LPCWSTR, DWORD, DWORD, *[LPVOID] * 5)
_set = status_function("advapi32.SetNamedSecurityInfoW", LPCWSTR, DWORD, DWORD, *[LPVOID] * 4)
_set_opened = status_function("advapi32.SetSecurityInfo", HANDLE, DWORD, DWORD, *[LPVOID] * 4)


def descriptor(text: str) -> AbstractContextManager[int]:
    return allocated(lambda result: _parse(text, _REVISION, result, None))


def sid(text: str) -> AbstractContextManager[int]:
    """Yield the binary form of an account's security identifier."""
    return allocated(lambda result: _parse_sid(text, result))


def sid_text(address: int) -> str:
    with allocated(lambda result: _format_sid(address, result)) as text:
        return ctypes.wstring_at(text)


def access_list_in(parsed: int) -> LPVOID:
    found = LPVOID()
    _access_list_of(parsed, byref(BOOL()), byref(found), byref(BOOL()))
    return found


def accounts_with_access(path: str) -> list[str]:
    """Return the accounts that a file's access list allows anything."""
    with allocated(lambda result: _get(path, _FILE, _ACCESS_LIST, None, None, None, None, result)) as parsed:
        if access_list_in(parsed).value is None:  # as on FAT
            return [EVERYONE]
        text = _access_list_text(parsed)
    accounts = []
    for name in re.findall(r"\(X?A;(?:[^;]*;){4}([^;)]+)", text):
        with sid(name) as address:  # well-known accounts appear as abbreviations
            accounts.append(sid_text(address))
    return accounts


def set_access_list(path: str, text: str) -> None:
    """Replace the access list of a folder and its content. This visits every file, so an equal list is left alone."""
    with (
        descriptor(text) as wanted,
        allocated(lambda result: _get(path, _FILE, _ACCESS_LIST, None, None, None, None, result)) as present,
    ):
        if _access_list_text(present).replace("D:PAI", "D:P") != _access_list_text(wanted):
            _set(path, _FILE, _ACCESS_LIST | _NOT_INHERITED, None, None, access_list_in(wanted), None)


def set_label(handle: int, text: str) -> None:
    """Set the integrity label of an open folder and its content."""
    label = LPVOID()
    with descriptor(text) as parsed:
        _label_of(parsed, byref(BOOL()), byref(label), byref(BOOL()))
        _set_opened(handle, _FILE, _LABEL, None, None, None, label)


def _access_list_text(parsed: int) -> str:
    with allocated(lambda result: _format(parsed, _REVISION, _ACCESS_LIST, result, None)) as text:
        return ctypes.wstring_at(text)
