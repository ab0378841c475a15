"""The generator of batches, as far as it works without a Blender. `tests/system/test_generated_batches.py` has the rest."""

import subprocess
import sys

import pytest

from tools.differential.batches.designs import Layer, Source
from tools.differential.batches.promises import promise_of
from tools.differential.batches.recipes import BLENDER_5, SLOTS, chosen, names_of, parse, unmet_needs
from tools.differential.batches.seeds import MAX_JOBS, generate, reduce
from tools.differential.batches.trials import verdict_on_batch
from tools.differential.blenders import ROOT
from tools.differential.recipes import BadRecipe
from tools.differential.trials import Verdict

NEWEST = frozenset({BLENDER_5})


def promise(names):
    return promise_of(parse(names.split()))


def test_a_hundred_seeds_are_small_and_valid_and_have_every_choice():
    recipes = [generate(seed, NEWEST) for seed in range(100)]

    assert [recipe for recipe in recipes if unmet_needs(recipe, NEWEST)] == []
    assert max(len(promise_of(recipe).jobs) for recipe in recipes) == MAX_JOBS
    for slot, names in SLOTS.items():
        assert {chosen(recipe, slot) for recipe in recipes} == set(names)
    assert generate(7, NEWEST) == recipes[7]


@pytest.mark.parametrize(("names", "message"), [("fog", "no choice fog"), ("mist depth", "alternatives")])
def test_bad_names_are_refused(names, message):
    with pytest.raises(BadRecipe, match=message):
        parse(names.split())


def test_the_reference_loads_nothing_of_the_product():
    script = (
        "import sys, tools.differential.batches.building;"
        "print([name for name in sys.modules if name.partition('.')[0] == 'mesh'])"
    )
    assert subprocess.check_output((sys.executable, "-c", script), cwd=ROOT, text=True) == "[]\n"


@pytest.mark.parametrize(
    ("names", "arguments", "jobs"),
    [
        ("linked_camera cameras_by_name", "--cameras Camera,Dolly", "shot-Camera shot-Dolly"),
        (
            "same_file_name cameras_by_name",
            "--cameras Camera,Camera [set.blend.001]",
            "shot-Camera shot-Camera_set.blend.001",
        ),
        ("active_in_rig all_cameras", "--cameras all", "shot-Main shot-Camera shot-Crane"),
        ("namesake_scene all_scenes", "--scenes all", "shot-Shot shot-Shot_old.blend"),
        ("disabled_layer each_view_layer", "--each-view-layer", "shot-Hero shot-Set"),
    ],
)
def test_options_and_jobs_have_the_promised_names(names, arguments, jobs):
    promised = promise(names)

    assert " ".join(promised.arguments) == arguments
    assert " ".join(job.name for job in promised.jobs) == jobs


def test_the_reference_of_a_layer_has_the_needed_pass_and_only_its_own_files():
    scene = promise("file_input_per_layer mist nested_groups each_view_layer").jobs[1].scene

    assert scene.layers == (Layer("Set", frozenset({"mist", "other_aov", "other_light_group"})),)
    assert scene.compositor.main == (Source("Set", "mist"),)
    assert [file.name for file in scene.compositor.files] == ["Set"]
    assert (scene.compositor.wiring, scene.compositor.is_graded) == ("direct", True)


@pytest.mark.parametrize(
    ("names", "follows"),
    [
        ("shared_camera cameras_by_name", True),
        ("shared_camera plain_camera", False),
        ("backdrop_marker cameras_by_name", False),
    ],
)
def test_a_backdrop_follows_the_camera_or_needs_a_note(names, follows):
    promised = promise(f"one_layer {names}")

    scene = promised.jobs[0].scene
    assert (scene.backdrop.active == scene.active) is follows
    assert promised.notes == ([] if follows else [("ReadPlate", "Backdrop")])


@pytest.mark.parametrize(
    ("names", "status", "printed", "found", "verdict"),
    [
        ("disabled_layer", 0, "Note: 'Fog' is left out", [], Verdict.SAME),
        ("disabled_layer", 0, "Note: 'Foggy' is left out", [], Verdict.DIFFERENT),
        ("disabled_layer", 0, "Note: 'Fog' is left out, and frames may differ", ["a gap"], Verdict.DIFFERENT),
        ("disabled_layer", 2, "mesh: 'Fog' is left out", [], Verdict.REFUSED),
        ("combined", 0, "Note: shot-Hero: ReadSet\nNote: shot-Set: ReadHero", [], Verdict.SAME),
        ("combined", 0, "Note: shot-Hero: ReadHero\nNote: shot-Set: ReadSet", [], Verdict.DIFFERENT),
        ("combined three_layers", 2, "mesh: nothing reads 'Fog'", [], Verdict.SAME),
        ("combined three_layers", 2, "mesh: something else", [], Verdict.DIFFERENT),
        ("combined three_layers", 0, "Note: nothing reads 'Fog'", [], Verdict.DIFFERENT),
        ("combined three_layers", 1, "submitted as 17f3-b7c5\n'Fog' failed", [], Verdict.FAILED),
    ],
)
def test_a_batch_passes_only_with_the_promised_files_and_messages(names, status, printed, found, verdict):
    assert verdict_on_batch(promise(f"{names} each_view_layer"), status, printed, found).verdict is verdict


def test_a_failure_is_reduced_to_its_cause_and_what_that_needs():
    recipe = parse(
        ["two_libraries", "idle_rig", "combined", "mist", "muted_mix", "all_cameras", "placeholders"]
    )

    reduced = reduce(recipe, NEWEST, lambda simpler: "muted_mix" in simpler)

    assert names_of(reduced) == ["combined", "muted_mix", "all_cameras"]
