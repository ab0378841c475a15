"""Schedulers start on the migrated records of a b57ee70 farm, in any order, and agree on its jobs."""

import itertools
from dataclasses import dataclass, replace

import pytest

from mesh.model.status import JobState
from mesh.sched.events import Restore, Start
from mesh.sched.notifications import EditRefused, EntryRefused, JobRefused
from mesh.sched.rights import AllowAll
from mesh.wire.codec import encode_record
from mesh.wire.effects import BlobReady, Fetch, Notify, Persist, Send
from mesh.wire.jobs import UNSIGNED, EditName, JobEdits, JobOffer
from mesh.wire.records import JobRecord
from tests.support.format1_farm import Format1Farm
from tests.support.sched_bench import Bench, on_disk
from tools.releases.folders import NODES

NEWCOMER = b"n" * 32


@dataclass(frozen=True, slots=True)
class NamedRights(AllowAll):
    """A signature is its author's id. Edits need the submitter or the admin."""

    admin: bytes

    def sign_job(self, _job, _policy):
        return self.me

    def sign_edit(self, _job, edit):
        return replace(edit, proof=self.me)

    def may_submit(self, _job, record):
        return record.signature == record.submitter

    def may_edit(self, _job, submitter, edit):
        return edit.proof == edit.author and (
            edit.name is EditName.KEEPERS or edit.author in (submitter, self.admin)
        )


@pytest.fixture(scope="module")
def migrated(tmp_path_factory):
    farm = Format1Farm(tmp_path_factory.mktemp("farm"))
    return farm, {node: farm.migrate(node) for node in NODES}


class Mesh:
    """Delivers messages at once, and answers that every blob is on disk."""

    def __init__(self, migrated):
        self.farm, records = migrated
        self.ids = {**{node: self.farm.node_id(node) for node in NODES}, "newcomer": NEWCOMER}
        self.disks = {
            node: [Persist(one.job, one.key, one.record) for one in records.get(node, ())]
            for node in self.ids
        }
        self.jobs = {one.record.manifest.name: one.job for one in records["founder"] if one.key == ("job",)}
        self.nodes, self.boots, self.effects = {}, itertools.count(1 << 50), []

    def start(self, name, seconds=25):
        me, boot = self.ids[name], next(self.boots)
        bench = Bench(me=me, boot=boot, rights=NamedRights(me, self.ids["founder"]))
        bench.tell(Restore(on_disk(self.disks[name])))
        now = max((one.now for one in self.nodes.values()), default=0.0)
        bench.tell(Start(self.farm.facts["jobs"][0]["submitted_ms"] + 1_000_000 + int(now * 1000), True))
        for other, running in self.nodes.items():
            running.peer(me, boot)
            bench.peer(self.ids[other])
        self.nodes[name] = bench
        for _ in range(2 * seconds):
            for node in self.nodes.values():
                node.wait(0.5)
            self._deliver()

    def _deliver(self):
        by_id = {self.ids[name]: node for name, node in self.nodes.items()}
        while busy := [(name, node) for name, node in self.nodes.items() if node.effects]:
            for name, node in busy:
                effects, node.effects = node.effects, []
                self.effects += effects
                self.disks[name] += effects
                for effect in effects:
                    if isinstance(effect, Send) and effect.to in by_id:
                        by_id[effect.to].hear(self.ids[name], effect.message)
                    elif isinstance(effect, Fetch):
                        node.tell(BlobReady(effect.root))

    def view(self, node, job):
        return self.nodes[node].machine.views.job(self.jobs[job])

    def listed(self, node):
        views = self.nodes[node].machine.views
        jobs = map(views.job, views.jobs())
        return sorted(
            (one.manifest.name, one.state.value, one.frames_done, one.priority, one.category, one.limit)
            for one in jobs
        )

    def before(self):
        keys = ("name", "state", "frames_done", "priority", "category", "limit")
        return sorted(
            tuple(job[key] for key in keys) for job in self.farm.facts["jobs"] if job["name"] in self.jobs
        )

    def renderers(self, node, job):
        return [one.renderer for one in self.nodes[node].machine.views.results(self.jobs[job], 0)[1]]

    def check_nothing_was_refused(self):
        events = [one.event for one in self.effects if isinstance(one, Notify)]
        assert not [event for event in events if isinstance(event, JobRefused | EditRefused | EntryRefused)]
        messages = [one.message for one in self.effects if isinstance(one, Send)]
        said = [encode_record(one) for one in messages if isinstance(one, JobOffer | JobEdits)]
        assert said
        assert not [data for data in said if b"\x48" + UNSIGNED in data]


