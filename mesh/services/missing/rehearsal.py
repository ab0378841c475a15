"""Renders frames of a job at the lowest quality in this machine's sandbox, to see which files they really look for."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace

import trio

from mesh.engines.contract import Build, NoBuild
from mesh.engines.hosting.events import EngineDone, EngineEvent, EngineFailed
from mesh.engines.hosting.host import EngineHost
from mesh.engines.options import pack, unpack
from mesh.engines.registry import engine
from mesh.engines.sandbox.launch import CACHE
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.node.runtime import Node
from mesh.system import files, sandbox
from mesh.system.staging import new_folder
from mesh.wire.effects import Attempt

_FRAME_SECONDS = 1800.0
"""No scheduler ends a rehearsal that computes for ever, and the rehearsals of other jobs wait for it."""


async def rehearse(node: Node, manifest: Manifest, reported: Mapping[str, int]) -> set[str]:
    """Return the paths that the scene looks for in vain here. `reported` has a frame for each path that is in question.

    The result is empty if this machine has no sandbox or no suitable renderer. Raises the errors of the block store.
    """
    prepared = await trio.to_thread.run_sync(_cheap_version, node, manifest, abandon_on_cancel=True)
    if prepared is None:
        return set()
    cheap, build = prepared
    folder = new_folder(node.paths.spool / "pixels", "rehearsal-")
    send, outcomes = trio.open_memory_channel[EngineDone | EngineFailed](math.inf)

    def hear(events: Sequence[EngineEvent]) -> None:
        for event in events:
            if isinstance(event, EngineDone | EngineFailed):
                send.send_nowait(event)

    # Unlike the node's own renderers, this one is sandboxed whatever the owner's settings say.
    environment, builds = {CACHE: str(node.paths.kernels)}, {(cheap.engine, cheap.build): build}
    host = EngineHost(folder / "renderers", node.config.render_threads, hear, environment, builds)
    scene = folder / "scenes" / "scene"
    confirmed: set[str] = set()
    tried: set[int] = set()
    try:
        scene.parent.mkdir()
        await node.disk.materialise(manifest.scene_root, scene, None)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(host.run)
            for path, frame in reported.items():
                if path not in confirmed and frame not in tried:
                    tried.add(frame)
                    host.render(Attempt(len(tried)), cheap, Unit(frame, 0, 1), scene)
                    with trio.move_on_after(_FRAME_SECONDS):
                        outcome = await outcomes.receive()
                        confirmed.update(outcome.missing if isinstance(outcome, EngineFailed) else ())
                    host.stop(Attempt(len(tried)), patience=0.0)
            nursery.cancel_scope.cancel()
    finally:
        with trio.CancelScope(shield=True):
            await trio.to_thread.run_sync(files.remove_tree, folder)
    return confirmed


def _cheap_version(node: Node, manifest: Manifest) -> tuple[Manifest, Build] | None:
    """Return the job as this machine can render it quickly, in whole frames. It need not be a render node."""
    renderer = engine(manifest.engine)
    options = renderer.for_rehearsal(unpack(renderer.options, manifest.options, renderer.name))
    if options is None or not sandbox.confinement().whole:
        return None
    settings = node.config.engines.get(renderer.name, {})
    renderer.explore(settings)
    builds = {build.name: build for build in renderer.builds(settings)}
    try:
        name = manifest.build if manifest.build in builds else renderer.choose(options, tuple(builds))
    except NoBuild:
        return None
    picture = Picture(manifest.picture.width, manifest.picture.height, files=manifest.picture.files)
    traits = renderer.traits(options)
    cheap = replace(
        manifest, build=name, options=pack(options), picture=picture, traits=traits, needs=(), inputs=None
    )
    return cheap, builds[name]
