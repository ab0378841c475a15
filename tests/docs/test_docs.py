"""Everything that the manual tells people to type exists and parses: commands, options, settings and tools."""

from __future__ import annotations

import importlib.util
import re
import shlex
import subprocess
import tomllib
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import takewhile
from pathlib import Path

import click
import pytest

from mesh.cli.app import COMMANDS, program
from mesh.cli.options.engine import choose_engine
from mesh.config.load import load_config
from mesh.engines.blender.machine_settings import read_settings
from mesh.engines.registry import renderers
from mesh.jobs.inputs.job_files.reading import parse_job_file
from mesh.model.frames import parse_frames
from tests.support.manual_pages import MANUAL, ROOT, page

WRITTEN = [name for name in MANUAL if not re.match(r"docs/reference/(commands|settings|api)", name)]
RUN_ELSEWHERE = "docs/writing-an-engine.md"
"""Its commands need its example engine. test_renderers.py installs that and runs them."""
MESH = re.compile(r"(?:^|^MESH_\w+=\S+ |^\.venv/bin/)mesh (.+)")
OPTION = re.compile(r"(?<!\S)--?[a-z][a-z-]*")


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MESH_HOME", str(tmp_path))


def mesh_commands(lines: Iterable[str]) -> Iterator[list[str]]:
    """The arguments of each `mesh` command, up to a pipe or a redirection."""
    for line in lines:
        if match := MESH.match(line):
            yield list(takewhile(lambda word: word not in ("|", "<", ">", ">>", "&&"), shlex.split(match[1])))


def resolve(words: list[str]) -> tuple[click.Context, list[str]]:
    """The context of the command or subcommand that `words` name, and its arguments."""
    context = click.Context(program, info_name="mesh", **program.context_settings)
    while isinstance(context.command, click.Group) and words and not words[0].startswith("-"):
        command = context.command.get_command(context, words[0])
        assert command is not None, f"there is no command {words[0]!r}"
        context, words = click.Context(command, context, words[0]), words[1:]
    choose_engine(context, words)
    return context, words


def options_of(*words: str) -> set[str]:
    context, _ = resolve(list(words))
    return {
        option
        for parameter in context.command.get_params(context)
        for option in (*parameter.opts, *parameter.secondary_opts)
    }


@cache
def all_options() -> set[str]:
    commands = [
        (),
        *((name,) for name in COMMANDS),
        *(("submit", "--engine", one.name) for one in renderers()),
    ]
    commands += [
        (name, sub) for name in COMMANDS for sub in getattr(resolve([name])[0].command, "commands", ())
    ]
    return {option for words in commands for option in options_of(*words)}


def code_of(name: str) -> list[str]:
    return page(name).commands() + page(name).inline_code()


@pytest.mark.parametrize("name", [name for name in MANUAL if name != RUN_ELSEWHERE])
def test_example_commands_are_accepted_as_printed(name: str, tmp_path, monkeypatch) -> None:
    volumes = [block for block in page(name).blocks("toml") if "[[paths]]" in block]
    if volumes:  # the page's commands may name its volume
        (tmp_path / "mesh.toml").write_text(volumes[0])
        monkeypatch.setenv("MESH_HOME", str(tmp_path))
    for block in page(name).blocks("sh"):
        subprocess.run(["sh", "-n"], input=block, text=True, check=True)
    for words in mesh_commands(page(name).commands()):
        context, arguments = resolve([word for word in words if word not in ("--help", "--version")])
        with context:  # click's own parser, which raises at the first mistake
            click.Command.parse_args(context.command, context, arguments or ["--"])


@pytest.mark.parametrize("name", MANUAL)
def test_commands_in_the_text_exist_and_have_the_options_shown(name: str) -> None:
    spans = (span.replace("--engine NAME", "--engine builtin") for span in page(name).inline_code())
    for words in mesh_commands(spans):
        if not words[0].isupper():
            assert set(OPTION.findall(" ".join(words))) <= options_of(*words), words


@pytest.mark.parametrize("name", [name for name in MANUAL if name != "CONTRIBUTING.md"])
def test_every_option_named_alone_belongs_to_some_command(name: str) -> None:
    spans = [span for span in page(name).inline_code() if span.startswith("-")]
    assert {option for span in spans for option in OPTION.findall(span)} <= all_options()


def test_the_written_pages_show_every_command() -> None:
    shown = [words[0] for name in WRITTEN for words in mesh_commands(code_of(name))]
    assert len(shown) > 100
    assert set(COMMANDS) <= set(shown)


def test_make_targets_and_tools_that_are_named_exist() -> None:
    code = "\n".join(line for name in MANUAL for line in code_of(name))
    targets = set(re.findall(r"^make (?:-j\d )?([a-z-]+)", code, re.MULTILINE))
    tools = set(re.findall(r"-m (tools(?:\.\w+)+)", code))
    assert "test" in targets
    assert "tools.bench" in tools
    assert targets <= set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE))
    assert [tool for tool in tools if importlib.util.find_spec(tool) is None] == []


@pytest.mark.parametrize("name", [name for name in MANUAL if page(name).blocks("toml")])
def test_settings_are_accepted_as_printed(name: str, tmp_path: Path) -> None:
    file = tmp_path / "mesh.toml"
    for block in page(name).blocks("toml"):
        if not {"file", "job"}.isdisjoint(tomllib.loads(block)):
            for entry in parse_job_file(file, block.encode(), pytest.fail):
                options = options_of("submit", *entry.texts("file"))
                assert {f"--{key}" for key in entry.keys.keys() - {"file", "bake"}} <= options
        elif "project" not in tomllib.loads(block):  # that one is a pyproject.toml
            file.write_text(block)
            read_settings(load_config(file).engines.get("blender", {}))


def test_the_example_configuration_has_the_values_shown(tmp_path: Path) -> None:
    file = tmp_path / "mesh.toml"
    file.write_text(page("docs/configuration.md").blocks("toml")[0])

    config = load_config(file)

    assert (config.name, config.threads, config.tags) == ("workstation-7", 16, ("gpu", "fast"))
    assert config.cache.folder == "/mnt/large/mesh"


def test_the_scheduling_settings_shown_are_the_defaults(tmp_path: Path) -> None:
    (block,) = page("docs/configuration.md").section("Scheduling").blocks("toml")
    file = tmp_path / "mesh.toml"
    file.write_text(block)

    jobs = load_config(file).jobs

    written = tomllib.loads(block)["jobs"]
    assert (jobs.keep_days, jobs.most_percent) == (written["keep_days"], written["most_percent"])
    assert jobs == load_config(tmp_path / "none.toml").jobs


def test_the_ports_shown_are_the_defaults() -> None:
    config = load_config()
    for name in ("README.md", "docs/install.md"):
        ports = set(re.findall(r"(?:TCP|UDP) (?:port )?(\d+)", (ROOT / name).read_text("utf-8")))
        assert ports == {str(config.listen.port), str(config.discovery.port)}


def test_frame_sets_mean_what_the_reference_says() -> None:
    text = (ROOT / "docs/reference/frame-sets.md").read_text("utf-8")
    rows = re.findall(r"^\| `(.+?)` \| `(.+?)` \|", text, re.MULTILINE)
    assert len(rows) > 10
    assert [(typed, " ".join(map(str, parse_frames(typed)))) for typed, _ in rows] == rows
