"""The part of the add-on that needs no Blender: it packs itself, speaks with a node, and sends jobs and brings pictures back."""

from __future__ import annotations

import ast
import json
import re
import struct
import sys
import time
import zipfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from mesh.addon.render_mesh import answers, older_nodes, program
from mesh.addon.render_mesh.animation import Animation
from mesh.addon.render_mesh.errands import Errand, Finding, Sending
from mesh.addon.render_mesh.farm import Farm
from mesh.addon.render_mesh.frames import buckets_of, frame_set, frames_left, output_pattern
from mesh.addon.render_mesh.history import History
from mesh.addon.render_mesh.messages import Message
from mesh.addon.render_mesh.node import Node, NoNode, Refused
from mesh.addon.render_mesh.option_names import SETTINGS, for_blender, options_in, proposes_libraries
from mesh.addon.render_mesh.program import Installation
from mesh.addon.render_mesh.words import (
    at_words,
    delivery_words,
    farm_words,
    first_sentence,
    lines_of,
    with_commands,
)
from mesh.api.bodies.core import JobDetail
from mesh.api.bodies.delivery import DeliveredFrame, DeliveryDetail
from mesh.api.bodies.plans import InboxOutcome, ShotPlan, UpdateAction
from mesh.api.convert import to_json
from mesh.cli.local.addon import own_program
from mesh.config.paths import Paths
from mesh.errors import marked
from mesh.model.delivery import DeliveryState
from mesh.model.ids import JobId
from mesh.model.status import JobState
from mesh.model.units import Grid, Unit
from mesh.render.pixels import Payload, encode
from tests.integration.test_commands import mesh_command
from tests.support.addon_messages import received
from tests.support.command_lab import as_toml, settings_for, write_program
from tests.support.fake_service import FakeService, serving
from tests.support.real_nodes import PATIENCE
from tests.support.statuses import job_status, mesh_status, node_status

ADDON = Path(program.__file__).parent


# --- the archive --------------------------------------------------------------------------------------------


def test_the_command_writes_an_add_on_that_knows_where_the_mesh_is(tmp_path: Path) -> None:
    home = tmp_path / "home"
    done = mesh_command(home, "addon", "-o", str(tmp_path / "addon.zip"))
    assert done.returncode == 0, done.stderr
    with zipfile.ZipFile(tmp_path / "addon.zip") as archive:
        names = {name.removeprefix("render_mesh/") for name in archive.namelist()}
        assert names == {path.relative_to(ADDON).as_posix() for path in ADDON.rglob("*.py")} | {
            "LICENSE",
            "installed.json",
            "attach.py",
            "identity.py",
        }
        installed = json.loads(archive.read("render_mesh/installed.json"))
    assert Path(installed["program"]).exists()
    assert installed["control"] == str(Paths.locate({"MESH_HOME": str(home)}).control)
    panel = done.stdout.rpartition("Properties > Render > ")[2].rstrip(".\n")
    assert f'bl_label = "{panel}"' in (ADDON / "panel.py").read_text("utf-8")


def test_a_file_that_cannot_be_written_is_named(tmp_path: Path) -> None:
    done = mesh_command(tmp_path / "home", "addon", "-o", str(tmp_path / "nowhere" / "addon.zip"))
    assert done.returncode != 0
    assert "nowhere/addon.zip: No such file" in done.stderr


@pytest.mark.parametrize("path", sorted(ADDON.rglob("*.py")), ids=lambda path: path.name)
def test_it_is_the_python_of_the_oldest_blender_that_it_is_for(path: Path) -> None:
    ast.parse(path.read_text(), feature_version=(3, 10))
    assert path.read_text().startswith("# SPDX-License-Identifier: GPL-3.0-or-later\n")


# --- what it says -------------------------------------------------------------------------------------------


def test_the_mesh_is_told_in_a_line() -> None:
    nodes = [node_status("ada", is_me=True), node_status("grace"), node_status("eve", state="dead")]
    assert farm_words(to_json(mesh_status(nodes=(nodes[0],)))) == "Local farm, 1 machine"
    nodes += [node_status(name, site="berlin") for name in ("konrad", "emmy", "max")]
    told = farm_words(to_json(mesh_status(nodes=tuple(nodes), frames_a_minute=12.3)))
    assert told == "Local farm, 2 machines · berlin, 3 machines · 12 frames a minute"


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"done": 3}, "3 of 24 frames rendered, 1:35 left"),
        ({"done": 0, "total": 1}, "rendering"),
        ({"done": 0, "preparing": "ada is fetching the scene: 1 MB"}, "ada is fetching the scene: 1 MB"),
        ({"done": 3, "eta_seconds": 0.2}, "3 of 24 frames rendered"),
    ],
)
def test_a_job_tells_what_it_is_at(changes: dict[str, Any], words: str) -> None:
    assert at_words(to_json(job_status(**changes))) == words


