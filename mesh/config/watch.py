"""The tables `[[watch]]` of mesh.toml."""

from __future__ import annotations

from dataclasses import field

from mesh.config import values
from mesh.config.values import setting
from mesh.lazy.dataclasses import dataclass

OTHER_TOML = ("mesh.toml", "pyproject.toml", "blender_manifest.toml")
"""These are never job files."""

_folder = values.text(r"([/~\\]|[A-Za-z]:)[^\x00]*", "an absolute path, such as /mnt/projects/film")
_template = values.text(r"\S+", "names of command templates, such as povray")
_repository = values.text(r"\S.*", "URLs of repositories, such as https://git.example.com/film.git")


@dataclass(frozen=True, slots=True)
class WatchConfig:
    """A shared project folder whose job files this node submits."""

    folder: str = field(metadata={"read": _folder})
    """The folder to scan. Its job files can read and write only inside it."""
    depth: int = setting(2, values.integer(0, 16))
    """How many levels of subfolders are scanned too."""
    settle_seconds: float = setting(5.0, values.number(0.1, 3600))
    """How long a job file and its scene must stay unchanged before they are submitted."""
    timeout_minutes: float = setting(60.0, values.number(0.01, 10_000))
    """How long it may take to inspect and store the scenes of one job file."""
    allow_scripts: bool = setting(False, values.flag)
    """Let job files allow the scripts in their scenes."""
    allow_outside: bool = setting(False, values.flag)
    """Let job files read and write every file that this node's user can."""
    allow_templates: tuple[str, ...] = setting((), values.tuple_of(_template))
    """The command templates that job files may use."""
    allow_repositories: tuple[str, ...] = setting((), values.tuple_of(_repository))
    """The Git and Subversion URLs that job files may check out, with the credentials of this node's user."""
