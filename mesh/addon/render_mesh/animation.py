# SPDX-License-Identifier: GPL-3.0-or-later
"""The sending of an animation, whose frames a command writes to the scene's output. Knows nothing of Blender."""

from .errands import Sending
from .node import NoNode, Refused


class Animation(Sending):
    def __init__(self, farm, name, words, writing, claim, **more):
        """`writing` are the words that say where and how frames are written, `claim` is that of these frames."""
        super().__init__(farm, name, [*words, *writing], **more)
        self._claim = claim

    def do(self):
        try:
            return super().do()
        finally:
            self._claim.release()

    def _submit(self):
        self.stage = "stopping the job that writes these frames"
        self._claim.end_older(self._cancel_older)
        trouble = "" if self._claim.is_lost else super()._submit()
        if self._claim.is_lost:
            self.stage = "cancelled"
            self.notes.append("a newer job writes these frames, so this one is stopped")
        return trouble

    def _command(self, words):
        return self._farm.installation.run(words, self._hear, self._note, self._is_wanted, self._claim.file)

    def _cancel_older(self, job):
        end = "is cancelled"
        try:
            self._farm.node.post(f"/v1/jobs/{job}/cancel")
        except (NoNode, Refused):  # it is rendered already, say
            end = "writes no more"
        self.notes.append(f"an earlier job was still writing to the same files, and {end}")
