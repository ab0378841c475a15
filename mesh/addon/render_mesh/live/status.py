# SPDX-License-Identifier: GPL-3.0-or-later
"""The line of text at the bottom of a live viewport."""

from typing import NamedTuple

from ..words import counted

FINISHED = ("done", "resting")


class StatusLine(NamedTuple):
    text: str
    is_trouble: bool = False
    is_current: bool = False
    """Whether the picture shows the scene as it is. If not, the line is drawn even if overlays are hidden."""


def status_line(status, is_current):
    """Describe a session. `status` is its `LiveStatus`, or None until the node has reported one."""
    if status is None:
        return StatusLine("Updating: waiting for the farm")
    state, message = status["state"], status["message"]
    if state == "failed":
        return StatusLine(message, is_trouble=True)
    if state in ("waiting", "loading"):
        return StatusLine(f"Updating: {message or 'the machines are opening the scene'}")
    machines = f" · {counted(len(status['machines']), 'machine')}" if status["machines"] else ""
    if not is_current:
        return StatusLine(f"Updating{machines}")
    if state in FINISHED:
        progress = f"Done, {counted(status['samples'], 'sample')}"
    else:
        progress = "Denoising" if state == "denoising" else f"Sample {status['samples']} of {status['total']}"
    return StatusLine(f"{progress}{machines}", is_current=True)
