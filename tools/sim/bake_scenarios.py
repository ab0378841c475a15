"""Scenarios with a chained job, such as a bake, and a job that renders behind it from a window of its frames."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from mesh.model.ids import Digest
from mesh.model.inputs import Inputs
from mesh.model.lineage import STATE_BYTES
from mesh.model.manifest import Manifest
from mesh.model.status import JobState
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit
from mesh.sched.events import EditJobRegister, RetryJob
from mesh.wire.effects import Render
from mesh.wire.jobs import EditName
from tools.sim.farm import ENGINE, IMPATIENT, LIMIT, Farm, begin, farm, job_id, manifest
from tools.sim.log import Log
from tools.sim.pixels import HashedPictures

Figures = dict[str, float]
_FIRST, _LAST = 101, 124
_FILES = Picture(64, 64, files=("*.zip",))


@dataclass(slots=True)
class BakedPictures(HashedPictures):
    """Gives every result its own bytes, and remembers what it was made of."""

    made: list[tuple[str, int]] = field(default_factory=list)
    pieces: dict[Digest, tuple[Digest, ...]] = field(default_factory=dict)

    def render(self, effect: Render, unit: Unit, /, *, false: bool) -> Digest:  # noqa: ARG002 - no node lies
        if effect.manifest.inputs is not None:
            assert effect.piece_frames == (unit.frame - 1, unit.frame, unit.frame + 1)
        self.made.append((effect.manifest.name, unit.frame))
        pixels = Digest(hashlib.sha256(str(len(self.made)).encode()).digest())
        self.pieces[pixels] = effect.pieces
        return pixels

    def count(self, name: str) -> int:
        return sum(job == name for job, _ in self.made)


class BakedShot:
    """A farm on which node 0, which renders nothing, has submitted a bake and every fourth frame behind it."""

    def __init__(
        self, seed: int, nodes: int, log: Log | None, check_every: int, *, runs_agree: bool = True
    ) -> None:
        self.made: Farm = farm(
            seed,
            nodes,
            config=IMPATIENT,
            engines=lambda host: (ENGINE,) * (host > 0),
            bucket_seconds=lambda *_: 0.3,
            log=log,
            check_every=check_every,
        )
        self.pictures = self.made.world.pictures = BakedPictures()
        self.bakers: dict[int, None] = {}

        def lineage(host: int, effect: Render) -> bytes:
            if not effect.manifest.traits.chained:
                return b""
            self.bakers[host] = None
            frame, run = effect.unit.frame, 0 if runs_agree else host
            return b"".join(f"{run} {number}".encode().ljust(STATE_BYTES) for number in (frame - 1, frame))

        self.made.world.lineage = lineage
        traits = Traits(in_order=True, chained=True)
        bake = replace(_job("bake", range(_FIRST - 1, _LAST + 2)), traits=traits)
        inputs = Inputs(job_id(bake), bake.frames, _FILES, window=1, dedicated=True)
        self.frames = range(_FIRST, _LAST + 1, 4)
        begin(self.made)
        self.bake = self.made.submit(0, bake)
        self.tell(EditJobRegister(self.bake, EditName.UNLISTED, number=1))
        self.shot = self.made.submit(0, replace(_job("shot", self.frames), inputs=inputs))

    def tell(self, event: object) -> None:
        self.made.simulation.deliver(self.made.hosts[0], event)

    def run_until(self, wanted: Callable[[], object]) -> None:
        while not wanted():
            assert self.made.simulation.now < LIMIT
            self.made.simulation.run(self.made.simulation.now + 0.1)

    def states(self) -> list[JobState | None]:
        views = map(self.made.scheduler(0).views.job, (self.bake, self.shot))
        return [view.state if view else None for view in views]

    def finish(self) -> None:
        """Run until both jobs are done, and check that the frames were rendered from the bake's current results."""
        self.run_until(lambda: self.states() == [JobState.DONE] * 2)
        views = self.made.scheduler(0).views
        caches, frames = (
            [result.pixels for result in views.results(job, 0, 10**9)[1]] for job in (self.bake, self.shot)
        )
        assert frames
        assert all(set(self.pictures.pieces[frame]) <= set(caches) for frame in frames), (
            "a frame has a replaced cache"
        )


def _job(name: str, frames: range) -> Manifest:
    return replace(manifest(name), frames=frames, picture=_FILES)


def bake(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One node bakes without interruption, while the others render."""
    shot = BakedShot(seed, nodes, log, check_every)
    shot.finish()
    assert len(shot.bakers) == 1
    assert shot.pictures.count("shot") == len(shot.frames)
    last_baked = shot.pictures.made.index(("bake", _LAST + 1))
    assert sum(name == "shot" for name, _ in shot.pictures.made[:last_baked]) >= len(shot.frames) - 1
    return {"seconds": shot.made.simulation.now}


def _killed(*, runs_agree: bool) -> Callable[[int, int, Log | None, int], Figures]:
    def story(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
        """The baker dies. If the next one's caches differ, everything is done again from one run."""
        shot = BakedShot(seed, nodes, log, check_every, runs_agree=runs_agree)
        shot.run_until(lambda: shot.pictures.count("shot") >= 2)
        shot.made.kill(next(iter(shot.bakers)))
        views = shot.made.scheduler(0).views
        if not runs_agree:
            shot.run_until(lambda: views.rerenders(shot.bake))
            assert shot.pictures.count("shot") <= 3, "frames were rendered from the second run"
        shot.finish()
        assert bool(views.rerenders(shot.bake)) != runs_agree
        assert len({result.renderer for result in views.results(shot.bake, 0, 10**9)[1]}) == 1 + runs_agree
        return {"baked": shot.pictures.count("bake")}

    return story


def bake_failed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Frames fail if their caches have failed, a retry finishes both jobs, and nothing before the failure is lost."""
    shot = BakedShot(seed, nodes, log, check_every)
    shot.made.world.fails = lambda _host, unit: "it exploded" if unit.frame == _LAST - 4 else None
    shot.run_until(lambda: shot.states() == [JobState.FAILED] * 2)
    view = shot.made.scheduler(0).views.job(shot.shot)
    assert view is not None
    assert (view.frames_done, view.frames_failed) == (len(shot.frames) - 1, 1)
    assert "it exploded" in view.failures[0].reason
    shot.made.world.fails = lambda _host, _unit: None
    shot.tell(RetryJob(shot.bake))
    shot.tell(RetryJob(shot.shot))
    shot.finish()
    return {}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-bake": (3, bake),
    "farm-bake-killed": (4, _killed(runs_agree=True)),
    "farm-bake-differs": (4, _killed(runs_agree=False)),
    "farm-bake-failed": (3, bake_failed),
}
"""By name: the default number of nodes, and the scenario."""
