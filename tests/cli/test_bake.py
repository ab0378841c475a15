"""Which version of a scene gets the caches of `mesh bake`."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from mesh.errors import ExitCode

pytest_plugins = ("tests.support.cli_fixtures",)


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize(("is_edited", "source"), [(False, "shot.blend"), (True, "submitted.blend")])
def test_a_scene_that_was_just_saved_counts_as_changed_only_if_it_is(mesh, monkeypatch, is_edited, source):
    scene, sources = Path("shot.blend"), []
    scene.write_text("first")
    prepared = SimpleNamespace(warnings=(), files=[SimpleNamespace(local=scene)])

    def wait(*_):
        if is_edited:
            scene.write_text("second")
        else:
            monkeypatch.setattr("mesh.blocks.marks.SETTLED_SECONDS", 0.0)
        return ExitCode.DONE

    for name, stand_in in {
        "prepare_bake": lambda _job: prepared,
        "_submit": lambda *_: ("job",),
        "wait_for_bake": wait,
        "as_submitted": lambda *_: nullcontext(Path("submitted.blend")),
        "write_baked_scene": lambda *arguments: sources.append(arguments[-1]),
    }.items():
        monkeypatch.setattr(f"mesh.cli.rendering.bake.{name}", stand_in)

    outcome = mesh("bake", "shot.blend")

    assert outcome.code == ExitCode.DONE, outcome.err
    assert sources == [Path(source)]
    assert ("has changed since it was submitted" in outcome.err) == is_edited
