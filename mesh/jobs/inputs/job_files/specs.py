"""Turns a job file's entry into a `JobSpec`. Its keys are the spec's own, so a new option or engine needs no code here."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.config.paths import with_home
from mesh.config.unknown_keys import similar
from mesh.engines.contract import Engine
from mesh.errors import BadFrameSet, MeshError, Mistakes, marked
from mesh.jobs.inputs.job_files.reading import BadJobFile, JobEntry, JobKey
from mesh.jobs.results.outputs import DEFAULT_FOLDER, names_folder
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.keys import Key, PathBase
from mesh.jobs.spec.options import (
    FIELDS,
    implied_engine,
    of_other_engines,
    read_value,
    with_values,
    written_keys,
)
from mesh.jobs.spec.values import on_this_machine
from mesh.model.frames import format_frames, parse_frames, parse_ranges
from mesh.model.shots import FilmPlace

GivenValues = Sequence[tuple[Key, Any]]
Overrides = Callable[[Engine[Any]], GivenValues]
"""Returns the options that replace the keys of every job that this engine renders."""

_NO_FILE = 'Name the scene file, as in file = "shots/010.blend".'
_EXCLUSIVE = ({"overwrite", "skip-existing", "update"}, {"dcp", "imf"})
"""An option on the command line replaces the other keys of its group too."""


def no_overrides(_renderer: Engine[Any]) -> GivenValues:
    return ()


def engine_of_entry(entry: JobEntry, choose: Callable[[JobSpec], Engine[Any]]) -> Engine[Any]:
    """Return the engine whose options the entry can have. Raises BadJobFile."""
    files: tuple[str, ...] = ()
    with suppress(BadJobFile):  # `entry_spec` reports it
        files = _scenes(entry)
    try:
        named = "".join(entry.texts("engine")[:1]) or implied_engine(entry.keys, files)
        return choose(JobSpec(files, str(entry.folder), engine=named))
    except MeshError as error:
        raise BadJobFile(entry.keys["engine"].place, error) from None


def entry_spec(
    entry: JobEntry,
    renderer: Engine[Any],
    overrides: GivenValues,
    note: Callable[[str], None],
    mistakes: Mistakes,
) -> JobSpec | None:
    """Return the entry's spec without its `after`, or None if it names no usable scene.

    Each invalid key is added to `mistakes` and left out.
    """
    files: tuple[str, ...] = ()
    with mistakes:
        files = _scenes(entry)
    options = written_keys(renderer)
    replaced = {one.flag for one, _ in overrides}
    excluded = {name for group in _EXCLUSIVE if replaced & group for name in group}
    given: list[tuple[Key, Any]] = []
    for name, key in entry.keys.items():
        with mistakes:
            if name in options and name not in ("after", *replaced, *excluded):
                given += _values(options[name], key, entry.folder)
            elif name not in (*options, "file"):
                _refuse_unknown(name, key, options, is_sure=bool(files) or "engine" in entry.keys)
    if not files:
        return None
    spec = with_values(JobSpec(files, str(entry.folder.absolute())), (*given, *overrides))
    spec = replace(spec, film=_film_place(entry, replaced))
    if spec.output is None and not spec.scene_output and entry.folder != Path():
        spec = replace(spec, output=os.path.join(entry.folder, DEFAULT_FOLDER))
    if (
        spec.has_package
        and _may_clash(spec, spec.dcp or spec.imf, replaced)
        and replaced & {"frames", "output"}
        and not replaced & {"dcp", "imf"}
    ):
        note(
            marked(
                "{dcp} is not made again, because --frames or -o replaces the job file's value. Add --dcp or "
                "--imf to package these frames",
                dcp=spec.dcp or spec.imf,
            )
        )
        spec = spec.without_package()
    return spec if "movie" in replaced else _sparing_the_movie(spec, replaced, note)


def _film_place(entry: JobEntry, replaced: set[str]) -> FilmPlace | None:
    """A test of some frames in another folder is no shot of the film."""
    if entry.film is None or "frames" not in replaced:
        return entry.film
    if "output" in replaced:
        return None
    try:
        stated = format_frames(parse_frames(",".join(entry.texts("frames"))))
    except MeshError:  # the scene has the range, or the key has a mistake that does not matter now
        stated = ""
    return replace(entry.film, has_own_frames=False, shot_frames=stated)


def _may_clash(spec: JobSpec, result: str | None, replaced: set[str]) -> bool:
    """Whether the request could replace the real movie or package, or is a test that would be refused because it exists."""
    if spec.overwrite or spec.update:
        return True
    if not (result and replaced >= {"frames", "output"}):
        return False
    path = os.path.normpath(result)
    if not spec.is_batch:
        return _is_taken(path)
    # The batch's jobs are not known yet. Each fills in the placeholders, and may add its names after a hyphen.
    pattern = re.sub(r"\{\w+\}", "*", glob.escape(path))
    stem, extension = os.path.splitext(pattern) if result == spec.movie else (pattern, "")
    return any(map(_is_taken, glob.glob(pattern) + glob.glob(f"{stem}-*{extension}")))


def _is_taken(path: str) -> bool:
    """A package may be written into an empty folder."""
    return os.path.isfile(path) or bool(glob.glob("*", root_dir=path))


def _sparing_the_movie(spec: JobSpec, replaced: set[str], note: Callable[[str], None]) -> JobSpec:
    """A test of some frames, or into another folder, must not replace the movie of the real render."""
    if spec.movie is None or not _may_clash(spec, spec.movie, replaced):
        return spec
    if "frames" in replaced:
        note(
            marked(
                "{movie} is left as it is, because --frames replaces the job file's frames. Add --movie FILE to encode these",
                movie=spec.movie,
            )
        )
        return spec.without_movie()
    if "output" in replaced and spec.output:
        folder = spec.output if names_folder(spec.output) else os.path.dirname(spec.output)
        movie = os.path.join(folder, os.path.basename(spec.movie))
        note(
            marked(
                "the movie is written to {movie}, because -o replaces the job file's output. Choose another place with --movie",
                movie=movie,
            )
        )
        return replace(spec, movie=movie)
    return spec


def _scenes(entry: JobEntry) -> tuple[str, ...]:
    key = entry.keys.get("file")
    if key is None or not all(entry.texts("file") or [""]):
        hint = " The key scene chooses a scene within that file." if "scene" in entry.keys else ""
        raise BadJobFile(entry.place if key is None else key.place, _NO_FILE + hint)
    return tuple(file for _, files in _values(FIELDS["files"], key, entry.folder) for file in files)


def _refuse_unknown(name: str, key: JobKey, options: Iterable[str], *, is_sure: bool) -> None:
    """Unless the renderer `is_sure`, a key may be one of its options."""
    items = key.value if isinstance(key.value, list) else [key.value]
    if any(isinstance(item, dict) for item in items):
        hint = "Write [[job]] before each job, and put defaults at the top of the file, without a heading."
    elif close := similar(name, (*options, "file")):
        hint = f"Did you mean {' or '.join(close)}?"
    elif is_sure:
        hint = of_other_engines(name) or marked(
            "The keys are the options that `mesh submit SCENE --help` lists for this scene."
        )
    else:
        return
    raise BadJobFile(key.place, f"There is no key {name}. " + hint)


def _values(option: Key, key: JobKey, folder: Path) -> GivenValues:
    """Return the option with its value, or nothing if the key leaves it at its default."""
    start = folder if option.path is PathBase.CURRENT and folder != Path() else ""
    try:
        value = read_value(option, key.value, lambda text: os.path.join(start, _path(text, key)))
        if option.name == "frames" and isinstance(value, str):
            parse_ranges(value)
    except BadFrameSet as error:
        raise BadJobFile(key.place, error) from None
    except ValueError as error:
        raise BadJobFile(key.place, str(error)) from None
    return [] if value is None or (value is False and not option.negatable) else [(option, value)]


def _path(text: str, key: JobKey) -> str:
    """Accept the separators of Windows."""
    try:
        return with_home(on_this_machine(text).replace("\\", os.sep))
    except ValueError as error:
        raise BadJobFile(key.place, f"{error}.") from None
