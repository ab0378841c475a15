"""The interface through which the scheduler has signatures made and verified. The node that owns the scheduler
implements it.

A job's terms are signed by its submitter, and every edit by its author. Without these checks, any member could
cancel any job by forwarding a forged edit. Each node signs its log in a job's ledger, so that no node can report a
failure or a lost result, or earn blame, in another's name. An auditor also signs each finding separately, because
findings are forwarded outside the ledger.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Protocol

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot, JobId, NodeId
from mesh.model.policy import JobPolicy
from mesh.wire.jobs import Edit
from mesh.wire.ledger import AuditFact, LogHead, LogRun, WorkerFact
from mesh.wire.records import JobRecord


class Rights(Protocol):
    def sign_job(self, job: JobId, policy: JobPolicy) -> bytes:
        """Sign that this node submits the job to this mesh, with this policy."""
        ...

    def sign_edit(self, job: JobId, edit: Edit) -> Edit:
        """Return this node's edit with its signature."""
        ...

    def sign_log(self, head: LogHead) -> bytes:
        """Sign the head of one of this node's logs."""
        ...

    def sign_finding(self, job: JobId, submitter: NodeId, fact: AuditFact) -> AuditFact: ...

    def sign_worker(self, pool: NodeId, boot: Boot) -> bytes:
        """The proof that this node writes that log of its pool."""
        ...

    def is_worker(self, run: LogRun, fact: WorkerFact) -> bool:
        """Whether the author of the verified `run` is a pool, and the node in `fact` has claimed the log."""
        ...

    def may_submit(self, job: JobId, record: JobRecord) -> bool:
        """Return whether the record matches the job's ID, and its submitter has signed it for this mesh with this
        policy."""
        ...

    def may_edit(self, job: JobId, submitter: NodeId, edit: Edit) -> bool:
        """Return whether the edit is signed by its author, and that author may edit the job."""
        ...

    def may_pardon(self, job: JobId, submitter: NodeId, node: NodeId, edit: Edit) -> bool:
        """Like `may_edit`, for an edit that lifts the ban on `node` in all jobs. Unless an admin signed it, `node`
        must be neither its author nor the job's submitter."""
        ...

    def verify_log(self, author: NodeId, head: LogHead, proof: bytes) -> bool:
        """Return whether `proof` is the signature of `author` for this head of its log."""
        ...

    def is_member(self, proof: bytes) -> bool:
        """Return whether the signer of `proof` was admitted by a node that, as far as is known here, may admit
        members."""
        ...

    def verify_finding(self, job: JobId, submitter: NodeId, auditor: NodeId, fact: AuditFact) -> bool:
        """Return whether `auditor` signed the finding, and was once certified by an issuer. This keeps a node from
        inventing witnesses."""
        ...


@dataclass(frozen=True, slots=True)
class AllowAll:
    """Rights for simulations, whose nodes have no keys: every node may do everything. A log's signature is a cheap
    digest, which no simulated node computes in another's name."""

    me: NodeId

    def sign_worker(self, _pool: NodeId, _boot: Boot) -> bytes:
        return b""

    def is_worker(self, _run: LogRun, _fact: WorkerFact) -> bool:
        return True

    def sign_job(self, _job: JobId, _policy: JobPolicy) -> bytes:
        return b""

    def sign_edit(self, _job: JobId, edit: Edit) -> Edit:
        return edit

    def sign_log(self, head: LogHead) -> bytes:
        return _mock_signature(self.me, head)

    def sign_finding(self, _job: JobId, _submitter: NodeId, fact: AuditFact) -> AuditFact:
        return fact

    def may_submit(self, _job: JobId, _record: JobRecord) -> bool:
        return True

    def may_edit(self, _job: JobId, _submitter: NodeId, _edit: Edit) -> bool:
        return True

    def may_pardon(self, _job: JobId, _submitter: NodeId, _node: NodeId, _edit: Edit) -> bool:
        return True

    def verify_log(self, author: NodeId, head: LogHead, proof: bytes) -> bool:
        return proof == _mock_signature(author, head)

    def is_member(self, _proof: bytes) -> bool:
        return True

    def verify_finding(self, _job: JobId, _submitter: NodeId, _auditor: NodeId, _fact: AuditFact) -> bool:
        return True


def _mock_signature(author: NodeId, head: LogHead) -> bytes:
    message = b"%b%b%d/%d/%b" % (author, head.job, head.boot, head.height, head.digest)
    return blake2b(message, digest_size=8).digest()
