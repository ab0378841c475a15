"""Parses a job file into one entry for each job. The keys at the top are defaults for every `[[job]]`."""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from mesh.config.toml_file import BadToml, parse_toml
from mesh.errors import ExitCode, MeshError, as_marked, marked
from mesh.lazy.dataclasses import dataclass
from mesh.model.shots import FilmPlace
from mesh.model.words import harmless

MAX_BYTES = 256_000
MAX_JOBS = 1000
_HEADER = re.compile(r"""\[+\s*["']?([\w-]+)["']?\s*(\.)?""")
_KEY = re.compile(r"""["']?([\w-]+)["']?\s*[=.]""")


class BadJobFile(MeshError):
    """{place}: {reason}"""

    kind = "BadJobFile"

    def __init__(self, place: object, reason: object, exit_code: ExitCode = ExitCode.USAGE) -> None:
        super().__init__(place=harmless(str(place)), reason=as_marked(reason).cleaned(harmless))
        self.exit_code = exit_code
        self.cause = reason if isinstance(reason, MeshError) else None


@dataclass(frozen=True, slots=True)
class JobKey:
    value: Any
    place: str
    """The file and line, for messages."""
    is_default: bool


@dataclass(frozen=True, slots=True, eq=False)
class JobEntry:
    folder: Path
    """The folder of the job file, where relative paths start."""
    place: str
    keys: Mapping[str, JobKey]
    """The names are spelled like options, without the leading dashes."""
    film: FilmPlace | None = None

    def texts(self, name: str) -> list[str]:
        """Return a key's value, or the items of its list, as text."""
        value = self.keys[name].value if name in self.keys else []
        return [str(item) for item in (value if isinstance(value, list) else [value])]


def read_job_file(file: Path) -> bytes:
    """Raises BadJobFile."""
    try:
        with file.open("rb") as stream:
            return stream.read(MAX_BYTES + 1)
    except OSError as error:
        raise BadJobFile(file, f"This job file cannot be read: {error.strerror}.") from error


def parse_job_file(file: Path, data: bytes, warn: Callable[[str], None]) -> list[JobEntry]:
    """Raises BadJobFile if the file as a whole is unusable. The keys are checked later."""
    if len(data) > MAX_BYTES:
        raise BadJobFile(
            file,
            marked(
                "A job file can have at most {max_bytes} kB. Split it, or add --engine if it is a scene.",
                max_bytes=MAX_BYTES // 1000,
            ),
        )
    try:
        top = parse_toml(data, lambda message: warn(f"{file}: {message}"))
    except BadToml as error:
        raise BadJobFile(file, ". ".join(error.args)) from None
    except (RecursionError, ValueError):
        raise BadJobFile(file, "A value is too long or too deeply nested. Remove it.") from None
    lines = _line_numbers(data)

    def place(job: int, key: str) -> str:
        line = lines.get((job, key)) or lines.get((job, ""))
        return f"{file}, line {line}" if line else f"{file}, job {job}" if job else str(file)

    def keys(job: int, table: Mapping[str, Any]) -> dict[str, JobKey]:
        found: dict[str, JobKey] = {}
        for key, value in table.items():
            name = key.lower().replace("_", "-").lstrip("-")
            if name in found:
                raise BadJobFile(place(job, key), f"{name} is set twice. Remove one of them.")
            found[name] = JobKey(value, place(job, key), is_default=not job)
        return found

    tables = top.pop("job", [{}])
    tables = [tables] if isinstance(tables, dict) else tables
    if not (isinstance(tables, list) and tables and all(isinstance(table, dict) for table in tables)):
        raise BadJobFile(place(0, "job"), "Write [[job]] on a line of its own before each job.")
    if len(tables) > MAX_JOBS:
        raise BadJobFile(file, f"A job file can have at most {MAX_JOBS} jobs. Split it.")
    defaults = keys(0, top)
    path, digest = os.path.abspath(file), hashlib.sha256(data).hexdigest()
    return [
        JobEntry(
            file.parent,
            place(job, "") if table or len(tables) > 1 else str(file),
            defaults | keys(job, table),
            FilmPlace(path, digest, job - 1),
        )
        for job, table in enumerate(tables, 1)
    ]


def _line_numbers(data: bytes) -> dict[tuple[int, str], int]:
    """Find the line of each key, which tomllib does not report. Job 0 is the top, and an empty key is a job's header.

    Keys are ASCII, so dropping all other bytes works for every encoding that `parse_toml` reads.
    """
    found: dict[tuple[int, str], int] = {}
    job = 0
    for number, raw in enumerate(data.replace(b"\0", b"").splitlines(), 1):
        line = raw.decode("ascii", "ignore").strip()
        header = _HEADER.match(line)
        if header and header[1] != "job":
            found.setdefault((0, header[1]), number)
        elif header and not header[2]:
            job += 1
            found[job, ""] = number
        elif key := _KEY.match(line):
            found.setdefault((job, key[1]), number)
    return found
