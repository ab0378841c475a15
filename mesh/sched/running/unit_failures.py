"""Handles a unit that fails on this node: records the failure, and passes the unit to a node that has not tried it.

Running out of memory is different, because it would happen again here, and on every node that has no more memory.

- If the scene itself does not fit, the whole job needs a larger node. The scene's size goes into the ledger.
  It excludes this node at once, and every node with less memory once two nodes have reported it. If no node
  has that much memory, the job waits.
- If the scene could be opened and one frame needs too much, that frame goes to a node with more memory. If
  there is none, the frame has failed.

The size of a graphics card is unknown, so each node finds out for itself. It leaves a job of which nothing
has fitted. If only some frames are too large, every other node tries those before their failures count.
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


class UnitFailures:
    def __init__(self, core: Core, recorder: Recorder) -> None:
        self._core = core
        self._recorder = recorder

    def on_failed(self, job: Job, span: Interval, event: RenderFailed) -> None:
        """Record that a unit has failed here, and pass it to a random node that has not tried it.

        The caller has made the unit OWNED again. The failure is final if the unit needs more memory than any
        such node has.
        """
        if event.card_full:
            event = self._classify_full_card(job, span, event)
        retryable = event.retryable
        if event.unit_needs and not self._untried_peers(job, span, event.unit_needs):
            retryable = False
        self._record_failure(job, job.layout.unit(*span), event, retryable=retryable)
        rest = IntervalSet(job.work.owned.within(*span))
        others = self._untried_peers(job, span, event.unit_needs) if rest else []
        if others:
            job.work.release(rest)
            self._core.send(
                self._core.rng.choice(others), WorkReturned(job.id, rest.to_numbers(MAX_SPAN_NUMBERS))
            )

    def on_speculation_failed(self, job: Job, span: Interval, event: RenderFailed, helped: NodeId) -> None:
        """Leave the unit to the `helped` node, which is still rendering it and may ask another helper.

        That node may be the only one that can. If this failure counted, or the unit were passed on, a few idle nodes would
        use up its attempts and so end a healthy frame.
        """
        job.work.release([span])
        job.stealing.end_second_try(*span)
        is_too_small = event.scene_needs > self._core.capacity.memory_bytes or event.no_room
        self._core.send(helped, WorkReturned(job.id, span, is_second_try=True, has_failed=not is_too_small))
        if is_too_small:  # that says nothing about the unit, and uses up no attempt
            self._record_failure(job, job.layout.unit(*span), event, retryable=True)

    def _classify_full_card(self, job: Job, span: Interval, event: RenderFailed) -> RenderFailed:
        """Decide what it means that a unit did not fit onto the graphics card, and return the adjusted event.

        If other frames have fitted, `card_full` stays set while another node could try this one. Without that
        flag, the failure uses up an attempt. If nothing has fitted, `no_room` makes this node leave the job:
        at its second overflow, or at once if it cannot try another frame.
        """
        me, manifest = self._core.me, job.manifest
        share = job.facts.effort.shares.get(me)
        if job.work.rendered.buckets or (share and share.buckets):  # only this frame is too large
            return replace(event, card_full=bool(self._untried_peers(job, span, 0)))
        has_overflowed_before = me in job.facts.failures.overflows
        may_try_another = len(manifest.frames) > 1 and not manifest.traits.in_order
        return replace(event, no_room=has_overflowed_before or not may_try_another)

    def on_scene_too_large(self, job: Job, event: RenderFailed) -> None:
        """Record that the scene does not fit into this node's memory or onto its disk. An audit showed that, so
        there is no unit to pass on."""
        self._record_failure(job, event.unit, event, retryable=True)

    def _record_failure(self, job: Job, unit: Unit, event: RenderFailed, *, retryable: bool) -> None:
        """Append the failure to the ledger and pin its log, unless it repeats that this node is too small for the job."""
        core, failures = self._core, job.facts.failures
        # The recorded requirement must exclude this node, or it would retry for ever.
        needs = event.scene_needs if event.scene_needs > core.capacity.memory_bytes else 0
        if (needs and core.me in failures.memory_too_small) or (
            event.no_room and core.me in failures.disk_too_small | failures.small_cards
        ):
            return  # another unit of the same scene, which the engine already had
        reason = cut_to_bytes(event.reason, 1000)
        if event.log is not None:
            core.effects.append(Pin(job.id, event.log))
        epoch = failures.epoch_of(unit.frame)
        fact = FailureFact(
            unit,
            reason,
            event.log,
            retryable,
            epoch,
            needs,
            event.no_room,
            card_full=event.card_full,
            timeout=event.timeout,
        )
        if missing := _reportable(event.missing):
            fact = replace(fact, missing=missing, scene=event.scene)
        self._recorder.append(job, Entry(failure=fact))

    def _untried_peers(self, job: Job, span: Interval, memory: int) -> list[NodeId]:
        """Return the peers that can render the job, have not failed at `span`, and are not known to have less
        than `memory` bytes."""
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
