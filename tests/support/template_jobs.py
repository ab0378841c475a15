"""Renders jobs of command templates in real sandboxed processes, without a node."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import trio

from mesh.config.paths import Paths
from mesh.engines.command import Command
from mesh.engines.hosting.events import EngineDone, EngineFailed
from mesh.engines.hosting.hosts import EngineHosts
from mesh.engines.sandbox.launch import node_environment
from mesh.model.ids import NodeId
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.wire.effects import Attempt
from tests.engines.test_reach import job_of
from tests.support.engine_lab import Listener


def render_each(
    folder: Path, tables: Mapping[str, Mapping[str, object]], jobs: Sequence[tuple[str, str]]
) -> list[str]:
    """Render each pair of a template and a scene's text on one host. Return each frame's text, or why it failed."""
    settings = {name: {"output": ".txt", **table} for name, table in tables.items()}
    builds = {("command", build.name): build for build in Command().builds(settings)}
    results = []

    async def main() -> None:
        listener, environment = Listener(), node_environment(Paths(folder, folder / "data"), {})
        hosts = EngineHosts(folder / "spool", 1, listener, environment, builds)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(hosts.run)
            for number, (name, text) in enumerate(jobs):
                scene = folder / f"scene{number}"
                scene.mkdir()
                (scene / "scene").write_text(text)
                job = job_of(builds["command", name], name, number)
                job = replace(job, picture=Picture(8, 8, files=("*.txt",)), submitted_ms=number)
                hosts.render(Attempt(number), job, Unit(1, 0, 1), scene, submitter=NodeId(bytes(32)))
                event = await listener.outcome()
                if isinstance(event, EngineFailed):
                    results.append(event.reason)
                else:
                    assert isinstance(event, EngineDone) and isinstance(event.payload, bytes), event
                    results.append(event.payload.partition(b"*.txt")[2].decode())
            nursery.cancel_scope.cancel()

    trio.run(main)
    return results
