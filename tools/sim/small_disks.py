"""A job that is larger than all disks together flows through the farm to its submitter.

The rule: if the destination has room, and each machine can hold the scene and a few frames, the job ends, and nothing that is
undelivered is lost. Each seed chooses the sizes, the kind of job, and what goes wrong.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, field, replace

from mesh.model.delivery import DeliveryState
from mesh.model.ids import Digest, JobId
from mesh.model.inputs import Inputs
from mesh.model.lineage import STATE_BYTES
from mesh.model.manifest import Manifest
from mesh.model.status import JobState
from mesh.model.traits import Traits
from mesh.sched.config import SchedConfig
from mesh.sched.events import EditJobRegister, FreeSpaceMeasured, ResultsDelivered, WantFrames
from mesh.sched.ledger.delivery import delivery_words
from mesh.sched.notifications import JobResult
from mesh.sched.storage.eviction import FETCH_SECONDS
from mesh.wire.effects import Fetch
from mesh.wire.jobs import EditName
from tools.sim.farm import ENGINE, Farm, begin, farm, manifest
from tools.sim.log import Log

FRAME = 50_000_000
_SCENE = 2 * FRAME
_TURN_SECONDS = 1.0
_LIMIT = 900.0


@dataclass
class Submitter:
    """Host 0 delivers one job as a real node does. Its progress is on its disk, and survives a kill."""

    made: Farm
    job: JobId
    of: Manifest
    frames_a_turn: int
    written: dict[int, list[JobResult]] = field(default_factory=dict)

    def turn(self) -> None:
        """Write the next few finished frames, confirm their results to the scheduler, and report the
        delivery's state."""
        sim_farm, host = self.made, self.made.hosts[0]
        if not host.running or sim_farm.scheduler(0).views.manifest(self.job) is None:
            return
        views, disk = sim_farm.scheduler(0).views, sim_farm.world.disk(host)
        due = [frame for frame in views.ended_frames(self.job)[0] if frame not in self.written]
        before = len(self.written)
        for frame in due:
            if len(self.written) < before + self.frames_a_turn and (results := self.read(frame)):
                self.written[frame] = results
                disk.files |= dict.fromkeys(result.pixels for result in results if self.of.picture.files)
        unconfirmed = views.unconfirmed(self.job, 0)[1]
        fresh = (result for frame in unconfirmed for result in self.written.get(frame, ()))
        roots = tuple(result.pixels for result in fresh if disk.serves(result.pixels))
        sim_farm.simulation.deliver(host, ResultsDelivered(self.job, roots, set(self.written)))
        if len(self.written) > before or (views.edits(self.job) and not self._is_reported()):
            state = (
                DeliveryState.DELIVERED if len(self.written) == len(self.of.frames) else DeliveryState.PENDING
            )
            words = delivery_words(state, self.written)
            sim_farm.simulation.deliver(
                host, EditJobRegister(self.job, EditName.DELIVERED, number=len(self.written), words=words)
            )

    def read(self, frame: int) -> list[JobResult]:
        """Return a frame's results if they are here, and else fetch one of them."""
        sim_farm, host = self.made, self.made.hosts[0]
        views = sim_farm.scheduler(0).views
        results = views.final_results(self.job, frame)[-1:]
        for result in results:
            if result.pixels not in sim_farm.world.disk(host).blobs:
                if views.lacking(self.job, result.pixels):
                    sim_farm.simulation.deliver(host, WantFrames(self.job, frame))
                holders = tuple(node for node in result.holders if node != host.place.node)
                sim_farm.world.perform(sim_farm.simulation, host, Fetch(result.pixels, holders))
                return []
        return results

    def _is_reported(self) -> bool:
        view = self.made.scheduler(0).views.job(self.job)
        return view is not None and view.delivery.frames == len(self.written)


