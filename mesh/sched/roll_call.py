"""Lists of what is known, compared with other nodes: they mend what was missed of jobs, edits and convictions.

With a random node every few seconds, and with every newcomer (anti-entropy, Demers et al. 1987).
A pool's workers compare only with permanent members, or they would pass forgotten jobs on to each other for ever.
"""

from __future__ import annotations

from mesh.model.features import Feature
from mesh.model.ids import NodeId
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.peers import Peers
from mesh.sched.sync.dissemination import Dissemination
from mesh.sched.sync.tombstones import send_tombstone
from mesh.sched.trust.convictions import ConvictionBook
from mesh.wire.jobs import JobBrief, JobEdits, JobsChecksum, JobsKnown

_FEW_BRIEFS, _MAX_BRIEFS = 16, 4096


class RollCall:
    def __init__(self, core: Core, dissemination: Dissemination, convictions: ConvictionBook) -> None:
        self._core = core
        self._dissemination = dissemination
        self._convictions = convictions

    def compare(self) -> None:
        """With one random peer."""
        core = self._core
        permanent = (peer for peer in core.peers.infos() if not peer.pooled)
        for node in (Peers(permanent) if core.pooled else core.peers).sample(core.rng, 1):
            peer = core.peers.get(node)
            if len(core.jobs) > _FEW_BRIEFS and peer and peer.features & Feature.DORMANT_JOBS:
                core.send(node, JobsChecksum(self._checksum()))
            else:
                core.send(node, self._known(node, answer=True))

    def on_checksum(self, sender: NodeId, checksum: int) -> None:
        core = self._core
        if checksum != self._checksum():
            core.send(sender, self._known(sender, answer=True))
        elif core.first_listed is None:
            core.first_listed = []

    def _checksum(self) -> int:
        jobs = self._jobs(extensions=True)
        briefs = sum(int.from_bytes(job.id[:7]) ^ job.edits.brief() for job in jobs)
        return (briefs + self._convictions.brief(extensions=True)) % (1 << 56)

    def greet(self, node: NodeId) -> None:
        """A node has come: it may know jobs, or need to."""
        core = self._core
        if core.pooled and core.peers.is_pooled(node):
            return
        few = len(core.peers) <= core.config.small_mesh
        if few or core.jobs:
            core.send(node, self._known(node, answer=few))

    def on_known(self, sender: NodeId, known: JobsKnown) -> None:
        """Sends what `sender` lacks, and asks for what this node does. Where it knows more than it could tell, it is told what there
        is here instead, and asks: else it would be sent thousands of jobs each time."""
        core = self._core
        knows_more = len(known.jobs) >= _MAX_BRIEFS
        theirs = {brief.job: brief.edits for brief in known.jobs}
        extensions = core.reads_extensions(sender)
        for job in self._jobs(extensions=extensions):
            if job.id not in theirs:
                if not knows_more:
                    self._dissemination.offer(sender, job)
            elif theirs[job.id] != job.edits.brief(extensions=extensions):
                core.send(sender, JobEdits(job.id, job.edits.all()))
        unknown = [
            job_id
            for job_id in theirs
            if job_id not in core.jobs and not send_tombstone(core, sender, job_id)
        ]
        if core.first_listed is None:
            core.first_listed = unknown
        for job_id in unknown:
            self._dissemination.ask_for(sender, job_id)
        other_convictions = known.convictions != self._convictions.brief(extensions=extensions)
        if other_convictions:
            self._convictions.answer(sender)
        if known.answer and (
            unknown
            or knows_more
            or other_convictions
            or any(
                brief.job in core.jobs
                and core.jobs[brief.job].edits.brief(extensions=extensions) != brief.edits
                for brief in known.jobs
            )
        ):
            core.send(sender, self._known(sender, answer=False))

    def _known(self, to: NodeId, answer: bool) -> JobsKnown:
        """The list for one node. It leaves out what that node cannot read, or their lists would never agree."""
        extensions = self._core.reads_extensions(to)
        jobs = self._jobs(extensions=extensions)[-_MAX_BRIEFS:]
        briefs = tuple(JobBrief(job.id, job.edits.brief(extensions=extensions)) for job in jobs)
        return JobsKnown(briefs, answer, self._convictions.brief(extensions=extensions))

    def _jobs(self, *, extensions: bool) -> list[Job]:
        jobs = self._core.jobs.values()
        return [job for job in jobs if not job.end.forgotten and (extensions or not job.features)]
