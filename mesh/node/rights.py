"""Proofs of who submitted a job and who edited it, by the keys of this mesh, and whether he had the right.

A proof is a public key (32 bytes) and an Ed25519 signature (64) by the author's key, whose hash is its NodeId. A job is
signed for one mesh, so that nobody but its submitter takes it to another. An edit counts if it is by the job's submitter
or an admin; who keeps a job's ledger is decided by whichever member notices that a keeper is gone, so that register is
open to every member. Where a proof's author is not known otherwise, as for a submitter and an auditor, it also carries its
warrant, an admin's word that the key is a member's, and in which role. Expired warrants will do, and those of members
removed since: whoever was one when it looked has looked, and nobody takes anything new from who is out. So it is with logs,
whose authors may be long gone when somebody hears of them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Protocol

from mesh.identity.identity import verify
from mesh.identity.roles import Right
from mesh.identity.warrants import SIZE as WARRANT
from mesh.model.extensible import without_additions
from mesh.model.ids import JobId, NodeId
from mesh.model.policy import JobPolicy
from mesh.node.trust import Trust
from mesh.wire.codec import encode_record, job_id
from mesh.wire.jobs import Edit, EditName
from mesh.wire.ledger import AuditFact, LogHead
from mesh.wire.records import JobRecord

_KEY = 32
_PROOF = _KEY + 64
_OPEN = frozenset({EditName.KEEPERS})
"""Registers that any member may write."""
_FOR_EVERY_RELEASE = frozenset({EditName.CANCELLED, EditName.KEEPERS})
"""Registers that must reach every node, so their edits never carry added fields."""


class Signer(Protocol):
    """What rights need of an identity (`mesh/identity/identity.py`)."""

    @property
    def node_id(self) -> NodeId: ...

    @property
    def fingerprint(self) -> bytes: ...

    @property
    def warrant(self) -> bytes: ...

    def may(self, right: Right, /) -> bool: ...

    def prove(self, data: bytes, /) -> bytes: ...


class NodeRights:
    """`identity` gives this node's keys and certificate as they are now."""

    def __init__(self, identity: Callable[[], Signer], trust: Trust) -> None:
        self._identity = identity
        self._trust = trust

    def sign_job(self, job: JobId, policy: JobPolicy) -> bytes:
        """The proof that a job and its terms are this node's."""
        return self._prove_member(self._of_job(job, policy))

    def steers(self, submitter: NodeId) -> bool:
        """Whether this node may edit the jobs of `submitter`."""
        identity = self._identity()
        return identity.node_id == submitter or identity.may(Right.STEER)

    def sign_edit(self, job: JobId, edit: Edit) -> Edit:
        if edit.name in _FOR_EVERY_RELEASE:
            edit = without_additions(edit)
        return replace(edit, proof=self._identity().prove(_of_edit(job, edit)))

    def sign_log(self, head: LogHead) -> bytes:
        return self._prove_member(self._of_log(head))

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
        has_right = edit.author == submitter or edit.name in _OPEN or self._is_admins(edit.proof[:_KEY])
        return has_right and self._is_own(edit.author, _of_edit(job, edit), edit.proof)

    def may_pardon(self, job: JobId, submitter: NodeId, node: NodeId, edit: Edit) -> bool:
        if node in (edit.author, submitter) and not self._is_admins(edit.proof[:_KEY]):
            return False
        return self.may_edit(job, submitter, edit)

    def has_written(self, author: NodeId, head: LogHead, proof: bytes) -> bool:
        return len(proof) == _PROOF + WARRANT and self._is_own(author, self._of_log(head), proof[:_PROOF])

    def is_member(self, proof: bytes) -> bool:
        return self._trust.former_role(proof[:_KEY], proof[_PROOF:]) is not None

    def has_found(self, job: JobId, submitter: NodeId, auditor: NodeId, fact: AuditFact) -> bool:
        return self._is_members(auditor, _of_finding(job, submitter, fact), fact.proof)

    def _of_job(self, job: JobId, policy: JobPolicy) -> bytes:
        """What a submitter signs."""
        return b"render-mesh job" + self._identity().fingerprint + job + encode_record(policy)

    def _of_log(self, head: LogHead) -> bytes:
        """What an author signs. A node has one key in every mesh, so it says for which."""
        return b"render-mesh log" + self._identity().fingerprint + encode_record(head)

    def _is_members(self, author: NodeId, statement: bytes, proof: bytes) -> bool:
        return (
            len(proof) == _PROOF + WARRANT
            and self.is_member(proof)
            and self._is_own(author, statement, proof[:_PROOF])
        )

    def _is_own(self, author: NodeId, statement: bytes, proof: bytes) -> bool:
        return len(proof) == _PROOF and verify(proof[:_KEY], author, statement, proof[_KEY:])

    def _is_admins(self, key: bytes) -> bool:
        """Also of one that was removed since: its edits have spread already, and by itself it can make no new ones known."""
        return key in self._trust.issuers or self._trust.was_admin(key)


def _of_edit(job: JobId, edit: Edit) -> bytes:
    """What an edit's author signs: all of it but the proof."""
    return b"render-mesh edit" + job + encode_record(replace(edit, proof=b""))


def _of_finding(job: JobId, submitter: NodeId, fact: AuditFact) -> bytes:
    """What an auditor signs: all of it but the proof, and whose job it is, for that is who may pardon."""
    return b"render-mesh finding" + job + submitter + encode_record(replace(fact, proof=b""))
