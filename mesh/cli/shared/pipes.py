"""Handles a standard output pipe that its reader has closed."""

from __future__ import annotations

import os
import sys


def drop_output() -> None:
    """Redirect standard output to the null device, so that Python's final flush does not fail too."""
    nowhere = os.open(os.devnull, os.O_WRONLY)
    os.dup2(nowhere, sys.stdout.fileno())
    os.close(nowhere)
