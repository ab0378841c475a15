# SPDX-License-Identifier: GPL-3.0-or-later
"""The sending of an animation, whose frames a command writes to the scene's output. Knows nothing of Blender."""

import time
from contextlib import suppress

from .errands import Sending
from .farm import AGAIN
from .node import NoNode, Refused
from .program import NodeMissed
from .words import cut_short_words


class Animation(Sending):
    def __init__(self, farm, name, words, writing, claim, **more):
        """`writing` are the words that say where and how frames are written, `claim` is that of these frames."""
        super().__init__(farm, name, [*words, *writing], **more)
        self._writing = writing
        self._claim = claim
        self._written = set()

    def do(self):
        try:
            return super().do()
        finally:
            self._claim.release()

    def _submit(self):
        self.stage = "stopping the earlier job that writes these frames"
        self._claim.end_older(self._cancel_older)
        try:
            trouble = "" if self._claim.is_lost else super()._submit()
        except NodeMissed:
            if not self.job:
                raise
            trouble = self._fetch_rest()
        if self._claim.is_lost:
            self.stage = "cancelled"
            self.notes.append("this job was stopped because a newer job writes the same frames")
        elif self.stage == "cancelled" and self._written:
            self.notes.append(cut_short_words(self._written, "--overwrite" in self._writing))
        return trouble

    def _bring(self, frame, picture):
        self._written.add(frame)
        super()._bring(frame, picture)

    def _fetch_rest(self):
        """Once the node is back, however often it goes."""
        while True:
            self.stage = "the remaining frames will arrive when the farm runs on this machine again"
            time.sleep(AGAIN)
            if self._claim.is_lost or self._unwanted:
                return ""
            if self._farm.status:
                with suppress(NodeMissed):
                    return self._command(["collect", self.job, *self._writing, "--json"])

    def _command(self, words):
        return self._farm.installation.run(words, self._hear, self._note, self._is_wanted, self._claim.file)

    def _cancel_older(self, job):
        end = "has been cancelled"
        try:
            self._farm.node.post(f"/v1/jobs/{job}/cancel")
        except (NoNode, Refused):  # it is rendered already, say
            end = "has stopped writing"
        self.notes.append(f"an earlier job was still writing to the same files and {end}")
