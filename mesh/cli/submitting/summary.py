"""The lines that end a request: how many shots have each result, the reasons, and a command for each thing left to do."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from mesh.cli.following.report import some_names
from mesh.cli.submitting.outcomes import (
    AFTER_ADVICE,
    CANCEL,
    FOLLOW,
    SEE_LOG,
    NextStep,
    ShotOutcome,
    ShotResult,
)
from mesh.model.words import plural

_JOIN = NextStep("No node is running on this machine. To start one", "mesh join")


def summary_lines(
    shots: Sequence[tuple[str, ShotOutcome]], *, is_interrupted: bool, needs_node: bool
) -> Iterator[str]:
    """`shots` has each shot's name. `needs_node` means that no node runs after this command."""
    counts = Counter(outcome.result for _, outcome in shots)
    results = ", ".join(f"{counts[result]} {result}" for result in ShotResult if counts[result])
    lead = "Interrupted. " if is_interrupted else ""
    yield f"{lead}{plural(len(shots), 'shot')}: {results}."
    reasons: dict[str, dict[str, None]] = {}
    for name, outcome in shots:
        for reason in outcome.reasons:
            reasons.setdefault(reason, {})[name] = None
    for reason, names in reasons.items():
        yield f"  {some_names(list(names))}: {reason}"
    steps = [step for _, outcome in shots for step in outcome.steps]
    # `mesh submit` starts a node by itself.
    if needs_node and any(step.command and not step.command.startswith("mesh submit ") for step in steps):
        steps.insert(0, _JOIN)
    yield from _command_lines(steps)


def _command_lines(steps: Sequence[NextStep]) -> Iterator[str]:
    """Watching and cancelling come last, and one log stands for all."""
    first_log = next((step for step in steps if step.purpose == SEE_LOG), None)
    useful_now = {step.command for step in steps if step.purpose != AFTER_ADVICE}
    steps = [step for step in steps if step.purpose != AFTER_ADVICE or step.command not in useful_now]
    jobs: dict[NextStep, list[str]] = {}
    for step in sorted(dict.fromkeys(steps), key=lambda step: (step.purpose == CANCEL, step == FOLLOW)):
        if step.purpose != SEE_LOG or step == first_log:
            jobs.setdefault(step._replace(job=""), []).append(step.job)
    for step, ids in jobs.items():
        command = " ".join(filter(None, (step.command, *ids)))
        place = f" on {step.where}" if step.where else ""
        yield f"{step.purpose}, run{place}: {command}" if command else f"{step.purpose}."
