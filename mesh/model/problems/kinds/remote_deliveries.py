"""Deliveries, as other machines than the submitter see them."""

# The subject and the facts go into the problem, even if the words do not use them.

from __future__ import annotations

from mesh.model.problems.actions import JobRef, look_at
from mesh.model.problems.fix import Fix
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.local_actions import delete
from mesh.model.problems.problem import Outlook, Topic


@kind("delivery-submitter-removed", Outlook.NEVER, Topic.DELIVERY)
def submitter_removed(job: JobRef) -> Words:
    """The machine that was to write the frames was removed from the farm."""
    sentence = "the node that was to write its frames was removed"
    fetch, give_up = (
        job.collect().offer("Fetch them"),
        delete(job).offer("If you have them already, delete the job"),
    )
    return Words("No machine writes its frames", sentence, (fetch, give_up), f"{sentence}; {fetch.proposal}")


@kind("delivery-submitter-rejoined", Outlook.PASSES, is_routine=True)
def submitter_rejoined(job: JobRef, *, submitter: str) -> Words:
    """The machine that writes the frames was removed, and has joined again. As a new member, it may not report on the job."""
    sentence = f"{submitter} was removed and has joined again, so only it knows which frames it has written"
    details = look_at("show", job.short, where=submitter).offer("See the delivery")
    return Words(f"Delivery is known only on {submitter}", sentence, (details,))


@kind("delivery-submitter-off", Outlook.PASSES, Topic.DELIVERY)
def submitter_off(job: JobRef, returns: tuple[Fix, ...] = (), *, submitter: str) -> Words:
    """The machine that writes the frames is off. The farm keeps them until it is back."""
    sentence = f"its frames are written when {submitter} is back online"
    return Words(
        f"Delivery waits for {submitter}", sentence, (*returns, job.collect().offer("Fetch them here"))
    )


@kind("delivery-held-elsewhere", Outlook.NEEDS_PERSON, Topic.DELIVERY)
def held_elsewhere(job: JobRef, *, submitter: str) -> Words:
    """The machine that submitted the job cannot write its frames. The reason names paths, so only that machine has it."""
    sentence = f"{submitter} cannot write its frames"
    details = look_at("show", job.short, where=submitter).offer("See the reason")
    message = f"{sentence}; `{details.command}` on that machine has the reason"
    return Words(f"Cannot write frames on {submitter}", sentence, (details,), message)