@pytest.mark.parametrize(
    ("delivery", "delivered", "words"),
    [
        ("none", 0, "not delivered"),
        ("pending", 3, "3 of 24 delivered"),
        ("held", 3, "3 of 24 delivered"),
        ("replaced", 3, "3 of 24 delivered, replaced by a newer job"),
        ("delivered", 24, "24 of 24 delivered"),
    ],
)
def test_a_rendered_job_says_how_many_frames_are_delivered(delivery: str, delivered: int, words: str) -> None:
    job = to_json(job_status(done=24, delivery=DeliveryState(delivery), frames_delivered=delivered))
    assert delivery_words(job) == words


@pytest.fixture(params=["this release", "0.5.0"])
def sent(request: pytest.FixtureRequest) -> Callable[..., Message]:
    """Fills in a format string, and returns the message as the add-on gets it from a node."""
    read = older_nodes.message if request.param == "0.5.0" else received
    return lambda template, **values: read(marked(template, **values))


def test_what_the_program_proposes_is_called_as_in_the_panel(tmp_path: Path, sent: Any) -> None:
    said = sent("Restore it, or {@allow-missing:use --allow-missing} to render without it.")
    assert for_blender(said) == "Restore it, or use “Allow Missing Files” to render without it."
    assert options_in("shot: " + for_blender(said)) == ["--allow-missing"]
    helped = mesh_command(tmp_path, "submit", "shot.blend", "--help").stdout
    assert all(option in helped for option in SETTINGS)


@pytest.mark.parametrize(
    "refusal",
    [
        "This release has no option --keep-passes.",
        "There is no option --keep-passes. Did you mean --keep-movie? See `mesh submit --help`.",
    ],
)
def test_an_older_node_that_cannot_keep_passes_asks_for_an_upgrade(refusal: str) -> None:
    shown = for_blender(answers.of_press({}, refusal))

    assert "cannot keep passes. Turn off “Keep Passes”, or upgrade" in shown
    assert (options_in(shown), with_commands(shown)[1]) == (["--keep-passes"], [])


def test_an_option_is_renamed_only_outside_a_command(sent: Any) -> None:
    command = "`mesh submit a.blend --frame-timeout 12h --allow-missing`"
    assert for_blender(sent(f"Set --frame-timeout, or run {command}, or use --allow-missing")) == (
        f"Set “Frame Timeout”, or run {command}, or use “Allow Missing Files”"
    )


def test_commands_that_the_program_proposes_can_be_copied(sent: Any) -> None:
    said = sent(
        "`mesh engines` lists them. Install it with `mesh engines install blender {build}`.", build=4.2
    )
    assert with_commands(said) == (said, ["mesh engines", "mesh engines install blender 4.2"])
    command = "mesh collect 7f3a-91c2 --deliver --frames 1,3-9x2 --overwrite"
    assert with_commands(sent("Replace them with `{command}`", command=command))[1] == [command]
    assert with_commands(sent("Run `mesh show {name}`", name="a; rm -r b"))[1] == []
    movie = sent("join them {@encode-frames:with: {command}}", command="ffmpeg -i 'a b'")
    assert with_commands(movie, "/my film") == (
        "join them with this command:",
        ["cd '/my film' && ffmpeg -i 'a b'"],
    )


@pytest.mark.parametrize(
    "name",
    ["a --allow-scripts b", "“Run Scripts”", "`mesh leave`", "a with: ffmpeg -i b", "“Library Folders”"],
)
def test_a_file_name_or_another_machines_failure_is_shown_as_it_is_and_offers_nothing(name: str) -> None:
    (failure,) = answers.failures(to_json(job_status("shot", 0, failures=(name,))))
    for text in (for_blender(received(marked("{name}", name=name))), for_blender(failure)):
        assert (with_commands(text), options_in(text), proposes_libraries(text)) == ((name, []), [], False)


