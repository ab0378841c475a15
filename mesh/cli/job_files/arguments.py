"""Turns a job file's entry into the arguments of `mesh submit`.

The keys are the command's own options, so a new option or engine needs no code here.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

import click

from mesh.cli.job_files.reading import BadJobFile, JobEntry, JobKey
from mesh.cli.options.engine import EngineOption
from mesh.cli.shared.completers import complete_files
from mesh.cli.shared.volume_paths import on_this_machine
from mesh.cli.submitting.command import choose_renderer
from mesh.config import values
from mesh.config.unknown_keys import similar
from mesh.errors import BadFrameSet, Mistakes
from mesh.model.frames import parse_ranges

_NO_FILE = 'Name the scene file, as in file = "shots/010.blend".'
_BAKE, _PLAY = "bake", "play-simulations"
"""`bake` is the opposite of that option."""


def arguments_of(
    entry: JobEntry, typed: Sequence[str], context: click.Context, mistakes: Mistakes
) -> list[str] | None:
    """Return the command line for an entry, without its `after`, or None if it names no usable scene.

    The `typed` options take the place of keys. Each invalid key is added to `mistakes` and left out.
    """
    scenes: list[str] = []
    with mistakes:
        scenes = _scenes(entry)
    engine = [f"--engine={name}" for name in entry.texts("engine")]
    try:
        choose_renderer(context, [*engine, *(os.path.join(entry.folder, scene) for scene in scenes)])
    except click.BadParameter as error:
        raise BadJobFile(entry.keys["engine"].place, error.message) from None
    options = {
        flag.removeprefix("--"): option
        for option in context.command.get_params(context)
        for flag in option.opts
        if isinstance(option, click.Option) and flag.startswith("--") and option.expose_value
    }
    given = {word.partition("=")[0] if word.startswith("--") else word[:2] for word in typed}
    words: list[str] = []
    for name, key in entry.keys.items():
        with mistakes:
            if name == _BAKE and _PLAY in options:
                words += [] if _is_on(name, key) else [f"--{_PLAY}"]
            elif name in options and name != "after" and given.isdisjoint(options[name].opts):
                words += _words(name, key, options[name], entry.folder, context)
            elif name not in (*options, "file"):
                _refuse_unknown(name, key, options, is_sure=bool(scenes or engine))
    return [*words, *typed, "--", *scenes] if scenes else None


def _scenes(entry: JobEntry) -> list[str]:
    key = entry.keys.get("file")
    if key is None or not all(entry.texts("file") or [""]):
        hint = " The key scene chooses a scene within that file." if "scene" in entry.keys else ""
        raise BadJobFile(entry.place if key is None else key.place, _NO_FILE + hint)
    return [os.path.join(os.curdir, _path(text, key)) for text in _texts("file", key)]


def _refuse_unknown(name: str, key: JobKey, options: Mapping[str, click.Option], *, is_sure: bool) -> None:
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


def _words(name: str, key: JobKey, option: click.Option, folder: Path, context: click.Context) -> list[str]:
    if option.is_flag:
        return [f"--{name}"] if _is_on(name, key) else []
    texts = _texts(name, key)
    if _names_file(option):
        # Engines and --with look in the job file's folder by themselves, or in the checkout.
        start = "" if isinstance(option, EngineOption) or option.multiple or folder == Path() else folder
        if not (name == "ocio" and "".join(texts).startswith("ocio://")):
            texts = [os.path.join(start, _path(text, key)) for text in texts]
    if not option.multiple and texts:
        if len(texts) > 1 and option.type is click.STRING and name != "frames":
            raise BadJobFile(key.place, f"{name} takes one value. Write a [[job]] for each.")
        texts = [("x" if name == "resolution" else ",").join(texts)]
    try:
        for text in texts:
            option.type.convert(text, option, context)
            if name == "frames":
                parse_ranges(text)
    except click.BadParameter as error:
        raise BadJobFile(key.place, f"{name}: {error.message.rstrip('.')}.") from None
    except BadFrameSet as error:
        raise BadJobFile(key.place, error) from None
    return [f"--{name}={text}" for text in texts]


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


def _names_file(option: click.Option) -> bool:
    completes_files = getattr(option, "_custom_shell_complete", None) is complete_files
    return completes_files or isinstance(option.type, click.Path)


def _path(text: str, key: JobKey) -> str:
    """Expand `~` as a shell would, and accept the separators of Windows."""
    try:
        return os.path.expanduser(on_this_machine(text).replace("\\", os.sep))
    except click.BadParameter as error:
        raise BadJobFile(key.place, f"{error.message}.") from None
