"""Services that a machine is set up for, and that do not work although its node runs."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.errors import marked
from mesh.model.problems.fix import advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.kinds.machines import restart_words
from mesh.model.problems.problem import Outlook, ProblemSubject


@kind("notifications-failing", Outlook.NEEDS_PERSON)
def notifications_failing(machine: ProblemSubject, *, destination: str, reason: str) -> Words:
    """This machine's last notification to a destination under `[notify]` has failed."""
    fixes = (
        advice(
            "Repair that destination, or correct it under [notify] in mesh.toml and "
            + restart_words(machine.name)
        ),
        advice(marked("Then run `mesh notify test` on {name}", name=machine.name)),
    )
    return Words("Notifications are not sent", f"notifications to {destination} fail: {reason}", fixes)


@kind("metrics-not-served", Outlook.NEEDS_PERSON)
def metrics_not_served(machine: ProblemSubject, *, address: str, reason: str) -> Words:
    """This machine's node could not open the port under `[metrics]` when it started."""
    fix = advice(
        "Stop the program that uses it, or change `address` under [metrics] in mesh.toml. Then "
        + restart_words(machine.name)
    )
    sentence = f"it serves no metrics, because it cannot listen on {address}: {reason}"
    return Words("Metrics are not served", sentence, (fix,))


@kind("web-page-not-served", Outlook.NEEDS_PERSON)
def web_page_not_served(machine: ProblemSubject, *, reason: str) -> Words:
    """This machine's node could not open the web page's port or read its certificate when it started."""
    fix = advice("Fix that, or correct [web] in mesh.toml. Then " + restart_words(machine.name))
    return Words("Its web page is not served", f"its web page cannot be served: {reason}", (fix,))


@kind("cloud-failing", Outlook.NEEDS_PERSON)
def cloud_failing(machine: ProblemSubject, remedy: str, *, reason: str) -> Words:
    """This machine cannot start, use or stop the machines of `[site.cloud]`."""
    restart = advice("If you change [site.cloud] in mesh.toml, " + restart_words(machine.name))
    return Words("Cloud machines do not work", reason, (advice(remedy), restart))


@kind("web-certificate-not-reloaded", Outlook.NEEDS_PERSON)
def certificate_not_reloaded(machine: ProblemSubject) -> Words:
    """The files of the web page's certificate have changed, and the node cannot use the new ones."""
    fix = advice(
        "Let `certificate` and `key` under [web] in mesh.toml hold a PEM certificate and its unencrypted key, which the "
        "node's user can read. The page loads them at its next visit"
    )
    sentence = "its web page keeps its previous certificate, because the new one cannot be loaded"
    return Words("New web certificate is not used", sentence, (fix,))


@kind("volume-silent", Outlook.NEEDS_PERSON)
def volume_silent(machine: ProblemSubject, *, volume: str) -> Words:
    """A read from a shared volume has not returned. Jobs continue, but get their files over the network."""
    sentence = f"the volume {volume} does not respond, so its files are fetched from other machines"
    fix = advice("Check its server and its mount. The volume is used again as soon as it responds")
    return Words(f"Volume does not respond: {volume}", sentence, (fix,))
