"""The owner's answer to whether scenes may run programs on a machine that cannot sandbox them.

It is kept in the data folder, because mesh never edits mesh.toml. `unconfined = true` in that file also counts as yes.
"""

from __future__ import annotations

from pathlib import Path

from mesh.config.answers import read_answer, save_answer
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig

QUESTION = (
    "A scene that is rendered with Blender or another program can contain scripts, and this computer cannot fully "
    "isolate them. Anyone who may submit jobs to your farm could then run programs here, read your files and use your network. "
    "Agree only if you trust all of them. You can submit your own jobs to other machines either way. "
    "Render such scenes on this computer?"
)
HOW_TO_AGREE = "If you trust everyone who submits jobs, run `mesh join --allow-unconfined`"


def consent(paths: Paths, config: NodeConfig) -> bool | None:
    """Return the answer, or None if the owner has not given one. A damaged file is no answer."""
    return config.unconfined or read_answer(_file(paths), "unconfined")


def save_consent(paths: Paths, *, allow: bool) -> None:
    """Raises AnswerNotSaved."""
    save_answer(_file(paths), "unconfined", allow=allow)


def _file(paths: Paths) -> Path:
    return paths.home / "consent.json"
