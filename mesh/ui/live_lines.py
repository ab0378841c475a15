"""The lines of the status view that list live sessions."""

from __future__ import annotations

from collections.abc import Sequence

from rich.text import Text

from mesh.model.live_status import LiveState, LiveStatus
from mesh.model.words import plural
from mesh.ui.pieces import ACCENT, QUIET

_STYLES = {LiveState.WAITING: "yellow", LiveState.FAILED: "red", LiveState.RESTING: QUIET}


def live_lines(sessions: Sequence[LiveStatus], limit: int | None) -> list[Text]:
    """Return a line for each of the first `limit` sessions, and an empty one after them."""
    lines = [_line(session) for session in sessions[:limit]]
    if len(lines) < len(sessions):
        lines.append(Text(f" and {plural(len(sessions) - len(lines), 'more live view')}", QUIET))
    return [*lines, Text()] if lines else []


def _line(session: LiveStatus) -> Text:
    facts = [
        Text.assemble((" Live view ", ACCENT), f"{session.name} on {session.node}"),
        Text(session.state, _STYLES.get(session.state, "")),
        Text(plural(len(session.machines), "machine")),
    ]
    if session.total:
        facts.append(Text(f"{session.samples} of {session.total} samples"))
    if session.message:
        facts.append(Text(session.message, QUIET))
    return Text(" · ", no_wrap=True, overflow="ellipsis").join(facts)
