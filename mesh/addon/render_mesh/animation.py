# SPDX-License-Identifier: GPL-3.0-or-later
"""Submits an animation, and follows it while this machine's node writes its frames. It does not use Blender.

The node continues when Blender is closed, so nothing here is needed for the frames to arrive.
"""

import os
import time
from contextlib import suppress

from .errands import Sending
from .farm import AGAIN
from .node import NoNode, Refused
from .program import LOOK
from .words import ENDED, UNDER_WAY, UPDATE, cut_short_words, delivery_words

_STALE = "Some files are not up to date, because the farm may not replace them. The notes below name them."


class Animation(Sending):
    is_animation = True

    def __init__(self, farm, name, words, is_movie=False, **more):
        """`words` include the output. The animation is submitted after the `earlier` ones, so that the last one that the
        user started gets the files."""
        super().__init__(farm, name, words, **more)
        self._cursor = 0
        self._is_movie = is_movie
        self._stale = ""
        """The error that an update ends with if it may not replace a requested file."""
        if self._history:
            self._history.clear_logs(keep=[one.log for one in self._earlier if one.pending_file])
            self.log = self._history.new_log()

    def do(self):
        return super().do() or self._stale

    def _submit(self):
        while any(one.is_animation and not (one.job or one.is_over) for one in self._earlier):
            self.stage = "waiting for the previous animation to be submitted"
            time.sleep(LOOK)
        trouble = self._run_submit("--deliver")
        return (
            "" if self._stale else trouble
        )  # the command exits with 1, but it has submitted the other frames

    def _hear(self, event):
        if event["event"] == "closed":
            self.folder = os.path.dirname(event["output"])
            self.notes.append(
                f"all frames already exist. Enable “{UPDATE}” to bring them up to date, "
                "or Output > Overwrite to render them all again"
            )
        elif event["event"] == "shot":  # a job that continues or waits is shown only in the list of jobs
            self._add_note(event["reason"])
            self._stale = _STALE if event["stays_stale"] else ""
        super()._hear(event)

    def _add_note(self, text):
        super()._add_note(text.removeprefix(f"{self.name}: "))  # the panel adds the name

    def _follow(self):
        is_first = True
        while not self._farm.is_left:
            try:
                job = self._farm.job(self.job) or self._farm.node.get(f"/v1/jobs/{self.job}")["status"]
                delivery = self._farm.node.get(f"/v1/jobs/{self.job}/delivery", after=self._cursor)
                if is_first:
                    self._cancel_displaced(delivery["displaced"])
                    is_first = False
            except NoNode:
                self.stage = "the remaining frames will arrive when the farm runs on this machine again"
                time.sleep(AGAIN)
                continue
            if self._take_successor(job):
                self._cursor = 0
                continue
            self._look(job)
            self.stage = ", ".join(filter(None, (self.stage, delivery_words(job))))
            self._take_frames(delivery)
            # A resubmission takes over the files before it names the successor, and only then cancels the job.
            if job["state"] in ENDED and job["delivery"] not in UNDER_WAY:
                return self._finish(job, delivery)
            self._farm.wait(1.0)
        return ""

    def _take_frames(self, delivery):
        self._cursor = delivery["cursor"]
        if delivery["written"] or delivery["recent"]:
            self.folder = delivery["folder"]
        for frame in delivery["recent"]:
            picture, *others = frame["files"]
            self.other_folders = sorted({*self.other_folders, *map(os.path.dirname, others)} - {self.folder})
            if (
                picture not in frame["kept"]
            ):  # a file that was kept shows whatever was rendered or painted before
                self._bring(frame["frame"], picture)

    def _finish(self, job, delivery):
        """Returns what went wrong, if anything did."""
        if job["delivery"] == "replaced":
            self.stage = "cancelled"
            end = "did not write all its frames" if job["state"] == "done" else "was stopped"
            self.notes.append(f"this job {end} because a newer job writes the same frames")
        elif job["state"] == "cancelled":
            self.stage = "cancelled"
            if self._is_movie:
                self.notes.append("cancelled before the movie was made")
            elif delivery["written"]:
                self.notes.append(cut_short_words(delivery["written"], "--overwrite" in self._words))
        elif job["state"] == "failed":
            return " ".join(job["failures"]) or "The job failed."
        return ""

    def _has_pending_part(self, job):
        """Whether a movie or a package of this job is still to be written. Movies in one folder share their frames' names."""
        others = self._farm.node.get("/v1/status")["jobs"]
        return any(one.get("part_of") == job and one["delivery"] in UNDER_WAY for one in others)

    def _cancel_displaced(self, jobs):
        """The node has stopped these jobs from writing our frames. One that has nothing else to deliver is cancelled."""
        for job in jobs:
            end = "now leaves them to this job"
            with suppress(Refused):  # it has ended or was deleted
                is_replaced = self._farm.node.get(f"/v1/jobs/{job}")["status"]["delivery"] == "replaced"
                if is_replaced and not self._has_pending_part(job):
                    self._farm.node.post(f"/v1/jobs/{job}/cancel")
                    end = "has been cancelled"
            self.notes.append(f"an earlier job was still writing to the same files and {end}")
