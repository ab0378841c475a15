"""The project that a scene belongs to, whose files go along without a question."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from mesh.system.real_paths import without_links


def project_of(scene: Path, above: int = 0) -> Path:
    """The folder of a scene, or one up to so many `above` it, but never one that `holds_anything`. A scene that lies right in
    such a folder has no project but itself."""
    project = scene
    for folder in scene.parents[: above + 1]:
        if holds_anything(folder):
            break
        project = folder
    return project


def is_inside(folder: Path, path: str) -> bool:
    """Return whether `path` is below `folder` and not hidden. Links count as what they lead to."""
    place = without_links(folder).rstrip(os.sep)
    real = without_links(path)
    return (real + os.sep).startswith(place + os.sep) and f"{os.sep}." not in real[len(place) :]


def holds_anything(folder: Path) -> bool:
    """Whether things of all kinds come together there, as in the user's home, his downloads, or on a whole disk. Links count as
    what they lead to."""
    real = without_links(folder)
    return os.path.ismount(real) or real in map(without_links, general_folders())


def general_folders() -> tuple[str | Path, ...]:
    """Return the temporary folders, the user's home with the folders above it, and standard folders such as Downloads."""
    import platformdirs  # slow to load, and seldom wanted

    return (
        *(tempfile.gettempdir(), "/tmp", "/var/tmp"),
        Path.home(),
        *Path.home().parents,
        *Path(without_links(Path.home())).parents,
        platformdirs.user_desktop_path(),
        platformdirs.user_documents_path(),
        platformdirs.user_downloads_path(),
        platformdirs.user_music_path(),
        platformdirs.user_pictures_path(),
        platformdirs.user_videos_path(),
    )
