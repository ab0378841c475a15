"""A member lies to real nodes about jobs, pixels and other members."""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from mesh.api.bodies.core import JobAction
from mesh.engines import rounding, sleep
from mesh.engines.contract import File
from mesh.engines.output.writer_client import WriterClient
from mesh.engines.payloads import finished
from mesh.gossip.signatures import accusation_bytes
from mesh.identity.identity import Identity
from mesh.jobs.results.collection import Collector, Looked
from mesh.jobs.results.outputs import parse_output, work_folder
from mesh.model.ids import Boot, Digest
from mesh.model.status import JobState, NodeState
from mesh.model.traits import Picture, Traits
from mesh.model.units import Grid, Unit
from mesh.net.transport.websocket import HungUp
from mesh.render import pixels
from mesh.sched.config import SchedConfig
from mesh.wire.codec import decode_record
from mesh.wire.gossip import MAX_CLAIM, Accusation, Claim, SyncRecords, SyncWanted, handle_of
from mesh.wire.jobs import JobOffer, JobWanted
from mesh.wire.ledger import (
    Activity,
    AuditFact,
    ClaimSet,
    Entry,
    FailureFact,
    LedgerDelta,
    ResultFact,
)
from mesh.wire.messages import MESSAGES
from tests.security.attacker import (
    id_of,
    invited,
    keys_of,
    line,
    says,
    written,
)
from tests.security.people import does, is_over, job_once, submit, told
from tests.support.members import rights_of
from tests.support.real_nodes import wait_for
from tests.support.soak import scaled
from tools.harness.jobs import engine_parts, nap_pixels
from tools.harness.processes import LOOPBACK, NodeProcess, running_mesh, start_node, wait_for_members
from tools.sim.forger import Forger

NAPS = engine_parts(sleep.Sleep(), Picture(16, 16, 16, files=("*.0.txt",)), sleep.Options(1))
"""Frames are files, of one bucket."""
PICTURE = Picture(64, 64, 16, rounding.PLANES)
NOISE = engine_parts(rounding.Rounding(), PICTURE, rounding.Options(8))
"""Frames are pixels, and audited."""
FAILURE = Entry(failure=FailureFact(Unit(1, 0, 1), "a lie", None, retryable=False, epoch=0))


@dataclass(frozen=True)
class Studio:
    """Ada and Bob are honest. Eve's machine renders nothing, and hands out what liars have made."""

    ada: NodeProcess
    bob: NodeProcess
    eve: NodeProcess

    def paused(self, parts: Mapping[str, Any], frames: int = 1) -> str:
        """A job of Ada's that nobody has begun."""
        job = submit(self.ada, b"a scene", parts, frames, paused=True)
        job_once(self.ada, job, lambda one: one.durable)
        return job

    def finished(self, parts: Mapping[str, Any]) -> str:
        job = submit(self.ada, b"a scene", parts)
        assert job_once(self.ada, job, is_over).state is JobState.DONE
        return job

    def act(self, job: str, action: JobAction) -> None:
        with self.ada.connect() as client:
            client.act(job, action)

    def result(self, unit: Unit, payload: bytes) -> ResultFact:
        file = self.eve.home.parent / "payload"
        file.write_bytes(payload)
        with self.eve.connect() as client:
            stored = client.put_blob(file, "payload")
        return ResultFact(unit, stored.blob, stored.size, 0.01, (keys_of(self.eve).node_id,))

    def black(self, frame: int) -> ResultFact:
        unit, bucket = Unit(frame, 0, 16), np.zeros((16, 16, 4), np.float32)
        return self.result(
            unit, pixels.encode(pixels.Payload(unit, PICTURE.grid, PICTURE.planes, (bucket,) * 16))
        )

    def caught(self, job: str, liar: Identity) -> set[Digest]:
        """What collectors are told is false, once the liar is known for one."""
        job_once(self.ada, job, lambda one: liar.node_name in one.distrusted)
        with self.ada.connect() as client:
            wait_for(client, lambda _: bool(client.results(job, 0).false))
            return set(client.results(job, 0).false)


