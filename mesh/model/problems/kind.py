"""Declares a kind of problem as one function from typed facts to words.

    @kind("job-paused", Outlook.NEEDS_PERSON, Topic.WAITING, is_routine=True)
    def paused(job: JobRef) -> Words:
        '''Somebody has paused the job.'''
        return Words("Paused", "it is paused", (job.resume().offer("Resume it"),))

Calling the result returns a `Problem`. The first argument is its subject, and the keyword arguments are its facts. The docstring
goes into the reference.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Generic, ParamSpec

from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.fix import Fix
from mesh.model.problems.problem import Outlook, Problem, ProblemSubject, Topic

MAX_SHORT = 40
"""The characters that fit into one line of Blender's sidebar."""

Arguments = ParamSpec("Arguments")


@dataclass(frozen=True, slots=True)
class Words:
    short: str
    """Put names last, because a text that is too long loses its end."""
    sentence: str
    fixes: tuple[Fix, ...] = ()
    message: str = ""
    """Set it only if the sentence followed by each fix's `proposal` would read badly."""


class ProblemKind(Generic[Arguments]):
    def __init__(
        self, name: str, outlook: Outlook, topic: Topic, is_routine: bool, words: Callable[Arguments, Words]
    ) -> None:
        self.name = name
        self.outlook = outlook
        self.topic = topic
        self.is_routine = is_routine
        self.words = words

    def __call__(self, /, *arguments: Arguments.args, **facts: Arguments.kwargs) -> Problem:
        words = self.words(*arguments, **facts)
        about: Any = arguments[0]
        return Problem(
            kind=self.name,
            subject=about if isinstance(about, ProblemSubject) else about.subject,
            outlook=self.outlook,
            short=shortened(words.short),
            sentence=words.sentence,
            message=words.message or with_proposals(words.sentence, words.fixes),
            topic=self.topic,
            is_routine=self.is_routine,
            facts={name: _as_fact(value) for name, value in facts.items()},
            fixes=words.fixes,
        )


def kind(
    name: str, outlook: Outlook, topic: Topic = Topic.OTHER, *, is_routine: bool = False
) -> Callable[[Callable[Arguments, Words]], ProblemKind[Arguments]]:
    """Scripts rely on `name`, so it never changes once it is released."""
    return lambda words: ProblemKind(name, outlook, topic, is_routine, words)


def with_proposals(sentence: str, fixes: Iterable[Fix]) -> str:
    return "; ".join((sentence, *(fix.proposal for fix in fixes)))


def shortened(text: str) -> str:
    return text if len(text) <= MAX_SHORT else f"{text[: MAX_SHORT - 1].rstrip()}…"


def _as_fact(value: object) -> object:
    """Return the form that JSON has, so that a client's problem equals the node's. A job or a machine is its ID."""
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, tuple | list):
        return [_as_fact(item) for item in value]
    if isinstance(value, Problem):
        return value.kind
    subject = value if isinstance(value, ProblemSubject) else getattr(value, "subject", None)
    if isinstance(subject, ProblemSubject):
        return subject.id
    raise TypeError(f"a {type(value).__name__} cannot be a fact of a problem")
