"""The transition table of a member's state. `tools/draw_tables.py` copies it into the design page.

The states are the `NodeState` values that users see. None stands for an unknown node.
"""

from __future__ import annotations

from enum import Enum

from mesh.model.status import NodeState


class Fact(Enum):
    """The inputs of the transition table: what this node has learned about a member."""

    NEWER_CLAIM = "newer claim"
    """A record with a higher boot number or incarnation has arrived."""
    GOODBYE = "goodbye"
    """Its newest record says that it has left."""
    ACCUSED = "accused"
    """There is a valid accusation of its current incarnation."""
    DECLARED_DEAD = "declared dead"
    """The suspicion timed out with a quorum of accusers."""
    CLEARED = "cleared"
    """The suspicion timed out with too few accusers, or the member's site became unreachable."""
    FORGOTTEN = "forgotten"
    """It has been dead, gone or unreachable for so long that it is dropped from the table."""
    REMOVED = "removed"
    """An admin removed it from the mesh, or it is a pool's worker that has ended."""


TRANSITIONS: dict[tuple[NodeState | None, Fact], NodeState | None] = {
    (None, Fact.NEWER_CLAIM): NodeState.ALIVE,
    (None, Fact.GOODBYE): NodeState.LEFT,
    (NodeState.ALIVE, Fact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.ALIVE, Fact.GOODBYE): NodeState.LEFT,
    (NodeState.ALIVE, Fact.ACCUSED): NodeState.SUSPECT,
    (NodeState.ALIVE, Fact.FORGOTTEN): None,
    (NodeState.SUSPECT, Fact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.SUSPECT, Fact.GOODBYE): NodeState.LEFT,
    (NodeState.SUSPECT, Fact.ACCUSED): NodeState.SUSPECT,
    (NodeState.SUSPECT, Fact.DECLARED_DEAD): NodeState.DEAD,
    (NodeState.SUSPECT, Fact.CLEARED): NodeState.ALIVE,
    (NodeState.DEAD, Fact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.DEAD, Fact.GOODBYE): NodeState.LEFT,
    (NodeState.DEAD, Fact.ACCUSED): NodeState.DEAD,
    (NodeState.DEAD, Fact.FORGOTTEN): None,
    (NodeState.LEFT, Fact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.LEFT, Fact.GOODBYE): NodeState.LEFT,
    (NodeState.LEFT, Fact.FORGOTTEN): None,
    (NodeState.ALIVE, Fact.REMOVED): None,
    (NodeState.SUSPECT, Fact.REMOVED): None,
    (NodeState.DEAD, Fact.REMOVED): None,
    (NodeState.LEFT, Fact.REMOVED): None,
}


class IllegalTransition(Exception):
    """The table has no such transition, which means a bug in our own code."""


def after(state: NodeState | None, fact: Fact) -> NodeState | None:
    """The state that follows from `fact`. Raises IllegalTransition if there is none."""
    try:
        return TRANSITIONS[state, fact]
    except KeyError:
        raise IllegalTransition(f"{fact} in {state}") from None
