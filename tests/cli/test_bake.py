"""Which version of a scene gets the caches of `mesh bake`, and where they may be written."""

from __future__ import annotations

from contextlib import closing, nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from mesh.errors import ExitCode
from tests.week.drive import SimulatedDrive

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


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize("output", [("-o", "usb/baked.blend"), ("--caches-only", "usb/caches")])
@pytest.mark.parametrize("moment", ["before", "while baking"])
def test_nothing_is_written_below_the_mount_point_of_a_missing_drive(mesh, monkeypatch, output, moment):
    scene, written = Path("shot.blend"), []
    scene.write_text("scene")
    prepared = SimpleNamespace(warnings=(), files=[SimpleNamespace(local=scene)])
    for name, stand_in in {
        "prepare_bake": lambda _job: prepared,
        "_submit": lambda *_: ("job",),
        "wait_for_bake": lambda *_: ExitCode.DONE,
        "fetch_caches": lambda *_: written.append("caches"),
        "write_baked_scene": lambda *_: written.append("scene"),
    }.items():
        monkeypatch.setattr(f"mesh.cli.rendering.bake.{name}", stand_in)

    with closing(SimulatedDrive(Path.cwd() / "usb")) as drive:

        def unplug(*_):
            drive.is_mounted = False
            return ExitCode.DONE

        assert mesh("bake", "shot.blend", *output).code == ExitCode.DONE
        if moment == "before":
            unplug()
            monkeypatch.delattr("mesh.cli.rendering.bake.prepare_bake")
        else:
            monkeypatch.setattr("mesh.cli.rendering.bake.wait_for_bake", unplug)
        outcome = mesh("bake", "shot.blend", *output)

    assert f"on the drive at {drive.mount}, which is not mounted" in outcome.err
    assert (outcome.code, len(written)) == (ExitCode.REFUSED, 1)
