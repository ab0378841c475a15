"""Programs as renderers: what the owner of a node allows, what a job may say, and what comes of a frame."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
import time
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import psutil
import pytest

from mesh.engines.command import Command, Options
from mesh.engines.command.session import NothingWritten
from mesh.engines.command.templates import read_templates, template_of, write_template
from mesh.engines.contract import FailedHere, File, Files, GivenUp, NoBuild, Plan, Scene, Session, Wish
from mesh.engines.payloads.finished import BadFiles, pack, unpack
from mesh.engines.protocol import Existing
from mesh.engines.support.programs import ProgramFailed
from mesh.errors import BadConfig, ExitCode, MeshError
from mesh.model.units import Unit
from mesh.system import file_access
from tests.integration.test_commands import mesh_command
from tests.support.command_lab import as_toml, settings_for, write_program
from tests.support.real_nodes import PATIENCE

FRAME = Unit(7, 0, 1)


@dataclass
class Watched:
    """A unit that is watched, and wanted as long as the test says."""

    wanted: bool = True
    told: list[float] = field(default_factory=list)

    def progress(self, fraction: float) -> None:
        self.told.append(fraction)

    def limit(self) -> int:
        return FRAME.stop if self.wanted else 0

    def warn(self, sentence: str) -> None:
        raise AssertionError(sentence)


@pytest.fixture(autouse=True)
def _programs_wait_for_the_next_frame(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("mesh.engines.command.process._UNWANTED_SECONDS", PATIENCE)


@pytest.fixture
def node(tmp_path: Path) -> dict[str, Any]:
    return settings_for(write_program(tmp_path))


def lives(process: psutil.Process) -> bool:
    try:
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def planned(
    folder: Path, node: dict[str, Any], what: str, *arguments: str, extra: tuple[str, ...] = ()
) -> Plan[Options]:
    scene = folder / "note.txt"
    scene.write_text(what)
    return Command().plan(Wish(scene, Options("scribble", arguments, extra), (7,), settings=node))


def opened(folder: Path, node: dict[str, Any], plan: Plan[Options]) -> Session:
    (build,) = Command().builds(node)
    work = folder / "work"
    work.mkdir(exist_ok=True)
    name = plan.files[0].name
    return Command().open(
        Scene(folder, name, plan.frames, plan.picture, plan.options, build, 1, work, folder / "cache")
    )


def rendered(folder: Path, node: dict[str, Any], what: str, *arguments: str) -> dict[str, str]:
    """What a frame's files hold."""
    result = opened(folder, node, planned(folder, node, what, *arguments)).render(FRAME, Watched())
    assert isinstance(result, Files)
    assert result.unit == FRAME
    return {file.name: Path(str(file.content)).read_text() for file in result.files}


# --- frames -------------------------------------------------------------------------------------------------


def test_a_frame_is_the_file_that_the_program_wrote(tmp_path: Path, node: dict[str, Any]) -> None:
    assert rendered(tmp_path, node, "this") == {"*.txt": "this is 0007"}
    assert rendered(tmp_path, node, "this", "word=was") == {"*.txt": "this was 0007"}


def test_what_it_writes_beside_it_comes_along(tmp_path: Path, node: dict[str, Any]) -> None:
    assert rendered(tmp_path, node, "passes") == {
        "*.txt": "passes is 0007",
        "*.depth.txt": "far",
        "*.light.log": "bright",
    }


def test_a_program_may_number_its_output_by_itself(tmp_path: Path, node: dict[str, Any]) -> None:
    assert rendered(tmp_path, node, "numbered") == {"*.txt": "numbered is 0007"}


def test_how_far_it_is_is_read_from_what_it_says(tmp_path: Path, node: dict[str, Any]) -> None:
    watched = Watched()
    opened(tmp_path, node, planned(tmp_path, node, "this")).render(FRAME, watched)
    assert watched.told == [0.25, 0.5, 0.75]


@pytest.mark.parametrize(
    ("what", "kind", "words"),
    [
        ("fail", ProgramFailed, "exited with status 1: Unknown shader 'wood'."),
        ("nothing", NothingWritten, "wrote no .txt file. Its command must write to {output}."),
    ],
)
def test_a_program_that_fails_is_told_with_its_last_words(
    tmp_path: Path, node: dict[str, Any], what: str, kind: type[MeshError], words: str
) -> None:
    with pytest.raises(kind) as failure:
        rendered(tmp_path, node, what)
    assert str(failure.value).endswith(words)


