"""Ends a refusal of submit with the one command that overcomes it, or asks whether to render on CPUs."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence

import click

from mesh.errors import MeshError, SeveralErrors
from mesh.model.problems.fix import command_line

_ON_CPU = ("--device", "cpu")


class ProposedCommand(MeshError):
    """{lead}, run: {command}"""


def answer_refusal(error: MeshError, typed: Sequence[str]) -> list[str]:
    """Return the words to submit with instead, if the user agrees. Otherwise raises the error, with the proposal as its end."""
    chosen = dict.fromkeys(one.remedies[0] for one in error.each if one.remedies)
    if ("--allow-scripts",) in chosen:  # for another scene
        chosen.pop(("--no-scripts",), None)
    options = [word for remedy in chosen for word in remedy]
    if "--json" in typed:
        obstacles = [{"kind": one.kind, "text": str(one), "remedies": one.remedies} for one in error.each]
        click.echo(json.dumps({"event": "refused", "obstacles": obstacles, "options": options}))
        raise error
    is_whole, words = all(one.remedies for one in error.each), _with_options(typed, options)
    may_ask = sys.stdin.isatty() and sys.stderr.isatty() and _without_device(typed) == list(typed)
    if may_ask and all(one.kind == "NoBuild" and _ON_CPU in one.remedies for one in error.each):
        question = "This file is set to render on a graphics card, and no machine has a suitable one. Render it on CPUs?"
        if click.confirm(question, default=True, err=True):
            return words
    lead = "To submit it with those options" if is_whole else "When you have fixed the rest"
    proposal = ProposedCommand(lead=lead, command=command_line(["submit", *words]))
    raise SeveralErrors((*error.each, proposal)) from error


def _with_options(typed: Sequence[str], options: Sequence[str]) -> list[str]:
    words = _without_device(typed) if "--device" in options else list(typed)
    end = words.index("--") if "--" in words else len(words)
    return [*words[:end], *options, *words[end:]]


def _without_device(words: Sequence[str]) -> list[str]:
    pairs = zip(("", *words), words, strict=False)
    return [word for before, word in pairs if "--device" not in (before, word.partition("=")[0])]
