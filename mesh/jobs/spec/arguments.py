"""Reads a spec from the arguments of `mesh submit`, as a program writes them: the scenes first, and then long options."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise, takewhile
from typing import Any

from mesh.jobs.spec.job_spec import BadSpec, JobSpec
from mesh.jobs.spec.keys import Key
from mesh.jobs.spec.options import guess_engine, keys_for, read_text, with_values


def spec_from_arguments(arguments: Sequence[str]) -> JobSpec:
    """Raises BadSpec and NoEngine."""
    if not arguments:
        raise BadSpec(reason="The request names no scene.")
    scenes = (arguments[0], *takewhile(lambda word: not word.startswith("-"), arguments[1:]))
    options = arguments[len(scenes) :]
    named = next((value for word, value in pairwise(options) if word == "--engine"), None)
    keys = {f"--{key.flag}": key for key in keys_for(guess_engine(named, scenes))}
    negated = {f"--no-{key.flag}": key for key in keys.values() if key.negatable}
    given: dict[str, tuple[Key, Any]] = {}
    words = iter(options)
    for word in words:
        flag, has_value, text = word.partition("=")
        key = keys.get(flag) or negated.get(flag)
        if key is None:
            raise BadSpec(reason=f"This release has no option {flag}.")
        value: Any = flag in keys
        if not key.is_switch:
            try:
                value = read_text(key, text if has_value else next(words, ""))
            except ValueError as error:
                raise BadSpec(reason=f"Invalid value for {flag}: {str(error).rstrip('.')}.") from error
        if key.repeats:
            value = (*given[key.flag][1], value) if key.flag in given else (value,)
        given[key.flag] = key, value
    return with_values(JobSpec(scenes), given.values())