def writing(output: str, files: dict[str, bytes]) -> dict[str, Any]:
    """Return settings whose program writes these files, and exits without an error."""
    code = f"for name, data in {[*files.items()]}: open(name, 'wb').write(data)"
    return {"scribble": {"run": [sys.executable, "-S", "-c", code], "output": output}}


@pytest.mark.parametrize(
    "files",
    [{"frame.png": b""}, {"frame.png": b"\x89PNG\r\n"}, {"frame.png": b"own", "depth.EXR": b"v/1\x01"}],
)
def test_an_image_that_was_cut_off_fails_the_frame(tmp_path: Path, files: dict[str, bytes]) -> None:
    with pytest.raises(FailedHere, match=f"{[*files][-1]} is empty or cut off"):
        rendered(tmp_path, writing(".png", files), "")


@pytest.mark.parametrize("file", ["frame.png", "frame.exr.png", "frame.0007.png"])
def test_a_frame_with_another_extension_names_the_setting_and_no_path(tmp_path: Path, file: str) -> None:
    files = {file: b"own", "frame.log": b"", "notes.txt": b""}
    with pytest.raises(FailedHere, match=r"wrote no \.exr file, only a \.png file") as failure:
        rendered(tmp_path, writing(".exr", files), "")
    assert '`output = ".png"` under [engines.command.scribble]' in str(failure.value)
    assert str(tmp_path) not in str(failure.value)
    assert rendered(tmp_path, writing(".png", files), "")["*.png"] == "own"


@pytest.mark.parametrize("files", [["frame.log"], ["logo.png"], ["frame.0007"], ["frame.png", "frame.tif"]])
def test_no_extension_is_proposed_without_a_clear_candidate(tmp_path: Path, files: list[str]) -> None:
    with pytest.raises(NothingWritten):
        rendered(tmp_path, writing(".exr", dict.fromkeys(files, b"own")), "")


def test_a_line_that_fails_the_frame_names_fails_on(tmp_path: Path) -> None:
    table = {"run": [sys.executable, "-S", "-c", "print('BROKEN link.')"], "output": ".txt"}
    with pytest.raises(FailedHere) as failure:
        rendered(tmp_path, {"scribble": {**table, "fails_on": "BROKEN"}}, "")
    assert str(failure.value).endswith(
        "reported an error: BROKEN link. That line matches `fails_on`. If it is harmless, change that setting "
        "under [engines.command.scribble] in that node's mesh.toml, and restart that node."
    )


def test_files_that_would_get_the_same_name_all_arrive(tmp_path: Path) -> None:
    node = writing(".txt", {"frame.txt": b"", "depth.txt": b"near", "frame.depth.txt": b"far"})
    assert rendered(tmp_path, node, "") == {"*.txt": "", "*.depth.txt": "far", "*.2.depth.txt": "near"}


def test_a_frame_that_is_given_up_ends_the_program_and_all_that_it_started(
    tmp_path: Path, node: dict[str, Any]
) -> None:
    watched = Watched()
    session = opened(tmp_path, node, planned(tmp_path, node, "hang"))
    ended: list[type[BaseException]] = []

    def render() -> None:
        try:
            session.render(FRAME, watched)
        except GivenUp as error:
            ended.append(type(error))

    # given a program that has started another, which hangs
    thread = threading.Thread(target=render)
    earlier = set(psutil.Process().children(recursive=True))
    thread.start()
    while len(family := set(psutil.Process().children(recursive=True)) - earlier) < 2:
        time.sleep(0.01)
    # when nobody wants its frame any more
    watched.wanted = False
    thread.join(PATIENCE)
    # then both are gone
    assert ended == [GivenUp]
    deadline = time.monotonic() + PATIENCE
    while any(lives(one) for one in family):
        assert time.monotonic() < deadline
        time.sleep(0.01)


# --- jobs ---------------------------------------------------------------------------------------------------


def test_files_beside_the_scene_go_along_where_they_are_named(tmp_path: Path, node: dict[str, Any]) -> None:
    (tmp_path / "words").mkdir()
    (tmp_path / "words" / "more.txt").write_text("indeed")
    plan = planned(tmp_path, node, "this", extra=("words",))
    assert [file.name for file in plan.files] == ["note.txt", "words/more.txt"]
    assert plan.picture.files == ("*.txt",)
    assert rendered(tmp_path, node, "this") == {"*.txt": "this is 0007 indeed"}


