"""How a Blender is used that renders, crashes, hangs, grows or writes nothing: with a stand-in for the program."""

from __future__ import annotations

import gzip
import json
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
import zstandard

from mesh.engines.blender import Blender, builds, discovery, install, sleep_watch
from mesh.engines.blender import plan as plans
from mesh.engines.blender.builds import BuildLocation, version_name
from mesh.engines.blender.inspection import inspecting
from mesh.engines.blender.program import BlenderDied, BlenderFailed, Program
from mesh.engines.blender.progress import ProgressEstimator
from mesh.engines.blender.session import (
    BlenderSession,
    FrameFailed,
    NoDevice,
    NotAllWritten,
    outgrown,
)
from mesh.engines.blender.settings import Device, Options
from mesh.engines.blender.sleep_watch import Hanging
from mesh.engines.contract import Build, Files, GivenUp, Plan, Scene, Wish
from mesh.engines.playback_files import PLAYBACK_FILE
from mesh.jobs.submission import Prepared, names_of
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.scenes.folder import NotOfScene
from mesh.scenes.pack import gather
from mesh.system import locations
from tests.support.blender_stand_in import write_stand_in
from tests.support.statuses import mesh_status, node_status


class Control:
    """Wants the unit until `limit` says otherwise."""

    def __init__(self, limit: Callable[[], int] = lambda: 1) -> None:
        self.told: list[float] = []
        self.limit = limit
        self.progress = self.told.append

    def warn(self, sentence: str) -> None:
        raise AssertionError(sentence)


Opens = Callable[..., BlenderSession]


@pytest.fixture
def opened(tmp_path: Path) -> Iterator[Opens]:
    """Opens a scene that says what happens in its frames."""
    program = write_stand_in(tmp_path)
    (tmp_path / "work").mkdir()
    there: list[BlenderSession] = []

    def opens(
        colors: str = "", simulates: bool = False, no_persistent_data=False, offers=(), **acts: object
    ) -> BlenderSession:
        (tmp_path / "shot.blend").write_text(json.dumps({name.strip("_"): act for name, act in acts.items()}))
        build = Build("4.5.1", str(BuildLocation(str(program), ())), offers=offers)
        options = Options(colors=colors, simulates=simulates, no_persistent_data=no_persistent_data)
        scene = Scene(
            *(tmp_path, "shot.blend", (1, 2, 3), Picture(64, 64), options, build, 1),
            *(tmp_path / "work", tmp_path / "cache"),
        )
        there.append(BlenderSession(scene))
        return there[-1]

    yield opens
    for one in there:
        one.close()


def render(session: BlenderSession, frame: int, control: Control | None = None) -> tuple[str, str]:
    """The process that rendered a frame, and which it says it is."""
    files = session.render(Unit(frame, 0, 1), control or Control())
    assert isinstance(files, Files)
    (file,) = files.files
    assert file.name == "*.png"
    assert isinstance(file.content, Path)
    process, rendered, *_ = file.content.read_text().split()
    return process, rendered


def test_one_blender_renders_one_frame_after_the_other(opened: Opens) -> None:
    session = opened()

    first, second = render(session, 1), render(session, 2)

    assert (first[1], second[1]) == ("1", "2")
    assert first[0] == second[0]


@pytest.mark.parametrize(
    ("act", "error", "words"),
    [
        ("abort", FrameFailed, "SIGABRT. End of its log: .*smoke cache: no such grid"),
        ("fail", FrameFailed, "CUDA out of memory"),
        ("nothing", NotAllWritten, r"did not write \*\.png"),
        ("truncated", NotAllWritten, r"did not write \*\.png completely"),
        ("gap", NotAllWritten, r"did not write \*\.png completely"),
        ("empty", NotAllWritten, r"did not write \*\.png"),
    ],
)
def test_what_goes_wrong_costs_one_attempt_and_says_why(
    opened: Opens, act: str, error: type[Exception], words: str
) -> None:
    session = opened(_2=act)
    before = render(session, 1)

    with pytest.raises(error, match=words):
        render(session, 2)

    after = render(session, 3)
    assert after[1] == "3"
    assert after[0] != before[0], "what went wrong once is not trusted any more"


