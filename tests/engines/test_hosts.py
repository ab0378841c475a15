"""A machine with two graphics cards renders two frames at once: with a stand-in for Blender, and for its cards."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from dataclasses import replace
from pathlib import Path

import trio

from mesh.engines.blender import Blender
from mesh.engines.blender.builds import Found, _offered
from mesh.engines.blender.settings import Device, Options
from mesh.engines.contract import Build
from mesh.engines.hosting.events import EngineDone, EngineWarned
from mesh.engines.hosting.hosts import EngineHosts, Sharing
from mesh.engines.options import pack
from mesh.model.lanes import places_for
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit
from mesh.system import resources
from mesh.wire.effects import Attempt
from tests.support.blender_stand_in import write_stand_in
from tests.support.engine_lab import Listener, environment, sleeping_job
from tests.support.real_nodes import PATIENCE


def build(folder: Path, **settings: object) -> Build:
    """What probing the stand-in would find."""
    found = Found(str(write_stand_in(folder)), 0.0, "4.5.1", (("cuda", "A card"),) * 2, ("eevee",))
    return _offered(settings, [found])[0]


def job(frames: tuple[int, ...] = (1, 2, 3)) -> Manifest:
    """To be rendered on whatever cards there are."""
    options = Options(device=Device.GPU)
    return replace(
        sleeping_job(),
        engine="blender",
        build="4.5.1",
        options=pack(options),
        traits=Blender().traits(options),
        entry="shot.blend",
        needs=("gpu",),
        picture=Picture(64, 64, files=("*.png",)),
        frames=frames,
    )


def with_cards(tmp_path: Path, body: Callable[[EngineHosts, Listener], Awaitable[None]]) -> None:
    async def main() -> None:
        listener = Listener()
        builds = {("blender", "4.5.1"): build(tmp_path)}
        hosts = EngineHosts(tmp_path / "spool", 2, listener, environment(tmp_path), builds)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(hosts.run)
            await body(hosts, listener)
            nursery.cancel_scope.cancel()

    trio.run(main)


async def cards_of(listener: Listener) -> tuple[int, str]:
    """Which attempt is done, and the cards that rendered it."""
    while isinstance(done := await listener.next(), EngineWarned):
        assert done.sentence.endswith("/go"), "the stand-in looks for that file until it exists"
    assert isinstance(done, EngineDone), done
    assert isinstance(done.payload, bytes)
    return done.attempt, " ".join(card for card in ("cuda:0", "cuda:1") if card.encode() in done.payload)


def test_each_card_renders_a_frame_of_its_own_and_both_a_single_one(tmp_path: Path) -> None:
    (tmp_path / "shot.blend").write_text(json.dumps({"1": "wait", "2": "wait"}))

    async def body(hosts: EngineHosts, listener: Listener) -> None:
        # Given two frames of an animation, and a still behind them
        for attempt, (manifest, frame) in enumerate(((job(), 1), (job(), 2), (job(frames=(3,)), 3))):
            hosts.render(Attempt(attempt), manifest, Unit(frame, 0, 1), tmp_path)
        # When both frames have begun before either may end
        with trio.fail_after(PATIENCE):
            while {progress.attempt for progress in listener.progress} != {0, 1}:  # noqa: ASYNC110 - processes tell of it
                await trio.sleep(0.02)
        (tmp_path / "go").touch()
        # Then each had a card, and the still has waited for both
        frames = {await cards_of(listener), await cards_of(listener)}
        assert frames == {(0, "cuda:0"), (1, "cuda:1")}
        assert await cards_of(listener) == (2, "cuda:0 cuda:1")

    with_cards(tmp_path, body)


def test_what_is_rendered_at_once_depends_on_the_job_and_on_who_owns_the_cards(tmp_path: Path) -> None:
    def lanes(manifest: Manifest, **settings: object) -> int:
        return len(places_for(manifest, build(tmp_path, **settings).lanes))

    assert lanes(job()) == 2
    assert lanes(replace(job(), needs=("cuda", "denoiser"))) == 2
    assert lanes(replace(job(), needs=())) == 0, "all threads of the processor render one frame"
    assert lanes(replace(job(), traits=Traits(in_order=True))) == 0, "its frames come out of each other"
    assert lanes(job(), devices=["cuda:1"]) == 0
    assert lanes(job(), together=True) == 0


def test_renderers_that_share_the_processor_divide_its_threads_and_end_for_the_next_job(
    tmp_path: Path,
) -> None:
    (tmp_path / "shot.blend").write_text(json.dumps({"threads": "told"}))
    on_cpu = replace(job((1, 2, 3, 4)), needs=(), options=pack(Options()))

    async def body(hosts: EngineHosts, listener: Listener) -> None:
        async def threads(*frames: int) -> list[bytes]:
            for frame in frames:
                sharing = Sharing(len(frames), len(frames))
                hosts.render(Attempt(frame), on_cpu, Unit(frame, 0, 1), tmp_path, sharing=sharing)
            assert sum(host.busy for host in hosts.lanes) == len(frames)
            allowed = [host._open.jobs[-1].renderer._memory for host in hosts.lanes if host.busy]
            assert sum(allowed) == resources.machine_memory()
            return [(await listener.next()).payload.split()[-2] for _ in frames]

        assert [await threads(1), await threads(2, 3), await threads(4)] == [[b"2"], [b"1", b"1"], [b"2"]]
        assert hosts.lanes[1].pid is None

    with_cards(tmp_path, body)


def test_large_frames_that_are_packed_beside_the_next_one_arrive_whole_and_in_order(tmp_path: Path) -> None:
    (tmp_path / "shot.blend").write_text(json.dumps({"1": "large", "2": "large", "3": "fail"}))
    on_cpu = replace(job(), needs=(), options=pack(Options()))

    async def body(hosts: EngineHosts, listener: Listener) -> None:
        for frame in on_cpu.frames:
            hosts.render(Attempt(frame), on_cpu, Unit(frame, 0, 1), tmp_path)
        for digit in (b"1", b"2"):
            assert (await listener.next()).payload.read_bytes().endswith(b".png" + digit * 9_000_000)
        assert "out of memory" in (await listener.next()).reason
        assert [one.attempt for one in listener.progress if one.fraction == 1] == [1, 2]

    with_cards(tmp_path, body)