def test_a_linked_subfolder_is_not_left_out_silently(tmp_path: Path, node: dict[str, Any]) -> None:
    for folder in ("maps", "library"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "a.png").touch()
    (tmp_path / "maps/wood").symlink_to("../library")

    (note,) = planned(tmp_path, node, "this", extra=("maps",)).notes
    assert "maps/wood" in note

    plan = planned(tmp_path, node, "this", extra=("maps", "maps/wood"))
    assert not plan.notes and plan.files[-1].name == "maps/wood/a.png"


@pytest.mark.parametrize(
    ("arguments", "extra", "words"),
    [
        (("word=will be",), (), "word=will be is not valid; expected one of is, was"),
        (("tense=past",), (), "it has no argument named tense (its arguments: word)"),
        (("past",), (), "'past' is not of the form NAME=VALUE"),
        ((), ("maps/*.png",), "No file next to note.txt matches 'maps/*.png'"),
        ((), ("../*.none",), "No file next to note.txt matches '../*.none'"),
        ((), ("/etc/passwd",), "'/etc/passwd' is absolute. Use --with ../"),
    ],
)
def test_what_a_command_cannot_be_told_is_said_at_submit(
    tmp_path: Path, node: dict[str, Any], arguments: tuple[str, ...], extra: tuple[str, ...], words: str
) -> None:
    (problem,) = planned(tmp_path, node, "this", *arguments, extra=extra).problems
    assert words in str(problem)


def test_a_node_goes_by_its_own_template_whatever_a_job_says(tmp_path: Path, node: dict[str, Any]) -> None:
    plan = planned(tmp_path, node, "this")
    for arguments in (("word=; rm -rf /",), ("run=sh",), ("output=/etc/passwd",)):
        with pytest.raises(MeshError, match="does not accept the job's arguments"):
            opened(tmp_path, node, replace(plan, options=Options("scribble", arguments)))


def test_a_template_that_refuses_what_the_submitter_s_accepted_is_to_be_corrected(tmp_path: Path) -> None:
    def offering(*choices: str) -> dict[str, Any]:
        table = {"run": [sys.executable, "{quality}"], "output": ".txt"}
        return {"scribble": {**table, "arguments": {"quality": {"choices": list(choices)}}}}

    plan = planned(tmp_path, offering("draft", "final"), "", "quality=final")
    assert not plan.problems
    with pytest.raises(FailedHere) as failure:
        opened(tmp_path, offering("draft"), plan)
    assert str(failure.value) == (
        "The template scribble on that machine does not accept the job's arguments, although the submitter's did: "
        "quality=final is not valid; expected one of draft. "
        "Correct [engines.command.scribble] in that node's mesh.toml, and restart that node."
    )


def test_a_job_goes_to_nodes_that_have_its_command() -> None:
    options = Options("scribble")
    assert Command().choose(options, ("povray 3.7", "scribble 2", "scribble 1")) == "scribble 2"
    with pytest.raises(NoBuild, match="No node offers the template scribble"):
        Command().choose(options, ("povray 3.7",))


# --- templates ----------------------------------------------------------------------------------------------


def test_a_command_whose_program_is_not_there_is_not_offered(node: dict[str, Any]) -> None:
    node["other"] = {"run": ["no-such-program", "{scene}"], "output": ".png"}
    assert [build.name for build in Command().builds(node)] == ["scribble 2"]


def test_a_template_reaches_the_renderer_process_as_it_is(node: dict[str, Any]) -> None:
    node["scribble"]["arguments"] |= {
        "size": {"from": 1, "to": 9},
        "ratio": {"from": 0.5, "to": 2},
        "name": {},
    }
    (template,) = read_templates(node).values()
    assert template_of(write_template(template)) == template


GOOD: dict[str, Any] = {"run": ["povray", "+I{scene}"], "output": ".png"}


