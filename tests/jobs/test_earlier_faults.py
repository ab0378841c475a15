"""Which results of the releases up to 0.5.0 are stale, and when an update scans a scene to find out."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.engines.blender.plan import NoBlenderHere
from mesh.engines.blender.repairs import earlier_faults
from mesh.engines.earlier_faults import HasEarlierFaults
from mesh.engines.registry import engine
from mesh.errors import MeshError, Mistakes
from mesh.jobs import submission
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.file_states import Comparison
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.submitting import draft_recipe
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.jobs.results.version_rule import are_one_version
from mesh.jobs.spec.json_specs import spec_from_json
from tests.jobs.test_updating import update

pytest_plugins = ("tests.support.cli_fixtures",)

OLD, NEW = "1" * 64, "2" * 64
RENDERED = JobRecipe("shot", {"engine": "blender"})


def today(*kinds):
    repairs = [{"kind": kind, "library": f"{kind}.blend", "written": f"P:\\{kind}.blend"} for kind in kinds]
    return replace(RENDERED, earlier_faults=earlier_faults(repairs))


@pytest.fixture
def records(tmp_path, monkeypatch):
    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    return Records(Paths.locate())


def why_stale(records, rendered, now):
    records.save(OLD, rendered)
    return Comparison(Records(records.paths), {}, now, compare_scene=lambda *_: None).why_stale(OLD)


@pytest.mark.parametrize(
    ("kinds", "resaved", "named"),
    [
        ((), ("shot.blend",), ""),
        (("volume",), (), "volume"),
        (("drive",), (), "drive"),
        (("absolute_with_files",), (), "absolute_with_files"),
        (("bare",), (), "bare"),
        (("above_root",), (), "above_root"),
        (("absolute",), ("shot.blend",), ""),
        (("spelling",), (), ""),
        (("spelling",), ("shot.blend",), "spelling"),
        (("spelling", "absolute", "volume", "drive"), (), "volume"),
    ],
)
def test_a_result_is_stale_only_if_its_repair_has_lost_data(records, kinds, resaved, named):
    reason = why_stale(records, replace(RENDERED, resaved=resaved), today(*kinds))

    expected = f"an earlier release may have lost poses and overrides of {named}.blend, which is linked as P:\\{named}.blend"
    assert reason == (expected if named else "")


@pytest.fixture
def old_shot(home, monkeypatch):
    """An earlier release has rendered frame 1 as a PNG. Returns that job, and the faults that each scan reports."""
    faults, scans = {}, []

    def prepare(wish):
        scans.append(prepared := submission.prepare(wish))
        return replace(prepared, plan=replace(prepared.plan, earlier_faults=faults))

    monkeypatch.setattr("mesh.jobs.planning.inspecting.prepare", prepare)
    update(file="triangle.gltf", output="out", frames="1")
    (job,) = (path.stem for path in home.recipes.glob("*.recipe"))
    records = Records(home)
    records.save(job, replace(records.recipe(job), earlier_faults=None))
    scans.clear()
    return SimpleNamespace(job=job, faults=faults, scans=scans)


@pytest.fixture
def engine_with_faults(monkeypatch):
    monkeypatch.setattr("mesh.jobs.planning.inspecting.HasEarlierFaults", type(engine("builtin")))


def planned(notes=None, **keys):
    spec, mistakes = (
        spec_from_json({"file": "triangle.gltf", "output": "out", "format": "png"} | keys),
        Mistakes(),
    )
    caller = Caller(Paths.locate(), lambda _spec: Client.connect(Paths.locate()))
    with Planner(caller if notes is None else replace(caller, note=notes.append)) as planner:
        jobs = planner.together(planner.plan(spec, mistakes), mistakes)
    mistakes.tell()
    return jobs[0]


@pytest.mark.parametrize(
    ("kind", "own", "other", "is_stale"),
    [
        ("absolute", "linux", "Linux", False),
        ("absolute", "linux", "Windows", True),
        ("absolute", "linux", "macOS", True),
        ("absolute", "windows", "Linux", True),
        ("spelling", "linux", "Windows", False),
    ],
)
def test_updates_notes_and_warnings_agree_on_the_farms_systems(
    old_shot, engine_with_faults, node, home, monkeypatch, kind, own, other, is_stale
):
    monkeypatch.setattr("mesh.jobs.planning.resources.locations", SimpleNamespace(SYSTEM=own))
    node.shown = replace(node.shown, nodes=tuple(replace(one, system=other) for one in node.shown.nodes))
    old_shot.faults.update(today(kind).earlier_faults)

    skipping = planned(frames="1-2", skip_existing=True)
    mixing = planned(frames="1", skip_existing=True, format=["png", "exr"])
    records = Records(home)
    records.file(draft_recipe(skipping, records), NEW, "")

    assert any("keeps outdated files" in note.text for note in skipping.notes) == is_stale
    assert any("mixes new files with old ones" in note.text for note in mixing.notes) == is_stale
    assert are_one_version(records, old_shot.job, NEW) != is_stale
    # The first of these updates takes the scan of the new job.
    for frames in ("1-2", "1-3"):
        assert planned(frames=frames, update=True).update.is_stale == is_stale


def test_only_blender_shots_are_scanned_again(old_shot, node):
    assert (planned(frames="1", update=True).update.is_stale, old_shot.scans) == (False, [])
    assert isinstance(engine("blender"), HasEarlierFaults)


def test_a_shot_whose_scan_fails_is_not_current_and_the_user_learns_why_it_was_scanned(
    old_shot, engine_with_faults, node, home, monkeypatch
):
    notes, failure = [], NoBlenderHere(file="triangle.gltf", hint="")
    monkeypatch.setattr("mesh.jobs.planning.inspecting.prepare", Mock(side_effect=failure))

    with pytest.raises(MeshError, match="Blender is needed"):
        planned(notes, frames="1", update=True)

    assert ["is scanned once" in note.text for note in notes] == [True]
    assert Records(home).recipe(old_shot.job).earlier_faults is None


def test_each_shot_of_an_earlier_release_is_scanned_once(old_shot, engine_with_faults, node):
    updates = [planned(frames="1", update=True).update for _ in range(3)]

    assert ([shot.is_stale for shot in updates], len(old_shot.scans)) == ([False] * 3, 1)


def test_a_shot_without_libraries_can_have_an_earlier_fault(old_shot, engine_with_faults, node):
    old_shot.faults["always"] = "it has cuts"
    assert planned(frames="1", update=True).update.reason == "it has cuts"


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
    inputs = (Input("shot.blend", "/shot.blend", digest="1"),)
    records.save(OLD, replace(RENDERED, inputs=inputs))
    records.save(NEW, replace(today(kind), inputs=inputs))
    assert are_one_version(records, OLD, NEW) == are_one_version(records, NEW, OLD) == is_alike
