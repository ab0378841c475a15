"""How jobs and edits reach every node, and who keeps a job's ledger.

A job's offer goes to all of a small mesh, and down a tree in a large one (`broadcast_tree.py`). Edits are passed on by each
node that learns something from them, to all or to a few at random. Nodes that this misses are found where others compare
what they know with them: half a second after a job was heard of, and every few seconds (`roll_call.py`).
"""

from __future__ import annotations

from functools import partial

from mesh.model.ids import JobId, NodeId
from mesh.sched.notifications import EditRefused, JobChanged, JobEdited, JobRefused, TooManyJobs
from mesh.sched.rights import Rights
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.peers import node_of, rendezvous
from mesh.sched.sync.broadcast_tree import Subtree, alone, subtrees_of
from mesh.sched.sync.recorder import Recorder
from mesh.sched.sync.tombstones import send_tombstone
from mesh.wire.effects import Effect, Send
from mesh.wire.jobs import REVIVING, UNSIGNED, Edit, EditName, JobEdits, JobForgotten, JobOffer, JobWanted
from mesh.wire.records import JobRecord

_MAX_REFUSED = 256
_URGENT = (
    EditName.CANCELLED,
    EditName.PAUSED,
    EditName.SCENE,
    EditName.DELETED,
    EditName.FINISH,
    EditName.LIMIT_REACHED,
)
"""What is to stop all nodes at once."""
_MAX_SUBTREES = 8
"""That a node tells of one job: its own, and those of nodes that could not be reached."""
_ABOVE_ALL = b"\xff" * 512
"""Above every key in the row."""


