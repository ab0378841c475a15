"""Command templates that a machine does not offer."""

from __future__ import annotations

from mesh.model.problems.fix import advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.kinds.machines import examine, restart_words
from mesh.model.problems.problem import Outlook, ProblemSubject


@kind("template-program-missing", Outlook.NEEDS_PERSON)
def program_missing(machine: ProblemSubject, *, template: str, program: str) -> Words:
    """The program of one of this machine's templates is misspelt or not installed."""
    sentence = f"it does not offer the template {template}, because its program {program} was not found"
    fix = advice(
        f"Install {program}, or correct `run` under [engines.command.{template}] in mesh.toml and "
        + restart_words(machine.name)
    )
    return Words(f"No program for template {template}", sentence, (fix,))


@kind("template-refused", Outlook.NEEDS_PERSON)
def refused(machine: ProblemSubject, *, template: str) -> Words:
    """One of this machine's templates asks for a path that is missing, or for access that is not safe."""
    sentence = f"it does not offer the template {template}, because it cannot grant what that asks for"
    correct = advice(f"Correct [engines.command.{template}] in mesh.toml, and " + restart_words(machine.name))
    return Words(f"Cannot offer template {template}", sentence, (correct, examine(machine).offer("See why")))
