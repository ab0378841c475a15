"""Shell completion for the values of arguments and options, including the names that the running node knows.

Other members choose those names, and click's bash script inserts a candidate into the command line unquoted. So only names
that no shell interprets are offered. A job or node with any other name is offered by its ID.
"""

from __future__ import annotations

import re
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

import click

from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import MeshError

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

    from mesh.model.status import JobStatus, NodeStatus

Completer = Callable[[click.Context, click.Parameter, str], list["CompletionItem"]]
T = TypeVar("T")

_TIMEOUT = 2.0
"""How many seconds the node may take to answer. The user's shell is blocked in the meantime."""
_PLAIN_WORD = re.compile(r"\w[\w./+-]*")


def complete_files(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Let the shell complete a path."""
    from click.shell_completion import CompletionItem

    return [CompletionItem(incomplete, type="file")]


def complete_jobs(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    return _names_or_ids(_ask(Client.jobs), incomplete)


def complete_nodes(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    return _names_or_ids(_ask(Client.nodes), incomplete)


def complete_sites(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    return _matching(((node.site, "") for node in _ask(Client.nodes)), incomplete)


def complete_tags(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    return _matching(((tag, "") for node in _ask(Client.nodes) for tag in node.tags), incomplete)


def complete_engines(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    from mesh.engines.registry import engines

    return _matching(((engine.name, "") for engine in engines()), incomplete)


def one_of(*words: str) -> Completer:
    """Complete fixed words, for an option that click does not know to be a choice."""
    return lambda _ctx, _param, incomplete: _matching(((word, "") for word in words), incomplete)


def list_of(complete: Completer, *keywords: str) -> Completer:
    """Complete the last entry of a comma-separated list. The `keywords` are offered for the first entry only."""

    def complete_last(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        *earlier, last = incomplete.split(",")
        if not all(map(_PLAIN_WORD.fullmatch, earlier)):
            return []  # the shell has removed their quotes, which a candidate would not restore
        found = [item for item in complete(ctx, param, last) if item.value not in earlier]
        for item in found:
            item.value = ",".join((*earlier, item.value))
        return found + one_of(*keywords)(ctx, param, incomplete)

    return complete_last


def _names_or_ids(named: Sequence[JobStatus | NodeStatus], incomplete: str) -> list[CompletionItem]:
    """Offer each job or node by its name. Use its ID if the name is ambiguous or not plain, or if an ID is being typed."""
    uses = Counter(one.name for one in named)
    candidates = []
    for one in named:
        if uses[one.name] == 1 and _PLAIN_WORD.fullmatch(one.name) and one.name.startswith(incomplete):
            candidates.append((one.name, one.state.value))
        else:
            candidates.append((one.short, f"{one.name} ({one.state.value})"))
    return _matching(candidates, incomplete)


def _matching(candidates: Iterable[tuple[str, str]], incomplete: str) -> list[CompletionItem]:
    """The plain words that start with `incomplete`, each once. The scripts read lines, so descriptions get no line breaks."""
    from click.shell_completion import CompletionItem

    return [
        CompletionItem(word, help=" ".join(description.split()))
        for word, description in dict(candidates).items()
        if word.startswith(incomplete) and _PLAIN_WORD.fullmatch(word)
    ]


def _ask(query: Callable[[Client], Sequence[T]]) -> Sequence[T]:
    """The running node's answer, or nothing if there is no node or it does not answer in time."""
    answers: list[Sequence[T]] = []

    def ask() -> None:
        with suppress(MeshError), Client.connect(Paths.locate()) as client:
            answers.append(query(client))

    # The client's own timeout is far too long for a key press.
    asking = threading.Thread(target=ask, daemon=True)
    asking.start()
    asking.join(_TIMEOUT)
    return answers[0] if answers else ()
