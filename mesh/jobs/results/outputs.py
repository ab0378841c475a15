"""Decides where frames are written on the user's disk: `-o` patterns, existing files and the work folder.

Problems with the output folder are detected before anything is rendered.
"""

from __future__ import annotations

import errno
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import field
from enum import StrEnum
from functools import lru_cache
from pathlib import Path

from mesh.config.names import composed
from mesh.engines.payloads.complete import is_complete
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode, MeshError, marked
from mesh.lazy.dataclasses import dataclass
from mesh.model.frames import FrameSet
from mesh.model.traits import FRAME_IN_MEMORY, PASSES_ENDING, ending_of
from mesh.model.words import listed
from mesh.system import files as system_files
from mesh.system import paths, resources
from mesh.system.path_faults import why_unwritable
from mesh.system.staging import new_folder

_MAX_PLANNERS = 64
DEFAULT_FOLDER = "renders"

_MOVIES = (".mov", ".mp4", ".mkv", ".avi", ".webm", ".mxf")
_FOREIGN = frozenset(
    (
        ".jpg",
        ".jpeg",
        ".tif",
        ".tiff",
        ".tga",
        ".bmp",
        ".gif",
        ".webp",
        ".hdr",
        ".dpx",
        ".exr",
        ".png",
        ".mov",
        ".mp4",
        ".mkv",
        ".avi",
    )
)
"""Image and movie extensions. An output path that ends in one of these is taken as a file name, not a
folder."""
_OWN_FORMATS = marked(" (`mesh submit SCENE --help` lists the renderer's own options, such as a file format)")


class BadOutput(MeshError):
    """The output {text!r} is not valid: {reason}. Give a folder, or a file name pattern such as renders/shot.####."""

    kind = "BadOutput"
    exit_code = ExitCode.USAGE


class FormatHasNoEffect(BadOutput):
    """The renderer writes {endings} itself, so --format has no effect. Leave that option out{hint}."""

    kind = "BadOutput"


class OutputExists(MeshError):
    """{names} in {folder} would be overwritten. Add --overwrite to replace them, or --skip-existing to keep them."""

    kind = "OutputExists"


class FramesExist(OutputExists):
    """{names} in {folder} would be overwritten. Add --update to render only what is missing or stale, --overwrite to replace
    them all, or --skip-existing to keep them."""

    kind = "OutputExists"


class UnwritableFolder(MeshError):
    """The folder {folder} cannot be written to: {reason}. {@other-output:Choose another with -o}."""

    kind = "UnwritableFolder"


class OutputDiskFull(MeshError):
    """The disk of {folder} is full."""

    kind = "OutputDiskFull"


class FolderLost(MeshError):
    """Frames can no longer be written to {folder}: {reason}."""

    kind = "FolderLost"


class NoRoomForFrame(MeshError):
    """Assembling a frame takes {need:.1f} GB on the disk of {folder}, which has {free:.1f} GB free. Free some space,
    {@other-disk:choose another disk with -o, or use a smaller --resolution or fewer layers}."""

    kind = "NoRoomForFrame"


class Format(StrEnum):
    EXR = "exr"
    PNG = "png"


