"""Turns a job file's entry into a `JobSpec`. Its keys are the spec's own, so a new option or engine needs no code here."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.config import values
from mesh.config.unknown_keys import similar
from mesh.engines.contract import Engine
from mesh.errors import BadFrameSet, MeshError, Mistakes
from mesh.jobs.inputs.job_files.reading import BadJobFile, JobEntry, JobKey
from mesh.jobs.results.outputs import DEFAULT_FOLDER, names_folder
from mesh.jobs.spec.job_spec import JobSpec, is_built_in_config
from mesh.jobs.spec.keys import Key, PathBase
from mesh.jobs.spec.options import keys_for, read_text, with_values
from mesh.jobs.spec.values import on_this_machine
from mesh.model.frames import parse_ranges

GivenValues = Sequence[tuple[Key, Any]]
Overrides = Callable[[Engine[Any]], GivenValues]
"""Returns the options that replace the keys of every job that this engine renders."""

_NO_FILE = 'Name the scene file, as in file = "shots/010.blend".'
_BAKE, _PLAY = "bake", "play-simulations"
"""`bake` is the opposite of that option."""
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
        return choose(JobSpec(files, str(entry.folder), engine="".join(entry.texts("engine")[:1])))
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
    options = {one.flag: one for one in keys_for(renderer)}
    replaced = {one.flag for one, _ in overrides}
    excluded = {name for group in _EXCLUSIVE if replaced & group for name in group}
    given: list[tuple[Key, Any]] = []
    for name, key in entry.keys.items():
        with mistakes:
            if name == _BAKE and _PLAY in options:
                given += [] if _is_on(name, key) else [(options[_PLAY], True)]
            elif name in options and name not in ("after", *replaced, *excluded):
                given += _values(options[name], key, entry.folder)
            elif name not in (*options, "file"):
                _refuse_unknown(name, key, options, is_sure=bool(files) or "engine" in entry.keys)
    if not files:
        return None
    spec = with_values(JobSpec(files, str(entry.folder.absolute())), (*given, *overrides))
    if spec.output is None and not spec.scene_output and entry.folder != Path():
        spec = replace(spec, output=os.path.join(entry.folder, DEFAULT_FOLDER))
    if (
        spec.has_package
        and (spec.overwrite or spec.update)
        and replaced & {"frames", "output"}
        and not replaced & {"dcp", "imf"}
    ):
        note(
            f"{spec.dcp or spec.imf} is left as it is, because the command replaces the job file's frames or output"
        )
        spec = spec.without_package()
    return spec if "movie" in replaced else _sparing_the_movie(spec, replaced, note)


def _sparing_the_movie(spec: JobSpec, replaced: set[str], note: Callable[[str], None]) -> JobSpec:
    """A test of some frames, or into another folder, must not replace the movie of the real render."""
    if spec.movie is None or not (spec.overwrite or spec.update):
        return spec
    if "frames" in replaced:
        note(
            f"{spec.movie} is left as it is, because --frames replaces the job file's frames. Add --movie FILE to encode these"
        )
        return spec.without_movie()
    if "output" in replaced and spec.output:
        folder = spec.output if names_folder(spec.output) else os.path.dirname(spec.output)
        movie = os.path.join(folder, os.path.basename(spec.movie))
        note(
            f"the movie is written to {movie}, because -o replaces the job file's output. Choose another place with --movie"
        )
        return replace(spec, movie=movie)
    return spec


def _scenes(entry: JobEntry) -> tuple[str, ...]:
    key = entry.keys.get("file")
    if key is None or not all(entry.texts("file") or [""]):
        hint = " The key scene chooses a scene within that file." if "scene" in entry.keys else ""
        raise BadJobFile(entry.place if key is None else key.place, _NO_FILE + hint)
    return tuple(_path(text, key) for text in _texts("file", key))


def _refuse_unknown(name: str, key: JobKey, options: Iterable[str], *, is_sure: bool) -> None:
    """Unless the renderer `is_sure`, a key may be one of its options."""
    items = key.value if isinstance(key.value, list) else [key.value]
    if any(isinstance(item, dict) for item in items):
        hint = "Write [[job]] before each job, and put defaults at the top of the file, without a heading."
    elif close := similar(name, (*options, "file")):
        hint = f"Did you mean {' or '.join(close)}?"
    elif is_sure:
        hint = "The keys are the options that `mesh submit SCENE --help` lists for this scene."
    else:
        return
    raise BadJobFile(key.place, f"There is no key {name}. {hint}")


def _values(option: Key, key: JobKey, folder: Path) -> GivenValues:
    """Return the option with its value, or nothing if the key leaves it at its default."""
    name = option.flag
    if option.is_switch:
        is_on = _is_on(name, key)
        return [(option, is_on)] if is_on or option.negatable else []
    texts = _texts(name, key)
    if option.path and not is_built_in_config(option.name, "".join(texts)):
        start = folder if option.path is PathBase.CURRENT and folder != Path() else ""
        texts = [os.path.join(start, _path(text, key)) for text in texts]
    if not option.repeats and texts:
        if len(texts) > 1 and option.read is str and name != "frames":
            raise BadJobFile(key.place, f"{name} takes one value. Write a [[job]] for each.")
        texts = [("x" if name == "resolution" else ",").join(texts)]
    try:
        read = tuple(read_text(option, text) for text in texts)
        if option.name == "frames" and read:
            parse_ranges(texts[0])
    except BadFrameSet as error:
        raise BadJobFile(key.place, error) from None
    except ValueError as error:
        raise BadJobFile(key.place, f"{name}: {str(error).rstrip('.')}.") from None
    return [(option, read if option.repeats else read[0])] if read else []


def _is_on(name: str, key: JobKey) -> bool:
    try:
        return values.flag(key.value)
    except ValueError as error:
        raise BadJobFile(key.place, f"{name} must be {error}.") from None


def _texts(name: str, key: JobKey) -> list[str]:
    """A table stands for a list of NAME=VALUE."""
    items = key.value if isinstance(key.value, list) else [key.value]
    if isinstance(key.value, dict):
        items = [
            f"{left}={str(right).lower() if isinstance(right, bool) else right}"
            for left, right in key.value.items()
        ]
    if any(isinstance(item, bool | list | dict) for item in items):
        raise BadJobFile(key.place, f"{name} needs a text in quotes or a number, as --{name} does.")
    texts = [str(item) for item in items]
    if any(character < " " for text in texts for character in text):
        raise BadJobFile(key.place, f"{name} contains a control character. Write paths with / instead of \\.")
    return texts


def _path(text: str, key: JobKey) -> str:
    """Expand `~` as a shell would, and accept the separators of Windows."""
    try:
        return os.path.expanduser(on_this_machine(text).replace("\\", os.sep))
    except ValueError as error:
        raise BadJobFile(key.place, f"{error}.") from None
