# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the messages in the node's answers together with their parts. It does not use Blender.

Only an answer of 0.5.0 or earlier is searched for options and commands. Any other text without parts is shown as it is.
"""

from typing import Any

from . import older_nodes
from .messages import Message

Json = dict[str, Any]


def refusal(answer: Json) -> Message:
    return Message(answer["parts"] if "parts" in answer else older_nodes.refusal_parts(answer))


def plan_note(note: Json) -> Message:
    return Message(note["parts"]) if note.get("parts") else older_nodes.message(note["text"])


def of_press(outcome: Json, text: str) -> str:
    """`text` is a note or a reason in the outcome of a press."""
    if "parts" not in outcome:
        return older_nodes.message(text)
    return next((message for message in map(Message, outcome["parts"]) if message == text), text)


def of_job(job: Json, text: str) -> str:
    """`text` is a warning or a failure in a job's status. Every node after 0.5.0 reports `problems`."""
    return text if "problems" in job else older_nodes.message(text)


def failures(job: Json) -> list[str]:
    if job.get("failure_parts"):
        return [Message(job["failure_parts"])]
    return [of_job(job, text) for text in job["failures"]]


def fix_text(fix: Json) -> str:
    text: str = fix["text"]
    return Message(fix["parts"]) if fix.get("parts") else text
