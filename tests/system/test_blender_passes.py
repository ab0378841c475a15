"""The passes that Blender saves after a frame equal its own multilayer file, and saving them leaves the next frame alone."""

import subprocess
from pathlib import Path

import pytest

from tests.support.soak import few, soak_repeats
from tests.system.conftest import blender_or_skip
from tools.differential.compare import differences
from tools.harness.system_blender import BETWEEN, NEWEST, USUAL

SCRIPT = Path(__file__).with_name("blender_passes.py")
SCENES = ("grey_png", "lossy_exr", "dpx", "side_by_side", "composited_layers")
REFUSED = {"strips": "sequencer strips", "muted_layers": "reads none of its view layers"}


def render(version, folder, names):
    subprocess.run([blender_or_skip(version), "-I", SCRIPT, folder, *names], check=True)
    return folder


def differences_in(folder):
    assert len(list(folder.glob("alone/*.passes.exr"))) == 2
    return list(differences(folder / "alone", folder / "kept"))


@pytest.fixture(scope="module", params=[USUAL, NEWEST, *few((*BETWEEN, "4.2"), 0)])
def rendered(request, tmp_path_factory):
    return render(request.param, tmp_path_factory.mktemp("passes"), [*SCENES, *REFUSED])


@pytest.mark.parametrize("name", SCENES)
def test_the_frames_and_their_passes_are_those_of_two_plain_renders(rendered, name):
    assert differences_in(rendered / name) == []


@pytest.mark.parametrize("name", REFUSED)
def test_a_scene_whose_layers_are_not_rendered_is_refused(rendered, name):
    assert REFUSED[name] in (rendered / name / "refused").read_text()


@soak_repeats("test_the_frames_and_their_passes_are_those_of_two_plain_renders")
@pytest.mark.parametrize("version", [USUAL, NEWEST])
def test_eevee_keeps_its_passes_too(version, tmp_path):
    assert differences_in(render(version, tmp_path, ["eevee"]) / "eevee") == []
