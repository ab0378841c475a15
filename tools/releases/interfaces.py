"""Records what a release offers to programs, so that tests can check that later releases still offer it.

    python -m tools.releases.interfaces CHECKOUT

CHECKOUT is a git checkout of the release, installed in its own `.venv`. The records go to `tests/releases/<commit>/`:

    openapi.json      the control API's document
    interfaces.json   commands, exit codes, error kinds, settings, documented tools and public Python names
    outputs.json      the fields of each command's `--json` output

This module and the two that it imports run inside the release's Python, so they use only what every release has.
"""

from __future__ import annotations

import argparse
import ast
import dataclasses
import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from importlib.metadata import entry_points
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

import mesh
from mesh.cli.app import program
from mesh.config.settings import NodeConfig
from mesh.errors import ExitCode
from tools.releases.json_outputs import json_outputs, running_node
from tools.releases.python_names import literal, python_names, under_any_name

RECORDS = Path(__file__).parents[2] / "tests" / "releases"
_SOURCE = Path(mesh.__file__).parent


def interfaces() -> dict[str, Any]:
    """Describes the `mesh` package that this process has imported."""
    return {
        "commands": dict(_commands(program, "mesh", None)),
        "exit codes": {code.name: code.value for code in ExitCode},
        "error kinds": sorted(kind or name for _, name, kind in error_classes()),
        "settings": dict(_settings(NodeConfig)) | _engine_settings(),
        "tools": _documented_tools(),
        "python": python_names(),
    }


def _commands(command: click.Command, path: str, parent: click.Context | None) -> Iterator[tuple[str, Any]]:
    variants: list[list[str]] = [[]]
    if path == "mesh submit" and find_spec("mesh.engines.registry"):  # each engine has options of its own
        variants += [["--engine", name] for name in sorted(entry_points(group="mesh.engines").names)]
    for words in variants:
        context = command.make_context(command.name, list(words), parent, resilient_parsing=True)
        yield " ".join((path, *words)), _parameters(command.get_params(context))
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            if subcommand := command.get_command(context, name):
                yield from _commands(subcommand, f"{path} {name}", context)


def _parameters(parameters: list[click.Parameter]) -> dict[str, Any]:
    arguments = [one for one in parameters if isinstance(one, click.Argument)]
    named = {f"argument {place}": one for place, one in enumerate(arguments, 1)}
    options = {
        flag: one for one in parameters if one not in arguments for flag in one.opts + one.secondary_opts
    }
    every = named | options
    return {
        "required": [name for name, one in every.items() if one.required],
        **{name: _parameter(one) for name, one in every.items()},
    }


def _parameter(parameter: click.Parameter) -> dict[str, Any]:
    info = parameter.to_info_dict()
    if info.get("is_flag"):
        return {"type": "flag"}
    kinds: dict[type, str] = {click.types.IntParamType: "integer", click.types.FloatParamType: "number"}
    found: dict[str, Any] = {
        "type": next((name for kind, name in kinds.items() if isinstance(parameter.type, kind)), "text")
    }
    if info["multiple"] or info["nargs"] == -1:
        found["repeatable"] = True
    if isinstance(parameter.type, click.Choice):
        found["choices"] = [str(choice) for choice in parameter.type.choices]
    if isinstance(parameter.type, click.IntRange | click.FloatRange):
        found |= {"minimum": parameter.type.min, "maximum": parameter.type.max}
    if info["default"] not in (None, "", ()):
        found["default"] = literal(info["default"])
    return found


