"""Errors of reading subtitles."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec

from mesh.errors import ExitCode, MeshError, marked
from mesh.model.words import harmless


class BadSubtitles(MeshError):
    """The subtitles cannot be used: {reason}."""

    kind = "BadSubtitles"
    exit_code = ExitCode.USAGE


class UnreadableText(Exception):
    """A parser's reason for refusing a file. It continues a sentence that starts with the file's name."""

    def __init__(self, reason: str, remedy: str = "") -> None:
        self.reason = reason
        self.marked_text = marked(
            "{reason}. {remedy}" if remedy else "{reason}", reason=reason, remedy=remedy
        )
        super().__init__(str(self.marked_text))


@contextmanager
def naming(name: str) -> Iterator[None]:
    """Turn the errors of opening and parsing a file into BadSubtitles."""
    try:
        yield
    except UnreadableText as error:
        reason = marked("{name} {reason}", name=name, reason=error.marked_text)
        raise BadSubtitles(reason=reason.cleaned(harmless)) from error
    except OSError as error:
        problem = (error.strerror or "unknown error").lower()
        raise BadSubtitles(reason=harmless(f"{name} cannot be read ({problem}). Check its name")) from error


def is_installed(library: str) -> bool:
    """The Blender extension has neither ttconv nor fontTools."""
    return find_spec(library) is not None


def require(library: str) -> None:
    if not is_installed(library):
        raise BadSubtitles(
            reason=f"they need {library}, which the Blender extension does not include. "
            "Use a machine on which mesh is installed with pipx"
        )
