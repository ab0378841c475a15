"""Runs the `mesh` command with a subclass of `NodeCore`, for programs that observe a node."""

from __future__ import annotations

from unittest.mock import patch

from mesh.cli import main
from mesh.node.machines import factory
from mesh.node.machines.core import NodeCore


def run_with(core: type[NodeCore]) -> None:
    with patch.object(factory, "NodeCore", core):  # this fails if the factory no longer creates the core
        main()