def test_frames_from_a_second_private_bake_come_with_a_warning(opened: Opens) -> None:
    session, control, warnings = opened(simulates=True), Control(), []
    control.warn = warnings.append

    render(session, 1, control)
    render(session, 2, control)
    session.close()
    render(session, 3, control)

    (warning,) = warnings
    assert "baked again for frame 3" in warning


class QuietFrame:
    """Renders a frame in which Blender is silent, while each poll takes a minute on the watch's clock."""

    def __init__(self, monkeypatch):
        self.minutes, self.computes, self.activity = 0, False, []
        monkeypatch.setattr(sleep_watch, "time", SimpleNamespace(monotonic=self.now))
        monkeypatch.setattr(Program, "worked", lambda _: self.now() * self.computes)

    def now(self):
        return self.minutes * 60.0

    def render(self, session, **of_scene):
        """Raises GivenUp after ten hours."""

        def limit():
            self.minutes += 1
            return int(self.minutes < 600)

        session._scene = replace(session._scene, report_activity=self.activity.append, **of_scene)
        session._blender.poll_seconds = 0.0
        render(session, 1, Control(limit))


def test_a_blender_that_sleeps_is_ended_after_two_minutes(opened, monkeypatch):
    with pytest.raises(Hanging, match="no progress for 2 minutes"):
        QuietFrame(monkeypatch).render(opened(offers=("metal",), _1="hang"))


@pytest.mark.parametrize("has_estimate", [False, True])
def test_a_blender_may_sleep_for_half_an_hour_on_metal(opened, monkeypatch, has_estimate):
    frame, loaded = QuietFrame(monkeypatch), {"done": {"devices": ["metal"], "files": ["*.png"], "layers": 1}}
    session = opened(offers=("metal",), load=loaded, _1="hang")
    if has_estimate:
        render(session, 2)

    with pytest.raises(Hanging, match="no progress for 30 minutes"):
        frame.render(session)
    assert set(frame.activity) == ({False} if has_estimate else set()), "otherwise stall_minutes applies too"


@pytest.mark.parametrize("computer", ["blender", "its child"])
def test_the_session_never_ends_a_blender_that_computes(opened, monkeypatch, computer):
    frame = QuietFrame(monkeypatch)
    frame.computes = computer == "blender"

    with pytest.raises(GivenUp):
        frame.render(opened(_1="hang"), is_computing=lambda: not frame.computes)


def test_the_time_in_which_the_machine_stood_still_does_not_count_as_sleep(opened, monkeypatch):
    frame, session = QuietFrame(monkeypatch), opened()
    watch = sleep_watch.SleepWatch(session._blender, session._scene)

    for minute in (60, 61):
        frame.minutes = minute
        watch.look()

    frame.minutes = 62
    with pytest.raises(Hanging, match="no progress for 2 minutes"):
        watch.look()


def test_a_status_line_is_progress(opened):
    session, activity = opened(), []
    session._scene = replace(session._scene, report_activity=activity.append)

    render(session, 1)

    assert activity == [True]


def test_a_frame_that_lacks_memory_is_rendered_again_with_the_files_persistent_data(opened):
    session, control, warnings = (
        opened(_2="too large to keep", _3="too large to keep", _4="fail"),
        Control(),
        [],
    )
    control.warn = warnings.append

    first, second, third = (render(session, frame, control)[0] for frame in (1, 2, 3))

    assert first != second == third
    with pytest.raises(FrameFailed, match="out of memory"):
        render(session, 4, control)
    (warning,) = warnings
    assert "--no-persistent-data" in warning

    session.turn_to(session._scene)
    render(session, 2, control)
    assert warnings == [warning] * 2, "the next job tries it again"