def error_classes() -> list[tuple[Path, str, str | None]]:
    """The file, name and declared kind of every MeshError. Reads the source, because importing it all would load numba."""
    classes = [
        (file.relative_to(_SOURCE), node)
        for file in sorted(_SOURCE.rglob("*.py"))
        if re.search(r"^class \w+\(", text := file.read_text("utf-8"), re.MULTILINE)
        for node in ast.parse(text).body
        if isinstance(node, ast.ClassDef)
    ]
    names: set[str] = set()
    found: list[tuple[Path, ast.ClassDef]] = []
    while (grown := {"MeshError", *(node.name for _, node in found)}) != names:
        names = grown
        found = [(file, node) for file, node in classes if names.intersection(map(ast.unparse, node.bases))]
    return [(file, node.name, _declared_kind(node)) for file, node in found]


def _declared_kind(error: ast.ClassDef) -> str | None:
    for statement in error.body:
        match statement:
            case ast.Assign(targets=[ast.Name(id="kind")], value=ast.Constant(value=str() as kind)):
                return kind
    return None


def _settings(table: Any, prefix: str = "") -> Iterator[tuple[str, Any]]:
    for field in dataclasses.fields(table):
        inner = field.metadata.get("each", field.default_factory)
        if dataclasses.is_dataclass(inner):
            yield from _settings(inner, f"{prefix}{field.name}.")
        else:
            has_default = field.default is not dataclasses.MISSING
            yield prefix + field.name, {"default": literal(field.default)} if has_default else {}


def _engine_settings() -> dict[str, Any]:
    """Each engine reads its own table. Before 0.3.0 they did not list their keys in these places."""
    if not find_spec("mesh.engines.grants"):
        return {}
    tables = {
        "blender": "mesh.engines.blender.machine_settings:_SETTINGS",
        "command.NAME": "mesh.engines.command.templates:_KEYS",
    }
    return {f"engines.{table}.{key}": {} for table, keys in tables.items() for key in under_any_name(keys)}


def _documented_tools() -> list[str]:
    pages = [*_SOURCE.parent.glob("*.md"), *_SOURCE.parent.glob("docs/**/*.md")]
    text = "\n".join(page.read_text("utf-8") for page in pages)
    return sorted(set(re.findall(r"python\s+-m\s+(tools(?:\.\w+)+)", text)))


def write_records(folder: Path) -> None:
    """Writes the records of the `mesh` package that this process has imported."""
    with tempfile.TemporaryDirectory() as work, running_node(Path(work)) as run:
        outputs = json_outputs(run)
    folder.mkdir(parents=True, exist_ok=True)
    document = under_any_name("mesh.server.openapi:document", "mesh.control.openapi:document")
    for name, record in (("openapi", document()), ("interfaces", interfaces()), ("outputs", outputs)):
        (folder / f"{name}.json").write_text(_formatted(record) + "\n", "utf-8")


def _formatted(value: Any, indent: str = "") -> str:
    """JSON with short objects on one line, which keeps the records small and readable."""
    line = json.dumps(value)
    if len(line) <= 150 or not isinstance(value, dict):
        return line
    inner = indent + " "
    entries = ",\n".join(f"{inner}{json.dumps(key)}: {_formatted(one, inner)}" for key, one in value.items())
    return f"{{\n{entries}\n{indent}}}"


def main() -> None:
    parser = argparse.ArgumentParser(description="Record what a release offers to programs.")
    parser.add_argument("checkout", type=Path, help="a git checkout of the release, installed in its .venv")
    checkout = parser.parse_args().checkout.absolute()
    commit = subprocess.check_output(["git", "-C", checkout, "rev-parse", "HEAD"], text=True)
    commit = next((one.name for one in RECORDS.iterdir() if commit.startswith(one.name)), commit[:8])
    # The release's Python must import this package from here and `mesh` from its own installation.
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(Path(__file__).parent, Path(folder, "tools", "releases"))
        Path(folder, "tools", "__init__.py").touch()
        script = "import sys, tools.releases.interfaces as i; i.write_records(i.Path(sys.argv[1]))"
        subprocess.run(
            [checkout / ".venv/bin/python", "-c", script, RECORDS / commit], cwd=folder, check=True
        )


if __name__ == "__main__":
    main()
