"""The scheduler of one node: one machine made of small components, each in its own file.

`handle` hands an event to those whom it concerns, and then settles what follows. See the map in `__init__.py`,
docs/design/scheduler.md for the protocol, `mesh/wire/sched.py` for its messages and `events.py` for its own events.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Sequence
from typing import assert_never

from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.sched import events as ev
from mesh.sched.alarms import Alarms
from mesh.sched.answers import Answers
from mesh.sched.components import Components
from mesh.sched.config import SchedConfig
from mesh.sched.inbox import Inbox
from mesh.sched.notifications import JobUnreadable
from mesh.sched.presence import Presence
from mesh.sched.recovery.sifting import bearable, written
from mesh.sched.reuse import Advice
from mesh.sched.rights import AllowAll, Rights
from mesh.sched.settling import Settling
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.peers import Peers
from mesh.sched.stealing.thief import Steals
from mesh.sched.trust.convictions import ConvictionBook
from mesh.sched.views import Views
from mesh.sched.wishes import Wishes
from mesh.wire.effects import (
    BlobComing,
    BlobFailed,
    BlobReady,
    Compared,
    Effect,
    MergeFailed,
    MessageReceived,
    Notify,
    RenderDone,
    RenderEnded,
    RenderEvent,
    RenderFailed,
    RenderProgress,
    RenderWorking,
    SendFailed,
    SetTimer,
    SumsMerged,
    TimerFired,
    Together,
)
from mesh.wire.records import OF_MESH, ConvictionsRecord

SchedEvent = (
    TimerFired
    | MessageReceived
    | SendFailed
    | RenderEvent
    | BlobReady
    | BlobComing
    | BlobFailed
    | Compared
    | SumsMerged
    | MergeFailed
    | ev.Start
    | ev.Restore
    | ev.SubmitJob
    | ev.PeerUp
    | ev.PeerChanged
    | ev.PeerDown
    | ev.PeerAway
    | ev.PeerVanished
    | ev.Removed
    | ev.SetCapacity
    | ev.SetRenderers
    | ev.ActOnJob
    | ev.RetryJob
    | ev.RerenderFrames
    | ev.ReplaceScene
    | ev.ReportThumbnail
    | ev.ReportWarning
    | ev.DeleteJob
    | ev.GoOnWithout
    | ev.WantFrames
    | ev.Watch
    | ev.DiskDamaged
    | ev.DiskRoom
    | ev.ResultsDelivered
    | ev.Leave
    | ev.Woke
    | ev.ClockReading
)

_TRIAL_SECONDS = 2.0
_QUIET_ALARMS = 4
"""That each job, and the node itself, may have set while nothing happens."""


class Scheduler:
    """`rng` is the only source of chance; `boot` must be larger than in every earlier life of `me`."""

    def __init__(
        self,
        me: NodeId,
        boot: Boot,
        config: SchedConfig,
        rng: random.Random,
        peers: Peers | None = None,
        rights: Rights | None = None,
    ) -> None:
        """`peers`: a table kept by somebody else, for simulations of very many nodes; without it, PeerUp
        and its kin fill one. `rights`: who may submit and edit; without it, everybody."""
        self._rights = rights or AllowAll(me)
        self._on_trial = False
        """Made to see whether it fails."""
        self._wire(Core(me, boot, config, rng, peers))
        self._before = 0.0
        """The time of the last event before the one at hand."""
        self.views = Views(self._core)

    def _wire(self, core: Core) -> None:
        self._core = core
        self._components = components = Components(core, self._rights)
        components.recovery.sift = None if self._on_trial else self._sift
        self._inbox = Inbox(core, components)
        self._alarms = Alarms(core, components)
        self._presence = Presence(core, components)
        self._answers = Answers(core, components)
        self._wishes = Wishes(core, components)
        self._settling = Settling(core, components)

    def handle(self, event: SchedEvent | Together, now: float) -> list[Effect]:
        """What to do about `event`. Raises only for mistakes in our own code."""
        core = self._core
        self._before, core.now = core.now, max(core.now, now)
        core.events += 1
        for one in event.events if isinstance(event, Together) else (event,):
            self._dispatch(one)
        self._settling.settle()
        self._components.recorder.write_logs()
        effects, core.out = core.out, []
        return effects

    def begin_anew(self, now: float) -> list[Effect]:
        """After `handle` has raised: a new scheduler takes over with what is on disk or certain (`recovery/sifting.py`).
        The engine goes on with what it has, and effects from before the mistake are carried out."""
        old, components = self._core, self._components
        old.now = max(old.now, now)
        components.recorder.write_logs()
        records = [
            *components.recovery.collected,
            ev.RestoredRecord(OF_MESH, (), ConvictionsRecord(components.convictions.known())),
        ]
        records += [record for job in old.jobs.values() for record in written(job, components.copies)]
        try:
            self._begin(old, records)
        except Exception as error:  # noqa: BLE001  # whatever it is, the cause is in the records
            found = bearable(old.me, records, self._fails)
            old.left_out |= found.left_out
            old.dropped |= dict.fromkeys(found.aside)
            self._begin(old, found.records)
            for job in found.aside:
                self._core.notify(JobUnreadable(job, f"{type(error).__name__}: {error}"))
        effects, self._core.out = [*old.out, *self._core.out], []
        return effects

    def _begin(self, old: Core, records: Iterable[ev.RestoredRecord]) -> None:
        """With what is on disk, and what `old` was certain of."""
        self._wire(old.successor())
        self.views.attach(self._core)
        core, components = self._core, self._components
        components.recovery.collect(tuple(records))
        self._start()
        for before in old.jobs.values():
            job = core.jobs.get(before.id)
            if job is not None:
                job.succeed(before)
                components.runner.go_on(job, before.work.runs.values())
        core.wake((Alarm.COPIES,), core.now + core.config.settle_seconds)
        self._settling.settle()
        components.recorder.write_logs()
        core.out = [
            effect
            for effect in core.out
            if not isinstance(effect, Notify) or isinstance(effect.event, JobUnreadable)
        ]

    def _sift(self, records: list[ev.RestoredRecord]) -> list[ev.RestoredRecord]:
        """What of a job's records this scheduler does not fail at; nothing where it is the submitter's words."""
        found = bearable(self._core.me, records, self._fails)
        self._core.left_out |= found.left_out
        return found.records

    def _fails(self, records: Sequence[ev.RestoredRecord]) -> bool:
        """Whether a scheduler that begins with these raises, at once or within the next seconds."""
        trial = Scheduler(
            self._core.me, self._core.boot, self._core.config, random.Random(0), rights=self._rights
        )
        try:
            trial._on_trial = True
            trial._begin(self._core.successor(), records)
            trial._play(_TRIAL_SECONDS)
        except Exception:  # noqa: BLE001  # that is the question
            return True
        return False

    def _play(self, seconds: float) -> None:
        """Has the timers fire that are due until then, with nobody to answer."""
        due = self._core.out
        until = self._core.now + seconds
        while due:
            timers = sorted(
                (one for one in due if isinstance(one, SetTimer) and one.at <= until), key=lambda one: one.at
            )
            due = [effect for one in timers for effect in self.handle(TimerFired(one.token), one.at)]

    @property
    def steals(self) -> Steals:
        return self._components.thief.steals()

    @property
    def convictions(self) -> ConvictionBook:
        """What is held against nodes: to be asked only."""
        return self._components.convictions

    def reuse_advice(self, job: JobId, frame: int, key: bytes) -> Advice:
        """Return the results that a frame with this key may be copied from. It changes nothing."""
        return self._components.reuse.advise(job, frame, key)

    def finished_scenes(self) -> frozenset[tuple[JobId, Digest]]:
        """Return the pins of scenes that only a retake would need."""
        return self._components.eviction.finished_scenes()

    def check(self) -> None:
        """The invariants; raises AssertionError. For tests and simulations: it is not cheap."""
        for job in self._core.jobs.values():
            job.work.check()
            job.facts.check()

    def check_quiet(self) -> None:
        """That nothing is under way any more; raises AssertionError. For simulations, some time after all
        jobs were done: what is left then would stay for ever."""
        for job in self._core.jobs.values():
            assert not job.work, "something is still held"
            assert not (job.work.runs or job.work.grants or job.tree.children or job.stored.unpublished), (
                "something is still under way"
            )
            assert not (job.trade.granted_to or job.replica.fresh_claims), (
                "something is still expected or to be said"
            )
            known = sum(
                self._core.alive(node) or node in self._core.out_of_reach for node in job.replica.claims
            )
            assert known == len(job.replica.claims), "a node that is gone still has a claim"
        assert not self._components.copies.busy, "copies are still being made"
        most = _QUIET_ALARMS * (1 + len(self._core.jobs))
        assert self._core.alarms_set() <= most, "alarms pile up"

    # --- events -------------------------------------------------------------------------------------

    def _dispatch(self, event: SchedEvent) -> None:
        core = self._core
        match event:
            case TimerFired(token):
                alarm = core.due(token)
                if alarm is not None:
                    self._notice_gap(token)
                    self._alarms.ring(alarm)
            case MessageReceived(sender, message):
                core.heard = core.heard or core.now >= core.unread_until
                if core.vanished.pop(sender, None) is not None:
                    self._components.availability.on_back()
                self._inbox.receive(sender, message)
            case SendFailed(to, message):
                self._inbox.send_failed(to, message)
            case RenderProgress() | RenderWorking() | RenderEnded() | RenderDone() | RenderFailed():
                self._answers.on_render(event)
            case BlobReady() | BlobFailed():
                self._answers.on_blob(event)
            case BlobComing(root, seconds):
                self._components.scenes.on_coming(root, seconds)
                self._components.copies.on_coming(root, seconds)
            case Compared():
                self._components.audits.on_compared(event)
            case SumsMerged() | MergeFailed():
                self._components.merger.on_merged(event)
            case ev.Start(unix_ms, others):
                core.knows_others = others
                core.unix_offset_ms = unix_ms - round(core.now * 1000)
                self._start()
            case ev.Restore(records):
                self._components.recovery.collect(records)
            case ev.SubmitJob():
                self._wishes.submit(event)
            case ev.PeerUp(peer):
                self._presence.peer_up(peer)
            case ev.PeerChanged(peer):
                self._presence.peer_changed(peer)
            case ev.PeerDown(node):
                self._presence.peer_down(node)
            case ev.PeerAway(node):
                self._presence.peer_away(node)
            case ev.PeerVanished(node):
                self._presence.peer_vanished(node)
            case ev.Removed(nodes):
                core.removed = nodes
                self._components.availability.on_back()
                self._components.audits.apply_distrust()
            case ev.SetCapacity():
                core.capacity = event
                if event.held:
                    self._presence.hold(interrupt=event.interrupt)
                self._components.thief.look_again()
                for job in core.jobs.values():
                    core.touch(job)
            case ev.ActOnJob() | ev.RetryJob() | ev.GoOnWithout() | ev.WantFrames() | ev.Watch():
                self._wishes.hear(event)
            case (
                ev.RerenderFrames()
                | ev.DeleteJob()
                | ev.ReplaceScene()
                | ev.ReportWarning()
                | ev.ReportThumbnail()
                | ev.ResultsDelivered()
            ):
                self._wishes.hear(event)
            case ev.SetRenderers():
                self._components.runner.set_renderers(event)
            case ev.DiskDamaged():
                core.wake((Alarm.SCRUB,), core.now + core.config.settle_seconds)
            case ev.DiskRoom(free):
                self._components.room.measured(free)
            case ev.Leave():
                self._presence.leave()
            case ev.ClockReading(unix_ms):
                self._components.gates.on_clock(unix_ms)
            case ev.Woke(asleep):
                self._presence.slept(asleep)
            case _:
                assert_never(event)

    def _notice_gap(self, token: object) -> None:
        """A timer that fires late tells for how long this process did not run."""
        due = token[-1] if isinstance(token, tuple) else self._core.now
        late = self._core.now - max(due, self._before)
        if late > self._core.config.late_seconds:
            self._presence.woke(late)

    def _start(self) -> None:
        core = self._core
        core.woke_at = core.now
        self._components.recovery.finish()
        self._components.audits.apply_distrust()
        if core.jobs:
            core.wake((Alarm.SCRUB,), core.now + core.config.recopy_seconds / 2)
        for job in core.jobs.values():
            core.wake((Alarm.AWAY, job.id), core.now + core.config.recopy_seconds)
            if job.submitter == core.me and not core.keeps(job):
                self._components.dissemination.appoint(job)
            elif not job.keepers:  # it was interrupted while the job began
                core.wake((Alarm.APPOINT, job.id), core.now + core.config.settle_seconds)
        core.wake((Alarm.ROLL,), core.now + core.config.roll_call_seconds * core.rng.uniform(0.2, 1.0))
