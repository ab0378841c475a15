"""Help that can be found one's way in: commands in groups, many options under headings."""

from __future__ import annotations

import re

import click
import pytest
from click.testing import CliRunner

from mesh.cli.app import _SECTIONS, COMMANDS, program
from mesh.cli.rendering.submit import submit
from mesh.cli.shared.misuse import MeshCommand


def help_of(command: click.Command) -> list[str]:
    return command.get_help(
        click.Context(command, info_name=command.name, **program.context_settings)
    ).splitlines()


def test_every_command_is_listed_in_one_group() -> None:
    listed = [name for names in _SECTIONS.values() for name in names]
    assert sorted(listed) == sorted(COMMANDS)


def test_every_command_tells_all_that_is_wrong_with_what_was_typed() -> None:
    context = click.Context(program)
    commands = [program.get_command(context, name) for name in COMMANDS]
    groups = [one for one in commands if isinstance(one, click.Group)]
    inner = [one for group in groups for one in group.commands.values()]
    assert all(isinstance(one, MeshCommand) for one in (*commands, *inner) if one not in groups)


def test_help_says_where_there_is_more() -> None:
    assert any("mesh COMMAND --help" in line for line in help_of(program))


def test_the_options_of_submit_stand_under_headings() -> None:
    lines = help_of(submit)
    headings = [line for line in lines if line.endswith(":") and not line.startswith(" ")]
    assert headings == [
        "Common options (all options follow):",
        "What to render:",
        "Layers, noise, lens and motion:",
        "Job:",
        "Movie:",
        "Package:",
        "Subtitles of the movie and the package:",
        "Progressive still:",
        "Scheduling:",
        "Output:",
        "Existing files and scripting:",
    ]


def test_help_is_about_the_scene_at_hand(capsys: pytest.CaptureFixture[str]) -> None:
    """A Blender user reads nothing that is untrue for him."""
    told = {}
    for scene in ("shot.blend", "shot.glb"):
        with pytest.raises(SystemExit):
            submit.main([scene, "--help"], prog_name="mesh submit")
        told[scene] = capsys.readouterr().out
    for_blender = told["shot.blend"]
    assert "mesh submit shot.blend --device optix" in for_blender
    assert not re.search(r"--view standard|--exr-bits|--turntable|scene\.glb", for_blender)
    assert "--view standard" in told["shot.glb"]
    assert "Blender (.blend)" in " ".join(told["shot.glb"].split())


def test_no_option_of_submit_is_left_out_of_its_help() -> None:
    shown = "\n".join(help_of(submit))
    assert all(f"{option.opts[-1]} " in shown for option in submit.params if isinstance(option, click.Option))


@pytest.mark.parametrize("words", [(), ("submit",), ("machine",), ("machine", "drain"), ("engines", "add")])
def test_the_help_command_prints_the_same_as_the_option(words: tuple[str, ...]) -> None:
    by_command = CliRunner().invoke(program, ["help", *words])
    by_option = CliRunner().invoke(program, [*words, "--help"])
    assert (by_command.exit_code, by_command.output) == (0, by_option.output)


def test_help_for_a_mistyped_command_proposes_the_right_one() -> None:
    done = CliRunner().invoke(program, ["help", "stats"])
    assert done.exit_code == 2 and "Did you mean status?" in done.output
