"""POV-Ray in a farm with a node of 0.4.0, which searches no library folders."""

import shutil
from contextlib import ExitStack

import pytest

from tests.security.people import does
from tests.system.test_lowest_versions import run
from tests.system.test_previous_release import BLUE, colour_of
from tools.harness.processes import LOOPBACK, start_node, wait_for_members
from tools.releases.install import BEFORE_NAMESAKES, has_history, install_previous

pytestmark = [
    pytest.mark.skipif(not has_history(BEFORE_NAMESAKES), reason="run `git fetch --unshallow`"),
    pytest.mark.needs("povray"),
]


def test_only_a_scene_that_searches_a_library_is_kept_from_the_old_node(tmp_path):
    film, python = tmp_path / "films/film", install_previous(BEFORE_NAMESAKES)
    for folder in ("shots", "models"):
        (film / folder).mkdir(parents=True)
    (film / "models/sky.inc").write_text("background { rgb <0, 0, 1> }")
    for name, include in (("searching", "sky.inc"), ("direct", "../models/sky.inc")):
        (film / f"shots/{name}.pov").write_text(f'#version 3.7;\n#include "{include}"')
    with ExitStack() as stack:
        old = start_node("old", tmp_path / "old", "--create", *LOOPBACK, python=python)
        stack.callback(old.end)
        old.connect().close()
        run(python, old, "engines", "add", "povray")
        shutil.copytree(
            old.home / "engines/templates", tmp_path / "new/engines/templates"
        )  # as after an upgrade
        new = start_node("new", tmp_path / "new", *LOOPBACK, code=does(old, "invite").strip())
        stack.callback(new.end)
        wait_for_members(new, 2)
        options = ("--with=../models", "--resolution=8x8", "-o", f"{film}/renders/")

        does(new, "submit", str(film / "shots/direct.pov"), *options, "--on=old")
        does(new, "submit", str(film / "shots/searching.pov"), *options)
        does(
            new, "submit", str(film / "shots/searching.pov"), *options, "--name=held", "--on=old", "--detach"
        )

        assert "batch-corrections" in does(new, "show", "held")
    assert [colour_of(frame) for frame in film.glob("renders/*.png")] == [BLUE, BLUE]