@pytest.fixture(scope="module")
def studio(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Studio]:
    folder = tmp_path_factory.mktemp("lies")
    with running_mesh(folder, ("ada", "bob")) as nodes:
        with nodes["ada"].connect() as client:
            code, program = client.invite(1, 1.0), "tests.security.boasting_node"
        eve = start_node("eve", folder / "eve", *LOOPBACK, "--no-render", code=code, program=program)
        try:
            for node in (*nodes.values(), eve):
                wait_for_members(node, 3)
            yield Studio(**nodes, eve=eve)
        finally:
            eve.end()


def finding(who: Identity, job: str, submitter: NodeProcess, fact: AuditFact) -> Entry:
    return Entry(audit=rights_of(who).sign_finding(id_of(job), keys_of(submitter).node_id, fact))


def collects(node: NodeProcess, job: str, folder: Path) -> str:
    """As `mesh collect`, until it says what cannot be had, which it would try for a minute. Those words, if any."""
    status = job_once(node, job)
    pattern = parse_output(str(folder), status.name, (), status.frames_total, status.files)
    with node.connect() as client, work_folder(pattern) as work, WriterClient() as writer:
        updates = Collector(client, writer, job, range(1, status.frames_total + 1), pattern, work).run()
        said = (one.held_up for one in updates if isinstance(one, Looked))
        return next((words for words in said if "Retrying for another" in words), "")


# --- pixels -------------------------------------------------------------------------------------------


def test_false_pixels_are_caught_though_all_is_said_to_be_looked_at(studio: Studio) -> None:
    """Two nodes look at a fifth of these frames each: one run in 200 million would miss all."""
    ada, liar, job = studio.ada, invited(studio.ada, "forger"), studio.paused(NOISE, 40)
    false = [studio.black(frame) for frame in range(1, 41)]
    looks = [AuditFact(keys_of(ada).node_id, Digest(bytes(32)), Unit(1, 0, 2**62), equal=True)]
    looks += [AuditFact(liar.node_id, one.pixels, one.unit, equal=True) for one in false]
    entries = [*(finding(liar, job, ada, one) for one in looks), *(Entry(result=one) for one in false)]

    says(liar, ada, written(liar, job, *entries))

    assert studio.caught(job, liar) == {one.pixels for one in false}
    assert job_once(ada, job).frames_done == 0


def test_false_pixels_in_the_place_of_a_finished_frame_are_caught(studio: Studio) -> None:
    liar, job, false = invited(studio.ada, "latecomer"), studio.finished(NOISE), studio.black(1)
    says(liar, studio.ada, written(liar, job, Entry(result=false)))
    assert studio.caught(job, liar) == {false.pixels}


def test_a_frame_that_is_never_sent_is_rendered_by_what_collect_proposes(
    studio: Studio, tmp_path: Path
) -> None:
    ada, liar, job = studio.ada, invited(studio.ada, "boaster"), studio.paused(NAPS, 2)
    boast = ResultFact(Unit(1, 0, 1), Digest(b"n" * 32), 99, 0.01, (keys_of(studio.eve).node_id,))
    says(liar, ada, written(liar, job, Entry(result=boast)))
    studio.act(job, JobAction.RESUME)
    job_once(ada, job, is_over)

    refusal = collects(ada, job, tmp_path)
    assert "eve, which is not sending it" in refusal
    does(ada, *refusal.partition("with: mesh ")[2].split()[:2])

    assert collects(ada, job, tmp_path) == ""
    assert len(list(tmp_path.glob("*.txt"))) == 2


