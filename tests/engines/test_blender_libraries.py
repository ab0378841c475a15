"""The Blender engine leaves the server of a library alone unless a file may be on it."""

from contextlib import closing
from dataclasses import replace

from mesh.engines.blender.settings import Options
from mesh.engines.blender.unread import leave_out_unread
from mesh.engines.contract import Wish
from tests.week.drive import SimulatedDrive


def test_a_texture_in_one_library_does_not_touch_another(tmp_path):
    (texture := tmp_path / "maps" / "wood.png").parent.mkdir()
    texture.touch()
    facts = {"files": [str(texture)], "scan": {"bundled": (), "sequences": ()}}
    wish = Wish(tmp_path / "film" / "shot.blend", Options())
    with closing(SimulatedDrive(tmp_path / "archive")) as server:
        access = replace(wish.access, libraries=(str(server.mount / "maps"), str(texture.parent)))
        server.touched.clear()

        leave_out_unread(None, facts, replace(wish, access=access), tmp_path / "film")

        assert (facts["files"], server.touched) == ([str(texture)], set())
