"""What a pool's key and its workers' keys can prove, and for how long."""

import random
import time
from dataclasses import replace
from datetime import timedelta

import pytest
import trio
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from mesh.identity.certificates import der, make_node, parse_der, raw_public, utc_now
from mesh.identity.folder import complete_join, found_mesh, load, own_key
from mesh.identity.roles import Right, Role
from mesh.identity.warrants import make_warrant, warrant_in
from mesh.model.units import Unit
from mesh.node.membership import statements
from mesh.node.membership.local_member import kept_statements, root_of
from mesh.node.membership.renewal import CertificateRenewer
from mesh.node.membership.rights import NodeRights
from mesh.node.membership.trust import Trust
from mesh.node.monitoring.event_log import EventLog
from mesh.roster.standing import evaluate, name_of
from mesh.sched.ledger.edits import Edits
from mesh.wire.jobs import EditName
from mesh.wire.ledger import AuditFact, LogHead, LogRun, WorkerFact
from tests.support.members import member

JOB = bytes(32)
HEAD = LogHead(JOB, 7, 1, bytes(32))
HOUR = 3600


class Farm:
    """Ada has created the mesh. Bob is an admin, and has created a pool with one worker."""

    def __init__(self, folder):
        self.ada = ada = found_mesh(folder / "ada", "studio", "ada")
        self.bob = bob = member(folder, ada, "bob")
        self.key = Ed25519PrivateKey.generate()
        self.pool = statements.pool_creation(bob, self.key, "campus")
        admission = statements.admission(ada, bob.public_key, "bob", Role.ARTIST, b"invite")
        self.roster = [
            *kept_statements(ada),
            admission,
            statements.grant(ada, bob.public_key, "bob"),
            self.pool,
        ]
        self.trust = Trust(
            root_of(ada), lambda: evaluate(root_of(ada), {name_of(one): one for one in self.roster})
        )
        self.rights = self.rights_of(ada)
        self.authority, key = parse_der(self.pool.certificate), own_key(folder / "w")
        certificate = self.certify(raw_public(key.public_key()))
        self.worker = complete_join(
            folder / "w", key, certificate, self.authority, ada.root, ada.gossip_keys, b"", self.key
        )

    def certify(self, key, role=Role.WORKER, hours=0, *, pooled=True):
        return make_node(
            self.key, self.authority, key, "w", role, utc_now() + timedelta(hours=hours), pooled=pooled
        )

    def rights_of(self, identity):
        return NodeRights(lambda: identity, self.trust)

    def accepts_worker(self):
        return self.trust.belongs(der(self.worker.certificate))

    def accepts_results(self):
        proof = self.rights_of(self.worker).sign_log(HEAD)
        return self.rights.verify_log(self.pool.subject, HEAD, proof) and self.rights.is_member(proof)


@pytest.fixture
def farm(tmp_path):
    return Farm(tmp_path)


@pytest.mark.parametrize(
    ("hours", "accepted"), [(-25, False), (-15, True), (0, True), (23, True), (25, False)]
)
def test_a_wrong_clock_can_lock_a_worker_out_but_never_voids_its_results(farm, hours, accepted):
    farm.worker = replace(farm.worker, certificate=farm.certify(farm.worker.public_key, hours=hours))

    assert farm.accepts_worker() is accepted
    assert farm.accepts_results()


def test_a_worker_renews_its_certificate_for_a_week_without_an_admin(farm):
    now = utc_now()
    end = now + timedelta(days=7)

    async def adopt(certificate, issuer):
        farm.worker = farm.worker.with_certificate(certificate, issuer)

    renewer = CertificateRenewer(
        lambda: farm.worker, lambda: False, tuple, None, adopt, EventLog(), random.Random(1), lambda: now
    )
    while now < end:
        now += timedelta(seconds=trio.run(renewer.step))
        assert (
            farm.trust.role(farm.worker.public_key, farm.worker.warrant, now.timestamp() + 15 * HOUR)
            is Role.WORKER
        )

    later = end + timedelta(days=5)
    assert load(farm.worker.folder, later).certificate.not_valid_after_utc == later + timedelta(days=1)


def test_a_pool_certifies_nothing_but_short_lived_workers(farm):
    key = farm.worker.public_key
    for certificate in (
        farm.certify(key, Role.ARTIST),
        farm.certify(key, pooled=False),
        farm.certify(farm.bob.public_key),
    ):
        assert not farm.trust.belongs(der(certificate))
    for warrant in (farm.worker.warrant, make_warrant(farm.key, key, Role.ARTIST, int(time.time()) + HOUR)):
        assert not farm.trust.may(Right.SUBMIT, key, warrant)
    assert not farm.trust.may(Right.SUBMIT, farm.pool.key, warrant_in(farm.authority))
    assert farm.trust.role(farm.pool.key, warrant_in(farm.authority), time.time()) is None


@pytest.mark.parametrize("name", [EditName.KEEPERS, EditName.WANTED, EditName.CANCELLED])
def test_a_worker_cannot_edit_a_job(farm, name):
    for author in (farm.bob, farm.worker):
        edit = farm.rights_of(author).sign_edit(JOB, Edits().draft(author.node_id, name))
        assert farm.rights.may_edit(JOB, farm.ada.node_id, edit) is (author is farm.bob)


def test_neither_a_worker_nor_its_pool_votes_in_audits(farm):
    ada = farm.ada.node_id
    pool = replace(farm.worker, node_key=farm.key, certificate=farm.authority)
    for auditor in (farm.bob, farm.worker, pool):
        vote = farm.rights_of(auditor).sign_finding(JOB, ada, AuditFact(ada, JOB, Unit(1, 0, 1), equal=False))
        assert farm.rights.verify_finding(JOB, ada, auditor.node_id, vote) is (auditor is farm.bob)


def test_only_a_pools_log_counts_for_another_node_and_only_if_that_node_has_signed(farm):
    worker = farm.rights_of(farm.worker)

    def counts_for(node, author, signer):
        run = LogRun(author, HEAD.boot, 1, (), proof=signer.sign_log(HEAD))
        return farm.rights.is_worker(run, WorkerFact(node, "w", worker.sign_worker(author, HEAD.boot)))

    assert counts_for(farm.worker.node_id, farm.pool.subject, worker)
    assert not counts_for(farm.bob.node_id, farm.pool.subject, worker)
    assert not counts_for(farm.worker.node_id, farm.bob.node_id, farm.rights_of(farm.bob))


@pytest.mark.parametrize("was_known", [True, False])
def test_a_revoked_admin_keeps_its_pools_but_cannot_create_one(farm, was_known):
    known = farm.roster if was_known else farm.roster[:-1]
    farm.roster += statements.revocation(farm.ada, farm.bob.public_key, "bob", tuple(known))

    assert farm.accepts_worker() is farm.accepts_results() is was_known


def test_a_statement_cannot_make_tls_trust_another_authority(farm):
    for certificate in (b"damaged", der(farm.ada.root), der(farm.worker.certificate)):
        farm.roster[-1] = replace(farm.pool, certificate=certificate)
        assert not farm.trust.standing.pools
