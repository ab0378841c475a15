"""A real Blender as a renderer of the mesh: its files are those that it writes alone, to the bit."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.builds import BuildLocation, find
from mesh.engines.blender.inside.threads import THREADS
from mesh.engines.blender.session import FrameFailed
from mesh.engines.blender.settings import FileFormat, Options, RenderEngine
from mesh.engines.contract import Build, Files, Plan, Scene, Session, Wish
from mesh.model.traits import Picture
from mesh.model.units import Unit
from tests.engines.test_blender import Control
from tests.support.shared_scenes import shared_scene
from tests.system.dying_nodes import submit_while_one_dies

SCRIPT = Path(__file__).with_name("blender_scene.py")
ENGINE = Path(sys.modules[Blender.__module__].__file__ or "").parent
SIZE = (160, 90)


@pytest.fixture(scope="module")
def scene(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Something moves, something else changes its shape, and the compositor writes files of its own."""
    path = tmp_path_factory.mktemp("scene") / "wave.blend"
    run(blender, "make", str(path))
    return path


@pytest.fixture(scope="module")
def alone(blender: Path, scene: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Frames 1 to 8 as Blender renders them without us."""
    folder = tmp_path_factory.mktemp("alone")
    run(blender, "render", str(scene), str(folder), "1", "8")
    return folder


def run(blender: Path, *arguments: str) -> None:
    subprocess.run([blender, "-I", SCRIPT, *arguments], check=True, capture_output=True)


def opened(
    blender: Path,
    scene: Path,
    work: Path,
    options: Options | None = None,
    size: tuple[int, int] = SIZE,
    folder: Path | None = None,
) -> Session:
    work.mkdir(exist_ok=True)
    build = Build("4.5", str(BuildLocation(str(blender), ())))
    return Blender().open(
        Scene(
            folder or scene.parent,
            str(scene.relative_to(folder or scene.parent)),
            (1,),
            Picture(*size),
            options or Options(),
            build,
            2,
            work,
            work / "cache",
        )
    )


def pixels(file: Path) -> Sequence[np.ndarray]:
    """Of each part of a file: what else it holds tells when and where it was rendered."""
    import OpenImageIO

    source = OpenImageIO.ImageInput.open(str(file))
    assert source is not None, f"{file} is no picture"
    parts = []
    while source.seek_subimage(len(parts), 0):
        spec = source.spec()
        parts.append(source.read_image(len(parts), 0, 0, spec.nchannels, spec.format))
    return parts


def same(one: Path, other: Path) -> bool:
    ones, others = pixels(one), pixels(other)
    return len(ones) == len(others) and all(map(np.array_equal, ones, others))


def render(session: Session, frame: int) -> dict[str, Path]:
    rendered = session.render(Unit(frame, 0, 1), Control())
    assert isinstance(rendered, Files)
    return {file.name: Path(str(file.content)) for file in rendered.files}


def test_frames_are_what_blender_alone_makes_of_them_in_whatever_order(
    blender: Path, scene: Path, alone: Path, tmp_path: Path
) -> None:
    session = opened(blender, scene, tmp_path / "work")
    for frame in (3, 1, 8):
        files = render(session, frame)
        assert set(files) == {"*.png", f"masks/depth000{frame}.exr"}
        assert same(files["*.png"], alone / f"alone.000{frame}.png")
        assert same(files[f"masks/depth000{frame}.exr"], alone / "masks" / f"depth000{frame}.exr")
    session.close()


def test_every_frame_is_there_though_a_node_was_killed(
    blender: Path, scene: Path, alone: Path, tmp_path: Path
) -> None:
    frames = tmp_path / "frames"
    submit_while_one_dies(
        tmp_path, blender, str(scene), "--frames", "1-8", "--resolution", "160x90", "-o", str(frames)
    )
    for frame in range(1, 9):
        assert same(tmp_path / "frames" / f"wave.000{frame}.png", alone / f"alone.000{frame}.png")
        depth = f"masks/depth000{frame}.exr"
        assert same(tmp_path / "frames" / depth, alone / depth)


def test_a_blender_has_no_more_workers_than_it_was_given_threads(blender: Path) -> None:
    """Those beyond would spin. Asked of the library that Blender itself has loaded."""
    script = (
        "import ctypes, os, sys; sys.path.append(sys.argv[1]); from inside.threads import limit_threads; limit_threads(); import bpy;"
        "os._exit(ctypes.CDLL('libtbb.so.12', os.RTLD_NOLOAD)._ZN3tbb6detail2r127global_control_active_valueEi(0) + 100)"
    )
    assert (
        subprocess.run([blender, "-I", "-c", script, ENGINE], env={THREADS: "1"}, check=False).returncode
        == 101
    )


def test_a_machine_says_what_its_blenders_can_do(blender: Path) -> None:
    build = next(build for build in find({"programs": [str(blender)]}) if build.name.startswith("4.5."))

    assert BuildLocation.read(build.place).program == str(blender)
    assert {"eevee", "denoiser", "fluids"} & set(build.offers) == {"eevee", "denoiser"}


@pytest.mark.needs("blender")
def test_debians_blender_renders_but_is_known_not_to_denoise(tmp_path: Path) -> None:
    """It is older, and a program where the other is a module of Python."""
    build = next(build for build in find({}) if build.name.startswith("3.4."))
    assert "denoiser" not in build.offers
    program = Path(BuildLocation.read(build.place).program)
    scene = tmp_path / "cube.blend"
    script = "import bpy; bpy.context.scene.render.engine = 'CYCLES'"
    save = f"bpy.ops.wm.save_as_mainfile(filepath={str(scene)!r})"
    subprocess.run(
        [program, "-b", "--factory-startup", "--python-expr", f"{script}; {save}"],
        check=True,
        capture_output=True,
    )
    assert "denoiser" in planned(program, scene).needs

    session = opened(program, scene, tmp_path / "work", Options(samples=1))
    with pytest.raises(FrameFailed, match="without OpenImageDenoise"):
        render(session, 1)
    session.close()


@pytest.mark.parametrize("renderer", [RenderEngine.WORKBENCH])
def test_without_a_display_there_are_pictures_too(
    blender: Path, scene: Path, tmp_path: Path, renderer: RenderEngine
) -> None:
    session = opened(blender, scene, tmp_path / "work", Options(renderer=renderer))

    (picture,) = pixels(render(session, 1)["*.png"])

    assert picture.std() > 10
    session.close()


def test_files_are_of_the_format_that_each_job_asks_for(blender: Path, scene: Path, tmp_path: Path) -> None:
    endings = {
        FileFormat.LAYERS: ".exr",
        FileFormat.EXR: ".exr",
        FileFormat.TIFF: ".tif",
        FileFormat.JPEG: ".jpg",
    }
    session = opened(blender, scene, tmp_path / "work")
    for file_format, ending in endings.items():
        session.turn_to(replace(session._scene, options=Options(file_format=file_format, samples=1)))

        (part,) = pixels(render(session, 1)[f"*{ending}"])

        assert part.shape[:2] == (90, 160)
        assert (part.shape[2] > 4) == (file_format is FileFormat.LAYERS)
    session.close()


# --- files that people have ----------------------------------------------------------------------------------


def planned(blender: Path, scene: Path, options: Options | None = None, **wishes: Any) -> Plan[Options]:
    return Blender().plan(Wish(scene, options or Options(), settings={"programs": [str(blender)]}, **wishes))


def test_what_keeps_a_file_from_being_rendered_is_told_at_once(blender: Path) -> None:
    plan = planned(blender, shared_scene("blend/linked/doubly_linked.blend"))

    camera, missing = map(str, plan.problems)
    assert "has no camera. Add one" in camera
    assert re.search(r"A file is missing: \S+material_textures.blend. .* --allow-missing", missing)


@pytest.mark.parametrize(
    "names", [("basic_file",), ("linked_cube", "basic_file")], ids=lambda names: names[0]
)
def test_libraries_lack_nothing_but_a_camera(blender: Path, names: tuple[str, ...]) -> None:
    plan = planned(blender, shared_scene(f"blend/linked/{names[0]}.blend"))

    assert [file.name for file in plan.files] == [f"{name}.blend" for name in names]
    assert ["has no camera" in str(problem) for problem in plan.problems] == [True]


@pytest.fixture(scope="module")
def troubles(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("troubles") / "troubles.blend"
    subprocess.run(
        [blender, "-I", SCRIPT.with_name("blender_troubles.py"), path], check=True, capture_output=True
    )
    return path


def test_scripts_add_ons_and_second_scenes_are_told_and_sounds_go_along(
    blender: Path, troubles: Path
) -> None:
    plan = planned(blender, troubles, Options(scene="Mixed"), frames=(1,))

    foreign, scripts = map(str, plan.problems)
    assert re.search("'Glass', .* FOREIGN, an add-on", foreign)
    assert re.search(r"red\.py, thickness\(frame\).* --allow-scripts", scripts)
    nodes, second, whole = plan.notes
    assert re.search("add-on .* Material", nodes)
    assert re.search("'Titles', .*WORKBENCH", second)
    assert "several view layers, a second scene" in whole
    assert "eevee" in plan.needs
    assert [file.name for file in plan.files] == ["troubles.blend", "bell.wav"]


def test_scripts_run_in_renderers_where_they_are_allowed_and_never_at_submit(
    blender: Path, troubles: Path, tmp_path: Path
) -> None:
    plan = planned(blender, troubles, Options(allow_scripts=True))
    opened(blender, troubles, tmp_path / "blocked").close()
    assert not plan.problems
    assert not troubles.with_name("ran").exists()

    session = opened(blender, troubles, tmp_path / "allowed", plan.options)
    control, warnings = Control(), []
    control.warn = warnings.append
    red, green, *_ = pixels(session.render(Unit(1, 0, 1), control).files[0].content)[0][0, 0]
    session.close()

    # What a script writes beside the .blend stays in the renderer's work folder.
    assert [file.relative_to(tmp_path).parts[0] for file in tmp_path.rglob("ran")] == ["allowed"]
    failed, not_delivered = warnings
    assert "'thickness' is not defined" in failed
    assert f"{troubles.with_name('ran')}, which is not delivered" in not_delivered
    assert red / 2 > green


def test_a_file_that_lacks_something_is_rendered_where_that_is_allowed(blender: Path) -> None:
    scene = shared_scene("blend/sequence/image_sequencer.blend")

    refused, allowed = planned(blender, scene), planned(blender, scene, allow_missing=True)

    assert ["video-tiny.mkv" in str(problem) for problem in refused.problems] == [True]
    assert not allowed.problems
    assert len(allowed.files) == 6


def test_all_files_go_along_and_are_found_elsewhere(blender: Path, tmp_path: Path) -> None:
    """Absolute paths, libraries of libraries with pictures of their own, tiles, sequences, spaces and umlauts."""
    home, there = tmp_path / "zu Hause", tmp_path / "there"
    home.mkdir()
    run(blender, "scatter", str(home))
    at_home = opened(blender, home / "shot" / "shot.blend", tmp_path / "one", folder=home)
    expected = pixels(render(at_home, 1)["*.png"])
    at_home.close()
    plan = planned(blender, home / "shot" / "shot.blend")

    assert not plan.problems
    for file in plan.files:
        (there / file.name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file.local, there / file.name)
    home.rename(tmp_path / "gone")

    away = opened(blender, there / plan.files[0].name, tmp_path / "two", plan.options, folder=there)
    assert np.array_equal(pixels(render(away, 1)["*.png"])[0], expected[0])
    away.close()
    assert {Path(file.name).name for file in plan.files} == {
        *("shot.blend", "middle.blend", "deep.blend", "deep bild.png", "größe.png"),
        *("tile.1001.png", "tile.1002.png", "step.0001.png", "step.0002.png"),
    }


@pytest.mark.needs("ffmpeg")
def test_where_a_movie_is_asked_for_the_command_that_is_named_makes_it(
    blender: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(Control, "warn", lambda _control, sentence: warnings.append(sentence))
    file = shared_scene("blend/earth/blend/earth.blend")
    options = Options(renderer=RenderEngine.CYCLES, samples=1)
    session = opened(blender, file, tmp_path / "work", options, (97, 55))
    for frame in (1, 2, 3):
        shutil.copy(render(session, frame)["*.png"], tmp_path / f"earth.000{frame}.png")
    session.close()

    note = planned(blender, file).notes[-1]
    subprocess.run(note.partition("with: ")[2], shell=True, cwd=tmp_path, check=True, capture_output=True)

    missing, unresolved = sorted(warnings, key=lambda warning: warning.startswith("keyframes"))
    assert "world_map.jpg" in missing, "only the scene's own folder is given to the renderer here"
    assert "alpha of 'Material.007'" in unresolved, "a property that Blender no longer has"
    assert (tmp_path / "earth.mp4").stat().st_size > 0