def test_another_failure_is_not_blamed_on_persistent_data(opened):
    with pytest.raises(FrameFailed, match="SIGABRT"):
        render(opened(_1="abort", _2="too large to keep"), 1)


def test_persistent_data_can_be_turned_off_and_that_outdates_no_frame(opened):
    assert render(opened(no_persistent_data=True, _1="too large to keep"), 1)[1] == "1"
    assert Blender().result_options(Options(no_persistent_data=True)) == Blender().result_options(Options())


def test_a_frame_that_is_given_up_ends_its_blender(opened: Opens) -> None:
    session = opened(_1="hang")
    looks = iter((1, 1, 0))

    with pytest.raises(GivenUp):
        render(session, 1, Control(lambda: next(looks)))

    assert render(session, 2)[1] == "2"


def test_memory_that_grows_is_given_back_by_a_new_blender(opened: Opens) -> None:
    session = opened(_1="1", _2="1.5", _3="3")

    first, second, third, fourth = (render(session, frame)[0] for frame in (1, 2, 3, 4))

    assert first == second == third != fourth


@pytest.mark.parametrize(
    ("first", "held", "expected"),
    [(1, 1.9, False), (1, 2.1, True), (10, 14, False), (10, 16, True), (44, 46, False), (44, 48, True)],
)
def test_how_much_may_grow_depends_on_the_scene_and_the_machine(
    first: float, held: float, expected: bool
) -> None:
    assert outgrown(int(first * 1e9), int(held * 1e9), 64 * 10**9) is expected


def test_a_device_that_is_not_here_is_an_error(opened: Opens) -> None:
    with pytest.raises(NoDevice, match=r"device cuda, but Blender 4\.5\.1 finds none on this machine"):
        opened(load={"done": {"lacks": "cuda"}})


def test_a_file_that_cannot_be_opened_fails_everywhere(opened: Opens) -> None:
    with pytest.raises(BlenderFailed, match="no camera named 'X'"):
        opened(load={"failed": "This file has no camera named 'X'. Available: A."})


@pytest.mark.parametrize("colors", [__file__, "../config.ocio"], ids=["absolute", "above"])
def test_a_job_names_no_colors_but_those_that_came_with_it(opened: Opens, colors: str) -> None:
    with pytest.raises(NotOfScene):
        opened(colors)


# --- how far it is -----------------------------------------------------------------------------------------


def test_progress_comes_from_samples_of_every_layer_and_of_every_tile() -> None:
    pace = ProgressEstimator(layers=2)
    told = []
    for words in ("Sample 32/64", "Rendered 1/2 Tiles, Sample 64/64", "Sample 0/64", "Sample 32/64"):
        pace.hear(f"Fra:1 Mem:8M | Scene, ViewLayer | {words}")
        told.append(round(pace.fraction(1.0), 2))

    assert told == [0.25, 0.5, 0.5, 0.75]


def test_before_the_first_sample_the_frame_before_tells_how_far_it_is() -> None:
    pace = ProgressEstimator(layers=1)
    pace.begin(0.0)
    assert pace.fraction(5.0) == 0
    pace.end(10.0)

    pace.begin(10.0)

    assert pace.fraction(15.0) == pytest.approx(0.5)
    assert pace.fraction(60.0) == pace.fraction(600.0) < 1, "waiting is no progress"


# --- what is told at submit ---------------------------------------------------------------------------------


@pytest.fixture
def looked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Plan[Options]]:
    """The plan for a file in which Blender finds this."""
    build = Build("4.5.1", str(BuildLocation(str(write_stand_in(tmp_path)), ())))
    monkeypatch.setattr(plans, "find", lambda _: (build,))
    scene = tmp_path / "shot" / "shot.blend"
    scene.parent.mkdir()
    (tmp_path / "wood.png").write_bytes(b"wood")

    def looked(
        *,
        allow_missing: bool = False,
        asked: Options | None = None,
        progressive: bool = False,
        **facts: object,
    ) -> Plan[Options]:
        scene.write_text(json.dumps(FACTS | facts).replace("HOME", str(tmp_path)))
        return plans.plan(
            Wish(scene, asked or Options(), allow_missing=allow_missing, progressive=progressive)
        )

    return looked


