"""Render handlers see the frame range and paths of a local render, and what they write to the output is delivered."""

import json
import subprocess
from contextlib import closing
from itertools import product
from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.engines.blender.file_monitor import OutputRefused
from mesh.engines.blender.program import is_module
from mesh.engines.blender.settings import Options
from mesh.engines.payloads.finished import pack, unpack
from mesh.engines.protocol import Existing
from mesh.jobs.results.receipts import Receipts
from mesh.model.units import Unit
from tests.integration.test_commands import mesh_command
from tests.support.soak import few
from tests.system.conftest import blender_or_skip
from tests.system.test_blender import opened, same
from tests.system.test_blender_sampling import Watcher
from tools.harness.system_blender import NEWEST, USUAL

VERSIONS = (USUAL, NEWEST, "debian")


@pytest.fixture(scope="module")
def scenes_of(tmp_path_factory):
    built = {}

    def scenes_of(version):
        if version not in built:
            program, folder = blender_or_skip(version), tmp_path_factory.mktemp("handlers")
            start = ("-I",) if is_module(str(program)) else ("-b", "--factory-startup", "-P")
            script = Path(__file__).with_name("blender_handlers.py")
            subprocess.run([program, *start, script, "--", folder], check=True, capture_output=True)
            built[version] = folder
        return built[version]

    return scenes_of


@pytest.fixture
def deliver(scenes_of, tmp_path):
    """Renders frames in one Blender without a sandbox, and writes them into `farm`. Returns the warnings."""

    def deliver(version, name, frames, *, own_names=True):
        scene, control = scenes_of(version) / name / "shot" / "shot.blend", Watcher()
        options = Options(allow_scripts=True, scripted_output=own_names)
        with closing(
            opened(blender_or_skip(version), scene, tmp_path / "work", options, (16, 12))
        ) as session:
            for frame in frames:
                payload = tmp_path / "payload"
                payload.write_bytes(b"".join(pack(session.render(Unit(frame, 0, 1), control).files)))
                unpack([payload], tmp_path / "farm" / f"shot.{frame:04d}", Existing.REFUSE, ["*.png"])
        return control.warnings

    return deliver


def files_in(folder):
    return {file.relative_to(folder).as_posix(): file for file in folder.rglob("*") if file.is_file()}


@pytest.mark.parametrize(
    ("version", "name"),
    [*product(VERSIONS, ("observes", "moves")), *product(few(VERSIONS), ("moves_late",))],
)
def test_handlers_see_and_write_what_they_do_in_blender_alone(scenes_of, deliver, tmp_path, version, name):
    case = scenes_of(version) / name
    expected = {file.removeprefix("out/"): path for file, path in files_in(case / "alone").items()}
    for stray in ("shot.blend", "cameras/camera_0.json"):  # motion blur also evaluates frame 0
        expected.pop(stray, None)
    uploaded = [case / "shot" / "out" / "shot.0002.png", case / "shot" / "passes" / "beauty_0002.png"]
    for file in uploaded:
        file.parent.mkdir(exist_ok=True)
        file.write_text("an earlier render")

    warnings = deliver(version, name, (3, 1, 2))

    delivered = files_in(tmp_path / "farm")
    assert (sorted(delivered), warnings) == (sorted(expected), [])
    for file, path in expected.items():
        if file.endswith(".png"):
            assert same(delivered[file], path), file
        else:
            ours, theirs = (json.loads(one.read_text()) for one in (delivered[file], path))
            assert ours == theirs, file
    assert {file.read_text() for file in uploaded} == {"an earlier render"}
    assert len(files_in(case / "shot")) == 1 + len(uploaded)


@pytest.mark.parametrize("version", few(VERSIONS))
def test_a_changed_output_path_and_files_without_a_frame_number_are_delivered_with_a_warning(
    deliver, tmp_path, version
):
    warnings = deliver(version, "tokens", (2, -3))

    delivered = files_in(tmp_path / "farm")
    assert {name for name in delivered if "2" in name} == {
        *("shot.0002.png", "final_0002.png", "passes/beauty_0002.png"),
        *("shot.0002.log.txt", "shot.0002.done.json"),
    }
    assert len(delivered) == 10
    assert delivered["shot.-003.log.txt"].read_text().split() == ["2", "-3"]
    assert json.loads(delivered["shot.0002.done.json"].read_text()) == [1, 3]
    assert len(warnings) == 4
    for words in (
        "changes the output path",
        "once for each frame",
        "only to the next frame",
        "scratch.txt, which is not delivered",
    ):
        assert any(words in warning for warning in warnings), warnings


def test_absolute_paths_stay_inside_the_output_and_older_submitters_get_names_that_they_accept(
    scenes_of, deliver, tmp_path
):
    deliver(USUAL, "absolute", (2,), own_names=False)

    assert set(files_in(tmp_path / "farm")) == {
        *("shot.0002.png", "masks/beauty_0002.png", "shot.0002.meta_0002.xml.data")
    }
    assert set(files_in(scenes_of(USUAL) / "absolute")) == {"shot/shot.blend"}


@pytest.mark.parametrize(
    ("name", "reason"),
    [("escapes", "'../../up_', which may point outside"), ("other_format", r"\*.jpg instead of \*.png")],
)
def test_output_that_cannot_be_delivered_is_an_error(deliver, name, reason):
    with pytest.raises(OutputRefused, match=reason):
        deliver(USUAL, name, (1,))


def test_a_job_delivers_a_scripts_files_with_receipts(scenes_of, node, tmp_path):
    scene, output = scenes_of(USUAL) / "absolute" / "shot" / "shot.blend", tmp_path / "take.####"

    done = mesh_command(node, "submit", str(scene), "--allow-scripts", "--frames", "2", "-o", str(output))
    again = mesh_command(
        node, "submit", str(scene), "--allow-scripts", "--frames", "2", "-o", str(output), "--update"
    )

    assert (done.returncode, again.returncode) == (0, 0), done.stderr + again.stderr
    assert "warning" not in (done.stdout + done.stderr).lower()
    assert "submitted as" not in again.stderr + again.stdout
    delivered = files_in(tmp_path)
    assert set(delivered) == {"take.0002.png", "masks/beauty_0002.png", "meta_0002.xml.data"}
    assert json.loads(delivered["meta_0002.xml.data"].read_text()) == "shot."
    receipts = Receipts(Paths(node, node).owners)
    assert all(receipts.own(str(file)) for file in delivered.values())


@pytest.mark.parametrize("name", ["hard_coded", "saves_hard_coded"])
def test_a_job_fails_once_if_a_script_writes_to_the_output_by_a_fixed_absolute_path(
    scenes_of, node, tmp_path, name
):
    case = scenes_of(USUAL) / name

    done = mesh_command(
        node, "submit", str(case / "shot" / "shot.blend"), "--allow-scripts", "-o", str(tmp_path)
    )

    assert done.returncode != 0
    assert done.stdout.count("could not render") == 1, done.stdout
    assert f"A script writes to {case}/out/meta_" in done.stdout
    assert not files_in(tmp_path)
    assert not (case / "out").exists()
