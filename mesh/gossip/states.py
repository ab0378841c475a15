"""The transition table of a member's state. `tools/draw_tables.py` copies it into the design page.

The states are the `NodeState` values that users see. None stands for an unknown node.
"""

from __future__ import annotations

from enum import Enum

from mesh.model.status import NodeState


class MemberFact(Enum):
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


TRANSITIONS: dict[tuple[NodeState | None, MemberFact], NodeState | None] = {
    (None, MemberFact.NEWER_CLAIM): NodeState.ALIVE,
    (None, MemberFact.GOODBYE): NodeState.LEFT,
    (NodeState.ALIVE, MemberFact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.ALIVE, MemberFact.GOODBYE): NodeState.LEFT,
    (NodeState.ALIVE, MemberFact.ACCUSED): NodeState.SUSPECT,
    (NodeState.ALIVE, MemberFact.FORGOTTEN): None,
    (NodeState.SUSPECT, MemberFact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.SUSPECT, MemberFact.GOODBYE): NodeState.LEFT,
    (NodeState.SUSPECT, MemberFact.ACCUSED): NodeState.SUSPECT,
    (NodeState.SUSPECT, MemberFact.DECLARED_DEAD): NodeState.DEAD,
    (NodeState.SUSPECT, MemberFact.CLEARED): NodeState.ALIVE,
    (NodeState.DEAD, MemberFact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.DEAD, MemberFact.GOODBYE): NodeState.LEFT,
    (NodeState.DEAD, MemberFact.ACCUSED): NodeState.DEAD,
    (NodeState.DEAD, MemberFact.FORGOTTEN): None,
    (NodeState.LEFT, MemberFact.NEWER_CLAIM): NodeState.ALIVE,
    (NodeState.LEFT, MemberFact.GOODBYE): NodeState.LEFT,
    (NodeState.LEFT, MemberFact.FORGOTTEN): None,
    (NodeState.ALIVE, MemberFact.REMOVED): None,
    (NodeState.SUSPECT, MemberFact.REMOVED): None,
    (NodeState.DEAD, MemberFact.REMOVED): None,
    (NodeState.LEFT, MemberFact.REMOVED): None,
}


class IllegalTransition(Exception):
    """The table has no such transition, which means a bug in our own code."""


def next_state(state: NodeState | None, fact: MemberFact) -> NodeState | None:
    """The state that follows from `fact`. Raises IllegalTransition if there is none."""
    try:
        return TRANSITIONS[state, fact]
    except KeyError:
        raise IllegalTransition(f"{fact} in {state}") from None
