# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows a progressive still, whose whole picture gets cleaner until a limit stops it. This module does not use Blender."""

from contextlib import suppress

from .errands import Sending
from .frames import buckets_of
from .node import NoNode, Refused
from .words import at_words, left_words

MAX_SHARES_IN_LINE = 4
_STOPPED_BY = {"user": "finished early", "time": "time limit reached", "noise": "noise level reached"}


class ProgressiveSending(Sending):
    """The still is submitted with `--progressive`, and its sums are shown in the render window as they grow."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.is_repeatable = False  # The picture depends on when it was stopped.
        self._version = ""

    def _take_earlier(self):
        return False

    def _look(self, job):
        still = job["progressive"]
        self.fraction, self.stage = job["fraction"], stage_words(job)
        # A picture that the window has not drawn yet is not followed by another one.
        if self.watched and still["version"] not in ("", self._version) and self.buckets.empty():
            with suppress(NoNode, Refused):  # Newer sums have replaced it, or it is slow to arrive.
                for rectangle in buckets_of(self._farm.node.read(f"/v1/jobs/{self.job}/still/pixels")):
                    self.buckets.put(rectangle)
                self._version = still["version"]


class Continuing(ProgressiveSending):
    """Adds samples to the stopped still of an earlier sending."""

    def __init__(self, farm, earlier, picture, limits):
        super().__init__(farm, earlier.name, earlier._words, earlier._frame, picture)
        self.job = earlier.job
        self._limits = limits

    def do(self):
        self._farm.node.post(f"/v1/jobs/{self.job}/continue", self._limits)
        return self._follow()


def limits_to_continue(still, time_limit, noise_limit):
    """A noise level that the still has reached would stop it again at once, so it is left out."""
    is_reached = still["noise"] is not None and still["noise"] <= noise_limit
    return {"time_limit": time_limit, "noise_limit": 0 if is_reached else noise_limit}


def figures(still):
    """`128 of 4096 samples, noise 0.012, time limit reached`."""
    parts = [f"{still['samples']} of {still['total']} samples"]
    if still["noise"] is not None:
        parts.append(f"noise {still['noise']:.2g}")
    if reason := _STOPPED_BY.get(still["stopped_by"]):
        parts.append(reason)
    return ", ".join(parts)


def shares(still):
    """Each machine's name and its part of the samples as text, largest first."""
    total = sum(share["samples"] for share in still["shares"])
    ordered = sorted(still["shares"], key=lambda share: -share["samples"])
    return [
        (share["name"], f"{100 * share['samples'] / total:.0f} %") for share in ordered if share["samples"]
    ]


def stage_words(job):
    """The status line of the render window."""
    still = job["progressive"]
    if job["state"] != "running" or not still["samples"]:
        return at_words(job)
    if still["stage"] != "sampling":
        return f"{figures(still)} · finishing"
    left = left_words(job["eta_seconds"])
    machines = ", ".join(" ".join(share) for share in shares(still)[:MAX_SHARES_IN_LINE])
    return f"{figures(still)}{left} · {machines}"
