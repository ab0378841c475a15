"""Dispatches each timer that fires to the component that handles it. Timers are set with `Core.set_timer`."""

from __future__ import annotations

from mesh.model.ids import JobId, NodeId
from mesh.sched.components import Components
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.timer import SchedTimer, SchedTimerKey
from mesh.sched.stealing.pool_bridge import claim_for_workers
from mesh.wire.effects import Attempt


class TimerDispatcher:
    def __init__(self, core: Core, components: Components) -> None:
        self._core = core
        self._components = components

    def on_timer(self, timer: SchedTimerKey) -> None:
        """Handle a timer that has fired. A job's timer also touches the job, and is ignored if the job has been
        forgotten."""
        core = self._core
        match timer:
            case (SchedTimer.COMPARE_JOB_LISTS,):
                self._components.imports.review()
                self._components.job_lists.compare()
                core.set_timer(timer, core.now + core.config.roll_call_seconds * core.rng.uniform(0.75, 1.25))
            case (SchedTimer.SEEK,) | (SchedTimer.NEXT_UNIT,):
                pass  # the settling after every event does the work
            case (SchedTimer.SERVE,):
                self._components.requests.serve()
            case (SchedTimer.STEAL, int(request)):
                self._components.thief.on_timeout(request)
            case (SchedTimer.SCRUB,):
                self._components.scrub.begin()
            case (SchedTimer.COPIES,):
                for job in core.jobs.values():
                    self._components.copies.replace_lost_copies(job)
            case (SchedTimer.UPLOADS,):
                self._components.uploads.review()
            case (SchedTimer.RECOPY, bytes(node)):
                if NodeId(node) not in core.peers:
                    self._components.copies.on_holder_gone(NodeId(node))
            case (SchedTimer.JOB_REQUESTED, _):
                pass  # this timer only limits how often an unknown job is requested
            case (SchedTimer(), bytes(job_id), *_):
                timer_job = core.jobs.get(JobId(job_id))
                if timer_job is not None:
                    core.touch(timer_job)
                    self._on_job_timer(timer_job, timer)
            case _:
                raise AssertionError(f"unknown timer {timer}")

    def _on_job_timer(self, job: Job, timer: SchedTimerKey) -> None:
        """Dispatch a timer that belongs to a known job."""
        core = self._core
        match timer:
            case (SchedTimer.FLUSH, _):
                self._components.replication.flush(job)
            case (SchedTimer.RENEW, _):
                self._components.claims.renew(job)
            case (SchedTimer.PULSE, _):
                self._components.replication.pulse(job)
            case (SchedTimer.PATROL, _):
                if core.is_keeper(job) and not job.ended:
                    self._components.rescue.patrol(job)
                    claim_for_workers(core, job)
            case (SchedTimer.ADOPT, _, bytes(node)):
                self._components.rescue.on_adoption_turn(job, NodeId(node))
            case (SchedTimer.DISTRIBUTION_OVER, _):
                self._components.dissemination.end_distribution(job)
            case (SchedTimer.RUMOUR, _):
                self._components.dissemination.gossip_job(job)
            case (SchedTimer.APPOINT, _):
                self._components.dissemination.appoint_keepers(job)
            case (SchedTimer.COMPARE, _, bytes(node)):
                if NodeId(node) in core.peers:
                    self._components.replication.compare(job, NodeId(node))
            case (SchedTimer.GRANT, _, bytes(thief), int(request)):
                self._components.victim.on_grant_failed(job, NodeId(thief), request)
            case (SchedTimer.STALL, _):
                self._components.runner.on_stall(job)
            case (SchedTimer.AUDIT, _, int(attempt)):
                self._components.audits.on_stall(job, Attempt(attempt))
            case (SchedTimer.AWAY, _):
                self._components.availability.review(job)
            case (SchedTimer.COPY_TIMEOUT, _):
                self._components.copies.check_timeouts(job)
            case (SchedTimer.EVICT, _):
                self._components.eviction.ask(job)
            case (SchedTimer.PUBLISH, _):
                self._components.copies.publish_restored(job)
            case (
                SchedTimer.SCENE
                | SchedTimer.DURABLE
                | SchedTimer.INPUTS
                | SchedTimer.SUMS
                | SchedTimer.CONTROLS,
                _,
            ):
                pass  # settling handles these
            case (SchedTimer.PARTS, _):
                self._components.parts.retry(job)
            case (SchedTimer.RETAIN, _):
                self._components.lifecycle.forget_if_expired(job)
            case _:
                raise AssertionError(f"unknown timer {timer}")
