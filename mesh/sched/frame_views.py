"""Reports the state of a job's frames to users. Consecutive frames in the same state share a view, or a long job
would take minutes."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable

from mesh.model.frames import FrameSet
from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.state.job import Job
from mesh.sched.view_types import FrameView

_State = tuple[bool, bool, float, tuple[NodeId, ...]]
"""Whether a frame is done, whether it has failed, the fraction that is done, and the nodes that rendered it."""


def frame_views(
    job: Job, under_way: Iterable[int], after: int, limit: int
) -> tuple[tuple[FrameView, ...], int]:
    """Return a page of views of the job's frames in ascending order, and the value of `after` for the next page.

    The first `after` frames are skipped. Each frame in `under_way` gets a view of its own. At most `limit` frames
    are examined, and consecutive frames that are entirely missing count as one.
    """
    frames, layout = FrameSet.of(job.manifest.frames), job.layout
    separate = [*sorted(frames.place(frame) for frame in set(under_way) if frame in frames), len(frames)]
    runs: list[tuple[int, int, _State]] = []
    index, may_extend_last, failed = after, False, job.facts.failed_for_good
    for _ in range(limit):
        if index >= len(frames):
            break
        place, next_separate = layout.place_of_index(index), separate[bisect_left(separate, index)]
        state = _frame_state(job, place, failed)
        if next_separate == index:
            runs.append((index, index + 1, state))
            index, may_extend_last = index + 1, False
            continue
        stop = min(index + max(1, layout.consecutive_frames(place, job.facts.missing)), next_separate)
        if may_extend_last and runs[-1][2] == state:
            runs[-1] = runs[-1][0], stop, state
        else:
            runs.append((index, stop, state))
        index, may_extend_last = stop, True
    return tuple(FrameView(FrameSet(frames.part(start, stop)), *state) for start, stop, state in runs), index


def _frame_state(job: Job, place: int, failed: IntervalSet) -> _State:
    """Return the state of the frame at `place` in the render order."""
    facts = job.facts
    start, stop = job.layout.bounds(place)
    indices = facts.results_of(place)
    if len(indices) == 1 and facts.done.covers(start, stop):  # the common case
        return True, False, 1.0, (facts.results[indices[0]][0],)
    done = sum(b - a for a, b in facts.done.within(start, stop))
    nodes = dict.fromkeys(facts.results[index][0] for index in indices if facts.counts(index))
    return done == stop - start, failed.overlaps(start, stop), done / (stop - start), tuple(nodes)
