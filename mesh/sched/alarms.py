"""Dispatches each timer that fires to the component that handles it. Timers are set with `Core.wake`."""

from __future__ import annotations

from mesh.model.ids import JobId, NodeId
from mesh.sched.components import Components
from mesh.sched.state.alarm import Alarm, AlarmKey
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.stealing.bridging import claim_for_workers
from mesh.wire.effects import Attempt


class Alarms:
    def __init__(self, core: Core, components: Components) -> None:
        self._core = core
        self._components = components

    def ring(self, alarm: AlarmKey) -> None:
        """Handle a timer that has fired. A job's timer also touches the job, and is ignored if the job has been
        forgotten."""
        core = self._core
        match alarm:
            case (Alarm.ROLL,):
                self._components.imports.review()
                self._components.roll_call.compare()
                core.wake(alarm, core.now + core.config.roll_call_seconds * core.rng.uniform(0.75, 1.25))
            case (Alarm.SEEK,) | (Alarm.AHEAD,):
                pass  # the settling after every event does the work
            case (Alarm.SERVE,):
                self._components.requests.serve()
            case (Alarm.STEAL, int(request)):
                self._components.thief.on_timeout(request)
            case (Alarm.SCRUB,):
                self._components.scrub.begin()
            case (Alarm.COPIES,):
                for job in core.jobs.values():
                    self._components.copies.make_again(job)
            case (Alarm.UPLOADS,):
                self._components.uploads.review()
            case (Alarm.RECOPY, bytes(node)):
                if NodeId(node) not in core.peers:
                    self._components.copies.on_holder_gone(NodeId(node))
            case (Alarm.ASKED, _):
                pass  # this timer only limits how often an unknown job is requested
            case (Alarm(), bytes(job_id), *_):
                timer_job = core.jobs.get(JobId(job_id))
                if timer_job is not None:
                    core.touch(timer_job)
                    self._on_job_timer(timer_job, alarm)
            case _:
                raise AssertionError(f"unknown alarm {alarm}")

    def _on_job_timer(self, job: Job, alarm: AlarmKey) -> None:
        """Dispatch a timer that belongs to a known job."""
        core = self._core
        match alarm:
            case (Alarm.FLUSH, _):
                self._components.replication.flush(job)
            case (Alarm.RENEW, _):
                self._components.claims.renew(job)
            case (Alarm.PULSE, _):
                self._components.replication.pulse(job)
            case (Alarm.PATROL, _):
                if core.keeps(job) and not job.ended:
                    self._components.rescue.patrol(job)
                    claim_for_workers(core, job)
            case (Alarm.ADOPT, _, bytes(node)):
                self._components.rescue.on_turn(job, NodeId(node))
            case (Alarm.DEALT, _):
                self._components.dissemination.on_dealt(job)
            case (Alarm.RUMOUR, _):
                self._components.dissemination.rumour(job)
            case (Alarm.APPOINT, _):
                self._components.dissemination.appoint(job)
            case (Alarm.COMPARE, _, bytes(node)):
                if NodeId(node) in core.peers:
                    self._components.replication.compare(job, NodeId(node))
            case (Alarm.GRANT, _, bytes(thief), int(request)):
                self._components.victim.on_grant_failed(job, NodeId(thief), request)
            case (Alarm.STALL, _):
                self._components.runner.on_stall(job)
            case (Alarm.AUDIT, _, int(attempt)):
                self._components.audits.on_stall(job, Attempt(attempt))
            case (Alarm.AWAY, _):
                self._components.availability.review(job)
            case (Alarm.UNCOPIED, _):
                self._components.copies.look_for_late(job)
            case (Alarm.EVICT, _):
                self._components.eviction.ask(job)
            case (Alarm.PUBLISH, _):
                self._components.copies.publish_restored(job)
            case (Alarm.SCENE | Alarm.DURABLE | Alarm.INPUTS | Alarm.SUMS | Alarm.CONTROLS, _):
                pass  # settling handles these
            case (Alarm.PARTS, _):
                self._components.parts.retry(job)
            case (Alarm.RETAIN, _):
                self._components.lifecycle.retain(job)
            case _:
                raise AssertionError(f"unknown alarm {alarm}")
