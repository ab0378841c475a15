"""A scheduler among nodes of other releases: 0.1.0, which drops unknown fields, and later ones with more features."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.extensible import features_of
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import Boot, NodeId
from mesh.model.policy import JobPolicy
from mesh.node.status.job_context import JobContext
from mesh.sched.events import PeerInfo, PeerUp, Restore, Start
from mesh.sched.ledger.edits import Edits
from mesh.wire.cbor import dumps
from mesh.wire.copies import CopyScene
from mesh.wire.effects import Fetch, Render
from mesh.wire.jobs import MAX_EDITS, Edit, EditName, JobBrief, JobEdits, JobOffer, JobsKnown, JobWanted
from mesh.wire.messages import encode
from mesh.wire.stealing import StealGrant, StealRequest
from tests.support.sched_bench import ME, Bench, on_disk, request, sent
from tests.support.waits import wait_message
from tools.sim.farm import ENGINE, manifest

OLD, SAME, NEW = (NodeId(bytes([letter]) * 32) for letter in b"osn")
LATER = SUPPORTED | 1 << 60
FEATURES = {OLD: 0, SAME: SUPPORTED, NEW: LATER}
NEW_REGISTER = Edit(EditName.unknown("encode"), b"", 5, NEW, words=("5-7",))
NEW_FIELD = Edit(EditName.PRIORITY, b"", 6, NEW, number=4, unknown=dumps(["why"]))
CANCEL = Edit(EditName.CANCELLED, b"", 7, NEW, number=1)


def among(*nodes, slots=1):
    bench = Bench(slots=slots)
    for node in nodes:
        bench.tell(PeerUp(PeerInfo(node, Boot(1), engines=(ENGINE,), features=FEATURES[node])))
    return bench


def needing(features):
    return replace(manifest(frames=4), features=features)


def test_a_job_that_needs_a_feature_stays_away_from_nodes_of_0_1_0():
    bench = among(OLD, SAME, slots=0)
    job = bench.submit(needing(SUPPORTED))
    bench.hear(OLD, JobWanted(job))
    bench.hear(OLD, JobsKnown((), answer=True))
    bench.hear(OLD, request(job))
    bench.wait(30)
    for kind in (JobOffer, JobEdits, CopyScene, StealGrant):
        assert not sent(bench.effects, kind, to=OLD)
    assert not any(known.jobs for known in sent(bench.effects, JobsKnown, to=OLD))
    assert sent(bench.effects, CopyScene, to=SAME)
    (keepers,) = sent(bench.effects, JobOffer, to=SAME)[-1].edits
    assert set(keepers.nodes) == {ME, SAME}


def test_every_newer_node_of_a_large_farm_is_in_a_subtree_whose_root_can_pass_the_job_on():
    bench = Bench(slots=0)
    nodes = [NodeId(bytes([number]) * 32) for number in range(60)]
    for node in nodes:
        bench.tell(PeerUp(PeerInfo(node, Boot(1), features=SUPPORTED if node[0] % 2 else 0)))
    bench.submit(needing(SUPPORTED))
    offers = sent(bench.effects, JobOffer)
    assert all(any(offer.low <= b"\0" + node < offer.high for offer in offers) for node in nodes[1::2])


def test_a_node_passes_on_a_job_of_a_later_release_and_takes_no_part_in_it():
    bench = among(SAME, NEW)
    job = bench.offered(needing(LATER), by=NEW)
    bench.wait(30)
    assert not [effect for effect in bench.effects if isinstance(effect, Render | Fetch)]
    assert not sent(bench.effects, StealRequest)
    (offer,) = sent(bench.hear(SAME, JobWanted(job)), JobOffer)
    assert offer.manifest == needing(LATER)


def test_a_job_says_which_feature_no_node_has_and_no_such_node_keeps_its_ledger():
    bench = among(OLD, SAME)
    job = bench.offered(needing(Feature.EXTENSIBLE_RECORDS | 1 << 60), by=NEW)
    bench.peer(NodeId(bytes(32)))
    bench.wait(30)
    views = bench.machine.views
    why = wait_message(JobContext(lambda _node: "desk", views.job), views.job(job))
    assert "needs the feature feature-60, which no render machine has" in why
    assert "desk" in why
    assert not views.is_keeper(job)


@pytest.mark.parametrize(
    ("online", "named"),
    [
        ((SUPPORTED,), "the feature feature-60,"),
        ((0, SUPPORTED, LATER), "the feature feature-60,"),
        ((0,), "the features batches and feature-60,"),
    ],
)
def test_a_job_names_only_the_features_that_the_older_nodes_lack(online, named):
    bench = among(OLD, SAME)
    job = bench.offered(needing(Feature.EXTENSIBLE_RECORDS | Feature.BATCHES | 1 << 60), by=NEW)
    bench.wait(30)
    views = bench.machine.views
    assert named in wait_message(JobContext(str, views.job, feature_sets=lambda: online), views.job(job))


def test_a_policy_with_an_unknown_field_hides_the_job_from_0_1_0_only():
    bench = among(OLD, SAME)
    bench.submit(manifest(frames=4), JobPolicy(unknown=dumps([1])))
    assert sent(bench.effects, JobOffer, to=SAME)
    assert not sent(bench.effects, JobOffer, to=OLD)


def test_each_node_is_sent_the_edits_that_it_can_read_and_a_cancel_reaches_all():
    bench = among(OLD, SAME, NEW)
    job = bench.offered(manifest(frames=4), by=NEW)
    effects = bench.hear(NEW, JobEdits(job, (NEW_REGISTER, NEW_FIELD, CANCEL)))
    effects += bench.hear(OLD, JobWanted(job))
    to_old = sent(effects, JobEdits | JobOffer, to=OLD)
    assert len(to_old) == 2
    assert all(CANCEL in message.edits and not features_of(message) for message in to_old)
    assert {NEW_REGISTER, NEW_FIELD, CANCEL} < set(sent(effects, JobEdits, to=SAME)[0].edits)


def test_a_node_of_0_1_0_that_has_all_it_can_read_is_in_step():
    bench = among(OLD, NEW)
    job = bench.offered(manifest(frames=4), by=NEW)
    bench.hear(NEW, JobEdits(job, (NEW_REGISTER,)))
    theirs = Edits()
    theirs.join(sent(bench.hear(OLD, JobWanted(job)), JobOffer)[0].edits)
    answers = bench.hear(OLD, JobsKnown((JobBrief(job, theirs.checksum()),), answer=True))
    assert not sent(answers, JobEdits | JobsKnown)


def test_unknown_edits_survive_a_restart():
    before = among(NEW)
    job = before.offered(manifest(frames=4), by=NEW)
    before.hear(NEW, JobEdits(job, (NEW_REGISTER, NEW_FIELD)))
    after = Bench(boot=2)
    after.tell(Restore(on_disk(before.effects)))
    after.tell(Start())
    after.peer(SAME)
    (offer,) = sent(after.hear(SAME, JobWanted(job)), JobOffer)
    assert {NEW_REGISTER, NEW_FIELD} < set(offer.edits)


@pytest.mark.parametrize("words", [(), ("x" * 1024,) * 64], ids=["many", "large"])
def test_a_flood_of_unknown_registers_fits_one_message_and_keeps_no_cancel_out(words):
    edits = Edits()
    edits.join(
        Edit(EditName.unknown(f"r{number}"), b"", 1, NEW, words=words) for number in range(2 * MAX_EDITS)
    )
    assert edits.join([CANCEL]) == [CANCEL]
    assert len(encode(JobEdits(NEW, edits.all()))) < 1 << 19