def test_collect_proposes_no_retry_for_a_cancelled_job(studio: Studio, tmp_path: Path) -> None:
    ada, liar, job = studio.ada, invited(studio.ada, "braggart"), studio.paused(NAPS, 2)
    boast = ResultFact(Unit(1, 0, 1), Digest(b"c" * 32), 99, 0.01, (keys_of(studio.eve).node_id,))
    says(liar, ada, written(liar, job, Entry(result=boast)))
    studio.act(job, JobAction.CANCEL)

    assert "Bring a node that has it back online. " in collects(ada, job, tmp_path)


@pytest.mark.parametrize(
    ("parts", "name", "arrives"),
    [
        (NAPS, "*.sh", ["shot.0001.sh.data"]),
        (NAPS, "../up.png", []),
        (NOISE | {"traits": Traits()}, "*.png", []),
    ],
    ids=["a program", "outside", "for pixels"],
)
def test_who_collects_gets_no_program_and_nothing_outside_his_folder(
    studio: Studio, tmp_path: Path, parts: Mapping[str, Any], name: str, arrives: list[str]
) -> None:
    liar, job = invited(studio.ada, "smuggler"), studio.paused(parts)
    harmless = "*".ljust(len(name), "x")
    payload = b"".join(finished.pack([File(harmless, b"run me")])).replace(harmless.encode(), name.encode())
    result = studio.result(Unit(1, 0, parts["picture"].positions), payload)
    says(liar, studio.ada, written(liar, job, Entry(result=result)))
    assert job_once(studio.ada, job).frames_done == 1

    refusal = collects(studio.ada, job, tmp_path / "out")

    assert [file.name for file in tmp_path.rglob("*") if file.is_file()] == arrives
    assert bool(refusal) != bool(arrives)
    assert "is not sending it" not in refusal


@pytest.mark.parametrize(
    ("parts", "grid"),
    [
        (NOISE | {"traits": Traits()}, Grid(16, 16, 16)),
        (NOISE | {"traits": Traits()}, PICTURE.grid),
        (NAPS, Grid(16, 16, 16)),
    ],
    ids=["another size", "a part", "for files"],
)
def test_what_is_not_the_job_s_picture_is_not_written_and_ends_no_collecting(
    studio: Studio, tmp_path: Path, parts: Mapping[str, Any], grid: Grid
) -> None:
    liar, job = invited(studio.ada, "framer"), studio.paused(parts)
    payload = pixels.Payload(Unit(1, 0, 1), grid, PICTURE.planes, (np.zeros((16, 16, 4), np.float32),))
    result = studio.result(Unit(1, 0, parts["picture"].positions), pixels.encode(payload))
    says(liar, studio.ada, written(liar, job, Entry(result=result)))
    assert job_once(studio.ada, job).frames_done == 1

    assert "damaged" in collects(studio.ada, job, tmp_path / "out")
    assert not list(tmp_path.iterdir())


# --- work ---------------------------------------------------------------------------------------------


def test_frames_are_given_up_in_the_liar_s_own_name_until_retry(studio: Studio) -> None:
    ada, liar, job = studio.ada, invited(studio.ada, "quitter"), studio.paused(NAPS, 2)
    says(liar, ada, written(liar, job, FAILURE))
    studio.act(job, JobAction.RESUME)
    assert job_once(ada, job, is_over).frames_failed == 1
    told(ada, "quitter could not render frame 1")
    with ada.connect() as client:
        client.remove("quitter")
    studio.act(job, JobAction.RETRY)
    assert job_once(ada, job, is_over).state is JobState.DONE


def test_nothing_is_written_in_another_s_name(studio: Studio) -> None:
    ada, liar, job = studio.ada, invited(studio.ada, "mimic"), studio.paused(NAPS)
    says(liar, ada, written(liar, job, FAILURE, as_if=keys_of(studio.bob)))
    assert job_once(ada, job).frames_failed == 0
    told(ada, "mimic forged an entry of bob")
    says(liar, ada, written(keys_of(studio.bob), job, FAILURE))
    assert job_once(ada, job).frames_failed == 1