def test_a_commands_error_arrives_in_parts(tmp_path: Path) -> None:
    installation = Installation(str(Path(sys.executable).with_name("mesh")))
    installation.home = str(tmp_path)
    trouble = installation.run(["submit", "a --name b.glb", "--overwrite", "--skip-existing"])
    assert "a --name b.glb" in for_blender(trouble)
    assert "turning off Output > Overwrite cannot be used together" in for_blender(trouble)


@pytest.mark.parametrize("name", ["a with: rm -r b", "a with: ffmpeg -h; rm -r b", "`mesh jobs; rm -r b`"])
def test_the_name_of_a_file_brings_no_other_command(name: str) -> None:
    assert with_commands(older_nodes.message(f"it is missing: {name}"))[1] == []


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("it is in the folder", ["it is in the", "folder"]),
        ("go with --allow-all", ["go with", "--allow-all"]),
        ("in /film/kitchen/passes now", ["in /film/", "kitchen/", "passes now"]),
        ("abcdefghijklmn", ["abcdefghijkl", "mn"]),
    ],
)
def test_a_line_ends_within_a_word_only_where_that_is_longer(text: str, lines: list[str]) -> None:
    assert lines_of(text, 12) == lines


@pytest.mark.parametrize(
    ("text", "point"),
    [
        ("in /home/ada/film/out", "in …/film/out"),
        ("in C:\\Users\\ada\\out\\a.png", "in …\\out\\a.png"),
        ("one two three four five six seven", "one two three four five six seven"),
        ("a.png is missing, e.g. here. Restore it.", "a.png is missing, e.g. here."),
    ],
)
def test_a_folded_text_keeps_its_first_sentence_and_the_end_of_a_path(text: str, point: str) -> None:
    assert first_sentence(text, 13) == (point, point == text)


@pytest.mark.parametrize(
    ("path", "pattern"),
    [
        ("/tmp/{:04d}.png", "/tmp/####"),
        ("/film/take0001_{:04d}.png", "/film/take0001_####"),
        ("/film/{:02d}_a.exr", "/film/##_a"),
        ("/film/shot.v2_{:06d}.jpg", "/film/shot.v2_######"),
        ("/film/shot.v2_{:04d}", "/film/shot.v2_####"),
        ("/film/cut_0001-0250.mkv", "/film/"),
    ],
)
def test_frames_go_where_blender_writes_them(path: str, pattern: str) -> None:
    assert output_pattern(path.format) == pattern


def test_a_bake_is_not_called_undelivered() -> None:
    assert delivery_words({"kind": "bake", "state": "done", "delivery": "none"}) == ""


def test_a_step_is_told_where_there_is_one() -> None:
    assert [frame_set(1, 240, 1), frame_set(1, 240, 2)] == ["1-240", "1-240x2"]


def test_buckets_are_had_as_they_come_and_stand_upright_in_blender(tmp_path: Path) -> None:
    grid, planes = Grid(5, 3, 2), ("R", "G", "B", "depth.Z", "A")
    values = np.random.default_rng(1).random((3, 5, 5), np.float32)
    rects = [grid.rect(index) for index in (1, 2, 3)]
    pixels = tuple(np.ascontiguousarray(values[one.y0 : one.y1, one.x0 : one.x1]) for one in rects)
    paths, service = Paths.locate({"MESH_HOME": str(tmp_path)}), FakeService()
    result = service.keep(encode(Payload(Unit(1, 1, 4), grid, planes, pixels))).hex()
    service.details[JobId(bytes(32))] = JobDetail(job_status("film"), "", "", ())
    with serving(service, paths):
        node, path = Node(str(paths.control)), f"/v1/blobs/{result}/pixels"
        found = list(buckets_of(node.read(path, wait=1.0, job="film")))
        with pytest.raises(Refused, match=r"no plane 'Z'\. Its planes are R, G, B, depth"):
            node.read(path, wait=1.0, job="film", planes="R,Z")
    assert [bucket[:4] for bucket in found] == [(one.x0, one.y0, one.width, one.height) for one in rects]
    for one, (*_, shown) in zip(rects, found, strict=True):
        upright = values[one.y0 : one.y1, one.x0 : one.x1, [0, 1, 2, 4]][::-1]
        assert shown.tolist() == upright.reshape(-1).tolist()


# --- a node -------------------------------------------------------------------------------------------------