PIECES = {"planes": ["R", "G", "B", "A"], "adaptive": False, "moves": False}
FACTS = {
    "saved_by": [4, 5, 0],
    "frames": [1, 9, 4],
    "size": [640, 360],
    "file_size": [640, 360],
    "garbles_strips": False,
    "pixel_aspect": 1.0,
    "pictures": ["*.exr"],
    "files": ["HOME/wood.png"],
    "bakes": {"plain": True},
    "timing": {"reach": 0, "saved_frames": [1], "is_regular": True},
    "scan": {
        **dict.fromkeys(("unused", "bundled", "absent", "probed", "sequences"), ()),
        "aliases": {},
        "computes_paths": False,
        "mapped": {},
        "numbered": [],
        "point_caches": [],
        "fluids": [],
        "needs_file_map": False,
        "repairs": [],
    },
    **dict.fromkeys(
        ("problems", "undefined", "unresolved", "scripts", "simulated", "missing_bakes", "whole"), ()
    ),
    "choices": {"notes": (), "follows_layer": False, "follows_camera": False, "is_corrected": False},
    "scripts_may_show": (),
    "beside": (),
    "output": "/tmp/####",
    "output_notes": (),
    "rate": 24.0,
    "view": {"scene": "Scene", "exposure": 0.0, "key": ""},
    "scenes": ["Scene"],
    **dict.fromkeys(("unknown_format", "unsaved", "corrected"), False),
    **dict.fromkeys(
        ("draws", "denoises", "flows", "gpu", "absolute", "movie", "sound", "stamps_path"), False
    ),
    "renderers": {"Scene": "CYCLES"},
    "pieces": None,
    "moved": {},
}


def test_what_nobody_asks_for_is_as_the_file_has_it(looked: Callable[..., Plan[Options]]) -> None:
    plan = looked()

    assert (plan.frames, plan.picture) == ((1, 5, 9), Picture(640, 360, files=("*.exr",)))
    assert [file.name for file in plan.files] == ["shot/shot.blend", "wood.png"]
    assert not plan.problems
    assert not plan.needs


@pytest.mark.parametrize(
    ("facts", "words"),
    [
        ({"scripts_may_show": ["Flag"]}, "simulation of Flag is hidden"),
        ({"garbles_strips": True}, "Render Region"),
    ],
)
def test_a_picture_that_may_be_wrong_gets_a_note(looked, facts, words):
    (note,) = looked(asked=Options(allow_scripts=True), **facts).notes

    assert words in note


def test_large_frames_are_cut_where_processors_render_them_and_pieces_add_up(
    looked: Callable[..., Plan[Options]],
) -> None:
    pieces = PIECES

    assert looked(pieces=pieces).picture == Picture(
        640, 360, 32, ("R", "G", "B", "A"), ("*.exr",), has_last_step=True
    )
    assert looked(pieces=pieces, size=[1920, 1080]).picture.bucket == 64
    assert looked(pieces=pieces | {"adaptive": True}).picture.bucket == 128
    assert looked(pieces=pieces | {"moves": True}).picture.bucket == 256
    assert looked(pieces=pieces, size=[16000, 9000]).picture.bucket == 256
    assert not looked(pieces=pieces, gpu=True).picture.has_last_step
    assert not looked(pieces=pieces, size=[256, 200]).picture.has_last_step
    assert not looked(pieces=None).picture.has_last_step


@pytest.mark.parametrize(
    ("facts", "why"),
    [
        ({"whole": ["strips"]}, "strips"),
        ({"gpu": True}, "--device cpu"),
    ],
)
def test_of_a_large_still_it_is_told_why_one_node_renders_it(
    looked: Callable[..., Plan[Options]], facts: dict[str, object], why: str
) -> None:
    (note,) = looked(**facts, frames=[1, 1, 1]).notes

    assert why in note
    assert not looked(**facts).notes
    assert not looked(**facts, frames=[1, 1, 1], size=[64, 64]).notes


