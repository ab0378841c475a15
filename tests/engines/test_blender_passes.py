"""`--keep-passes` in a plan. tests/system/test_differential.py compares the files with Blender's own."""

from dataclasses import replace

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.baking.planning import bake_for
from mesh.engines.blender.log_warnings import warning_in
from mesh.engines.blender.settings import BakeOptions, FileFormat, Options
from mesh.engines.contract import Wish
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.model.traits import without_passes
from tests.engines.test_blender import PIECES, looked  # noqa: F401 - a fixture

KEEPING = Options(keep_passes=True)


@pytest.mark.parametrize("pieces", [None, PIECES])
@pytest.mark.parametrize("images", [("*.png",), ("*.exr",), ("*_L.png", "*_R.png")])
def test_the_passes_are_the_last_file_of_every_frame(looked, images, pieces):  # noqa: F811
    files = looked(asked=KEEPING, pictures=images, pieces=pieces).picture.files

    assert (files, without_passes(files)) == ((*images, "*.passes.exr"), images)


def test_a_frames_only_file_is_its_image_whatever_its_name():
    assert without_passes(("*.passes.exr",)) == ("*.passes.exr",)


def test_only_a_job_that_keeps_passes_needs_newer_nodes_and_has_another_recipe():
    assert (features_of(KEEPING) & Feature.COLOR, features_of(Options())) == (Feature.COLOR, 0)
    assert (Blender().result_options(KEEPING), Blender().result_options(Options())) == (
        {"keep-passes": True},
        {},
    )


def test_a_job_that_keeps_passes_shares_its_bake_with_one_that_does_not():
    bake = BakeOptions(("cloth",), 1, 9, size=(64, 64))

    assert bake_for(KEEPING, bake, [1], ()).options == bake_for(Options(), bake, [1], ()).options


def test_a_scene_without_passes_is_refused(looked):  # noqa: F811
    (problem,) = looked(asked=KEEPING, against_passes="sequencer strips make its picture").problems

    assert "sequencer strips make its picture. Change that, or render it without --keep-passes" in str(
        problem
    )


def test_a_pass_in_a_png_is_refused_with_a_remedy_that_is_accepted(tmp_path):
    options = Options(passes=("depth",), file_format=FileFormat.PNG)

    (refusal,) = Blender().check(Wish(tmp_path, options))

    assert "Add --keep-passes" in str(refusal)
    assert Blender().check(Wish(tmp_path, replace(options, keep_passes=True))) == ()


@pytest.mark.parametrize(("name", "is_warning"), [("discarded-view", False), ("frame.passes.exr", True)])
def test_the_save_that_only_loads_the_views_is_no_warning(name, is_warning):
    line = f"Error: Image 'Render Result' could not be saved to '/work/frame/passes/{name}'"

    assert bool(warning_in(line)) == is_warning