@pytest.mark.parametrize("order", [NODES, NODES[::-1], ("member1", "founder", "member2")], ids="-".join)
def test_every_node_lists_every_job_as_before_in_any_order_of_upgrading(migrated, order):
    mesh = Mesh(migrated)

    for node in (*order, "newcomer"):
        mesh.start(node, seconds=20)

    for node in mesh.nodes:
        assert mesh.listed(node) == mesh.before()
    mesh.check_nothing_was_refused()


def test_the_signed_jobs_survive_a_restart_with_each_edit_once(migrated):
    mesh = Mesh(migrated)
    for node in ("member1", "founder", "member2"):
        mesh.start(node)
    mesh.nodes.clear()

    mesh.start("member2", seconds=0)

    assert mesh.listed("member2") == mesh.before()
    stored = on_disk(mesh.disks["member2"])
    assert UNSIGNED not in [one.record.signature for one in stored if isinstance(one.record, JobRecord)]
    edits = mesh.nodes["member2"].machine.views.edits(mesh.jobs["cancelled"])
    assert [(edit.name, edit.proof) for edit in edits if edit.name is not EditName.KEEPERS] == [
        (EditName.CANCELLED, mesh.ids["member2"])
    ]


def test_frames_keep_their_renderer_if_it_is_there(migrated):
    mesh = Mesh(migrated)
    mesh.start("member1", seconds=2)
    mesh.start("founder")

    assert mesh.renderers("founder", "finished") == [mesh.ids["member1"]] * 3
    assert not [one for one in on_disk(mesh.disks["founder"]) if one.key[0] == "imported"]


def test_the_holder_publishes_the_frames_of_a_renderer_that_never_returns(migrated):
    mesh = Mesh(migrated)
    for node in ("founder", "newcomer"):
        mesh.start(node)

    assert mesh.view("newcomer", "finished").state is JobState.DONE
    assert mesh.renderers("newcomer", "finished") == [mesh.ids["founder"]] * 3


def test_the_jobs_of_a_submitter_that_never_returns_stay_on_the_nodes_that_knew_them(migrated):
    mesh = Mesh(migrated)
    for node in ("member2", "member1", "newcomer"):
        mesh.start(node)

    assert mesh.listed("member1") == mesh.listed("member2") == mesh.before()
    assert [job[0] for job in mesh.listed("newcomer")] == ["cancelled", "edited", "finished-by-member"]
    mesh.check_nothing_was_refused()


def test_a_member_can_neither_pass_on_an_unsigned_job_nor_take_it_over(migrated):
    mesh = Mesh(migrated)
    mesh.start("member2", seconds=1)
    mesh.start("newcomer", seconds=1)
    view, forger = mesh.view("member2", "finished"), mesh.ids["member1"]
    urgent = replace(view.policy, priority=1000)

    mesh.nodes["newcomer"].hear(
        forger, JobOffer(view.job, view.manifest, urgent, view.submitter, UNSIGNED, ())
    )
    for submitter in (view.submitter, forger):
        mesh.nodes["member2"].hear(forger, JobOffer(view.job, view.manifest, urgent, submitter, forger, ()))

    assert mesh.view("newcomer", "finished") is None
    assert (mesh.view("member2", "finished").submitter, mesh.view("member2", "finished").priority) == (
        view.submitter,
        1,
    )
