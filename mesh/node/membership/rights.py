"""Signs and verifies jobs, edits, ledger logs and audit findings, and checks their authors' rights.

A proof is the author's public key (32 bytes), whose hash is its NodeId, and an Ed25519 signature (64
bytes). A job is signed for one mesh, so only its submitter can take it to another. An edit is valid if the
job's submitter or an admin signed it. Any member may edit the list of keepers, because any member may
notice that a keeper is gone. Likewise, any member may record a job's duration, ask for its frames, or report
that a progressive still has reached a limit.

The proofs of submitters, auditors and log authors also carry a warrant: an admin's signed statement of the
key's membership and role. Expired warrants and those of removed members are accepted. Their past work
stays valid, it may arrive long after they left, and no node accepts new messages from them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Protocol

from mesh.identity.identity import verify
from mesh.identity.roles import Right
from mesh.identity.warrants import SIZE as WARRANT
from mesh.identity.warrants import is_pool_warrant
from mesh.model.extensible import without_additions
from mesh.model.ids import Boot, JobId, NodeId
from mesh.model.policy import JobPolicy
from mesh.node.membership.trust import Trust
from mesh.wire.codec import encode_record, job_id
from mesh.wire.jobs import Edit, EditName
from mesh.wire.ledger import AuditFact, LogHead, LogRun, WorkerFact
from mesh.wire.records import JobRecord

_KEY = 32
_PROOF = _KEY + 64
_OPEN = frozenset({EditName.KEEPERS, EditName.DURATION, EditName.WANTED, EditName.LIMIT_REACHED})
"""The registers that any member may write."""
_FOR_EVERY_RELEASE = frozenset({EditName.CANCELLED, EditName.KEEPERS})
"""Registers that must reach every node, so their edits never carry added fields."""


class Signer(Protocol):
    """The part of an identity (`mesh/identity/identity.py`) that signing needs."""

    @property
    def node_id(self) -> NodeId: ...

    @property
    def fingerprint(self) -> bytes: ...

    @property
    def warrant(self) -> bytes: ...

    def may(self, right: Right, /) -> bool: ...

    def prove(self, data: bytes, /) -> bytes: ...

    @property
    def is_pool_worker(self) -> bool: ...

    def prove_as_pool(self, data: bytes, /) -> bytes | None: ...


class NodeRights:
    """`identity` returns this node's current keys and certificate."""

    def __init__(self, identity: Callable[[], Signer], trust: Trust) -> None:
        self._identity = identity
        self._trust = trust

    def sign_job(self, job: JobId, policy: JobPolicy) -> bytes:
        """Return the proof that this node submitted the job with this policy."""
        return self._prove_member(self._of_job(job, policy))

    def may_control(self, submitter: NodeId) -> bool:
        """Return whether this node may edit the jobs of `submitter`."""
        identity = self._identity()
        return identity.node_id == submitter or identity.may(Right.STEER)

    def sign_edit(self, job: JobId, edit: Edit) -> Edit:
        if edit.name in _FOR_EVERY_RELEASE:
            edit = without_additions(edit)
        return replace(edit, proof=self._identity().prove(_of_edit(job, edit)))

    def sign_log(self, head: LogHead) -> bytes:
        statement = self._of_log(head)
        return self._identity().prove_as_pool(statement) or self._prove_member(statement)

    def sign_worker(self, pool: NodeId, boot: Boot) -> bytes:
        return self._identity().prove(_of_worker(pool, boot))

    def is_worker(self, run: LogRun, fact: WorkerFact) -> bool:
        statement = _of_worker(run.author, run.boot)
        return is_pool_warrant(run.proof[_PROOF:]) and self._is_own(fact.node, statement, fact.proof)

    def sign_finding(self, job: JobId, submitter: NodeId, fact: AuditFact) -> AuditFact:
        return replace(fact, proof=self._prove_member(_of_finding(job, submitter, fact)))

    def _prove_member(self, statement: bytes) -> bytes:
        identity = self._identity()
        return identity.prove(statement) + identity.warrant

    def may_submit(self, job: JobId, record: JobRecord) -> bool:
        statement, proof = self._of_job(job, record.policy), record.signature
        return (
            job == job_id(record.manifest)
            and self._is_members(record.submitter, statement, proof)
            and self._trust.may(Right.SUBMIT, proof[:_KEY], proof[_PROOF:])
        )

    def may_edit(self, job: JobId, submitter: NodeId, edit: Edit) -> bool:
        is_open = edit.name in _OPEN and self._is_permanent(edit.author)
        has_right = edit.author == submitter or is_open or self._is_admins(edit.proof[:_KEY])
        return has_right and self._is_own(edit.author, _of_edit(job, edit), edit.proof)

    def _is_permanent(self, author: NodeId) -> bool:
        """Edits carry no warrant, so only the roster can rule out a pool's workers. A worker does not check, because it
        learns the jobs before the roster."""
        standing = self._trust.standing
        return not standing.pools or author in standing.admitted or self._identity().is_pool_worker

    def may_pardon(self, job: JobId, submitter: NodeId, node: NodeId, edit: Edit) -> bool:
        if node in (edit.author, submitter) and not self._is_admins(edit.proof[:_KEY]):
            return False
        return self.may_edit(job, submitter, edit)

    def verify_log(self, author: NodeId, head: LogHead, proof: bytes) -> bool:
        return len(proof) == _PROOF + WARRANT and self._is_own(author, self._of_log(head), proof[:_PROOF])

    def is_member(self, proof: bytes) -> bool:
        return self._trust.former_role(proof[:_KEY], proof[_PROOF:]) is not None

    def verify_finding(self, job: JobId, submitter: NodeId, auditor: NodeId, fact: AuditFact) -> bool:
        return self._is_members(auditor, _of_finding(job, submitter, fact), fact.proof)

    def _of_job(self, job: JobId, policy: JobPolicy) -> bytes:
        """Return the bytes that a submitter signs."""
        return b"render-mesh job" + self._identity().fingerprint + job + encode_record(policy)

    def _of_log(self, head: LogHead) -> bytes:
        """Return the bytes that a log's author signs. They name the mesh, because a node keeps its key
        across meshes."""
        return b"render-mesh log" + self._identity().fingerprint + encode_record(head)

    def _is_members(self, author: NodeId, statement: bytes, proof: bytes) -> bool:
        return (
            len(proof) == _PROOF + WARRANT
            and self.is_member(proof)
            and not is_pool_warrant(proof[_PROOF:])
            and self._is_own(author, statement, proof[:_PROOF])
        )

    def _is_own(self, author: NodeId, statement: bytes, proof: bytes) -> bool:
        return len(proof) == _PROOF and verify(proof[:_KEY], author, statement, proof[_KEY:])

    def _is_admins(self, key: bytes) -> bool:
        """Return whether `key` is an admin's. A removed admin counts too: its edits have already spread,
        and it cannot publish new ones."""
        return key in self._trust.issuers or self._trust.was_admin(key)


def _of_worker(pool: NodeId, boot: Boot) -> bytes:
    """Return the bytes by which a worker claims one of its pool's logs."""
    return b"render-mesh worker%b%d" % (pool, boot)


def _of_edit(job: JobId, edit: Edit) -> bytes:
    """Return the bytes that an edit's author signs: everything except the proof."""
    return b"render-mesh edit" + job + encode_record(replace(edit, proof=b""))


def _of_finding(job: JobId, submitter: NodeId, fact: AuditFact) -> bytes:
    """Return the bytes that an auditor signs. They include the submitter, who may lift the resulting ban."""
    return b"render-mesh finding" + job + submitter + encode_record(replace(fact, proof=b""))
