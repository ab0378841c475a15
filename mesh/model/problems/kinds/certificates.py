"""Certificates and keys."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.errors import marked
from mesh.model.problems.fix import Fix, advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.problem import Outlook, ProblemSubject


def rejoin(name: str, role: str) -> Fix:
    """The invite decides the role, also for a machine that is a member already."""
    return advice(
        marked(
            "Run `mesh invite --role {role}` on an admin's machine. Then stop the node on {name} if it runs, "
            "run `mesh join --code` there and enter the code",
            name=name,
            role=role,
        )
    )


@kind("certificate-expiring", Outlook.NEEDS_PERSON)
def expiring(machine: ProblemSubject, *, date: str) -> Words:
    """A machine's certificate ends within two weeks, and no admin has renewed it."""
    sentence = f"its certificate expires on {date}, and it has not reached an admin to renew it"
    start = advice(
        marked(
            "Run `mesh join` on an admin's machine while {name} is online, which renews it", name=machine.name
        )
    )
    message = (
        f"the certificate of {machine.name} expires on {date}: it has not reached an admin to renew it; "
        "start an admin's node, such as the one that created the mesh"
    )
    return Words(f"Certificate expires on {date}", sentence, (start,), message)


@kind("certificate-expired", Outlook.NEEDS_PERSON)
def expired(machine: ProblemSubject, *, date: str, role: str) -> Words:
    """A machine's certificate has ended."""
    sentence = f"its certificate expired on {date}, so other nodes no longer accept it"
    message = (
        f"the certificate of {machine.name} expired on {date}: other nodes no longer accept it; "
        "stop it and join again with a new invite"
    )
    return Words("Certificate expired", sentence, (rejoin(machine.name, role),), message)


@kind("keys-damaged", Outlook.NEEDS_PERSON)
def keys_damaged(machine: ProblemSubject, *, error: str) -> Words:
    """A key file of this machine is missing, damaged or readable by other users."""
    repair = advice("Repair the key before you stop the node, because it may not start again")
    return Words("Key files need repair", error, (repair,), error)
