"""Fetches the input pieces of the post-processing steps that are assigned to this node, so that the engine
can start them.

If a piece cannot be fetched, the step is returned, and the keeper assigns it again (`stealing/post_processing.py`).
"""

from __future__ import annotations

from collections.abc import Sequence

from mesh.model.ids import Digest, JobId, NodeId
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.stored import READING
from mesh.sched.state.work import PostProcessingTask
from mesh.sched.storage.availability import Availability
from mesh.wire.effects import Fetch, Pin, Unpin
from mesh.wire.stealing import Piece

_MAX_STEPS = 64
"""The most steps of one job that this node accepts at a time."""

_RESERVE_SLOT_SECONDS = 10.0
"""How long a slot is reserved for a step whose pieces are being fetched. Another unit might occupy it for hours."""


class StepInputs:
    def __init__(self, core: Core, availability: Availability) -> None:
        self._core = core
        self._availability = availability
        self._awaited: dict[Digest, dict[tuple[JobId, int], Piece]] = {}
        """For each piece that is being fetched, the jobs and positions that need it."""
        self._pinned: dict[tuple[JobId, int], PostProcessingTask] = {}

    def accept(self, job: Job, position: int, pieces: Sequence[Piece], assigner: NodeId) -> bool:
        """Accept the step at `position` that the keeper `assigner` has assigned: claim it, and pin and fetch its
        pieces. Returns False if this node cannot run it."""
        core = self._core
        if job.work.holds(position):
            return True  # a duplicate assignment
        if (
            job.ended
            or not core.i_can_render(job)
            or not core.has_seat(job, core.me)
            or not job.layout.needs_fetched_inputs(position)
            or position not in job.facts.missing
            or len(job.work.post_processing) >= _MAX_STEPS
            or not pieces
        ):
            return False
        pixels = tuple(piece.pixels for piece in pieces)
        step = PostProcessingTask(pixels, set(pixels), assigner, core.now + _RESERVE_SLOT_SECONDS)
        if job.layout.has_inputs:
            step.frames = tuple(piece.frame for piece in pieces)
        self.unpin_unread()
        job.work.accept_post_processing(position, step)
        self._pinned[job.id, position] = step
        for piece in pieces:
            self._awaited.setdefault(piece.pixels, {})[job.id, position] = piece
            core.effects.append(Pin(READING, piece.pixels))
            core.effects.append(Fetch(piece.pixels, tuple(node for node in piece.holders if node != core.me)))
        core.claims_changed(job)
        return True

    def unpin_unread(self) -> None:
        """Unpin the pieces of the steps that have ended, unless another step still reads them."""
        jobs, pinned = self._core.jobs, self._pinned
        ended = [
            (job, position)
            for job, position in pinned
            if job not in jobs or position not in jobs[job].work.post_processing
        ]
        if ended:
            unread = dict.fromkeys(piece for key in ended for piece in pinned.pop(key).pieces)
            read = {piece for step in pinned.values() for piece in step.pieces}
            self._core.effects.extend(Unpin(READING, piece) for piece in unread if piece not in read)

    def on_blob(
        self, root: Digest, lacking: tuple[NodeId, ...], *, here: bool
    ) -> list[tuple[Job, int, NodeId]]:
        """Handle the end of a piece's fetch. If it failed, the steps that need it are released, and the
        holders in `lacking` are reported to the ledger.

        Returns the job, position and assigning keeper of each released step.
        """
        core, given_back = self._core, []
        for (job_id, position), piece in self._awaited.pop(root, {}).items():
            job = core.jobs.get(job_id)
            step = None if job is None else job.work.post_processing.get(position)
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
                given_back.append((job, position, step.assigner))
        return given_back
