"""Repeats some tests on the newest Blender, and in `make soak` on each since 5.0, which changed the compositor and formats."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.soak import few, soak_repeats
from tests.system import (
    test_addon,
    test_blender,
    test_blender_again,
    test_blender_devices,
    test_blender_pieces,
    test_blender_surprises,
)
from tests.system.conftest import blender_or_skip
from tests.system.test_blender import alone, scene
from tests.system.test_blender_again import job, session, versions
from tools.harness.system_blender import BETWEEN, NEWEST

__all__ = ["alone", "job", "scene", "session", "versions"]


@pytest.fixture(scope="module", params=few((NEWEST, *BETWEEN)))
def blender(request: pytest.FixtureRequest) -> Path:
    return blender_or_skip(request.param)


def test_an_animation_and_the_files_of_its_nodes_are_what_blender_alone_makes(
    blender: Path, scene: Path, alone: Path, tmp_path: Path
) -> None:
    test_blender.test_frames_are_what_blender_alone_makes_of_them_in_whatever_order(
        blender, scene, alone, tmp_path
    )


@pytest.mark.parametrize(
    ("variants", "cuts"),
    few([(("adaptive", "mattes", "textured"), (0, 9, 24)), *test_blender_pieces.VARIANTS]),
    ids=test_blender_pieces.name_of,
)
def test_a_denoised_still_in_pieces_is_what_blender_alone_makes(
    blender: Path, tmp_path: Path, variants: tuple[str, ...], cuts: tuple[int, ...]
) -> None:
    test_blender_pieces.test_pieces_add_up_to_what_blender_makes_alone(blender, tmp_path, variants, cuts)


def test_eevee_is_tried_by_the_name_that_it_has_again(blender: Path) -> None:
    test_blender_devices.test_a_card_on_which_only_workbench_works_offers_no_eevee(blender)


@soak_repeats("test_a_button_starts_a_mesh_and_brings_the_passes_of_f12_to_the_bit")
def test_the_button_brings_the_passes_of_f12(blender: Path, tmp_path: Path) -> None:
    test_addon.test_a_button_starts_a_mesh_and_brings_the_passes_of_f12_to_the_bit(tmp_path, blender)


@soak_repeats("test_the_files_of_nodes_are_foreseen_as_blender_writes_them")
def test_the_files_of_nodes_are_foreseen(blender: Path, tmp_path: Path) -> None:
    test_blender_surprises.test_the_files_of_nodes_are_foreseen_as_blender_writes_them(blender, tmp_path)


@soak_repeats("test_after_each_edit_the_picture_is_that_of_a_file_just_opened")
def test_an_open_scene_is_reused_without_changing_the_picture(versions, job, session, capsys):
    test_blender_again.test_after_each_edit_the_picture_is_that_of_a_file_just_opened(
        versions, job, session, capsys, cut=False
    )
