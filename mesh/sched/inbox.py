"""Dispatches each message from a peer to the component that handles it, and handles messages that could not be sent."""

from __future__ import annotations

from mesh.model.ids import JobId, NodeId
from mesh.model.scene_parts import unpack_parts
from mesh.sched.components import Components
from mesh.sched.ledger.intervals import from_numbers
from mesh.sched.notifications import WorkReassigned
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.timer import SchedTimer
from mesh.wire.base import Message
from mesh.wire.copies import (
    CopyParts,
    CopyPixels,
    CopyProgress,
    CopyScene,
    EvictionAllowed,
    EvictionRequest,
    PixelsCopied,
    SceneCopied,
)
from mesh.wire.jobs import JobEdits, JobForgotten, JobOffer, JobsChecksum, JobsKnown, JobWanted
from mesh.wire.ledger import JobSummary, LedgerDelta, LedgerPulse, LedgerVector
from mesh.wire.stealing import (
    AssignSeat,
    FinishFrame,
    GrantTaken,
    StealGrant,
    StealRefused,
    StealRequest,
    WorkAdopted,
    WorkHint,
    WorkReturned,
)
from mesh.wire.trust import Convictions


class Inbox:
    def __init__(self, core: Core, components: Components) -> None:
        self._core = core
        self._components = components

    def receive(self, sender: NodeId, message: Message) -> None:
        """Dispatch a message from a peer. Messages of other protocols are ignored.

        If a message needs a job that is unknown here, it is dropped and the job is requested from the sender.
        """
        core = self._core
        match message:
            case JobOffer():
                if self._components.dissemination.on_offer(sender, message) is not None:
                    self._components.thief.reset_backoff()
                offered = core.jobs.get(message.job)
                if offered is not None:
                    self._components.thief.expect_initial_share(offered)
            case JobsKnown():
                self._components.job_lists.on_job_list(sender, message)
            case JobsChecksum():
                self._components.job_lists.on_checksum(sender, message.checksum)
            case JobForgotten():
                forgotten = core.jobs.get(message.job)
                if forgotten is not None:
                    self._components.lifecycle.on_forgotten(forgotten, sender)
            case Convictions():
                self._components.bans.receive(sender, message)
            case StealRequest():
                self._components.requests.on_request(sender, message)
                # A thief that asks for work of a complete job has not heard that it is complete.
                for want in message.wants:
                    job = core.jobs.get(want.job)
                    if job is not None and job.facts.complete and core.is_keeper(job):
                        self._components.replication.send_summary(job, sender)
            case WorkHint():
                self._components.thief.on_hint(sender, message)
            case StealRefused():
                self._components.thief.on_refused(sender, message)
            case StealGrant():
                self._components.thief.on_grant(core.jobs.get(message.job), sender, message)
            case (
                JobEdits()
                | JobWanted()
                | LedgerDelta()
                | LedgerPulse()
                | LedgerVector()
                | JobSummary()
                | GrantTaken()
                | WorkReturned()
                | FinishFrame()
                | AssignSeat()
                | WorkAdopted()
                | CopyPixels()
                | CopyProgress()
                | PixelsCopied()
                | CopyScene()
                | CopyParts()
                | SceneCopied()
                | EvictionRequest()
                | EvictionAllowed()
            ):
                job = self._find_or_request_job(sender, message.job)
                if job is not None:
                    core.touch(job)
                    self._receive_for_job(job, sender, message)
            case _:
                pass

    def _receive_for_job(self, job: Job, sender: NodeId, message: Message) -> None:
        """Dispatch a message about a known job."""
        match message:
            case JobEdits():
                self._components.dissemination.on_edits(job, sender, message.edits)
                self._components.thief.reset_backoff()
            case JobWanted():
                self._components.dissemination.offer(sender, job)
            case LedgerDelta():
                self._components.replication.on_delta(job, sender, message)
            case LedgerPulse():
                self._components.replication.on_pulse(job, sender, message)
            case LedgerVector():
                self._components.replication.on_vector(job, sender, message)
            case JobSummary() | AssignSeat() if sender not in job.keepers:
                pass  # these can stop work here and carry no proof, so only a keeper may send them
            case JobSummary() if message.rerenders != job.facts.rerenders.stamp:
                pass  # one of the two has not heard of a rerender, so they disagree on what is done
            case JobSummary():
                elsewhere = self._components.replication.on_summary(job, sender, message)
                self._components.runner.withdraw(job, elsewhere)
                self._components.uploads.drop_redundant(job, elsewhere)
                self._components.work_hints.receive(sender, message.hints)
            case GrantTaken():
                self._components.victim.on_taken(job, sender, message.request)
            case WorkReturned():
                self._components.victim.on_returned(job, sender, message)
                self._components.post_processing.on_returned(job, sender, message.spans)
            case FinishFrame():
                self._components.post_processing.on_assigned(job, sender, message)
            case AssignSeat():
                self._components.seats.take(job, message.seat)
            case WorkAdopted():
                self._core.notify(WorkReassigned(job.id, message.gone, message.buckets, message.frames))
            case CopyPixels():
                self._components.copies.on_copy_wanted(job, sender, message)
            case CopyProgress():
                self._components.copies.on_progress(job, sender, message)
            case PixelsCopied():
                self._components.copies.on_copied(job, sender, message)
            case EvictionRequest():
                self._components.eviction.on_request(job, sender, message)
            case EvictionAllowed():
                self._components.eviction.on_allowed(job, sender, message.roots)
            case CopyScene():
                self._components.scenes.on_copy_wanted(job, sender)
            case CopyParts():
                self._components.scenes.on_parts_wanted(job, unpack_parts(message.parts))
            case SceneCopied():
                self._components.scenes.on_copied(job, sender, message.copied)
            case _:
                raise AssertionError(f"{message} is not about a job")

    def send_failed(self, to: NodeId, message: Message) -> None:
        """Handle a message that may not have arrived, by undoing or retrying what depended on it."""
        core = self._core
        job = core.jobs.get(getattr(message, "job", JobId(b"")))
        match message:
            case StealRequest():
                self._components.thief.on_timeout(message.request)
            case StealGrant() if job is not None:
                self._components.victim.on_grant_failed(job, to, message.request)
            case WorkReturned(is_second_try=False) if job is not None:
                self._components.adoption.adopt(job, from_numbers(message.spans, job.layout.total))
            case FinishFrame() if job is not None:
                self._components.post_processing.on_returned(
                    job, to, (message.position, message.position + 1)
                )
            case JobOffer() if job is not None:
                self._components.dissemination.on_offer_failed(job, to, message)
            case LedgerDelta() | LedgerVector() if job is not None:
                self._components.replication.on_send_failed(job, to)
            case CopyPixels() if job is not None:
                self._components.copies.on_timeout(job, message.pixels, to)
            case CopyScene() if job is not None:
                self._components.scenes.on_request_failed(job, to)
            case _:
                pass  # anti-entropy repairs lost offers, edits and lists, and a peer asks again for a lost answer

    def _find_or_request_job(self, sender: NodeId, job_id: JobId) -> Job | None:
        """Return the job if it is known. Otherwise request it from `sender`, at most once a second, and return None."""
        job = self._core.jobs.get(job_id)
        if job is None:
            timer = (SchedTimer.JOB_REQUESTED, job_id)
            if not self._core.has_timer(timer):
                self._core.set_timer(timer, self._core.now + 1.0)
                self._components.dissemination.ask_for(sender, job_id)
        return job