@dataclass(frozen=True, slots=True)
class OutputPattern:
    """The paths of a job's frames. `stem` holds one run of `#`, which the frame number replaces. For a
    single frame it may have none."""

    folder: Path
    stem: str
    endings: tuple[str, ...]
    """The extensions of the files that every frame has, such as `.exr`."""
    others: tuple[str, ...] = field(default=(), compare=False)
    """The additional files that every frame is known to have, as in `Plan.beside`."""

    def name(self, frame: int) -> Path:
        """Return a frame's path without an extension."""
        return self.folder / self.file_name(frame)

    def file_name(self, frame: int) -> str:
        """The last part of `name`. As in Blender, a minus sign precedes the padding: `-0005`."""
        return _name_format(self.stem).format(sign="-" if frame < 0 else "", number=abs(frame))

    def frame_of(self, name: str) -> int | None:
        """The frame that a file of this name belongs to, whatever its case. It is 1 if the pattern has no number."""
        found = _names(self.stem, self.endings).fullmatch(composed(name))
        return found and (int(found[1]) if found.groups() else 1)

    def files(self, frame: int) -> tuple[Path, ...]:
        """Return the frame's paths, one for each extension."""
        name = self.name(frame)
        return tuple(name.with_name(name.name + ending) for ending in self.endings)

    def exists(self, frame: int) -> bool:
        """Return whether all files of a frame are on disk. Empty and truncated files do not count."""
        return all(map(is_complete, self.files(frame)))

    def is_whole(self, frame: int) -> bool:
        """Like `exists`, but the frame's `others` must be there too."""
        return all(one.exists(frame) for one in self.with_others())

    def listed(self, frames: Sequence[int]) -> Sequence[int]:
        """Return the `frames` that may have a file. The folder is listed once, because checking a million
        frames one by one takes minutes."""
        parts = re.split("#+", composed(self.stem))
        if len(parts) == 1:
            return frames
        try:
            names = map(composed, os.listdir(self.folder))
        except FileNotFoundError:
            return ()
        except OSError:
            return frames
        numbered = re.compile(r"(-?\d+)".join(map(re.escape, parts)), re.IGNORECASE)
        numbers = {int(found[1]) for found in map(numbered.match, names) if found}
        if isinstance(frames, FrameSet):
            return sorted(filter(frames.__contains__, numbers))
        return [frame for frame in frames if frame in numbers]

    def beside(self, file: str) -> OutputPattern:
        """Return the pattern of an additional file of each frame. `file` is an entry of `Plan.beside`."""
        path = self.folder / file
        return OutputPattern(path.parent, path.stem, (path.suffix,))

    def with_others(self) -> tuple[OutputPattern, ...]:
        """This pattern, followed by those of its `others`."""
        return (self, *map(self.beside, self.others))

    def __str__(self) -> str:
        """It leaves out the passes. Scripts and `mesh encode` read this text, and it identifies a shot with or without them."""
        endings = [*self.endings[:1], *(ending for ending in self.endings[1:] if ending != PASSES_ENDING)]
        if len(endings) == 1:
            return f"{self.folder / self.stem}{endings[0]}"
        dot = "." * all(ending.startswith(".") for ending in endings)  # a view's suffix precedes the dot
        return f"{self.folder / self.stem}{dot}{{{','.join(ending[len(dot) :] for ending in endings)}}}"


def without_endings(pattern: str) -> str:
    """Remove the endings from the text of an `OutputPattern`, such as `.png`, `.{exr,png}` or `{_L.png,_R.png}`."""
    return re.sub(r"\.?\{[^{}/\\]*\}$|\.\w*[A-Za-z]\w*$", "", pattern)


@lru_cache(maxsize=256)
def _name_format(stem: str) -> str:
    """The stem as a string for `str.format`. An update names every frame of a film."""
    literal = stem.replace("{", "{{").replace("}", "}}")
    return re.sub("#+", lambda hashes: f"{{sign}}{{number:0{len(hashes[0])}d}}", literal)


@lru_cache(maxsize=256)
def _names(stem: str, endings: tuple[str, ...]) -> re.Pattern[str]:
    numbered = r"(-?\d+)".join(map(re.escape, re.split("#+", composed(stem))))
    return re.compile(f"{numbered}(?:{'|'.join(map(re.escape, endings))})", re.IGNORECASE)


def name_key(name: str) -> str:
    """Return the form in which output names are compared. macOS treats composed and decomposed Unicode as
    the same name, even on another system's share."""
    return paths.fold_case(composed(name))


def parse_output(
    text: str | None, name: str, formats: Sequence[Format], frames: int, finished: Sequence[str] = ()
) -> OutputPattern:
    """Return the pattern that `-o text` specifies for `frames` frames of a job called `name`.

    The last path component is a pattern if it has frame padding (`#`) or an image extension. Otherwise it is
    a folder, in which frames are named after the job. A `#` in a folder's name is kept: such a folder needs a
    trailing slash, unless it exists already.

    The extension selects the format, unless `formats` does. If the renderer writes files itself, `finished`
    lists the files of every frame, as in `Picture.files`. Raises BadOutput.
    """
    path = Path(text or DEFAULT_FOLDER)
    if reason := paths.problem(path.anchor, "/".join(path.parts[bool(path.anchor) :])):
        raise BadOutput(text=text, reason=reason)
    ending = path.suffix.lower()
    own = tuple(map(ending_of, finished))
    if own and formats:
        raise FormatHasNoEffect(endings=" and ".join(own), hint=_OWN_FORMATS)
    chosen = own or tuple(f".{form.value}" for form in formats or Format)
    is_image = ending in (own or [f".{form.value}" for form in Format])
    if ending in _FOREIGN and not is_image:
        written = listed(own) if own else "EXR and PNG"
        raise BadOutput(
            text=text,
            reason=f"frames are written as {written}, not as {ending}" + (_OWN_FORMATS if own else ""),
        )
    if _may_be_folder(text) and not is_image:
        movie = Path(file_name(name))
        if frames == 1 and own == (movie.suffix.lower(),) and own[0] in _MOVIES:
            return OutputPattern(path, movie.stem, own)  # a movie job is named after its file
        return OutputPattern(path, f"{file_name(name)}.####", chosen)
    stem = path.name[: -len(path.suffix)] if is_image else path.name
    if len(re.findall("#+", stem)) > 1:
        raise BadOutput(text=text, reason="it has frame padding (####) in more than one place")
    if "#" not in stem and frames > 1:
        raise BadOutput(text=text, reason=f"{frames} frames need frame padding (####) in the file name")
    if is_image and ending not in chosen:
        raise BadOutput(
            text=text,
            reason=marked("it ends in {ending}, which is not among the formats of --format", ending=ending),
        )
    return OutputPattern(path.parent, stem, (ending,) if is_image and not (own or formats) else chosen)


