"""Turns templates into this machine's builds, and refuses grants that cannot be honoured safely here."""

from __future__ import annotations

import logging
import os
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path

from mesh.config.node_files import node_file_test
from mesh.engines.command.installation import default_variables, installation
from mesh.engines.command.templates import Template, program_name, write_template
from mesh.engines.contract import Build
from mesh.engines.sandbox.paths import holds_node_files, libraries
from mesh.system import sandbox
from mesh.system.confined import ANY_PORT

logger = logging.getLogger(__name__)

_MAX_READS, _MAX_PLACE = 120, 65536
"""What fits into the request that opens a job, beside the paths of GPU drivers."""


def usable_builds(templates: Mapping[str, Template]) -> Iterator[Build]:
    builds = _builds(templates)
    for name, template in templates.items():
        if name not in builds:
            _warn_once(
                f"the template {name} is not offered because {template.run[0]} was not found on this machine"
            )
        elif not any(_problems(name, builds)):
            yield builds[name]


def grant_problems(templates: Mapping[str, Template]) -> tuple[str, ...]:
    builds = _builds(templates)
    return tuple(problem for name in builds for problem in _problems(name, builds))


def unusable_templates(templates: Mapping[str, Template]) -> dict[str, str]:
    builds = _builds(templates)
    missing = {name: program_name(template) for name, template in templates.items() if name not in builds}
    return missing | {name: "" for name in builds if any(_problems(name, builds))}


@cache
def _warn_once(message: str) -> None:
    logger.warning("%s", message)


def _builds(templates: Mapping[str, Template]) -> dict[str, Build]:
    return {name: build for name, template in templates.items() if (build := _build(name, template))}


def _build(name: str, template: Template) -> Build | None:
    env = {one: os.environ[one] for one in template.pass_env if one in os.environ} | dict(template.env)
    program = shutil.which(os.path.expanduser(template.run[0]), path=env.get("PATH"))
    if program is None:
        return None
    program, arguments, grants = os.path.abspath(program), template.run[1:], template.grants
    here = replace(template, run=(program, *arguments), env=default_variables(program) | env)
    # A job can turn anything in a writable folder into a link, so no access is derived from such a path.
    trusted = [word for word in arguments if not (os.path.isabs(word) and _is_below(word, grants.write))]
    reads = installation((program, *trusted), env.get("PATH"))
    return Build(f"{name} {template.version}".rstrip(), write_template(here), reads, grants=grants)


def _problems(name: str, builds: Mapping[str, Build]) -> Iterator[str]:
    for reason in _reasons(builds[name], tuple(builds.values())):
        yield f"[engines.command.{name}] in mesh.toml is not offered, because {reason}."


def _reasons(build: Build, builds: Sequence[Build]) -> Iterator[str]:
    grants = build.grants
    if len(build.place) > _MAX_PLACE:
        yield "it is larger than 64 KiB with its variables. Move long values into a file"
    if len(build.reads) > _MAX_READS:
        yield f"its program needs more than {_MAX_READS} separate paths. Install it in one folder"
    if not grants.sandbox:
        return
    if grants.ports and ANY_PORT not in grants.ports and sandbox.confinement().lacks_port_rules:
        yield (
            "this kernel cannot limit connections to its `ports`. "
            'Use Linux 6.7 or later, or allow all outgoing TCP connections with `ports = "any"`'
        )
    for key, paths in (("read", grants.read), ("write", grants.write)):
        for path in paths:
            if not (os.path.isabs(path) and os.path.exists(path)):
                yield f"{path} in `{key}` does not exist. Create or mount it, or remove it from the list"
            elif holds_node_files(Path(path)) or node_file_test()(os.path.realpath(path)):
                yield f"{path} in `{key}` would expose this node's keys, settings or jobs. Name a folder without them"
    for folder in grants.write:
        used = [path for one in builds for path in (*one.reads, *one.grants.read, *one.grants.write)]
        own_code = [str(path) for path in libraries()]
        inside = [path for path in (*used, *own_code) if _is_below(path, [folder])]
        if inside := inside or [path for path in own_code if Path(path) == Path(folder).resolve()]:
            yield (
                f"{folder} in `write` would let a job replace {inside[0]}, which a template or the node uses. "
                "Name a separate folder"
            )


def _is_below(path: str, folders: Sequence[str]) -> bool:
    """Return whether `path` leads through one of the folders, as written or with its links resolved."""
    parents = (*Path(path).parents, *Path(os.path.realpath(path)).parents)
    return not set(map(os.path.realpath, folders)).isdisjoint(map(os.path.realpath, parents))
