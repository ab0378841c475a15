"""`mesh submit shot.blend` as people type it, with a real Blender: its flags, its refusals, and files that others have made."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from mesh.engines.blender.program import Program
from mesh.engines.blender.session import NoDevice
from mesh.engines.blender.settings import Device, Options
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import PATIENCE, wait_for
from tests.support.shared_scenes import shared_scene
from tests.system.test_blender import opened, pixels, render, same
from tools.harness.processes import running_mesh

GRADED = ("--view", "filmic", "--look", "high-contrast", "--exposure", "-1.5")


@pytest.fixture(scope="module")
def scenes(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("flags")
    subprocess.run([blender, "-I", Path(__file__).with_name("blender_flags.py"), folder], check=True)
    return folder


def submit(node: Path, scene: Path, output: Path, *flags: str) -> str:
    """Its notes."""
    done = mesh_command(node, "submit", str(scene), "-o", str(output), *flags)
    assert done.returncode == 0, done.stderr
    return done.stderr


def refusal(node: Path, scene: Path, *flags: str) -> str:
    done = mesh_command(node, "submit", str(scene), "--detach", *flags)
    assert done.returncode != 0
    return done.stderr


def passes_in(file: Path) -> set[str]:
    import OpenImageIO

    return {name.rpartition(".")[0] for name in OpenImageIO.ImageBuf(str(file)).spec().channelnames}


def as_saved_by(version: bytes, scene: Path, copy: Path) -> Path:
    copy.write_bytes(b"BLENDER-v" + version + scene.read_bytes().removeprefix(b"BLENDER-v405"))
    return copy


@pytest.mark.parametrize("name", ["keyed", "overridden"])
def test_colors_are_as_if_they_had_been_set_in_blender_whatever_the_file_says(
    node: Path, scenes: Path, tmp_path: Path, name: str
) -> None:
    submit(node, scenes / f"{name}.blend", tmp_path, *GRADED)

    assert same(tmp_path / f"{name}.0001.png", scenes / "graded.png")
    assert not same(scenes / "plain.png", scenes / "graded.png")


def test_every_pass_that_is_proposed_is_added_to_the_view_layer_asked_for(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    scene = scenes / "layers.blend"
    proposed = re.findall(r"[a-z-]+", refusal(node, scene, "--pass", "beauty").partition("Choose one of")[2])
    flags = [f"--pass={name}" for name in proposed if name != "mist"]  # which the file has

    notes = submit(node, scene, tmp_path, "--view-layer", "Second", "--exposure", "1", *flags)

    found = passes_in(tmp_path / "layers.0001.exr")
    assert {name.partition(".")[0] for name in found} == {"Second"}
    assert found > {"Second.Combined", "Second.Mist", "Second.Depth", "Second.CryptoObject00"}
    assert len(found) == 1 + len(proposed) + 4 * 2, "each cryptomatte is three passes, as denoising data are"
    assert "--exposure do not affect them" in notes


def test_eevee_renders_without_a_display_and_misses_no_file(
    blender: Path, scenes: Path, tmp_path: Path
) -> None:
    """Neither the shader cache nor this Blender is in a hidden folder, where misses would be ignored."""
    installed = tmp_path / "ada/engines/blender" / blender.parents[1].name
    copy = os.link if blender.parent.stat().st_dev == tmp_path.stat().st_dev else shutil.copy2
    shutil.copytree(blender.parents[1], installed, symlinks=True, copy_function=copy)
    with running_mesh(tmp_path, ("ada",)) as nodes, nodes["ada"].connect() as client:
        submit(
            nodes["ada"].home,
            scenes / "plain.blend",
            tmp_path,
            "--renderer",
            "eevee",
            "--samples",
            "1",
            "--deliver",
        )
        status = wait_for(
            client, lambda now: now.jobs[0].frames_delivered or client.missing_files("plain"), 3 * PATIENCE
        )

        assert (client.missing_files("plain"), status.jobs[0].warnings) == ((), ())
    (eevee,), (cycles,) = pixels(tmp_path / "plain.0001.png"), pixels(scenes / "plain.png")
    assert 0 < abs(eevee.astype(float) - cycles).mean() < 3
    assert eevee[..., 0].std() > 10


@pytest.mark.parametrize(
    ("name", "flags", "words"),
    [
        (
            "plain",
            "--view nice --pass depth --file-format png",
            "cannot store passes.*'nice' is not a valid view.*AgX, Filmic",
        ),
        ("absolute", "", "'/etc/mask', which may point outside"),
        ("above", "", "'a/../../mask', which may point outside"),
        ("drive", "", "'C:.*mask', which may point outside"),
    ],
)
def test_what_cannot_be_had_is_refused(node: Path, scenes: Path, name: str, flags: str, words: str) -> None:
    assert re.search(words, refusal(node, scenes / f"{name}.blend", *flags.split()), re.DOTALL)


def test_a_file_that_is_too_new_is_refused_for_this_machine_and_for_the_mesh(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    told = refusal(node, as_saved_by(b"909", scenes / "plain.blend", tmp_path / "new.blend"))

    assert "saved by Blender 9.9. The newest Blender on this machine" in told
    assert "No node has the renderer blender 9.9" in told


def test_an_older_file_is_cut_by_the_newer_blender_that_has_looked_through_it(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    scene = as_saved_by(b"404", scenes / "plain.blend", tmp_path / "older.blend")

    notes = submit(node, scene, tmp_path, "--resolution", "320x64")

    attempts = json.loads(mesh_command(node, "logs", "older", "1", "--json").stdout)
    assert {attempt["of_buckets"] for attempt in attempts} == {3}
    assert "rendered by a single node" not in notes


@pytest.mark.needs("blender")
def test_an_older_blender_renders_it_whole_and_the_flag_that_is_proposed_helps(
    node: Path, tmp_path: Path
) -> None:
    scene = shared_scene("blend/principled/01_principled_material_280.blend")
    quickly = ("--frames", "1", "--samples", "1", "--resolution", "320x16")

    (proposed,) = re.findall(
        r"Blender 3.4, since .*\(use (.*) to render with that version",
        submit(node, scene, tmp_path, *quickly),
    )

    assert "rendered by a single node" not in submit(
        node, scene, tmp_path / "cut", *quickly, *proposed.split()
    )


def test_strips_that_ask_for_another_picture_of_the_scene_keep_it_whole(
    blender: Path, scenes: Path, tmp_path: Path
) -> None:
    """Each scene is called by words of its reason."""
    with Program(str(blender), "inspect", tmp_path) as program:
        for scene in ("plain", "speed", "camera", "resolution", "exactly one"):
            facts = program.ask("look", file=str(scenes / "strips.blend"), wishes={"scene": scene})

            assert [scene in why for why in facts["whole"]] == ([] if scene == "plain" else [True])


def test_a_second_scene_that_asks_for_a_card_is_never_given_the_processor_unasked(
    blender: Path, scenes: Path, tmp_path: Path
) -> None:
    """A strip shows it, or a node, or a node in the scene of a strip."""
    with Program(str(blender), "inspect", tmp_path) as program:
        for scene in ("strip", "node", "deep"):
            assert program.ask("look", file=str(scenes / "cards.blend"), wishes={"scene": scene})["gpu"], (
                scene
            )

    with pytest.raises(NoDevice):
        opened(blender, scenes / "cards.blend", tmp_path / "work", Options(scene="deep"))


def test_processors_render_a_second_scene_where_that_is_asked_for_and_the_log_says_so(
    blender: Path, scenes: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    options = Options(scene="strip", device=Device.CPU)
    session = opened(blender, scenes / "cards.blend", tmp_path / "work", options, (64, 48))

    render(session, 1)
    session.close()

    assert "Cycles renders on cpu" in capsys.readouterr().err


def test_files_of_nodes_that_name_folders_elsewhere_land_where_submit_says(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    notes = submit(node, scenes / "folders.blend", tmp_path)

    told = dict(re.findall(r"write to (\S+) are saved (?:in the folder '(.*)' )?beside the frames", notes))
    assert told == {"//../up/masks": "masks", "/studio/masks": "masks/files2", "/": ""}
    assert all((tmp_path / place / "Image0001.png").is_file() for place in (*told.values(), "passes/near"))


def test_paths_with_drive_letters_are_read_without_them(node: Path, scenes: Path, tmp_path: Path) -> None:
    submit(node, scenes / "windows.blend", tmp_path)

    assert same(tmp_path / "windows.0001.png", scenes / "windows.png")
    assert (tmp_path / "masks" / "Image0001.png").is_file()


def test_an_abort_costs_one_attempt_and_leaves_its_last_words(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    submit(node, scenes / "aborts.blend", tmp_path, "--frames", "1-2", "--allow-scripts")

    (failed,) = json.loads(mesh_command(node, "logs", "aborts", "--json").stdout)
    assert "the smoke is too thick" in failed["failure"]
    assert "the smoke is too thick" in failed["text"]
    assert all(same(tmp_path / f"aborts.000{frame}.png", scenes / "plain.png") for frame in (1, 2))


def test_listings_say_what_a_blender_has_and_a_card_that_none_has_is_refused(
    node: Path, scenes: Path
) -> None:
    told = refusal(node, scenes / "plain.blend", "--device", "metal")  # waits until the node has looked

    assert re.search("with metal.*--device cpu", told)
    assert re.search(
        r"this machine +blender +4\.5\.\S+ .*denoiser eevee", mesh_command(node, "engines").stdout
    )
    assert re.search(r"ada \*.*denoiser eevee", mesh_command(node, "nodes").stdout)


@pytest.mark.parametrize(
    ("name", "flags"),
    [
        ("earth/blend/earth.blend", "--frames 10"),
        ("principled/01_principled_material_280.blend", "--frames 1"),
        ("driver/12_anim_range_driver.blend", "--frames 5"),
        ("particles/particle.blend", "--frames 5"),
        ("udim/v01_UDIM_BAT_debugging.blend", "--frames 1"),
        ("sequence/image_sequencer.blend", "--frames 5 --allow-missing"),
    ],
)
def test_real_files_are_rendered(node: Path, tmp_path: Path, name: str, flags: str) -> None:
    quickly = "--blender 4.5 --renderer cycles --samples 2 --resolution 96x54"

    submit(node, shared_scene(f"blend/{name}"), tmp_path, *f"{quickly} {flags}".split())

    (picture,) = tmp_path.glob(f"{Path(name).stem}.*")
    (part, *_) = pixels(picture)
    assert part.shape[:2] == (54, 96)
    assert part[..., 0].std() > 1, "nothing is to be seen"
