"""Post-processes a frame that was rendered in pieces. It runs in the renderer process, and gives the session
all the frame's pixels.

The pieces come from other nodes, are untrusted, and may overlap. Any part of the frame that they do not cover
is rendered here, so a bad piece cannot prevent the frame from being finished.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from mesh.engines.contract import Control, Files, Session
from mesh.model.traits import Picture
from mesh.model.units import Unit

if TYPE_CHECKING:  # imports numpy
    from mesh.render.pixels import Payload


def finish(session: Session, picture: Picture, unit: Unit, files: Iterable[str], control: Control) -> Files:
    """Run the post-processing `unit`. `files` hold the payloads of the pieces, in order. The session's
    errors propagate."""
    pieces: list[Payload] = []
    covered = 0
    for file in files:
        piece = _read(file, picture, unit.frame, control)
        if piece is None or piece.unit.stop <= covered:
            continue
        pieces += _rendered(session, Unit(unit.frame, covered, piece.unit.start), control)
        pieces.append(_from(piece, covered))
        covered = piece.unit.stop
    pieces += _rendered(session, Unit(unit.frame, covered, picture.grid.count), control)
    return session.finish(unit.frame, pieces, control)


def pixels_of(payload: Path, picture: Picture, frame: int) -> Payload:
    """Decode a piece of a frame. Raises BadPixels if it is not one, before allocating the memory that it claims to need."""
    from mesh.render.pixels import BadPixels, decode, unfold

    data = payload.read_bytes()
    head, _ = unfold(data)
    if (head.unit.frame, head.grid, head.planes) != (frame, picture.grid, picture.planes):
        raise BadPixels(reason=f"they do not belong to frame {frame} of their job")
    return decode(data)


def _read(file: str, picture: Picture, frame: int, control: Control) -> Payload | None:
    from mesh.render.pixels import BadPixels

    try:
        return pixels_of(Path(file), picture, frame)
    except (BadPixels, OSError) as error:
        control.warn(f"a piece of frame {frame} is rendered again because it cannot be read: {error}")
        return None


def _from(piece: Payload, bucket: int) -> Payload:
    """Return the piece without the buckets before `bucket`."""
    start = max(bucket, piece.unit.start)
    unit = Unit(piece.unit.frame, start, piece.unit.stop)
    return replace(piece, unit=unit, buckets=piece.buckets[start - piece.unit.start :])


def _rendered(session: Session, gap: Unit, control: Control) -> list[Payload]:
    """Render the buckets of `gap`, which no piece covers."""
    pieces: list[Payload] = []
    while gap.size > 0:
        piece = session.render(gap, control)
        assert not isinstance(piece, Files), (
            "the engine returned files instead of pixels for a piece of a frame"
        )
        pieces.append(piece)
        gap = Unit(gap.frame, piece.unit.stop, gap.stop)
    return pieces
