"""All that the status view remembers. Keys change it and `drawing.py` shows it. It performs no I/O."""

from __future__ import annotations

import time
from collections.abc import Callable

from mesh.api.errors import NodeGone, NodeRestarting, NoNode
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.machines import Hold, hold_name
from mesh.model.status import JobStatus, NodeStatus
from mesh.ui.status.actions import KeyAction
from mesh.ui.status.farm import FarmSnapshot
from mesh.ui.status.notes import Explanation
from mesh.ui.status.screens.base import StatusScreen
from mesh.ui.status.screens.overview import OverviewScreen

RESTART_SECONDS = 60.0
"""A node that is not back after this long needs the user's help."""


@dataclass
class TextPrompt:
    """A line that the user is typing."""

    label: str
    on_change: Callable[[str], None] = lambda _text: None
    on_enter: Callable[[str], None] = lambda _text: None
    text: str = ""


class ViewState:
    def __init__(self, farm: FarmSnapshot) -> None:
        self.farm = farm
        self.outage: MeshError | None = None
        """Why the node does not answer. `farm` is then its last report."""
        self.restart_ordered = 0.0
        """The Unix time at which a key restarted this machine's node. The feed may end before it reports that."""
        self.screens: list[StatusScreen] = [OverviewScreen()]
        """The last one is shown, and Escape returns to the one before."""
        self.prompt: TextPrompt | None = None
        self.unconfirmed: KeyAction | None = None
        self.outbox: list[KeyAction] = []
        """The actions that the main loop has yet to start."""
        self.message: Explanation | None = None
        """It is shown until the next key."""
        self.seen_relays: set[str] = set()
        """The machines that were relays when the screen of sites last saw them alive. The node keeps no such record."""
        self.must_repaint = False
        self.has_quit = False

    @property
    def screen(self) -> StatusScreen:
        return self.screens[-1]

    @property
    def subject(self) -> JobStatus | NodeStatus | None:
        """The job or machine that keys act on."""
        return self.screen.subject(self.farm)

    def explained(self, error: MeshError) -> MeshError:
        """Replace the advice to start the node while it is expected back by itself."""
        is_announced = any(
            node.is_me and node.hold == hold_name(Hold.RESTARTING) for node in self.farm.status.nodes
        )
        since = self.farm.received if is_announced else self.restart_ordered
        if isinstance(error, NodeGone | NoNode) and time.time() - since < RESTART_SECONDS:
            return NodeRestarting()
        return error

    def open(self, screen: StatusScreen) -> None:
        """An earlier screen of the same kind is closed, with all that were opened from it, so the stack stays short."""
        kinds = [type(opened) for opened in self.screens]
        if type(screen) in kinds:
            del self.screens[kinds.index(type(screen)) :]
        self.screens.append(screen)

    def request(self, action: KeyAction, *, is_confirmed: bool = False) -> None:
        if action.question and not is_confirmed:
            self.unconfirmed = action
        else:
            self.outbox.append(action)
            if action.restarts_this_node:
                self.restart_ordered = time.time()
            self.message = Explanation("Waiting for the answer.")
