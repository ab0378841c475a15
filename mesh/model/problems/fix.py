"""A fix: an action, its arguments, and who may run it where."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import field, replace
from enum import StrEnum
from typing import Any

from mesh.errors import MarkedText, MessagePart, marked, marks_of
from mesh.lazy.dataclasses import dataclass
from mesh.system import commands

ANY_ADMIN = "an admin node"


class FixRole(StrEnum):
    """The lowest role that may run a fix. A terminal and the add-on act as the machine's own user, who has all of them."""

    VIEWER = "viewer"
    """The fix only shows details."""
    WORKER = "worker"
    ARTIST = "artist"
    ADMIN = "admin"
    OWNER = "owner"
    """Only the machine's own user, and never a login of the web page."""


@dataclass(frozen=True, slots=True)
class FixRequest:
    """What a button posts to the control API. The route checks the caller's rights as usual."""

    path: str
    body: dict[str, Any] = field(default_factory=dict, hash=False)
    confirm: str = ""
    """If set, the action discards work, and the user must agree to this text first."""


@dataclass(frozen=True, slots=True)
class Fix:
    """A way to end a problem. It is a button if it has a `request`, a command if it has only a `command`, and otherwise advice."""

    action: str
    """Such as `install`, `mix`, `switch`, `include`, `retry` or `edit`. It is empty if there is only `text`."""
    text: str
    label: str = ""
    """For a button."""
    command: str = ""
    arguments: tuple[str, ...] = ()
    """The words of `command` after `mesh`."""
    allowed: bool = False
    """Whether this node has the right to run the command."""
    build: str = ""
    """The version to install, or the build to switch to."""
    nodes: tuple[str, ...] = ()
    """The IDs of the machines to install on or to include. An installation without any is for all machines."""
    role: FixRole = FixRole.OWNER
    where: str = ""
    """If this node may not run it, the machines that may, such as `desk or an admin node`."""
    asks: str = ""
    """The placeholder in `command` that the user must replace, such as `FOLDER`."""
    request: FixRequest | None = None
    """Null if no button can run it, or if this node may not."""
    parts: tuple[MessagePart, ...] = ()
    """For advice, `text` in pieces. It is left out if that names no option or command."""
    purpose: str = ""
    """If `text` offers an alternative to the fix before it, the same words for a view that shows it alone."""

    OMITTED_IF_EMPTY = ("parts", "purpose")

    @property
    def sentence(self) -> str:
        if self.command:
            return marked("{text}: `{command}`", text=self.text, command=self.command)
        return MarkedText(self.parts) if self.parts else self.text

    @property
    def placed_command(self) -> str:
        """The command, followed by where to run it if this node may not."""
        return f"{self.command} (on {self.where})" if self.where else self.command

    @property
    def proposal(self) -> str:
        """The fix as a part of a message, such as `resume it with: mesh resume 87b8-ca4d`."""
        text = self.text if self.text.startswith("Blender") else self.text[:1].lower() + self.text[1:]
        return f"{text} with: {self.placed_command}" if self.command else text


def command_line(arguments: Sequence[str]) -> str:
    """Return the `mesh` command with these arguments, quoted for this machine's shell."""
    return commands.join(("mesh", *arguments))


@dataclass(frozen=True, slots=True)
class Action:
    """Something that a user can do, before a kind of problem has said what it is good for."""

    name: str
    label: str
    arguments: tuple[str, ...]
    role: FixRole
    request: FixRequest | None = None
    where: str = ""
    asks: str = ""
    build: str = ""
    nodes: tuple[str, ...] = ()
    admins: str = ""
    """The machines whose users to ask, if only an admin may run it and this node is none."""

    def for_admins(self, admins: str) -> Action:
        """`admins` names the admins' machines. It is empty if this node may run the action."""
        return replace(self, where=ANY_ADMIN, admins=admins) if admins else self

    def offer(self, text: str) -> Fix:
        """`text` says what the action achieves, in the imperative and without a full stop."""
        return Fix(
            self.name,
            text if self.admins in ("", ANY_ADMIN) else f"{text} (ask the admin of {self.admins})",
            self.label,
            command_line(self.arguments),
            self.arguments,
            allowed=not self.where,
            build=self.build,
            nodes=self.nodes,
            role=self.role,
            where=self.where,
            asks=self.asks,
            request=None if self.where else self.request,
        )

    def offer_instead(self, purpose: str) -> Fix:
        """Like `offer`, for an alternative to the fix before it. `purpose` starts in lower case."""
        return replace(self.offer(f"Or {purpose}"), purpose=purpose)

    @property
    def placed_command(self) -> str:
        """For errors and notes, which propose a command without being a problem."""
        return self.offer("").placed_command


def advice(text: str) -> Fix:
    """Return a fix that the farm cannot carry out."""
    return Fix("", text, parts=marks_of(text))