def test_an_older_file_is_cut_unless_another_version_renders_it_than_has_looked(
    looked: Callable[..., Plan[Options]],
) -> None:
    plan = looked(pieces=PIECES, saved_by=[4, 2, 0], frames=[1, 1, 1])
    prepared = Prepared("shot", Blender(), plan, gather(plan.files[0].local, names_of(plan)).files, ())

    assert prepared.request((), "4.5.9", "ada").picture.has_last_step
    assert prepared.warnings_of("4.5.9") == ("Blender 4.5.9 renders this file, which was saved by 4.2",)
    assert prepared.request((), "4.2.3", "ada").picture == Picture(640, 360, files=("*.exr",))
    assert "--blender 4.5" in prepared.warnings_of("4.2.3")[0]


@pytest.mark.parametrize(
    ("version", "told"), [("4.2", True), ("4.4.3-sse", True), ("4.5", False), ("5.0", False)]
)
def test_who_asks_for_an_older_blender_than_has_saved_the_file_is_told(
    looked: Callable[..., Plan[Options]], version: str, told: bool
) -> None:
    notes = looked(asked=Options(blender=version), saved_by=[4, 5, 87]).notes

    assert ["is older than 4.5, which saved the file" in note for note in notes] == [True] * told


def test_a_blender_of_an_older_generation_than_the_file_is_refused(
    looked: Callable[..., Plan[Options]],
) -> None:
    (problem,) = looked(asked=Options(blender="3.4")).problems

    assert "saved by Blender 4.5, and 3.4 is too old" in str(problem)
    assert not looked(asked=Options(blender="4.2")).problems


def test_it_is_told_what_the_version_lacks_that_has_saved_the_file(
    looked: Callable[..., Plan[Options]],
) -> None:
    node = node_status("ada", engines=("blender 3.4.1", "blender 4.5.9"), offers=("eevee", "eevee denoiser"))
    mesh = mesh_status(nodes=(node,))
    plan = looked(saved_by=[3, 4, 6], denoises=True, draws=True)

    (note,) = Prepared("shot", Blender(), plan, (), ()).warnings_of("4.5.9", mesh)

    assert note == "Blender 4.5.9 renders this file, which was saved by 3.4: no node has 3.4.1 with denoiser"
    assert not Blender().unexpected(Options(blender="4.5", saved_by=(3, 4)), "4.5.9"), "it was asked for"
    assert "Turn denoising off" in Blender().without(plan.options, plan.needs)


@pytest.mark.parametrize("sound", [False, True])
def test_it_is_told_that_the_movie_of_the_frames_lacks_the_sound(
    looked: Callable[..., Plan[Options]], sound: bool
) -> None:
    (note,) = looked(movie=24, sound=sound).notes

    assert ("have no sound" in note) is sound


def test_builds_whose_pictures_differ_have_different_names() -> None:
    about = {"version": "4.5.1", "cycle": "release", "hash": "a1b2c3", "processor": ""}

    assert version_name(about) == "4.5.1"
    assert version_name(about | {"processor": "sse"}) == "4.5.1-sse"
    assert version_name(about | {"cycle": "alpha"}) == "4.5.1-alpha-a1b2c3"


def test_a_file_may_need_what_only_some_nodes_have(looked: Callable[..., Plan[Options]]) -> None:
    plan = looked(draws=True, flows=True, gpu=True)

    assert plan.needs == ("eevee", "fluids", "gpu")
    assert "--device cpu" in Blender().without(plan.options, ("gpu",))
    assert looked(gpu=True, asked=Options(device=Device.OPTIX)).needs == ("optix",)
    assert not looked(gpu=True, asked=Options(device=Device.CPU)).needs


