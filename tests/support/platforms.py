"""Marks for the unit tests that also run on Windows (`tests/system/windows/test_units.py`)."""

from __future__ import annotations

import sys

import pytest

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="uses POSIX modes, links or sockets")
