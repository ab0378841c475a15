"""Finds the engine whose options a command line can have."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import click

from mesh.engines.contract import Engine
from mesh.engines.registry import engines
from mesh.errors import MeshError
from mesh.jobs.spec.options import ARCHIVE, guess_engine, implied_engine

_CHOSEN = "mesh.engine"


def named_engine(words: Sequence[str]) -> str:
    """Return the value of --engine, if there is one."""
    for word, following in pairwise((*words, "")):
        flag, equals, value = word.partition("=")
        if flag == "--engine" and (name := value if equals else following):
            return name
    return ""


def choose_engine(ctx: click.Context, words: Sequence[str]) -> None:
    """Make the current command accept the options of the engine that `words` select. Raises click.BadParameter."""
    files = [word for word in words if not word.startswith("-")]
    flags = [word[2:].partition("=")[0] for word in words if word.startswith("--")]
    # An archive's engine has been named by now, so a zip among the words is the value of an option.
    scenes = [file for file in files if not file.lower().endswith(ARCHIVE)]
    try:
        ctx.meta[_CHOSEN] = guess_engine(named_engine(words) or implied_engine(flags, scenes), files)
    except MeshError as error:
        if not ctx.resilient_parsing:  # shell completion must stay silent
            raise click.BadParameter(str(error), param_hint="--engine") from error


def chosen_engine(ctx: click.Context) -> Engine[Any]:
    found = ctx.meta.get(_CHOSEN) or engines()[0]
    assert isinstance(found, Engine)
    return found
