"""Enables a shipped template on this machine, once its program has rendered a test frame in the sandbox."""

from __future__ import annotations

import math
import os
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

import trio

from mesh.config.paths import Paths
from mesh.engines.command.builds import grant_problems, usable_builds
from mesh.engines.command.options import Options
from mesh.engines.command.shipped import (
    enabled_templates,
    find_program,
    is_replaced,
    known_templates,
    record_of,
    shipped,
)
from mesh.engines.contract import Build
from mesh.engines.hosting.events import EngineDone, EngineEvent, EngineFailed
from mesh.engines.hosting.host import EngineHost
from mesh.engines.options import pack
from mesh.engines.sandbox.launch import node_environment
from mesh.errors import ExitCode, MeshError
from mesh.model.ids import Digest
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit
from mesh.system import files, locations
from mesh.system.staging import staging_folder
from mesh.wire.effects import Attempt

_ENGINE = "command"
_TEST_SECONDS = 120


class NotShipped(MeshError):
    """mesh comes with no template {name!r}. Choose one of {known}, or write your own in mesh.toml."""

    exit_code = ExitCode.USAGE


class TemplateNotAdded(MeshError):
    """The template {name} was not added. {reason}"""


class TemplateNotRemoved(MeshError):
    """The template {name} was not removed. {reason}"""


def add_template(name: str, program: str | None, settings: Mapping[str, Mapping[str, object]]) -> Build:
    """`settings` has a table for each engine. Raises NotShipped, TemplateNotAdded and BadConfig."""
    paths, table = Paths.locate(), settings.get(_ENGINE, {})
    if reason := _owners_table(name, table):
        raise TemplateNotAdded(name=name, reason=reason)
    found = shutil.which(os.path.expanduser(program)) if program else find_program(name)
    if found is None:
        wanted = program or shipped()[name]["run"][0]
        reason = f"The program {wanted} was not found. Install it, or specify its path with --program."
        raise TemplateNotAdded(name=name, reason=_with_hint(name, reason))
    found = os.path.abspath(found)
    template = known_templates(table, {name: found})[name]
    templates = enabled_templates(table) | {name: template}
    build = next((one for one in usable_builds(templates) if one.name.partition(" ")[0] == name), None)
    if build is None:
        raise TemplateNotAdded(name=name, reason=" ".join(grant_problems(templates)))
    record = record_of(name)
    try:
        record.parent.mkdir(parents=True, exist_ok=True)
        with staging_folder(record.parent) as folder:
            environment = node_environment(paths, settings)
            if reason := trio.run(_render_test_frame, name, build, template.output, folder, environment):
                raise TemplateNotAdded(name=name, reason=_with_hint(name, f"Its test frame failed: {reason}"))
            (folder / name).write_bytes(os.fsencode(found))
            files.replace(folder / name, record)
    except OSError as error:
        raise TemplateNotAdded(name=name, reason=f"{record} cannot be written: {error.strerror}.") from error
    return build


def remove_template(name: str, settings: Mapping[str, Mapping[str, object]]) -> None:
    """Raises NotShipped and TemplateNotRemoved."""
    if reason := _owners_table(name, settings.get(_ENGINE, {})):
        raise TemplateNotRemoved(name=name, reason=reason)
    try:
        files.remove(record_of(name))
    except OSError as error:
        raise TemplateNotRemoved(name=name, reason=f"{record_of(name)}: {error.strerror}.") from error


def _with_hint(name: str, reason: str) -> str:
    return f"{reason} {shipped()[name].get('hints', {}).get(locations.SYSTEM, '')}".rstrip()


def _owners_table(name: str, table: Mapping[str, object]) -> str:
    """Return a message if the owner's own template takes the place of a shipped one. Raises NotShipped."""
    if name not in shipped():
        raise NotShipped(name=name, known=", ".join(shipped()))
    if not is_replaced(name, table):
        return ""
    return (
        f"Your own [engines.command.{name}] in {Paths.locate().config_file} takes precedence. "
        "Remove or rename that table first, and restart the node."
    )


async def _render_test_frame(
    name: str, build: Build, extension: str, folder: Path, environment: Mapping[str, str]
) -> str:
    """Return why it failed, or an empty string."""
    test, scene = shipped()[name]["test"], folder / "scene"
    scene.mkdir()
    (scene / test["name"]).write_text(test["text"], "utf-8")
    job = Manifest(
        name="test",
        submitter="",
        submitted_ms=0,
        scene_root=Digest(bytes(32)),
        entry=test["name"],
        frames=(1,),
        picture=Picture(64, 36, files=(f"*{extension}",)),
        engine=_ENGINE,
        build=build.name,
        options=pack(Options(name, shipped=True)),
        traits=Traits(),
    )
    send, outcomes = trio.open_memory_channel[str](math.inf)

    def hear(events: Sequence[EngineEvent]) -> None:
        for event in events:
            if isinstance(event, EngineDone | EngineFailed):
                send.send_nowait(event.reason if isinstance(event, EngineFailed) else "")

    host = EngineHost(folder / "renderers", 1, hear, environment, {(_ENGINE, build.name): build})
    reason = f"the program did not finish within {_TEST_SECONDS} seconds."
    with trio.move_on_after(_TEST_SECONDS):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(host.run)
            host.render(Attempt(1), job, Unit(1, 0, 1), scene)
            reason = await outcomes.receive()
            nursery.cancel_scope.cancel()
    return reason
