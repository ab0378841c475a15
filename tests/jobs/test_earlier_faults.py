"""Which results of the releases up to 0.5.0 are stale, because a library's path has needed a repair."""

from dataclasses import replace

import pytest

from mesh.config.paths import Paths
from mesh.engines.blender.repairs import earlier_faults
from mesh.jobs.planning.file_states import Comparison
from mesh.jobs.results.freshness import are_alike
from mesh.jobs.results.recipes import JobRecipe, Records

OLD, NEW = "1" * 64, "2" * 64
RENDERED = JobRecipe("shot", {"engine": "blender"})


def today(*kinds):
    repairs = [{"kind": kind, "library": f"{kind}.blend", "written": f"P:\\{kind}.blend"} for kind in kinds]
    return replace(RENDERED, earlier_faults=earlier_faults(repairs))


@pytest.fixture
def records(tmp_path, monkeypatch):
    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    return Records(Paths.locate())


def why_stale(records, rendered, now, systems=("Linux",)):
    records.save(OLD, rendered)
    reread = Records(records.paths)
    return Comparison(reread, {}, now, compare_scene=lambda *_: None, systems=systems).why_stale(OLD)


@pytest.mark.parametrize(
    ("kinds", "systems", "resaved", "named"),
    [
        ((), ("Windows",), ("shot.blend",), ""),
        (("volume",), ("Linux",), (), "volume"),
        (("drive",), ("Linux",), (), "drive"),
        (("absolute_with_files",), ("Linux",), (), "absolute_with_files"),
        (("bare",), ("Linux",), (), "bare"),
        (("above_root",), ("Linux",), (), "above_root"),
        (("absolute",), ("Linux",), ("shot.blend",), ""),
        (("absolute",), ("Linux", "Windows"), (), "absolute"),
        (("absolute",), ("macOS",), (), "absolute"),
        (("spelling",), ("Linux", "Windows"), (), ""),
        (("spelling",), ("Linux",), ("shot.blend",), "spelling"),
        (("spelling", "absolute", "volume", "drive"), ("Linux",), (), "volume"),
    ],
)
def test_a_result_is_stale_only_if_its_repair_has_lost_data(records, kinds, systems, resaved, named):
    reason = why_stale(records, replace(RENDERED, resaved=resaved), today(*kinds), systems)

    expected = f"an earlier release may have lost poses and overrides of {named}.blend, which is linked as P:\\{named}.blend"
    assert reason == (expected if named else "")


def test_an_absolute_path_has_lost_data_if_this_machine_has_windows(records, monkeypatch):
    monkeypatch.setattr("mesh.system.locations.SYSTEM", "windows")
    assert why_stale(records, RENDERED, today("absolute"), systems=())


def test_the_results_of_this_release_are_sound(records):
    assert why_stale(records, today("volume"), today("volume")) == ""


@pytest.mark.parametrize(("kind", "is_sound"), [("absolute", True), ("volume", False)])
def test_a_scan_is_recorded_for_a_sound_job_even_if_it_has_no_current_file(records, kind, is_sound):
    records.save(OLD, RENDERED)
    shot = Comparison(records, {}, today(kind))
    shot.why_stale(OLD)

    shot.refresh([])

    assert (Records(records.paths).recipe(OLD).earlier_faults is not None) == is_sound


def test_a_condition_of_a_later_release_applies(records):
    assert why_stale(records, RENDERED, replace(RENDERED, earlier_faults={"new": "why"})) == "why"


@pytest.mark.parametrize(("kind", "is_alike"), [("volume", False), ("spelling", True)])
def test_wrong_and_corrected_frames_are_two_versions(records, kind, is_alike):
    records.save(OLD, RENDERED)
    records.save(NEW, today(kind))
    assert are_alike(records, OLD, NEW) == are_alike(records, NEW, OLD) == is_alike
