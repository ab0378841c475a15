"""Lists what reports the problems of other subjects than jobs. A job's problems are part of its status."""

from __future__ import annotations

from mesh.api.older_nodes import farm_problems
from mesh.node.runtime import Node
from mesh.services.problems.collector import Source


def farm_sources(node: Node, *of_services: Source) -> list[Source]:
    """List a source here if it needs only the node. `NodeService` passes those that are methods of a service."""
    return [
        lambda: farm_problems(node.network_monitor.alone),
        *of_services,
    ]
