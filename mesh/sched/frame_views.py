"""How the frames of a job stand, for people. Neighbours that stand alike are one view, or a long job would take minutes."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable

from mesh.model.frames import FrameSet
from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.state.job import Job
from mesh.sched.view_types import FrameView

_State = tuple[bool, bool, float, tuple[NodeId, ...]]
"""Whether a frame is done, whether it has failed, which part of it is done, and by whom."""


def frame_views(
    job: Job, under_way: Iterable[int], after: int, most: int
) -> tuple[tuple[FrameView, ...], int]:
    """Views of the job's frames, ascending, without the first `after`; and what to ask `after` next. Each frame `under_way`
    has a view of its own. At most `most` frames are looked at; a run of frames that nobody has begun counts as one."""
    frames, layout = FrameSet.of(job.manifest.frames), job.layout
    alone = [*sorted(frames.place(frame) for frame in set(under_way) if frame in frames), len(frames)]
    runs: list[tuple[int, int, _State]] = []
    at, joins, failed = after, False, job.facts.failed_for_good
    for _ in range(most):
        if at >= len(frames):
            break
        place, next_alone = layout.turn(at), alone[bisect_left(alone, at)]
        found = _state(job, place, failed)
        if next_alone == at:
            runs.append((at, at + 1, found))
            at, joins = at + 1, False
            continue
        stop = min(at + max(1, layout.run(place, job.facts.missing)), next_alone)
        if joins and runs[-1][2] == found:
            runs[-1] = runs[-1][0], stop, found
        else:
            runs.append((at, stop, found))
        at, joins = stop, True
    return tuple(FrameView(FrameSet(frames.part(start, stop)), *found) for start, stop, found in runs), at


def _state(job: Job, place: int, failed: IntervalSet) -> _State:
    facts = job.facts
    start, stop = job.layout.bounds(place)
    indices = facts.results_of(place)
    if len(indices) == 1 and facts.done.covers(start, stop):  # as with nearly all
        return True, False, 1.0, (facts.results[indices[0]][0],)
    done = sum(b - a for a, b in facts.done.within(start, stop))
    nodes = dict.fromkeys(facts.results[index][0] for index in indices if facts.counts(index))
    return done == stop - start, failed.meets(start, stop), done / (stop - start), tuple(nodes)