def names_folder(text: str | None) -> bool:
    """Return whether `-o text` names a folder, as far as that can be decided without a job."""
    is_file = Path(text or "").suffix.lower() in (*_FOREIGN, *_MOVIES)
    return _may_be_folder(text) and not is_file


def _may_be_folder(text: str | None) -> bool:
    path = Path(text or DEFAULT_FOLDER)
    return "#" not in path.name or (text or "").endswith(("/", os.sep)) or os.path.isdir(path)


def file_name(name: str) -> str:
    """Convert a job's name to text that is valid in a file name on every platform."""
    plain = re.sub(r"[^\w.+-]+", "_", name).replace("#", "_").strip(".") or "frame"
    return f"_{plain}" if paths.problem("", plain) else plain


def frames_to_write(pattern: OutputPattern, frames: Iterable[int], existing: Existing) -> tuple[int, ...]:
    """Return the frames to render or fetch. Raises OutputExists if any of their files exists and
    `existing` is REFUSE."""
    wanted, patterns = tuple(frames), pattern.with_others()
    if existing is Existing.SKIP:
        whole = set.intersection(*(set(filter(one.exists, one.listed(wanted))) for one in patterns))
        return tuple(frame for frame in wanted if frame not in whole)
    if existing is Existing.REFUSE:
        likely = (file for one in patterns for frame in one.listed(wanted) for file in one.files(frame))
        there = [str(file.relative_to(pattern.folder)) for file in likely if file.exists()]
        if there:
            names = ", ".join(there[:3]) + (f" and {len(there) - 3} more files" if len(there) > 3 else "")
            raise OutputExists(names=names, folder=pattern.folder)
    return wanted


@contextmanager
def work_folder(pattern: OutputPattern) -> Iterator[Path]:
    """Create a hidden folder for partial frames inside the output folder, and remove it on exit.

    Creating it proves that the output folder is writable. Raises UnwritableFolder.
    """
    missing = [folder for folder in (pattern.folder, *pattern.folder.parents) if not folder.exists()]
    try:
        work = _new_hidden_folder(pattern.folder)
    except OSError as error:
        _remove_empty(missing)
        reason = why_unwritable(pattern.folder, error.strerror)
        raise UnwritableFolder(folder=pattern.folder, reason=reason) from error
    try:
        yield work
    finally:
        system_files.remove_tree(work)
        _remove_empty(missing)


def _new_hidden_folder(output: Path) -> Path:
    """Create a hidden folder in `output`. Raises OSError.

    It retries, because other planners may be checking the same new output folder, and each removes that
    folder again if it is still empty.
    """

    def make() -> Path:
        output.mkdir(parents=True, exist_ok=True)
        return new_folder(output, ".mesh-")

    for _ in range(_MAX_PLANNERS):
        with suppress(FileNotFoundError, FileExistsError):
            return make()
    return make()


def check_room(folder: Path, frame_bytes: int) -> None:
    """Raise NoRoomForFrame if a frame is so large that it is assembled on disk, and the disk lacks the
    space. Call this before anything is rendered."""
    free = resources.disk_usage(folder).free
    if free < frame_bytes and frame_bytes > FRAME_IN_MEMORY:
        raise NoRoomForFrame(need=frame_bytes / 1e9, folder=folder, free=free / 1e9)


def _remove_empty(folders: Iterable[Path]) -> None:
    """Remove output folders that were created but received no frames. `folders` are ordered innermost
    first, and the first one that cannot be removed ends the cleanup."""
    for folder in folders:
        try:
            folder.rmdir()
        except OSError:
            return


def disk_error(error: OSError, folder: Path) -> MeshError:
    """Convert an `error` from writing into `folder` to an error for the user. It inspects the folder, and so blocks."""
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        return OutputDiskFull(folder=folder)
    return FolderLost(folder=folder, reason=why_unwritable(folder, error.strerror))