def test_everything_that_is_wrong_is_told_at_once(looked: Callable[..., Plan[Options]]) -> None:
    foreign = "Error: Engine 'LUXCORE' not available for scene 'Scene' (an add-on may need to be installed)"
    wrong = {"problems": ["It has no camera."], "prints": foreign, "scripts": ["wave() (Cube)"]}

    plan = looked(**wrong, files=["HOME/gone.png"])

    told = "no camera", "--renderer", "--allow-scripts", "gone.png.*--allow-missing"
    assert len(plan.problems) == len(told)
    for problem, words in zip(plan.problems, told, strict=True):
        assert re.search(words, str(problem))


def test_what_is_missing_may_be_left_out(looked: Callable[..., Plan[Options]]) -> None:
    plan = looked(files=["HOME/gone.png"], allow_missing=True)

    assert [file.name for file in plan.files] == ["shot.blend"]
    assert not plan.problems
    assert "without these missing files" in plan.notes[0]


@pytest.mark.parametrize(
    ("content", "here", "words"),
    [
        (b"BLENDER-v405REND", (), "install blender 4.5` on this machine"),
        (gzip.compress(b"BLENDER_v279REND"), (), "install blender 4.2`"),
        (b"\x1f\x8b damaged", (), "install blender 5.3`"),
        (zstandard.compress(b"BLENDER17-01v0500REND"), ("3.4.1",), "3.4.1.*blender 5.0` on this machine"),
        (b"BLENDER17-01v0504REND", (), "Blender 5.4 from blender.org on this machine"),
    ],
    ids=["plain", "old", "damaged", "newer", "newest"],
)
def test_who_has_no_blender_that_opens_the_file_is_told_of_one_that_does(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, content: bytes, here: tuple[str, ...], words: str
) -> None:
    monkeypatch.setattr(plans, "find", lambda _: tuple(map(Build, here)))
    (tmp_path / "shot.blend").write_bytes(content)

    with pytest.raises((plans.NoBlenderHere, plans.OlderBlenderHere), match=words):
        plans.plan(Wish(tmp_path / "shot.blend", Options()))


@pytest.mark.parametrize("here", [(), ("3.4.1",)])
def test_a_configured_blender_that_does_not_exist_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, here: tuple[str, ...]
) -> None:
    monkeypatch.setattr(plans, "find", lambda _: tuple(map(Build, here)))
    (tmp_path / "shot.blend").write_bytes(b"BLENDER-v405REND")
    program = tmp_path / "blender"
    settings = {"programs": [str(program)]}

    (problem,) = (text for text in Blender().problems(settings) if str(program) in text)
    with pytest.raises((plans.NoBlenderHere, plans.OlderBlenderHere)) as error:
        plans.plan(Wish(tmp_path / "shot.blend", Options(), settings=settings))

    assert problem in str(error.value) and "engines install" not in str(error.value)
    program.touch()
    assert problem not in Blender().problems(settings)


@pytest.mark.parametrize("version", [(4, 5), (4, 2), (2, 80)])
def test_a_file_is_looked_through_by_the_nearest_version_that_cuts_it(
    looked: Callable[..., Plan[Options]], monkeypatch: pytest.MonkeyPatch, version: tuple[int, int]
) -> None:
    here = (Build("5.0.1"), *plans.find({}), Build("3.4.1"))
    monkeypatch.setattr(plans, "find", lambda _: here)
    monkeypatch.setattr(plans, "saved_by", lambda _: version)

    assert looked().options.looked_by == (4, 5)


# --- what a machine has --------------------------------------------------------------------------------------


