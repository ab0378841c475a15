"""Helpers for tests on the data folders that releases wrote (`tools/releases/folders.py`)."""

import os
import shutil
import subprocess
import sys

import pytest

_CHANGES = ("mkdir", "rename", "replace", "unlink", "rmdir", "fdopen")
"""Functions of `os` that come before or after each change to a folder."""


def mesh(home, *arguments):
    command = [sys.executable, "-m", "mesh.cli", *arguments]
    variables = {**os.environ, "MESH_HOME": str(home)}
    return subprocess.run(
        command, env=variables, input="", capture_output=True, text=True, timeout=120, check=False
    )


def contents(folder):
    """The bytes of every file below `folder`, by relative path."""
    return {str(file.relative_to(folder)): file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def states_during(work, folder):
    """Runs `work`, and returns copies of `folder` in every state in which a killed process could have left it."""
    copies, states, copying = [], [], False

    def copy():
        nonlocal copying
        state = (sorted(folder.rglob("*")), contents(folder))
        if state not in states:
            copying = True
            states.append(state)
            copies.append(shutil.copytree(folder, folder.with_name(f"{folder.name}-{len(states)}")))
            copying = False

    def watched(change):
        def call(*arguments, **options):
            if not copying:
                copy()
            return change(*arguments, **options)

        return call

    with pytest.MonkeyPatch.context() as patch:
        for name in _CHANGES:
            patch.setattr(os, name, watched(getattr(os, name)))
        work()
    return copies
