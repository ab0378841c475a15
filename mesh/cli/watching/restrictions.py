"""Refuses the options that a watched job file may not use, unless the node's owner allows them.

The files that a scene refers to, and the place of its frames, are checked during planning (`SubmitFlags.confined_to`).
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import click
from click.core import ParameterSource

from mesh.cli.job_files.reading import BadJobFile, JobEntry
from mesh.cli.options.engine import EngineOption, chosen_engine, read_options
from mesh.cli.submitting.flags import REPOSITORY_OPTIONS
from mesh.cli.submitting.repository import GUESS
from mesh.cli.submitting.words import is_archive
from mesh.config.watch import WatchConfig
from mesh.jobs.files.restrictions import allows_scripts, runs_template

_HARMLESS = frozenset(
    (
        *(
            "frames",
            "resolution",
            "engine",
            "name",
            "wait_for_files",
            "allow_missing",
            "detach",
            "deliver",
            "unlisted",
        ),
        *("priority", "category", "tags", "site", "on", "memory", "chunk", "order", "after", "paused"),
        *(
            "formats",
            "view",
            "exposure",
            "denoise",
            "display",
            "exr_bits",
            "overwrite",
            "skip_existing",
            "as_json",
        ),
        *("movie_preset", "movie_fps", "movie_burn_in", "scene_output", "rev"),
    )
)
"""The parameters of submit that name no file and grant nothing. One that is not listed here needs `allow_outside`."""
_PATHS = ("scene", "output", "extra", "movie_file", "movie_sound")
_INPUTS = ("scene", "extra")
"""With a checkout, these are paths in the repository."""


def refusals(entry: JobEntry, context: click.Context, config: WatchConfig) -> Iterator[BadJobFile]:
    """Yield an error for each restriction that the entry breaks. No file is opened."""

    def refuse(key: str, what: str, setting: str) -> BadJobFile:
        place = entry.keys[key].place if key in entry.keys else entry.place
        return BadJobFile(
            place,
            f"A watched job file cannot {what}, unless the node's owner sets {setting} under [[watch]].",
        )

    given, renderer = context.params, chosen_engine(context)
    options = read_options(renderer, given)
    if allows_scripts(options) and not config.allow_scripts:
        yield refuse("allow-scripts", "allow scripts", "allow_scripts")
    if runs_template(renderer.name) and options.template not in config.allow_templates:
        yield refuse("template", f"run the command template {options.template!r}", "allow_templates")
    checks_out = any(given.get(name) is not None for name in REPOSITORY_OPTIONS)
    urls = {given.get("git"), given.get("svn")} - {None}
    # Guessing would run git in a folder whose .git/config anybody may have written.
    if checks_out and not (urls and urls <= set(config.allow_repositories) - {GUESS}):
        key = next(name for name in REPOSITORY_OPTIONS if given.get(name) is not None)
        yield refuse(key, "check out this repository", "its URL in allow_repositories")
    if not config.allow_outside:
        for key, what in _outside(entry, context, Path(config.folder).expanduser(), checks_out=checks_out):
            yield refuse(key, what, "allow_outside")


def _outside(
    entry: JobEntry, context: click.Context, root: Path, *, checks_out: bool
) -> Iterator[tuple[str, str]]:
    """Yield the key and a description of everything that could reach outside the watched folder."""
    for param in context.command.get_params(context):
        name = str(param.name)
        if (
            isinstance(param, EngineOption)
            or context.get_parameter_source(name) is not ParameterSource.COMMANDLINE
        ):
            continue
        key, value = "file" if name == "scene" else param.opts[-1].lstrip("-"), context.params[name]
        if name in _PATHS:
            for path in value if isinstance(value, tuple) else (value,):
                if checks_out and name in _INPUTS:
                    leaves = bool(Path(path).anchor) or ".." in Path(path).parts
                else:
                    leaves = not Path(os.path.realpath(entry.folder / path)).is_relative_to(
                        os.path.realpath(root)
                    )
                if leaves:
                    yield key, f"use {path}, which is outside the watched folder"
                elif name == "scene" and is_archive(Path(path), context.params["engine"]):
                    yield key, "submit an archive"
        elif name not in (*_HARMLESS, *REPOSITORY_OPTIONS) and not (
            name == "ocio" and value.startswith("ocio://")
        ):
            yield key, f"use {key}"
