"""OpenColorIO configurations, and what Blender cannot find or evaluate, with each Blender that differs in these."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from mesh.engines.blender.program import is_module
from mesh.engines.blender.settings import Options
from mesh.model.units import Unit
from tests.engines.test_blender import Control
from tests.integration.test_commands import mesh_command
from tests.support.color_configs import write_studio
from tests.system.conftest import blender_or_skip
from tests.system.test_blender import opened, planned, render, same
from tools.harness.system_blender import NEWEST, USUAL

SCRIPT = Path(__file__).with_name("blender_colors.py")


@pytest.fixture(params=[USUAL, NEWEST, pytest.param("debian", marks=pytest.mark.needs("blender"))])
def program(request):
    return (
        Path(shutil.which("blender") or "") if request.param == "debian" else blender_or_skip(request.param)
    )


def build(program, kind, folder, environment):
    start = (
        ("-I",) if is_module(str(program)) else ("-b", "--factory-startup", "--python-exit-code", "1", "-P")
    )
    command = (program, *start, SCRIPT, "--", kind, folder)
    subprocess.run(command, env=os.environ | environment, check=True)
    return folder / "shot.blend"


def on_a_node(program, plan, folder):
    """Open the scene from a folder that has only what the plan uploads."""
    for name, content in ({one.name: one.local.read_bytes() for one in plan.files} | plan.generated).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return opened(program, folder / "shot.blend", folder.with_name("work"), plan.options, (16, 12))


def test_a_node_renders_the_colours_of_the_artists_configuration_and_variables(program, tmp_path):
    if not is_module(str(program)):
        pytest.importorskip("PyOpenColorIO")  # Debian's Blender lacks it
    artist = write_studio(tmp_path / "studio")
    scene = build(program, "plain", tmp_path / "shot", artist)

    plan = planned(program, scene, environment=artist)
    session = on_a_node(program, plan, tmp_path / "node")
    shutil.rmtree(tmp_path / "studio")

    assert same(render(session, 1)["*.png"], scene.with_name("alone.png"))
    assert len(plan.notes) == 1, "only the optional table is missing"
    session.close()


def test_what_blender_cannot_find_or_evaluate_is_reported_once(program, tmp_path):
    scene = build(program, "faulty", tmp_path / "shot", write_studio(tmp_path / "studio"))
    control, warnings = Control(), []
    control.warn = warnings.append

    plan = planned(program, scene, environment={})
    session = on_a_node(program, plan, tmp_path / "node")
    for frame in (1, 2, 3, 2):
        session.render(Unit(frame, 0, 1), control)
    session.close()

    colors, paths = plan.notes
    assert 'lacks the display "Monitor", the view "Show"' in colors
    assert "properties: shake.speed of 'Cube', shake.amount of 'Cube'. " in paths
    is_other_version = plan.options.looked_by != (4, 5)  # the node always calls its Blender 4.5
    assert warnings == [
        *[paths] * is_other_version,
        colors,
        'Blender reported: Object: "Cube", Modifier: "Cache", Missing header',
        "Blender reported: Division by Zero in Driver: '1 / (frame - 2)'",
    ]


def test_if_scripts_may_define_properties_the_node_reports_those_that_are_still_missing(blender, tmp_path):
    scene = build(blender, "faulty", tmp_path / "shot", {})
    control, warnings = Control(), []
    control.warn = warnings.append

    plan = planned(blender, scene, Options(allow_scripts=True))
    session = on_a_node(blender, plan, tmp_path / "node")
    session.render(Unit(1, 0, 1), control)
    session.close()

    assert not plan.notes
    assert "shake.amount of 'Cube'" in warnings[0]


def test_a_job_that_waits_for_its_files_has_the_submitters_colours(node, blender, tmp_path, monkeypatch):
    """The node inspects such a scene, and was started without these variables."""
    artist = write_studio(tmp_path / "studio")
    scene = build(blender, "plain", tmp_path / "shot", artist)
    for name, value in artist.items():
        monkeypatch.setenv(name, value)

    done = mesh_command(
        node, "submit", str(scene), "--wait-for-files", "--frames", "1", "-o", f"{tmp_path}/frames/"
    )

    assert done.returncode == 0, done.stderr
    assert same(tmp_path / "frames" / "shot.0001.png", scene.with_name("alone.png"))


def test_a_baked_copy_keeps_its_colour_settings(node, blender, tmp_path, monkeypatch):
    artist = write_studio(tmp_path / "studio")
    scene = build(blender, "cloth", tmp_path / "shot", artist)
    for name, value in artist.items():
        monkeypatch.setenv(name, value)

    done = mesh_command(node, "bake", str(scene))

    assert done.returncode == 0, done.stderr
    without_config = planned(blender, scene.with_name("shot.baked.blend"), environment={})
    assert 'the view "Show"' in without_config.notes[0]
