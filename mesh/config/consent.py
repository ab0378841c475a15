"""The owner's answer to whether scenes may run programs on a machine that cannot sandbox them.

It is kept in the data folder, because mesh never edits mesh.toml. `unconfined = true` in that file also counts as yes.
"""

from __future__ import annotations

import json
from pathlib import Path

from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.errors import MeshError
from mesh.system import files

QUESTION = (
    "A scene that is rendered with Blender or another program can contain scripts, and this computer cannot fully "
    "isolate them. Anyone who may submit jobs to your farm could then run programs here, read your files and use your network. "
    "Agree only if you trust all of them. You can submit your own jobs to other machines either way. "
    "Render such scenes on this computer?"
)
HOW_TO_AGREE = "If you trust everyone who submits jobs, run `mesh join --allow-unconfined`"


class AnswerNotSaved(MeshError):
    """Your answer cannot be saved in {file}: {reason}. Make that folder writable, and try again."""

    kind = "AnswerNotSaved"


def consent(paths: Paths, config: NodeConfig) -> bool | None:
    """Return the answer, or None if the owner has not given one. A damaged file is no answer."""
    if config.unconfined:
        return True
    try:
        answer = json.loads(_file(paths).read_bytes())["unconfined"]
    except (OSError, ValueError, KeyError, TypeError, RecursionError):
        return None
    return answer if isinstance(answer, bool) else None


def save_consent(paths: Paths, *, allow: bool) -> None:
    """Raises AnswerNotSaved."""
    try:
        paths.home.mkdir(mode=files.PRIVATE_FOLDER, parents=True, exist_ok=True)
        files.write(_file(paths), json.dumps({"unconfined": allow}).encode())
        files.sync(_file(paths))
    except OSError as error:
        raise AnswerNotSaved(file=_file(paths), reason=error.strerror) from error


def _file(paths: Paths) -> Path:
    return paths.home / "consent.json"
