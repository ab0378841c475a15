"""Runs the `mesh` command with a node whose machines are of another class: for programs that watch what it does."""

from __future__ import annotations

from unittest.mock import patch

from mesh.cli import main
from mesh.node.machines import factory
from mesh.node.machines.core import NodeCore


def run_with(core: type[NodeCore]) -> None:
    with patch.object(factory, "NodeCore", core):  # fails where nodes are not made there any more
        main()