@pytest.mark.parametrize(
    ("words", "folders", "expected"),
    [
        (["-D", "+L{library}"], ("a b", "c"), ("-D", "+La b", "+Lc")),
        (["-D", "+L{library}"], (), ("-D",)),
        (["-I", "{library}"], ("a", "c"), ("-I", "a", "-I", "c")),
        (["-I", "{library}", "x"], (), ("x",)),
        (["x", "{library}"], ("a", "c"), ("x", "a", "c")),
    ],
)
def test_a_word_is_repeated_for_each_library(
    words: list[str], folders: tuple[str, ...], expected: tuple[str, ...]
) -> None:
    (template,) = read_templates({"a": GOOD | {"run": ["a", *words]}}).values()
    assert template.fill_in({"library": folders}, {})[1:] == expected


def test_an_owners_argument_named_library_keeps_its_meaning() -> None:
    table = GOOD | {"run": ["a", "-l", "{library}"], "arguments": {"library": {"default": "wood"}}}
    (template,) = read_templates({"a": table}).values()
    assert template.fill_in({"library": ()}, {}) == ("a", "-l", "wood")
    assert not template.uses("library")


@pytest.mark.parametrize(
    ("changes", "field", "words"),
    [
        ({"run": "povray +I{scene}"}, "run", "a command as a list of strings"),
        ({"run": ["{word}"]}, "run", "a program name or a full path"),
        ({"run": ["povray", "{camera}"]}, "run", "'{camera}' contains an unknown placeholder or format"),
        ({"run": ["povray", "{scene.parent}"]}, "run", "contains an unknown placeholder or format"),
        ({"run": ["povray", "{width:>9999999}"]}, "run", "contains an unknown placeholder or format"),
        ({"run": ["povray", "{"]}, "run", "cannot be parsed"),
        ({"output": "png"}, "output", "the file extension of the output"),
        ({"remedies": {"(": "Ask Ann."}}, "remedies", "a sentence for each regular expression"),
        ({"remedies": {"a": 1}}, "remedies", "a sentence for each regular expression"),
        ({"shell": True}, "shell", "there is no such setting"),
        ({"arguments": {"scene": {}}}, "arguments.scene", "its name cannot be used"),
        ({"arguments": {"size": {"from": 9, "to": 1}}}, "arguments.size", "{ from = 0, to = 11 }"),
        (
            {"arguments": {"size": {"from": 1, "to": 9, "default": 10}}},
            "arguments.size.default",
            "from 1 to 9",
        ),
        ({"arguments": {"name": {"text": "("}}}, "arguments.name.text", "not a valid regular expression"),
    ],
)
def test_a_template_that_makes_no_sense_is_told_by_its_place(
    changes: dict[str, Any], field: str, words: str
) -> None:
    with pytest.raises(BadConfig) as error:
        read_templates({"povray": GOOD | changes})
    assert f"The setting engines.command.povray.{field} in mesh.toml is wrong" in str(error.value)
    assert words in str(error.value)


@pytest.mark.parametrize("value", ["-rf", "/etc/passwd", "..", "a;b", "$(id)", "a\nb", ""])
def test_a_text_can_be_no_option_and_no_path(value: str) -> None:
    (template,) = read_templates(
        {"povray": GOOD | {"run": ["povray", "{name}"], "arguments": {"name": {}}}}
    ).values()
    assert template.fill_in({}, {"name": "beauty pass"}) == ("povray", "beauty pass")
    with pytest.raises(ValueError, match="is not valid"):
        template.fill_in({}, {"name": value})


# --- files on their way -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "name", [".envrc", "Makefile", "conftest.py", ".git/hooks/pre-commit", "run-me.desktop", "*/.git/config"]
)
def test_only_pictures_come_into_the_user_s_folder(tmp_path: Path, name: str) -> None:
    """He may collect into the folder that he works in, and any member may have rendered the frame."""
    data = b"".join(pack([File("x" * (len(name) - 4) + ".png", b"make me run")]))
    payload, frame = tmp_path / "payload", tmp_path / "out" / "shot.0001"
    payload.write_bytes(data.replace(b"x" * (len(name) - 4) + b".png", name.encode()))
    with pytest.raises(BadFiles, match="not a valid image name"):
        unpack([payload], frame, Existing.OVERWRITE)
    assert not frame.parent.exists()