def test_what_a_blender_can_do_is_found_out_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program, tried, try_out = write_stand_in(tmp_path), [], builds._try_out
    monkeypatch.setattr(builds, "_try_out", lambda prober: tried.append(prober.program) or try_out(prober))
    monkeypatch.setattr(builds, "programs", iter)  # or this machine's own Blenders would be probed too
    settings: dict[str, object] = {"programs": [str(program)]}

    def mine(found: tuple[Build, ...]) -> list[Build]:
        return [build for build in found if BuildLocation.read(build.place).program == str(program)]

    assert mine(builds.known(settings)) == []

    (found,) = mine(builds.find(settings))

    assert (found.name, found.offers) == ("4.5.1", ("gpu", "cuda", "eevee"))
    assert mine(builds.known(settings)) == mine(builds.find(settings)) == [found]
    assert tried.count(str(program)) == 1
    # unless it is another by now
    program.write_text(program.read_text() + "\n")
    builds.look(settings)
    assert tried.count(str(program)) == 2


def test_a_blender_that_works_stays_where_the_new_one_does_not_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    monkeypatch.setattr(install, "fetch_module", lambda *_: None)
    old = locations.python_of(discovery.environments() / "4.5")
    old.parent.mkdir(parents=True)
    old.write_text("works")

    with pytest.raises(install.NotInstalled, match="cannot be started"):
        install.install("4.5", lambda _: None, "pypi")

    assert old.read_text() == "works"
    assert [one.name for one in discovery.environments().iterdir()] == ["4.5"]


def test_a_module_may_read_the_python_that_its_environment_was_made_of(tmp_path: Path) -> None:
    python, link = tmp_path / "other" / "bin" / "python3.11", tmp_path / "bpy" / "bin" / "python"
    link.parent.mkdir(parents=True)
    link.symlink_to(python)
    (tmp_path / "other" / "lib").mkdir(parents=True)

    assert builds.folders_of(str(link)) == tuple(
        str(tmp_path / name) for name in ("bpy", "other/bin", "other/lib")
    )


def test_the_log_leaves_out_that_the_sound_server_is_unreachable(tmp_path: Path) -> None:
    program = tmp_path / "blender"
    program.write_text("#!/bin/sh\necho 'socket(): Operation not permitted'\necho 'Out of memory'\n")
    program.chmod(0o755)
    lines: list[str] = []
    with (
        Program(str(program), "render", tmp_path, hear_log=lines.append) as blender,
        pytest.raises(BlenderDied),
    ):
        blender.ask("open")
    assert lines == ["Out of memory"]


def test_what_blender_prints_about_one_file_is_not_held_against_the_next(looked):
    foreign = "Error: Engine 'LUXCORE' not available for scene 'Scene' (an add-on may need to be installed)"
    colour = 'Color management: scene view "Film" not found, setting default "AgX".'

    with inspecting():
        first, second = looked(prints=f"{foreign}\n{colour}"), looked()

    assert (len(first.problems), len(first.notes)) == (1, 1)
    assert (second.problems, second.notes) == ((), ())


@pytest.mark.parametrize("name", ["BLENDER_EEVEE", "BLENDER_EEVEE_NEXT"])
def test_eevee_under_the_name_of_another_version_is_no_add_on(looked, name):
    printed = f"Error: Engine '{name}' not available for scene 'Scene' (an add-on may need to be installed)"
    assert looked(prints=printed).problems == ()


def test_a_crash_does_not_quote_the_log_of_an_earlier_request(tmp_path):
    (file := tmp_path / "shot.blend").write_text(json.dumps(FACTS | {"prints": "Saved 1.png", "2": "abort"}))
    with Program(str(write_stand_in(tmp_path)), "render", tmp_path) as blender:
        blender.ask("load", file=str(file), folder=str(tmp_path), allowed=[], threads=1)
        blender.ask("look", file=str(file))
        assert blender.last_words.endswith("Saved 1.png")

        with pytest.raises(BlenderDied, match="End of its log: smoke cache"):
            blender.ask("render", frame=2)


def test_a_crash_in_the_view_table_does_not_stop_the_plan(looked, tmp_path):
    program = tmp_path / "blender"
    program.write_text(program.read_text().replace('b"table"', "os._exit(1)"))

    plan = looked(files=["HOME/gone.png"], allow_missing=True)

    assert (plan.problems, list(plan.generated)) == ((), [PLAYBACK_FILE])
