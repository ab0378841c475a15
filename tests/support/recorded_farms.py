"""Helpers for tests on the data folders that releases wrote (`tools/releases/folders.py`)."""

import os
import shutil
import time

import pytest

from mesh.model.status import NodeState
from tests.support.real_nodes import PATIENCE
from tools.harness.fork_server import run_mesh
from tools.harness.processes import LOOPBACK, START_SECONDS, start_node
from tools.releases.folders import unpack

_CHANGES = ("mkdir", "rename", "replace", "unlink", "rmdir", "fdopen")
"""Functions of `os` that come before or after each change to a folder."""


def mesh(home, *arguments):
    return run_mesh({**os.environ, "MESH_HOME": str(home)}, *arguments, timeout=PATIENCE)


class UpgradedFarm:
    def __init__(self, commit, folder, stack):
        self.folder, self.facts, self.nodes, self._stack = folder, unpack(commit, folder), {}, stack

    def start(self, name, *, through=None, code=None, options=("--no-render",), environment=None):
        """The recorded ports are gone, so a node is given the address of one that runs."""
        at = () if through is None else ("--at", self.seen_by(through)[through].address)
        node = start_node(
            name,
            self.folder / name,
            *LOOPBACK,
            "--no-discovery",
            *options,
            *at,
            code=code,
            environment=environment,
        )
        self._stack.callback(node.end)
        self.nodes[name] = node
        return node

    def seen_by(self, name):
        with self.nodes[name].connect() as client:
            return {node.name: node for node in client.nodes() if node.state is NodeState.ALIVE}

    def wait_until(self, name, observe, expected=True):
        deadline = time.monotonic() + START_SECONDS
        with self.nodes[name].connect() as client:
            status = client.status()
            while (seen := observe()) != expected:
                assert time.monotonic() < deadline, f"{seen}\n{self.nodes[name].log()}"
                status = client.wait_status(status.revision, 0.2)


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
