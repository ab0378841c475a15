"""The relay's role: takes the sums of its site's workers, and sends them on to a distant viewer as one stream.

The merging itself happens in the sender's slot, for as long as the slow link is busy with the previous picture.
"""

from __future__ import annotations

import math

from mesh.live.context import SILENCE_SECONDS, LiveContext
from mesh.live.pictures import LivePicture
from mesh.live.sending import PictureSender
from mesh.model.ids import NodeId
from mesh.model.live_status import MAX_SESSIONS
from mesh.wire.live import BandVerdict, LiveId, LiveMerge, PictureLabel, PictureRole

_MAX_MERGES = 4 * MAX_SESSIONS
"""Workers send the sums of any further session straight to its viewer."""


class SumsRelay:
    def __init__(self, context: LiveContext, sender: PictureSender) -> None:
        self._context = context
        self._sender = sender
        self._merges: dict[LiveId, tuple[LiveMerge, float]] = {}
        """Each session's latest request, and when it came."""

    def on_merge(self, merge: LiveMerge) -> None:
        """Record or renew a viewer's request to merge an epoch, and drop unsent sums of earlier epochs.

        An outdated request is ignored. So is a new session if there are too many, or if its viewer may not
        submit jobs.
        """
        session = merge.session
        if session in self._merges:
            if merge.epoch < self._merges[session][0].epoch:
                return
        elif len(self._merges) >= _MAX_MERGES or not self._context.farm.may_submit(session.viewer):
            return
        self._merges[session] = merge, self._context.now
        self._sender.drop(session, (PictureRole.SUMS,), merge.epoch)

    def verdict_for(self, sender: NodeId, label: PictureLabel) -> BandVerdict:
        """Decide whether to accept a worker's sums. They must match the viewer's latest request."""
        if label.session not in self._merges:
            return BandVerdict.LATER
        merge, _ = self._merges[label.session]
        if label.epoch > merge.epoch or sender not in merge.sources:
            return BandVerdict.LATER  # the viewer's request may still be on its way
        fits = (label.epoch, label.width, label.height) == (merge.epoch, merge.width, merge.height)
        return BandVerdict.TAKEN if fits else BandVerdict.UNWANTED

    def on_picture(self, picture: LivePicture) -> None:
        self._sender.send(picture.session.viewer, picture)

    def advance(self) -> None:
        """Forget the sessions whose viewer has gone silent, and drop their unsent sums."""
        for session, (_, heard_at) in list(self._merges.items()):
            if self._context.reached(heard_at + SILENCE_SECONDS):
                del self._merges[session]
                self._sender.drop(session, (PictureRole.SUMS,), math.inf)
