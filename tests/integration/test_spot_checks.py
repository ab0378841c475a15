"""A failed spot check replaces the frames that were wrongly reused, wherever they have already gone."""

import shutil

import av
import pytest

from mesh.model.delivery import DeliveryState
from tests.integration.test_commands import mesh_command
from tests.support import blind_engine
from tests.support.real_nodes import wait_for
from tests.week.painter import png_of, values_in, values_in_png
from tools.harness.processes import running_mesh


@pytest.fixture(autouse=True)
def installed_engine(tmp_path, monkeypatch):
    about = tmp_path / "installed/blind-1.dist-info"
    about.mkdir(parents=True)
    (about / "METADATA").write_text("Metadata-Version: 2.1\nName: blind\nVersion: 1\n")
    (about / "entry_points.txt").write_text("[mesh.engines]\nblind = blind_engine:Blind\n")
    shutil.copy(blind_engine.__file__, about.parent)
    monkeypatch.setenv("PYTHONPATH", str(about.parent), prepend=":")


def test_a_renderer_never_waits_for_an_answer_that_will_not_come(tmp_path):
    with running_mesh(tmp_path, ("ada",)) as nodes:

        def submit(name):
            scene = tmp_path / f"{name}.blind"
            for file in (scene, scene.with_suffix(".changed")):
                file.write_bytes(png_of([1] * 5))
            return mesh_command(
                nodes["ada"].home, "submit", str(scene), "--frames=1", "-o", str(tmp_path / name)
            )

        assert submit("retried").returncode == 0
        assert "try again with: mesh retry" in submit("endless").stdout


def test_delivered_frames_and_their_movie_are_corrected(tmp_path):
    for shade, name in enumerate(("shot.blind", "shot.changed"), 1):
        (tmp_path / name).write_bytes(png_of([shade] * 5))

    def shades():
        return [values_in_png(file.read_bytes())[0] for file in sorted((tmp_path / "out").glob("*.png"))]

    with running_mesh(tmp_path, ("ada",)) as nodes, nodes["ada"].connect() as client:

        def mesh(*words):
            done = mesh_command(nodes["ada"].home, *map(str, words))
            assert done.returncode == 0, done.stderr
            return done.stdout

        # given 48 frames that are delivered and encoded, 19 of them wrongly
        outputs = ("--deliver", "-o", tmp_path / "out", "--movie", tmp_path / "shot.mp4", "--fps", 24)
        mesh("submit", tmp_path / "shot.blind", "--frames", "1-52", "--paused", *outputs)
        mesh("edit", "shot", "--frames", "1-48")
        mesh("resume", "shot")
        wait_for(client, lambda _: len(shades()) == 48)
        wait_for(
            client, lambda seen: any(one.kind == "segments" and one.frames_done == 2 for one in seen.jobs)
        )
        assert shades() == [1] * 48

        mesh("edit", "shot", "--frames", "1-52")
        wait_for(client, lambda seen: sum(one.delivery is DeliveryState.DELIVERED for one in seen.jobs) == 2)

        assert shades() == [1] * 29 + [2] * 23
        with av.open(tmp_path / "shot.mp4") as movie:
            assert [values_in(one.to_ndarray(format="gray"))[0] for one in movie.decode(video=0)] == shades()
        assert "reuse was turned off, because frame 51" in mesh("show", "shot")
        assert client.job("shot").status.frames_reused == 0
