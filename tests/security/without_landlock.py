"""`python -m tests.security.without_landlock ...`: the `mesh` command on a system that knows no Landlock, as in old containers."""

from __future__ import annotations

import ctypes
import errno
import struct

from mesh.cli import main

_FILTER = (
    (0x20, 0, 0, 0),  # look at the number of the call
    (0x15, 0, 1, 444),  # if it is landlock_create_ruleset
    (0x06, 0, 0, 0x0005_0000 | errno.ENOSYS),  # there is no such call
    (0x06, 0, 0, 0x7FFF_0000),  # else go on
)
_NO_NEW_PRIVILEGES, _SET_SECCOMP, _BY_FILTER = 38, 22, 2

if __name__ == "__main__":
    steps = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in _FILTER))
    program = struct.pack("HP", len(_FILTER), ctypes.addressof(steps))
    prctl = ctypes.CDLL(None).prctl
    assert prctl(_NO_NEW_PRIVILEGES, 1, 0, 0, 0) == prctl(_SET_SECCOMP, _BY_FILTER, program, 0, 0) == 0
    main()
