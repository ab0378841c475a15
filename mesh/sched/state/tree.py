"""This node's place in the broadcast tree that announced a job. It matters until the initial shares of work are
handed out."""

from __future__ import annotations

from dataclasses import field

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId


@dataclass(slots=True)
class BroadcastPlace:
    """Written by `sync`."""

    parent: NodeId | None = None
    """The node that announced the job to this one, until this node has asked it for its share (`broadcast_tree.py`)."""
    children: dict[NodeId, int] = field(default_factory=dict)
    """The nodes that this node announced the job to and that still await their shares, each with the size of its
    subtree."""
    subtrees: int = 0
    """How many subtrees this node has been asked to announce the job to."""

    def remove_child(self, child: NodeId) -> None:
        """Stop waiting for a child, because it has its share of the work or is offline."""
        self.children.pop(child, None)

    def clear_parent(self) -> None:
        """Forget the parent, because it has been asked for this node's share or cannot be asked."""
        self.parent = None
