"""Last steps that this node was told to do: the frame's pieces are fetched, and then the engine may begin.

Where a piece cannot be had the step is given back, for somebody to be told anew: `stealing/last_steps.py`.
"""

from __future__ import annotations

from collections.abc import Sequence

from mesh.model.ids import Digest, JobId, NodeId
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.stored import READING
from mesh.sched.state.work import LastStep
from mesh.sched.storage.availability import Availability
from mesh.wire.effects import Fetch, Pin, Unpin
from mesh.wire.stealing import Piece

_MOST = 64
"""Last steps of one job that this node takes upon itself at a time."""

_KEPT_SECONDS = 10.0
"""So long a slot is kept free for a last step whose pieces are on their way: other units may take hours."""


class Gathering:
    def __init__(self, core: Core, availability: Availability) -> None:
        self._core = core
        self._availability = availability
        self._awaited: dict[Digest, dict[tuple[JobId, int], Piece]] = {}
        """By pixels that were asked for: the jobs and positions that need them."""
        self._pinned: dict[tuple[JobId, int], LastStep] = {}

    def take(self, job: Job, position: int, pieces: Sequence[Piece], teller: NodeId) -> bool:
        """Has the last step at `position` done here, as `teller` says; False where this node cannot."""
        core = self._core
        if job.work.holds(position):
            return True  # told twice
        if (
            job.ended
            or not core.i_can_render(job)
            or not core.has_seat(job, core.me)
            or not job.layout.is_gathered(position)
            or position not in job.facts.missing
            or len(job.work.last_steps) >= _MOST
            or not pieces
        ):
            return False
        pixels = tuple(piece.pixels for piece in pieces)
        step = LastStep(pixels, set(pixels), teller, core.now + _KEPT_SECONDS)
        if job.layout.has_inputs:
            step.frames = tuple(piece.frame for piece in pieces)
        self.unpin_unread()
        job.work.gather(position, step)
        self._pinned[job.id, position] = step
        for piece in pieces:
            self._awaited.setdefault(piece.pixels, {})[job.id, position] = piece
            core.out.append(Pin(READING, piece.pixels))
            core.out.append(Fetch(piece.pixels, tuple(node for node in piece.holders if node != core.me)))
        core.claims_changed(job)
        return True

    def unpin_unread(self) -> None:
        """Unpin the pieces of the steps that have ended."""
        jobs, pinned = self._core.jobs, self._pinned
        ended = [(job, at) for job, at in pinned if job not in jobs or at not in jobs[job].work.last_steps]
        if ended:
            unread = dict.fromkeys(piece for key in ended for piece in pinned.pop(key).pieces)
            read = {piece for step in pinned.values() for piece in step.pieces}
            self._core.out.extend(Unpin(READING, piece) for piece in unread if piece not in read)

    def on_blob(
        self, root: Digest, lacking: tuple[NodeId, ...], *, here: bool
    ) -> list[tuple[Job, int, NodeId]]:
        """Pixels are here, or cannot be had. Returns the last steps that are given back for it, and who told of them."""
        core, given_back = self._core, []
        for (job_id, position), piece in self._awaited.pop(root, {}).items():
            job = core.jobs.get(job_id)
            step = None if job is None else job.work.last_steps.get(position)
            if job is None or step is None:
                continue
            if here:
                step.awaited.discard(root)
                core.touch(job)
            elif root in step.awaited:
                source = job if job.manifest.inputs is None else core.jobs.get(job.manifest.inputs.job)
                if source is not None:
                    holders = tuple(node for node in lacking if node in piece.holders)
                    self._availability.report_lacking(source, root, holders)
                job.work.release([(position, position + 1)])
                core.claims_changed(job)
                given_back.append((job, position, step.teller))
        return given_back
