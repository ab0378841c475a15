"""What a scene can contribute to a movie of its frames."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from mesh.lazy.dataclasses import dataclass
from mesh.media.settings import MovieSettings


@dataclass(frozen=True, slots=True)
class SceneMovie:
    output: Path
    """The file that the renderer itself would write."""
    settings: MovieSettings
    sound: Path | None
    notes: tuple[str, ...]
    """How the movie differs from what the scene asks for, as continuations of `Note: `."""
    mixed: tuple[str, ...] = ()
    """The files from which `sound` was mixed."""
    other_outputs: tuple[Path, ...] = ()
    """The movies of further views, such as the right eye. They belong to the `Picture.files` after the first."""


@dataclass(frozen=True, slots=True)
class MovieExport:
    movie: Callable[[Path], SceneMovie | None] | None = None
    """Set if the scene's output is a movie. It starts the renderer, which writes into the given folder."""
    manual_note: str = ""
    """The plan's note on encoding the frames by hand. It is not shown if the farm makes the movie."""
    note_for: Callable[[str], str] | None = None
    """Returns that note for frames that are named `NAME.####`, given the name."""