def small(seed: int, nodes: int, log: Log | None, check_every: int) -> dict[str, float]:
    """Run the job with drawn sizes and restarts. Assert that no frame is lost, and that delivered ones are
    unpinned."""
    rng = random.Random(f"{seed}/small-disks")
    renders, buckets, has_files = rng.random() < 0.5, rng.choice((1, 1, 4)), rng.random() < 0.8
    seconds = rng.choice((0.2, 1.0, 3.0)) / buckets
    sim_farm = farm(
        seed,
        nodes,
        config=SchedConfig(audit_share=0.0, keepers=rng.choice((2, 6))),
        bucket_seconds=lambda _host, _job, _frame: seconds,
        engines=lambda index: (ENGINE,) if index or renders else (),
        log=log,
        check_every=check_every,
    )
    job_manifest = manifest(frames=8 * nodes, buckets=buckets, has_last_step=buckets > 1)
    job_manifest = replace(job_manifest, picture=replace(job_manifest.picture, files=("*.exr",) * has_files))
    world, disks = sim_farm.world, [sim_farm.world.disk(host) for host in sim_farm.hosts]
    for disk in disks:
        disk.capacity = _SCENE + rng.randrange(6, 12) * FRAME
    world.steps, world.sizes[job_manifest.scene_root] = 0, _SCENE
    disks[0].store(job_manifest.scene_root, _SCENE)
    begin(sim_farm)
    if has_files and buckets == 1 and seed % 3 == 0:
        job_manifest = _behind_bake(sim_farm, job_manifest)
    job = sim_farm.submit(0, job_manifest)
    world.result_bytes = lambda owner, unit: (
        FRAME * (buckets if unit.stop > buckets else unit.size) // buckets if owner == job else 0
    )
    submitter = Submitter(sim_farm, job, job_manifest, rng.choice((1, 4)))
    jobs = [job]
    if has_files and rng.random() < 0.4:
        inputs = Inputs(job, job_manifest.frames, job_manifest.picture, group=2)
        jobs.append(sim_farm.submit(0, replace(manifest("movie", len(inputs.units), 1), inputs=inputs)))
    calm_at = _plan_trouble(sim_farm, rng)

    published: dict[Digest, int] = {}
    while not (
        len(submitter.written) == len(job_manifest.frames)
        and all(_is_done(sim_farm, submitted) for submitted in jobs)
    ):
        assert sim_farm.simulation.now < _LIMIT, (
            f"{len(submitter.written)} frames are delivered; {sim_farm.explain(jobs[-1])}"
        )
        _turn(sim_farm, submitter)
        _check_nothing_is_lost(sim_farm, submitter, published)
    seconds = sim_farm.simulation.now
    ledger = sim_farm.scheduler(0).views.frame_ledger(job)
    assert ledger is not None
    missed = {frame for root, frame in published.items() if root in ledger.facts.holders.ever_lost}
    # The submitter keeps the last copy of a result that its files do not hold, while it has room.
    surplus = disks[not has_files :]
    while pinned := [root for disk in surplus for root in published if disk.pins.get(root)]:
        patience = 2 * FETCH_SECONDS + 30 if all(published[root] in missed for root in pinned) else 30
        assert sim_farm.simulation.now < max(seconds, calm_at) + patience, (
            f"{len(pinned)} delivered frames are still pinned"
        )
        _turn(sim_farm, submitter)
    return {"seconds": seconds, "overflows": sum(disk.overflows for disk in disks)}


def _behind_bake(sim_farm: Farm, shot: Manifest) -> Manifest:
    bake = replace(shot, name="bake", traits=Traits(in_order=True, chained=True))
    sim_farm.world.lineage = lambda _host, unit: bytes(2 * STATE_BYTES * unit.manifest.traits.chained)
    inputs = Inputs(sim_farm.submit(0, bake), bake.frames, bake.picture, window=1, dedicated=True)
    return replace(shot, inputs=inputs)


def _plan_trouble(sim_farm: Farm, rng: random.Random) -> float:
    """Nodes restart, and the submitter may stay off for long enough that the farm fills up. Returns when that is over."""
    at = 2.0
    for _ in range(rng.randrange(4)):
        index = rng.choice((0, rng.randrange(len(sim_farm.hosts))))
        at += rng.uniform(1.0, 15.0)
        sim_farm.simulation.at(at, lambda index=index: sim_farm.kill(index))  # type: ignore[misc]
        at += rng.choice((2.0, 10.0, 40.0))
        sim_farm.simulation.at(at, lambda index=index: sim_farm.boot(index))  # type: ignore[misc]
    return at


def _turn(sim_farm: Farm, submitter: Submitter) -> None:
    for host in sim_farm.hosts:
        if host.running:
            sim_farm.simulation.deliver(host, FreeSpaceMeasured(sim_farm.world.disk(host).room))
    submitter.turn()
    sim_farm.simulation.run(sim_farm.simulation.now + _TURN_SECONDS)


def _is_done(sim_farm: Farm, job: JobId) -> bool:
    view = sim_farm.scheduler(0).views.job(job) if sim_farm.hosts[0].running else None
    return view is not None and view.state is JobState.DONE


def _check_nothing_is_lost(sim_farm: Farm, submitter: Submitter, published: dict[Digest, int]) -> None:
    """Every frame that any ledger has had is delivered, or pinned on some disk."""
    for host in sim_farm.hosts:
        views = sim_farm.scheduler(host.place.index).views if host.running else None
        for result in views.results(submitter.job, 0)[1] if views else ():
            if result.unit.stop == submitter.of.picture.positions:
                published[result.pixels] = result.unit.frame
    disks = sim_farm.world.disks.values()
    for root, frame in published.items():
        is_kept = any(root in disk.blobs and disk.pins.get(root) for disk in disks)
        assert is_kept or frame in submitter.written, f"frame {frame} was neither delivered nor kept"
