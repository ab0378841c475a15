"""Which files a scene takes along by itself, and about which its user is asked: it may be a stranger's, and name private files.

By itself it takes what lies in its project (`Plan.project`), what is installed for everybody, and what lies in a folder of
`libraries` in mesh.toml. Links count as what they lead to. Hidden files and the node's own are always asked about.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path

from mesh.config.node_files import node_file_test
from mesh.config.paths import Paths
from mesh.errors import MeshError, Mistakes, marked
from mesh.jobs.files.libraries import check_libraries, library_problem
from mesh.scenes.pack import SceneFile, counted, listed
from mesh.scenes.project import holds_anything, project_of
from mesh.system import locations
from mesh.system.real_paths import without_links


class FilesOutside(MeshError):
    """{file} uses {count} from outside its project {project}: {names}. To upload them, add --allow-outside{always}"""

    kind = "FilesOutside"


class NoProject(FilesOutside):
    """{file} is in {folder}, a general-purpose folder that does not count as a project, and it uses {count}: {names}.
    Move the scene and these files into a folder of their own. To upload them from where they are, add
    --allow-outside{always}"""

    kind = "NoProject"


class HiddenFiles(FilesOutside):
    """{file} uses {count}: {names}. Hidden files, and those in hidden folders, are uploaded only if you add --allow-outside."""

    kind = "FilesOutside"


def check_outside(
    files: Sequence[SceneFile],
    project: Path | None,
    libraries: Collection[str],
    chosen: Collection[str] = (),
    *,
    from_addon: bool = False,
) -> None:
    """`files` are those that nobody named but the scene, which is the first. Raises FilesOutside for those that are to be asked
    about, or BadLibrary. `libraries` and `chosen` are as in `inside_test`."""
    if len(files) == 1:
        return
    scene = Path(os.path.abspath(files[0].local))
    project = project or project_of(scene)
    folders: tuple[str | Path, ...] = (project, scene, *locations.SHARED_FOLDERS)
    is_inside = inside_test(folders, libraries, chosen)
    refused = {file: _real(file.local) for file in files[1:] if not is_inside(file.local)}
    if not refused:
        return
    check_libraries(chosen)
    places = list(map(_real, (*folders, *libraries)))
    hidden = {file: real for file, real in refused.items() if _is_hidden(real, places)}
    outside = {file: real for file, real in refused.items() if file not in hidden}

    def error(kind: type[FilesOutside], found: Mapping[SceneFile, Path], noun: str, always: str) -> MeshError:
        return kind(
            file=scene.name,
            folder=scene.parent,
            count=counted(list(found), noun),
            project=project,
            names=listed([_told(file, real) for file, real in found.items()]),
            always=always,
            remedies=[("--allow-outside",)],
        )

    mistakes = Mistakes()
    if outside:
        kind = NoProject if project == scene else FilesOutside
        mistakes.add(
            error(kind, outside, "file", _for_always(outside.values(), scene, from_addon=from_addon))
        )
    if hidden:
        mistakes.add(error(HiddenFiles, hidden, "hidden file", "."))
    mistakes.tell()


def inside_test(
    folders: Iterable[str | Path], libraries: Collection[str] = (), chosen: Collection[str] = ()
) -> Callable[[str | Path], bool]:
    """Return a test for whether one of `folders` or `libraries` holds a file.

    The server of a library may hang, so a library is touched only if the file's path names it, or if no other place holds the
    file. Those that are `chosen` in the add-on hold nothing if they have a `library_problem`.
    """
    is_in_folders = _folders_test(folders)
    named = {library: Path(os.path.abspath(os.path.expanduser(library))) for library in libraries}

    @cache
    def library_test(library: str) -> Callable[[str | Path], bool]:
        is_refused = library in chosen and library_problem(library)
        return _folders_test(() if is_refused else (library,))

    def is_inside(file: str | Path) -> bool:
        if is_in_folders(file):
            return True
        path = Path(os.path.abspath(file))
        likely = [library for library in libraries if path.is_relative_to(named[library])]
        return any(library_test(library)(file) for library in (*likely, *libraries))

    return is_inside


def _folders_test(folders: Iterable[str | Path]) -> Callable[[str | Path], bool]:
    """It resolves each folder once, because that is slow."""
    places = list(map(_real, folders))
    is_node_file = node_file_test(*places)

    @cache
    def holds(path: str) -> bool:
        real = _real(path)
        return any(_holds(place, real) for place in places) and not is_node_file(real)

    def is_inside(file: str | Path) -> bool:
        folder, name = os.path.split(file)
        is_plain = not (name.startswith(".") or os.path.islink(file) or is_node_file(file))
        return (is_plain and holds(folder)) or holds(os.fspath(file))

    return is_inside


def files_outside(
    files: Iterable[str], project: Path, libraries: Collection[str], chosen: Collection[str]
) -> list[str]:
    """Return those of `files` that are uploaded only with the user's permission."""
    is_inside = inside_test((project, *locations.SHARED_FOLDERS), libraries, chosen)
    return [file for file in files if not is_inside(file)]


def _real(path: str | Path) -> Path:
    return Path(without_links(Path(path).expanduser()))


def _holds(place: Path, real: Path) -> bool:
    return real.is_relative_to(place) and not any(
        part.startswith(".") for part in real.relative_to(place).parts
    )


def _is_hidden(real: Path, places: Iterable[Path]) -> bool:
    """Whether its own name is hidden, or that of a folder between it and one of the `places`."""
    return real.name.startswith(".") or any(
        real.is_relative_to(place) and not _holds(place, real) for place in places
    )


def _told(file: SceneFile, real: Path) -> str:
    said = Path(os.path.abspath(file.local))
    return str(real) if real == said else f"{file.tree_path} (a link to {real})"


def _for_always(files: Collection[Path], scene: Path, *, from_addon: bool) -> str:
    """The end of the sentence, with the line that lets them go along unasked, unless that would let anything go."""
    folders = _folders(files, scene)
    if any(map(holds_anything, folders)) or any(map(node_file_test(scene), files)):
        return "."
    names = ", ".join(f'"{folder}"' for folder in folders)
    if from_addon and not any(library_problem(str(folder)) for folder in folders):
        return marked(
            ". To allow them for every scene, add {names} under {@library-folders:“Library Folders”} in this add-on's preferences.",
            names=names,
        )
    file = Paths.locate().config_file
    return f". To allow them for every scene, add this line at the top of {file}: libraries = [{names}]"


def _folders(files: Iterable[Path], scene: Path) -> list[Path]:
    """The fewest that have them all, but none that holds the scene or the user's home as well."""
    parents = sorted({file.parent for file in files})
    if len({folder.drive.lower() for folder in parents}) > 1:
        return parents
    whole = Path(os.path.commonpath(parents))
    too_much = any(one.is_relative_to(whole) for one in (Path.home(), _real(scene)))
    holds_all = all(_holds(whole, folder) for folder in parents)  # it does not cover its hidden folders
    return [whole] if holds_all and not (too_much or holds_anything(whole)) else parents
