# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes problems and proposals from the messages that nodes of 0.5.0 and earlier report. It does not use Blender."""

import re
from typing import Any

Json = dict[str, Any]

_COMMAND = re.compile(r"`(mesh [\w ,.-]+)`| with: (mesh [\w ,.-]+?)(?=$|;|, or | \(on )")
"""Messages hold names that strangers chose, so this matches nothing that a shell would expand."""
_LIBRARIES_LINE = re.compile(
    r'To allow such library folders for every scene, add this line at the top of .*?: libraries = \[(".*?")\]'
)
"""Releases that ignore the add-on's list word it differently, so their advice is shown as it is."""
_INVITES = {
    r"creates the mesh and runs `[^`]+`": "friend-invites",
    r"run `mesh invite --at PUBLIC_ADDRESS:(?P<port>\d+)`": "invite-at-public",
    r"run `mesh invite --at VPN_ADDRESS:(?P<port>\d+)`": "invite-at-vpn",
    r"(?<= )\(\d\)(?= )": "alternative",
}
"""The proposals of the error `CannotOpenPort`."""


def with_library_advice(message: str) -> str:
    advice = r"To allow them for every scene, add \1 under “Library Folders” in this add-on's preferences."
    return _LIBRARIES_LINE.sub(advice, message)


def refusal_parts(refusal: Json) -> list[Json]:
    """Return the `parts` of a refusal that has none."""
    message, parts, end = refusal["error"], [], 0
    patterns = _INVITES if refusal["kind"] == "CannotOpenPort" else {}
    proposals = [(found, name) for form, name in patterns.items() for found in re.finditer(form, message)]
    for found, name in sorted(proposals, key=lambda proposal: proposal[0].start()):
        parts.append({"text": message[end : found.start()], "proposal": "", "facts": {}})
        parts.append({"text": found[0], "proposal": name, "facts": found.groupdict()})
        end = found.end()
    return [*parts, {"text": message[end:], "proposal": "", "facts": {}}]


def farm_problems(status: Json) -> list[Json]:
    if not status.get("alone"):
        return []
    farm = {"kind": "farm", "id": "", "name": "the farm"}
    return [_problem(farm, "alone", "No other machine answers", status["alone"], is_routine=False)]


def job_problems(job: Json) -> list[Json]:
    subject, problems = {"kind": "job", "id": job["job"], "name": job["name"]}, []
    if job["waiting"]:
        short, is_routine = _wait(job)
        problems.append(_problem(subject, "waiting", short, job["waiting"], is_routine=is_routine))
    if message := job.get("delivery_waiting"):
        is_routine = job["delivery"] == "pending"
        short = "Not written yet" if is_routine else "Its frames cannot be written"
        problems.append(_problem(subject, "delivery_waiting", short, message, is_routine=is_routine))
    if job.get("outdated") and job.get("verdict") not in ("cancelled", "replaced", "resubmitted"):
        problems.append(_problem(subject, "outdated", "Outdated", job["outdated"], is_routine=False))
    return problems


def _wait(job: Json) -> tuple[str, bool]:
    """Return the short form of a job's wait, and whether it is routine."""
    if (job.get("scouting") or {}).get("finished"):
        return "Paused for review", False
    if job["state"] == "paused":
        return "Paused", True
    if job.get("awaits_turn") and (job["queue"] or {}).get("waits"):
        return job["queue"]["label"].capitalize(), True
    if job.get("missing"):
        return "Waiting for a file", False
    if job.get("machines") and not job["machines"]["able"]:
        return "No machine can render it", False
    return "Waiting", True


def _problem(subject: Json, topic: str, short: str, message: str, *, is_routine: bool) -> Json:
    commands = [quoted or plain for quoted, plain in _COMMAND.findall(message)]
    fixes = [
        {"text": "", "command": command, "role": "owner", "where": "", "asks": "", "request": None}
        for command in commands
    ]
    return {
        "kind": f"reported-{topic}",
        "subject": subject,
        "topic": topic,
        "outlook": "passes" if is_routine else "needs-person",
        "is_routine": is_routine,
        "short": short,
        "sentence": message,
        "facts": {},
        "fixes": fixes,
    }