@pytest.mark.parametrize("damage", ["short", "long", "name", "mark"])
def test_damaged_files_are_refused_and_nothing_is_written(tmp_path: Path, damage: str) -> None:
    data = b"".join(pack([File("*.txt", b"hello"), File("masks/one.exr", b"there")]))
    payload, frame = tmp_path / "payload", tmp_path / "out" / "shot.0001"
    changed = {
        "short": data[:-1],
        "long": data + b"!",
        "name": data.replace(b"masks/", b"../../"),
        "mark": b"X" + data[1:],
    }
    payload.write_bytes(changed[damage])
    with pytest.raises(BadFiles):
        unpack([payload], frame, Existing.OVERWRITE)
    assert not frame.parent.exists()
    payload.write_bytes(data)
    unpack([payload], frame, Existing.OVERWRITE)
    assert (frame.parent / "shot.0001.txt").read_bytes() == b"hello"
    assert (frame.parent / "masks" / "one.exr").read_bytes() == b"there"


# --- all of it ----------------------------------------------------------------------------------------------


def test_a_machine_renders_by_the_command_in_its_settings(tmp_path: Path, node: dict[str, Any]) -> None:
    home, scene, output = tmp_path / "home", tmp_path / "note.txt", tmp_path / "frames"
    home.mkdir()
    (home / "mesh.toml").write_text(as_toml(node))
    scene.write_text("passes")
    asked = ("--engine", "command", "--template", "scribble", "--set", "word=was", "--frames", "1-2")

    done = mesh_command(home, "submit", str(scene), *asked, "-o", str(output))

    assert done.returncode == ExitCode.DONE, done.stderr
    assert {file.name: file.read_text() for file in output.iterdir()} == {
        f"note.000{n}{ending}": text
        for n in (1, 2)
        for ending, text in ((".txt", f"passes was 000{n}"), (".depth.txt", "far"), (".light.log", "bright"))
    }
    # and what is there already is the user's
    again = mesh_command(home, "submit", str(scene), *asked, "-o", str(output))
    assert "would be overwritten" in again.stderr
    # and stays his where another file of its frame is missing
    (output / "note.0001.depth.txt").write_text("retouched")
    (output / "note.0001.txt").unlink()
    rest = mesh_command(home, "submit", str(scene), *asked, "-o", str(output), "--skip-existing", "--json")
    assert (output / "note.0001.txt").exists()
    assert (output / "note.0001.depth.txt").read_text() == "retouched"
    (event,) = (one for one in map(json.loads, rest.stdout.splitlines()) if one["event"] == "frame")
    assert sorted(Path(file).name for file in event["kept"]) == ["note.0001.depth.txt", "note.0001.light.log"]
    # and nobody is led to believe that a look changes it
    dark = mesh_command(home, "submit", str(scene), *asked, "--exposure", "-1", "-o", str(tmp_path / "dark"))
    assert "--exposure -1 cannot change the .txt files that this renderer writes itself" in dark.stderr


@pytest.mark.parametrize(
    ("name", "written"),
    [
        ("*.desktop", "shot.1.desktop.data"),
        ("*0.png", "shot.1.0.png"),
        ("*.depth.vrimg", "shot.1.depth.vrimg"),
    ],
)
def test_what_is_called_after_a_frame_is_no_program_and_no_other_frame(
    tmp_path: Path, name: str, written: str
) -> None:
    payload = tmp_path / "payload"
    payload.write_bytes(b"".join(pack([File(name, b"bytes")])))
    assert unpack([payload], tmp_path / "shot.1", Existing.REFUSE, ("*.vrimg",)) == {tmp_path / written: True}


@pytest.mark.skipif(not file_access.CAN_WATCH, reason="this system cannot watch programs")
def test_without_a_sandbox_no_python_code_runs_in_a_forked_child(tmp_path, monkeypatch):
    """Such a child frees the objects of other threads, and hangs if one is a scaler of PyAV."""
    node = {"scribble": {"run": ["/bin/sh", "-c", "echo done > $0", "{output}"], "output": ".txt"}}
    session = opened(tmp_path, node, planned(tmp_path, node, "this"))
    popen, watch, started, watches = subprocess.Popen, file_access.watch, [], []
    monkeypatch.setattr(
        subprocess, "Popen", lambda words, **options: started.append(options) or popen(words, **options)
    )
    monkeypatch.setattr(file_access, "watch", lambda observer: watches.append(watch(observer)) or watches[-1])

    session.render(FRAME, Watched())

    assert [options.get("preexec_fn") for options in started] == [None]
    assert watches[0].calls > 0
    assert watches[0].problem == ""