class Dissemination:
    def __init__(self, core: Core, recorder: Recorder, rights: Rights) -> None:
        self._core = core
        self._recorder = recorder
        self._rights = rights
        self._told: tuple[int, set[JobId]] = -1, set()
        """The number of a step, and the jobs whose edits it has sent."""
        self._refused: dict[tuple[JobId, NodeId, NodeId], None] = {}
        """Forged edits that people were told of: they come again and again."""

    # --- jobs ---------------------------------------------------------------------------------------

    def announce(self, job: Job) -> None:
        """Has all others told of a job that begins here."""
        row = self._core.peers.row(b"", _ABOVE_ALL)
        few = len(row) <= self._core.config.small_mesh
        keepers = [key for key in row if node_of(key) in job.keepers]
        told = row if few else keepers
        self._hand_out(job, [alone(key) for key in told] + ([] if few else self._cut(job, row)))

    def pass_on(self, job: Job, low: bytes, high: bytes) -> None:
        """Has all nodes of a subtree told. They will ask this node for their parts of the work."""
        self._hand_out(job, self._cut(job, self._core.peers.row(low, high)))

    def _cut(self, job: Job, row: list[bytes]) -> list[Subtree]:
        """Keepers are told by the submitter, for the job is safe only once they know of it."""
        core = self._core
        rest = [key for key in row if node_of(key) not in job.keepers]
        if job.features:  # a node of 0.1.0 would not pass the job on to its subtree
            rest = [key for key in rest if core.reads_extensions(node_of(key))]
        return subtrees_of(rest, core.capacity.site)

    def _hand_out(self, job: Job, subtrees: list[Subtree]) -> None:
        core = self._core
        for subtree in subtrees:
            job.tree.children[subtree.root] = subtree.count
            core.send(subtree.root, self._offer(job, subtree.low, subtree.high))
        core.wake((Alarm.DEALT, job.id), core.now + core.config.deal_seconds)
        core.wake((Alarm.RUMOUR, job.id), core.now + core.config.rumour_seconds)

    def on_dealt(self, job: Job) -> None:
        """Who has not asked for its part by now may steal it."""
        job.tree.parent = None
        job.tree.children.clear()

    def rumour(self, job: Job) -> None:
        """By now all should know of the job: those who do not are found by chance."""
        core = self._core
        if len(core.peers) > core.config.small_mesh:
            for node in core.peers.sample(core.rng, core.config.fanout):
                core.send(node, JobEdits(job.id, job.edits.all()))

    def on_offer(self, sender: NodeId, offer: JobOffer) -> Job | None:
        """Returns the job if it is new."""
        core = self._core
        if offer.job in core.dropped and not self._revived(sender, offer):
            return None
        job = core.jobs.get(offer.job)
        record = JobRecord(offer.manifest, offer.policy, offer.submitter, offer.signature)
        if job is not None:
            awaited = job.signature == UNSIGNED and offer.submitter == job.submitter
            if awaited and offer.policy.order == job.policy.order and self._rights.may_submit(job.id, record):
                self._recorder.accept_signed(job, record)
            self.on_edits(job, sender, offer.edits)
            self._tell_subtree(job, sender, offer)
            return None
        if not self._rights.may_submit(offer.job, record):
            core.notify(JobRefused(offer.job, offer.manifest.name, sender))
            return None
        if not core.allowance.has_room(offer.submitter, offer.manifest):
            core.notify(TooManyJobs(offer.submitter))
            return None
        edits = [edit for edit in offer.edits if self._may(offer.job, offer.submitter, sender, edit)]
        job = self._recorder.open(record, offer.job, edits)
        self._recorder.write_down(job)
        if self._leads_for_workers(job):
            core.wake((Alarm.APPOINT, job.id), core.now)
        self._tell_subtree(job, sender, offer)
        return job

    def _revived(self, sender: NodeId, offer: JobOffer) -> bool:
        """Whether a job that this node has forgotten goes on: people have said retry since it was over. Where they have not,
        `sender` was away meanwhile, and is told that it was over."""
        core, job = self._core, offer.job
        over = core.dropped[job]
        if over is None or send_tombstone(core, sender, job):
            return False
        retries = (edit for edit in offer.edits if edit.name in REVIVING and edit.counter > over)
        if any(self._may(job, offer.submitter, sender, edit) for edit in retries):
            del core.dropped[job]
            core.persist(job, ("ended",), None)
            return True
        core.send(sender, JobForgotten(job))
        return False

    def _tell_subtree(self, job: Job, sender: NodeId, offer: JobOffer) -> None:
        """Tells a subtree, if the offer came with one."""
        if offer.low < offer.high and not job.ended and job.tree.subtrees < _MAX_SUBTREES:
            job.tree.subtrees += 1
            job.tree.parent = sender if self._core.i_can_render(job) else None
            self.pass_on(job, offer.low, offer.high)

    def on_offer_failed(self, job: Job, to: NodeId, offer: JobOffer) -> None:
        """The root of a subtree cannot be reached: others take its place."""
        core = self._core
        job.tree.children.pop(to, None)
        row = [key for key in core.peers.row(offer.low, offer.high) if node_of(key) != to]
        if row and not job.ended:
            self._hand_out(job, self._cut(job, row))

    def ask_for(self, node: NodeId, job_id: JobId) -> None:
        if job_id not in self._core.dropped:
            self._core.send(node, JobWanted(job_id))

    def offer(self, to: NodeId, job: Job) -> None:
        self._core.send(to, self._offer(job))

    def _offer(self, job: Job, low: bytes = b"", high: bytes = b"") -> JobOffer:
        edits = job.edits.all()
        return JobOffer(job.id, job.manifest, job.policy, job.submitter, job.signature, edits, low, high)

    def _audience(self, job: Job, sender: NodeId | None, urgent: bool) -> list[NodeId]:
        """Whom to pass edits on to: everybody in a small mesh; else the keepers and a few at random. What is
        urgent goes more ways than one, for any connection may stand still for a second where packets are
        lost; keepers tell all who work on the job."""
        core = self._core
        if sender is None and len(core.peers) <= core.config.small_mesh:
            return core.peers.nodes()
        nodes: list[NodeId] = []
        if urgent or len(core.peers) > core.config.small_mesh:
            nodes = core.peers.sample(core.rng, core.config.fanout)
        if sender is None:
            nodes += core.live_keepers(job)
        if urgent and core.keeps(job):
            nodes += [
                node for node, claim in job.replica.claims.items() if claim.spans and node in core.peers
            ]
        return [node for node in dict.fromkeys(nodes) if node != sender]

    # --- edits --------------------------------------------------------------------------------------

    def write(
        self,
        job: Job,
        name: EditName,
        subject: bytes = b"",
        number: int = 0,
        words: tuple[str, ...] = (),
        nodes: tuple[NodeId, ...] = (),
    ) -> None:
        """Writes a register here and has everybody told. A pool's worker leaves that to the keepers."""
        if self._core.pooled:
            return
        edit = job.edits.draft(self._core.me, name, subject, number, words, nodes, self._core.unix_ms())
        self._tell(job, None, self._recorder.edit(job, [self._rights.sign_edit(job.id, edit)]))

    def delete(self, job: Job) -> None:
        """Have every node drop the job. The cancel stops the nodes that do not know deletions."""
        names = (EditName.CANCELLED, 1), (EditName.DELETED, 0)
        now = self._core.unix_ms()
        drafts = [job.edits.draft(self._core.me, name, number=number, unix_ms=now) for name, number in names]
        self._tell(
            job, None, self._recorder.edit(job, [self._rights.sign_edit(job.id, one) for one in drafts])
        )

    def on_edits(self, job: Job, sender: NodeId, edits: tuple[Edit, ...]) -> None:
        self._tell(
            job, sender, self._recorder.edit(job, edits, partial(self._may, job.id, job.submitter, sender))
        )

    def _may(self, job: JobId, submitter: NodeId, sender: NodeId, edit: Edit) -> bool:
        """Whether the edit counts; where it is forged, people are told who passed it on."""
        if edit.counter > self._core.latest():
            return False
        if edit.subject and not self._core.allowance.has_room(submitter):
            return False
        if self._rights.may_edit(job, submitter, edit):
            return True
        refused = (job, edit.author, sender)
        if refused not in self._refused and len(self._refused) < _MAX_REFUSED:
            self._refused[refused] = None
            self._core.notify(EditRefused(job, edit, sender))
        return False

    def _tell(self, job: Job, sender: NodeId | None, news: list[Edit]) -> None:
        """People here, and all other nodes."""
        if not news:
            return
        core = self._core
        core.touch(job)
        for edit in news:
            if edit.name is EditName.KEEPERS:
                # Any member may write it, also such that nobody is left who keeps the ledger.
                core.wake((Alarm.APPOINT, job.id), core.now + core.config.rescue_seconds)
            elif edit.name is EditName.DELETED or not job.deleted:
                core.notify(JobEdited(job.id, edit))
                core.notify(JobChanged(job.id))
        message = JobEdits(job.id, job.edits.all())
        urgent = any(edit.name in _URGENT for edit in news)
        told = self._take_unsent(job)
        for node in dict.fromkeys((*told, *self._audience(job, sender, urgent))):
            core.send(node, message)

    def _take_unsent(self, job: Job) -> list[NodeId]:
        """Drop this step's messages with the job's edits, so that the parts of one change arrive together. Returns their receivers."""
        core = self._core
        if self._told[0] != core.events:
            self._told = core.events, set()
        if job.id not in self._told[1]:
            self._told[1].add(job.id)
            return []
        receivers = [one.to for one in core.out if isinstance(one, Send) and _has_edits_of(job, one)]
        core.out[:] = [one for one in core.out if not _has_edits_of(job, one)]
        return receivers

    # --- keepers ------------------------------------------------------------------------------------

    def appoint(self, job: Job) -> None:
        """Sees to it that enough live nodes keep the ledger. The first live keeper does that; where none
        is left, everybody who notices, and the newest word wins. A submitter who was left out puts itself back,
        and any node steps in if no keeper can know of a rerender."""
        core = self._core
        if job.end.forgotten or not core.may_keep(job, core.me):
            return
        old = job.keepers
        first = next((node for node in old if core.may_keep(job, node)), None)
        if self._leads_for_workers(job):
            others = (node for node in old if node != core.me)
            self.write(job, EditName.KEEPERS, nodes=(core.me, *others)[: max(2, core.config.keepers)])
            return
        left_out = (job.submitter == core.me or self._is_needed(job)) and not core.keeps(job)
        if first not in (None, core.me) and not left_out:
            return
        best = self._best_keepers(job)
        if set(best) != set(old):
            self.write(job, EditName.KEEPERS, nodes=tuple(best))

    def _leads_for_workers(self, job: Job) -> bool:
        """Whether this node must become the first keeper, because the present one cannot see a pool's workers."""
        core = self._core
        first, able = next(filter(core.alive, job.keepers), None), core.pool_keepers(job)
        if job.ended or first is None or first in able or able[:1] not in ([], [core.me]):
            return False
        return any(peer.pooled for peer in core.peers.infos())

    def _is_needed(self, job: Job) -> bool:
        return bool(job.facts.rerenders) and not self._core.current_keepers(job)

    def _best_keepers(self, job: Job) -> list[NodeId]:
        core = self._core
        count = core.config.keepers
        chosen = [node for node in job.keepers if core.may_keep(job, node)]
        if self._is_needed(job) and core.me not in chosen[:count]:
            chosen.insert(1, core.me)
        if core.may_keep(job, job.submitter) and job.submitter not in chosen:
            chosen.insert(0, job.submitter)
        if not chosen:
            chosen.append(core.me)
        if len(chosen) < count:
            free = [node for node in core.peers.nodes() if node not in chosen and core.may_keep(job, node)]
            chosen += rendezvous(job.id, free, count - len(chosen))
        chosen = chosen[: max(count, 1)]
        if len(chosen) > 1 and not core.peers.lasting(node for node in chosen if node != core.me):
            free = core.peers.lasting(node for node in core.peers.nodes() if core.may_keep(job, node))
            if free:  # or the ledger would end with the cloud machines
                chosen.remove(next(node for node in reversed(chosen) if node != core.me))
                chosen += rendezvous(job.id, free, 1)
        return chosen


def _has_edits_of(job: Job, effect: Effect) -> bool:
    return isinstance(effect, Send) and isinstance(effect.message, JobEdits) and effect.message.job == job.id
