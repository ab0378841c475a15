"""Warns about an option that takes one value and was given several. The last one wins, because scripts may rely on that."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence

import click

from mesh.model.words import harmless
from mesh.system import commands

_SECRET = ("--code",)


def repeat_warnings(ctx: click.Context, words: Sequence[str]) -> Iterator[str]:
    """`words` have been parsed without an error."""
    params = [copy.copy(param) for param in ctx.command.get_params(ctx)]
    single = [
        param
        for param in params
        if isinstance(param, click.Option) and not (param.multiple or param.is_flag or param.count)
    ]
    for option in single:
        option.multiple = True
    given, _, _ = (
        click.Command(None, params=params, add_help_option=False).make_parser(ctx).parse_args(list(words))
    )
    flags = {flag for param in params for flag in param.opts}
    for option in single:
        texts, flag = (
            [text for text in given.get(str(option.name), ()) if isinstance(text, str)],
            max(option.opts, key=len),
        )
        if not (dropped := [text for text in dict.fromkeys(texts) if text != texts[-1]]):
            continue
        both = ",".join((*dropped, texts[-1]))
        if f"{flag}s" in flags:
            way = f"write {commands.join((f'{flag}s', both))}"
        elif flag == "--frames" or "," in option.make_metavar(ctx):
            way = f"write {commands.join((flag, both))}"
        else:
            way = "run the command once for each"
        ignored = "all but the last" if flag in _SECRET else " and ".join(map(commands.quote, dropped))
        yield harmless(
            f"{flag} takes one value, so it ignores {ignored}. To use {'all' if dropped[1:] else 'both'}, {way}."
        )
