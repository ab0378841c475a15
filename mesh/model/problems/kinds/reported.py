"""Problems of which only the message is known, as a node of 0.5.0 or earlier reports them."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Fix
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.problem import Outlook, ProblemSubject, Topic


@kind("reported-wait", Outlook.PASSES, Topic.WAITING, is_routine=True)
def wait(job: JobRef, *, message: str) -> Words:
    """A job waits for its turn, its start time or another job."""
    return Words("Waiting", message)


@kind("reported-obstacle", Outlook.NEEDS_PERSON, Topic.WAITING)
def obstacle(job: JobRef, fixes: tuple[Fix, ...], *, message: str) -> Words:
    """A job waits for another reason, which may not pass by itself."""
    return Words("Cannot continue", message, fixes, message)


@kind("reported-delivery-wait", Outlook.PASSES, Topic.DELIVERY, is_routine=True)
def delivery_wait(job: JobRef, *, message: str) -> Words:
    """A job's frames are not written yet."""
    return Words("Not written yet", message)


@kind("reported-delivery-obstacle", Outlook.NEEDS_PERSON, Topic.DELIVERY)
def delivery_obstacle(job: JobRef, *, message: str) -> Words:
    """A job's frames cannot be written."""
    return Words("Its frames cannot be written", message)


@kind("reported-outdated", Outlook.NEEDS_PERSON, Topic.OUTDATED)
def outdated(job: JobRef, *, message: str) -> Words:
    """A job was not made from the current frames of the jobs before it."""
    return Words("Outdated", message)


@kind("reported-alone", Outlook.NEEDS_PERSON, Topic.ALONE)
def alone(farm: ProblemSubject, *, message: str) -> Words:
    """No other machine answers, although some should."""
    return Words("No other machine answers", message)


@kind("reported-ban", Outlook.NEEDS_PERSON)
def ban(machine: ProblemSubject, *, message: str) -> Words:
    """A machine is banned for an incorrect result."""
    return Words("Banned for incorrect results", message)


@kind("reported-key-trouble", Outlook.NEEDS_PERSON)
def key_trouble(machine: ProblemSubject, *, message: str) -> Words:
    """A machine's certificate ends soon or has ended, or its keys are damaged."""
    return Words("Certificate or key needs attention", message)