def test_a_node_is_asked_over_its_control_api(tmp_path: Path) -> None:
    paths, service = Paths.locate({"MESH_HOME": str(tmp_path / ("long" * 30))}), FakeService()
    node = Node(str(paths.control))
    with pytest.raises(NoNode):
        node.get("/v1/status")
    with serving(service, paths):
        assert node.get("/v1/status") == to_json(service.status())
        assert node.post("/v1/invites", {"uses": 2}) == {"code": "invite-artist-2-24"}
        with pytest.raises(Refused, match="No job is called 'shot'") as refused:
            node.save("/v1/jobs/shot/frames/1/file", str(tmp_path / "frame"))
        assert refused.value.kind == "UnknownJob"
    with pytest.raises(NoNode):
        node.get("/v1/status")


def test_nobody_waits_for_a_node_or_a_job_that_is_gone_and_every_end_has_words(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    monkeypatch.setattr(Sending, "_take_earlier", lambda _: False)
    farm = Farm(Installation())

    def trouble_after(**event: str) -> str:
        monkeypatch.setattr(farm.installation, "run", lambda _words, hear, *_: hear(event))
        return ended(Sending(farm, "shot", ["shot.blend"], 1, "x").begin()).trouble

    assert "has stopped" in trouble_after(event="submitted", job="7f3a")
    with serving(FakeService(), Paths.locate()):
        assert "No job is called '7f3a'" in trouble_after(event="submitted", job="7f3a")
    assert "KeyError: 'job'" in trouble_after(event="submitted")


@pytest.mark.parametrize(("kept", "shown"), [("out/1.png", ""), ("out/masks/1.png", "out/1.png")])
def test_a_picture_that_was_left_as_it_was_is_not_shown_as_the_mesh_s(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kept: str, shown: str
) -> None:
    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    farm = Farm(Installation())
    job = job_status(done=1, total=1, delivery="delivered")
    frame = DeliveredFrame(1, ("out/1.png", "out/masks/1.png"), (kept,))
    answers = {
        "plan": {"manifest": {"entry": "shot.blend"}, "files": []},
        "7f": {"status": to_json(job)},
        "delivery": to_json(DeliveryDetail(folder="out", written="1", recent=(frame,))),
    }
    outcome = to_json(InboxOutcome(True, job="7f", shot=ShotPlan("shot", UpdateAction.SUBMIT, "")))
    node = SimpleNamespace(get=lambda path, **_: answers[Path(path).name], post=lambda _: outcome)
    monkeypatch.setattr(farm, "node", node)
    sending = ended(Animation(farm, "shot", ["shot.blend"]).begin())
    assert (sending.trouble, sending.picture, sending.folder) == ("", shown, "out")


@pytest.mark.parametrize(
    ("trouble", "shown"),
    [
        (Refused("It is gone.", "BlobUnavailable"), [2]),
        (Refused("They are damaged.", "BadPixels"), [2]),
        (NoNode(), [2]),
        (Refused("It is on its way.", "BlobOnItsWay"), [2, 1]),
    ],
    ids=["lost", "false", "false midway", "slow"],
)
def test_no_piece_that_is_shown_meanwhile_fails_the_frame_or_holds_it_up(
    monkeypatch: pytest.MonkeyPatch, trouble: Exception, shown: list[int]
) -> None:
    # given a job that is done at the third look, and whose first piece cannot be had when it is first asked for
    states, troubles, waits = [JobState.RUNNING, JobState.RUNNING, JobState.DONE], [trouble], []

    def get(path: str, after: int = 0) -> object:
        if path.endswith("/plan"):
            return {"manifest": {"entry": "shot.blend", "picture": {"planes": []}}, "files": []}
        if path == "/v1/spares":
            return {"seconds": 0}
        if path.endswith("/results"):
            return {"cursor": 2, "entries": [{"stop": one, "pixels": one} for one in (1, 2)][after:]}
        return {"status": to_json(job_status("shot", state=states.pop(0), buckets_total=3))}

    def read(path: str, wait: float, **_: str) -> bytes:
        waits.append(wait)
        if troubles:
            raise troubles.pop()
        return struct.pack("<4I4f", int(path.split("/")[3]), 0, 1, 1, 0, 0, 0, 0)

    farm = Farm(Installation())
    monkeypatch.setattr(farm, "node", SimpleNamespace(get=get, read=read, save=lambda *_, **__: None))
    monkeypatch.setattr(farm, "wait", lambda _: None)
    monkeypatch.setattr(
        farm.installation, "run", lambda _, hear, *__: hear({"event": "submitted", "job": "7f"})
    )
    # when somebody watches it
    sending = Sending(farm, "shot", ["shot.blend"], 1, "frame.exr")
    sending.watched = True
    ended(sending.begin())
    # then the frame comes, and before it what could be had
    assert (sending.trouble, sending.picture) == ("", "frame.exr")
    assert [sending.buckets.get()[0] for _ in range(sending.buckets.qsize())] == shown
    assert max(waits) <= 1.0


# --- all of it ----------------------------------------------------------------------------------------------


@pytest.fixture
def farm(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Farm]:
    """Of a computer where no mesh runs yet, and that can scribble."""
    home = tmp_path / "home"
    home.mkdir()
    # A node that heard the mesh of another test would ask for its code, and found none.
    here = "[listen]\nhost = '127.0.0.1'\nport = 0\n[discovery]\nenabled = false\n"
    (home / "mesh.toml").write_text(here + as_toml(settings_for(write_program(tmp_path))))
    monkeypatch.setenv("MESH_HOME", str(home))
    monkeypatch.setattr(sys.modules[Farm.__module__], "START", PATIENCE)
    farm = Farm(Installation(own_program()))
    farm.watch()
    yield farm
    farm.leave()
    with suppress(NoNode):  # as a node answers that ends
        farm.node.post("/v1/leave")
    assert farm.started is not None
    farm.started.wait(PATIENCE)


def ended(errand: Errand, seen: Callable[[], object] = lambda: None) -> Errand:
    deadline = time.monotonic() + PATIENCE
    while not errand.is_over:
        assert time.monotonic() < deadline, errand.stage
        seen()
        time.sleep(0.01)
    return errand


def scribble(scene: Path, text: str) -> list[str]:
    scene.write_text(text)
    return [str(scene), "--engine", "command", "--template", "scribble"]


def test_where_no_mesh_runs_it_starts_one_and_the_first_frame_comes(tmp_path: Path, farm: Farm) -> None:
    scene = tmp_path / "film/shots/one/note.txt"  # the pictures must not appear in its project
    scene.parent.mkdir(parents=True)
    words, stages = scribble(scene, "this"), dict[str, None]()
    ours, other = (
        History(str(tmp_path / "sent"), f"/{project}/note", "Scene") for project in ("ours", "other")
    )
    seventh = [*words, "--frames", "7"]
    sending = Sending(farm, "note", seventh, 7, str(tmp_path / "one"), start=True, history=ours).begin()
    ended(sending, lambda: stages.update({sending.stage: None}))
    assert (sending.trouble, Path(sending.picture).read_text()) == ("", "this is 0007")
    assert next(iter(stages)) == "starting the farm on this machine"

    # It may be looked at later, but not as that of another project's file of this name.
    found = ended(Finding(farm, "note", 7, str(tmp_path / "two"), ours.jobs).begin())
    assert Path(found.picture).read_text() == "this is 0007"
    assert "has rendered frame 8 of note" in ended(Finding(farm, "note", 8, "", ours.jobs).begin()).trouble
    assert "has rendered frame 7 of note" in ended(Finding(farm, "note", 7, "", other.jobs).begin()).trouble

    # What has not changed is not rendered again, and all else is.
    again = Sending(farm, "note", seventh, 7, str(tmp_path / "again"), earlier=[sending])
    assert ended(again.begin()).picture == sending.picture
    scribble(scene, "that")
    changed = Sending(farm, "note", seventh, 7, str(tmp_path / "changed"), earlier=[sending])
    assert Path(ended(changed.begin()).picture).read_text() == "that is 0007"

    # An animation is written by the node.
    output = ["--frames", "1-3", "--output", str(tmp_path / "frames" / "a.##")]
    animation = ended(Animation(farm, "note", [*words, *output]).begin())
    assert (animation.trouble, animation.fraction) == ("", 1.0)
    assert {file.name for file in (tmp_path / "frames").iterdir()} == {"a.01.txt", "a.02.txt", "a.03.txt"}

    # Its name finds it, and the single frames of that name are left out of the list.
    assert farm.node.get("/v1/jobs/note")["status"]["job"] == animation.job
    assert [job["job"] for job in farm.node.get("/v1/jobs")["jobs"] if not job["unlisted"]] == [animation.job]

    # Where all frames are there and are to stay, that is said.
    (note,) = ended(Animation(farm, "note", [*words, *output, "--skip-existing"]).begin()).notes
    assert note.startswith("all frames already exist")

    # F12 may show its frames, until something else is written in their place.
    (tmp_path / "frames" / "a.03.txt").write_text("of another job")
    shown = [Path(animation.arrived.picture(frame)).name for frame in (2, 3, 4)]
    assert shown == ["a.02.txt", "", ""]

    # An update renders nothing if nothing has changed, and is no success if it has to leave a stale file.
    update = [*words, "--frames", "1-2", *output[2:], "--update"]
    current = ended(Animation(farm, "note", update).begin())
    assert (current.trouble, current.job, current.reason) == ("", "", "up to date")
    scribble(scene, "new")
    (tmp_path / "frames" / "a.04.txt").write_text("by hand")
    stale = ended(Animation(farm, "note", [*words, "--frames", "1-4", *output[2:], "--update"]).begin())
    assert (tmp_path / "frames" / "a.01.txt").read_text() == "new is 0001"
    assert stale.trouble.startswith("Some files are not up to date")
    assert stale.reason == "note.txt changed"
    assert any(
        re.match("“Update” does not replace .*a.04.txt.*Output > Overwrite", text) for text in stale.notes
    )

    # What goes wrong is told as the program tells it, and as the renderer does.
    missing = ended(Sending(farm, "gone", [str(tmp_path / "gone.txt"), *words[1:]], 1, "x").begin())
    assert missing.trouble.startswith(f"There is no scene file {tmp_path}/gone.txt.")
    failing = Sending(farm, "note", scribble(scene, "fail"), 1, "x").begin()
    assert "Unknown shader 'wood'" in ended(failing).trouble


def test_a_job_that_nobody_wants_any_more_is_cancelled_on_the_mesh(tmp_path: Path, farm: Farm) -> None:
    words = scribble(tmp_path / "note.txt", "hang")
    sending = Sending(farm, "note", words, 1, str(tmp_path / "one"), start=True).begin()
    sending.cancel()
    assert (ended(sending).trouble, sending.picture) == ("", "")
    assert not [job for job in farm.node.get("/v1/jobs")["jobs"] if job["state"] != "cancelled"]


def test_a_program_that_says_nothing_is_told_by_its_code() -> None:
    installation = Installation(sys.executable)
    events, notes = [], []
    said = 'import sys; print(\'{"event": "ä"}\'); sys.stderr.write("Looking.\\n"); sys.exit(4)'
    trouble = installation.run(["-c", said], events.append, notes.append, lambda: True)
    assert (events, notes, trouble) == ([{"event": "ä"}], ["Looking."], "`mesh -c` exited with code 4.")


def test_the_program_that_the_user_names_comes_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    mine = tmp_path / "mesh"
    mine.write_text("#!/bin/sh\n")
    mine.chmod(0o755)
    assert Installation(str(mine)).program == str(mine)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert Installation().program == str(mine)
    monkeypatch.setenv("PATH", "/nowhere")
    assert Installation("/nowhere/mesh").program is None


def test_the_frames_that_are_left_are_a_frame_set() -> None:
    assert [frames_left("-2-9", "-2,1-2,7"), frames_left("1-7x2", "")] == ["-1-0,3-6,8-9", "1,3,5,7"]


def test_an_animation_waits_for_the_successor_that_has_taken_over_its_files(monkeypatch):
    statuses = {
        "old": [
            {"state": "waiting", "delivery": "replaced"},
            {"state": "cancelled", "delivery": "replaced", "successor": "new"},
        ],
        "new": [{"state": "done", "delivery": "delivered"}],
    }
    delivery = {"displaced": [], "cursor": 0, "written": "", "recent": []}
    node = SimpleNamespace(get=lambda *_, **__: delivery)
    farm = SimpleNamespace(
        is_left=False, node=node, job=lambda job: statuses[job].pop(0), wait=lambda _: None
    )
    animation = Animation(farm, "shot", ["shot.blend"], request=SimpleNamespace(id=""))
    animation.job = "old"
    monkeypatch.setattr(animation, "_look", lambda _: None)
    monkeypatch.setattr("mesh.addon.render_mesh.animation.delivery_words", lambda _: "")

    assert (animation._follow(), animation.job, animation.notes) == ("", "new", [])
