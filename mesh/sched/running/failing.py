"""What is done about a unit that fails on this node: all are told, and somebody who has not tried it gets it.

Want of memory is another matter: what fails for that reason fails here every time, and on every node that has no more.

- Where the scene itself does not fit, the whole job needs a larger node. How much the scene takes goes into the ledger and
  counts from then on as if people had asked for it. Where no node has so much, the job waits.
- Where the scene could be opened and one frame needs too much, that frame goes to a node with more memory. Where there is
  none it has failed.

The size of a graphics card is unknown, so each node finds out for itself. It leaves a job of which nothing has fitted. If only
some frames are too large, every other node tries those before their failures count.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import accumulate

from mesh.model.bounds import cut_to_bytes
from mesh.model.ids import NodeId
from mesh.model.units import Unit
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.sync.recorder import Recorder
from mesh.wire.effects import Pin, RenderFailed
from mesh.wire.fields import MAX_SPAN_NUMBERS
from mesh.wire.ledger import MAX_MISSING, MAX_MISSING_BYTES, Entry, FailureFact
from mesh.wire.stealing import WorkReturned


class Failing:
    def __init__(self, core: Core, recorder: Recorder) -> None:
        self._core = core
        self._recorder = recorder

    def failed(self, job: Job, span: Interval, event: RenderFailed) -> None:
        """A unit that was begun here, and that is OWNED again."""
        if event.card_full:
            event = self._judge_card(job, span, event)
        retryable = event.retryable
        if event.unit_needs and not self._others(job, span, event.unit_needs):
            retryable = False
        self._tell(job, job.layout.unit(*span), event, retryable=retryable)
        rest = IntervalSet(job.work.owned.within(*span))
        others = self._others(job, span, event.unit_needs) if rest else []
        if others:
            job.work.release(rest)
            self._core.send(
                self._core.rng.choice(others), WorkReturned(job.id, rest.numbers(MAX_SPAN_NUMBERS))
            )

    def second_try_failed(self, job: Job, span: Interval, event: RenderFailed, helped: NodeId) -> None:
        """Leave the unit to the `helped` node, which is still rendering it and may ask another helper.

        That node may be the only one that can. If this failure counted, or the unit were passed on, a few idle nodes would
        use up its attempts and so end a healthy frame.
        """
        job.work.release([span])
        job.trade.end_second_try(*span)
        is_too_small = event.scene_needs > self._core.capacity.memory_bytes or event.no_room
        self._core.send(helped, WorkReturned(job.id, span, is_second_try=True, has_failed=not is_too_small))
        if is_too_small:  # that says nothing about the unit, and uses up no attempt
            self._tell(job, job.layout.unit(*span), event, retryable=True)

    def _judge_card(self, job: Job, span: Interval, event: RenderFailed) -> RenderFailed:
        """Decide what a full card means. Without `card_full` the failure uses up an attempt, and with `no_room` this node leaves the job."""
        me, manifest = self._core.me, job.manifest
        share = job.facts.effort.shares.get(me)
        if job.work.rendered.buckets or (share and share.buckets):  # only this frame is too large
            return replace(event, card_full=bool(self._others(job, span, 0)))
        has_overflowed_before = me in job.facts.failures.overflows
        may_try_another = len(manifest.frames) > 1 and not manifest.traits.in_order
        return replace(event, no_room=has_overflowed_before or not may_try_another)

    def too_large(self, job: Job, event: RenderFailed) -> None:
        """The scene does not fit here. An audit showed it, so no unit goes back to anybody."""
        self._tell(job, event.unit, event, retryable=True)

    def _tell(self, job: Job, unit: Unit, event: RenderFailed, *, retryable: bool) -> None:
        core, failures = self._core, job.facts.failures
        # What it says must keep this node itself out, or it would try for ever.
        needs = event.scene_needs if event.scene_needs > core.capacity.memory_bytes else 0
        if (needs and core.me in failures.too_small) or (
            event.no_room and core.me in failures.no_room | failures.small_cards
        ):
            return  # another unit of the same scene, which had been asked for
        reason = cut_to_bytes(event.reason, 1000)
        if event.log is not None:
            core.out.append(Pin(job.id, event.log))
        epoch = failures.epoch_of(unit.frame)
        fact = FailureFact(
            unit, reason, event.log, retryable, epoch, needs, event.no_room, card_full=event.card_full
        )
        if missing := _reportable(event.missing):
            fact = replace(fact, missing=missing, scene=event.scene)
        self._recorder.append(job, Entry(failure=fact))

    def _others(self, job: Job, span: Interval, memory: int) -> list[NodeId]:
        """Who may try it, has not, and has at least so much memory, as far as known."""
        core = self._core
        tried = job.facts.failures.tried_by(*span)
        return [
            info.node
            for info in core.peers.infos()
            if core.can_render(job, info) and info.node not in tried and not 0 < info.memory_bytes < memory
        ]


def _reportable(paths: tuple[str, ...]) -> tuple[str, ...]:
    """Return as many paths as fit into an entry. The others are reported once these have been dealt with."""
    sizes = accumulate(len(path.encode()) + 3 for path in paths[:MAX_MISSING])
    return paths[: sum(size <= MAX_MISSING_BYTES for size in sizes)]