def test_a_claim_made_up_for_another_holds_until_its_lease_is_over(studio: Studio) -> None:
    """The lie is repeated as an old claim, so that the test need not wait for the whole lease."""
    ada, liar, job = studio.ada, invited(studio.ada, "idler"), studio.paused(NAPS)
    at_it = (Activity(Unit(1, 0, 1), 0.5, 1.0),)
    claim = ClaimSet(keys_of(studio.eve).node_id, Boot(2**62), 2**62 - 1, 0.0, (0, 1), 0, 1.0, at_it)
    old = replace(claim, stamp=claim.stamp + 1, age=SchedConfig().lease_seconds - 1)
    with ada.connect() as client:
        says(liar, ada, LedgerDelta(id_of(job), (), (claim,)))
        assert [one.node for one in client.attempts(job).running] == ["eve"]
        says(liar, ada, LedgerDelta(id_of(job), (), (old,)))
        wait_for(client, lambda _: not client.attempts(job).running)
    studio.act(job, JobAction.RESUME)
    assert job_once(ada, job, is_over).state is JobState.DONE


# --- other members ------------------------------------------------------------------------------------


def test_one_accuser_has_nobody_taken_for_dead(studio: Studio) -> None:
    eve, ada, bob = (
        keys_of(studio.eve),
        handle_of(keys_of(studio.ada).node_id),
        handle_of(keys_of(studio.bob).node_id),
    )
    with line(invited(studio.ada, "messenger"), studio.ada) as open_line:
        open_line.say(SyncWanted(bob))
        claim = decode_record(Claim, open_line.hear(SyncRecords).records[0].claim, MAX_CLAIM)
        # when Eve accuses Bob, whatever he has said meanwhile, and makes up a second accuser
        cases = [
            (bob, claim.boot, claim.incarnation + later, by)
            for later in range(9)
            for by in (handle_of(eve.node_id), ada)
        ]
        accusations = tuple(Accusation(*case, eve.sign(accusation_bytes(*case))) for case in cases)
        open_line.say(SyncRecords((), accusations), SyncWanted(bob))
        # then her own word is heard, and no more comes of it
        assert [one.accuser for one in open_line.hear(SyncRecords).accusations] == [handle_of(eve.node_id)]
    with studio.ada.connect() as client:
        status = wait_for(client, lambda status: all(one.state is NodeState.ALIVE for one in status.nodes))
    assert "node-down" not in {event.kind for event in status.events}


def test_it_takes_two_to_have_somebody_taken_for_a_liar(studio: Studio) -> None:
    ada, job = studio.ada, studio.paused(NAPS)
    honest, one, other = (invited(ada, name) for name in ("honest", "one", "other"))
    true = studio.result(Unit(1, 0, 1), nap_pixels(1, 0, 1))
    says(honest, ada, written(honest, job, Entry(result=true)))

    def is_believed(who: Identity) -> bool:
        slander = AuditFact(honest.node_id, true.pixels, true.unit, equal=False)
        says(who, ada, written(who, job, finding(who, job, ada, slander)))
        return "honest" in job_once(ada, job).distrusted

    assert [is_believed(who) for who in (one, one, other)] == [False, False, True]


def test_no_nonsense_ends_or_blocks_a_node(studio: Studio) -> None:
    """Nodes of tests end at any mistake of ours, also at those that others survive."""
    liar, job, forger = invited(studio.ada, "babbler"), studio.paused(NAPS, 20), Forger(random.Random(1))
    with line(liar, studio.ada) as open_line:
        open_line.say(JobWanted(id_of(job)))
        forger.observe(open_line.hear(JobOffer))
        for kind in scaled(3, 10) * list(MESSAGES.values()):
            open_line.say(forger.make(kind), written(liar, job, forger.make(Entry)))
        with pytest.raises(HungUp):
            open_line.say_bytes(b"\xff" * 99)
    studio.finished(NAPS)
    assert studio.bob.process.poll() is None
