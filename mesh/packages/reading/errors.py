"""Errors of reading a package."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from mesh.errors import ExitCode, MeshError
from mesh.model.words import harmless


class UnreadablePackage(MeshError):
    """{path} cannot be read: {reason}. {remedy}"""

    exit_code = ExitCode.USAGE

    def __init__(
        self, path: Path, reason: str, remedy: str = "Check the package with `mesh verify`, or copy it again."
    ) -> None:
        self.path, self.reason = path, harmless(reason)
        super().__init__(path=harmless(str(path)), reason=self.reason, remedy=remedy)


class Malformed(Exception):
    """A parser's reason for refusing its input. `reading` adds the name of the file."""


@contextmanager
def reading(path: Path) -> Iterator[None]:
    """Turn the errors of opening and parsing a file into UnreadablePackage."""
    try:
        yield
    except Malformed as error:
        raise UnreadablePackage(path, str(error)) from error
    except struct.error as error:
        raise UnreadablePackage(path, "one of its fields has the wrong length") from error
    except OSError as error:
        raise UnreadablePackage(path, (error.strerror or "it cannot be opened").lower()) from error
