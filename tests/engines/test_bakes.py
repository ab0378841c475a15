"""The rules of baking that need no Blender: what is planned, what an archive may hold, and which farms can render behind a bake."""

from __future__ import annotations

import zipfile
from dataclasses import replace
from types import SimpleNamespace

import pytest

from mesh.api.terms import JobTerms
from mesh.engines.bakes import BAKE_PICTURE
from mesh.engines.blender import Blender
from mesh.engines.blender.baking import archive
from mesh.engines.blender.baking.planning import NothingToBake, plan_baking, plan_rendering
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Plan
from mesh.jobs.behind_bake import why_not_behind_bake
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.model.ids import JobId
from mesh.model.inputs import Inputs
from mesh.model.rerenders import Rerender
from mesh.model.status import NodeState

KEY = "0123456789ab"
CLOTH = {"kind": "CLOTH", "owner": "Flag", "key": KEY, "first": 3, "last": 20, "matched": False}
PLAN = Plan((), (1,), BAKE_PICTURE, Options(simulates=True))


def facts(groups=((CLOTH,),), **bakes):
    usual = {
        "obstacles": (),
        "impossible": (),
        "refused": {},
        "window": 1,
        "reads_scene": False,
        "plain": True,
    }
    return {
        "simulated": ["Flag"],
        "frames": [1, 40, 1],
        "size": [64, 48],
        "unknown_colors": [],
        "bakes": {"groups": groups} | usual | bakes,
    }


def planned(found, size=None, frames=(1,), **options):
    plan = replace(PLAN, frames=frames, options=replace(PLAN.options, **options))
    return plan_rendering(plan, found, size, "shot.blend")


def bake_of(plan, frames=(8,)):
    return Blender().bake_for(plan.options, frames, ())


def test_a_bake_runs_from_the_start_of_the_simulation_to_the_last_frame_that_is_read():
    plan = planned(facts())

    assert bake_of(plan, (8, 12)).frames == tuple(range(3, 14))
    assert bake_of(plan, (1, 40)).frames == tuple(range(42))


def test_frames_after_the_scene_s_end_extend_the_bake_also_if_the_job_is_resubmitted():
    within, beyond = (bake_of(planned(facts()), (frame,)) for frame in (40, 41))

    assert (within.options.bake.extended_to, beyond.options.bake.extended_to) == (None, 41)
    assert not features_of((within.options, within.reader)) & Feature.SIMULATIONS
    assert features_of(beyond.options) & features_of(beyond.reader) & Feature.SIMULATIONS


@pytest.mark.parametrize("change", [{"camera": "Close"}, {"samples": 4}, {"size": (64, 48)}])
def test_a_bake_is_shared_by_jobs_with_other_options_unless_the_simulation_can_see_them(change):
    def is_shared(found, **both):
        return bake_of(planned(found, **both)).options == bake_of(planned(found, **both, **change)).options

    assert is_shared(facts())
    assert not is_shared(facts(reads_scene=True))
    assert not is_shared(facts(), allow_scripts=True)


@pytest.mark.parametrize(
    ("plan", "is_new"),
    [
        (planned(facts()), False),
        (planned(facts(), play_simulations=True), False),
        (planned(facts(reads_scene=True)), False),
        (planned(facts(reads_scene=True), camera="Close"), True),
        (planned(facts(plain=False)), True),
        (planned(facts(plain=False) | {"simulated": []}), True),
        (planned(facts(obstacles=["motion blur is animated"])), True),
        (planned(facts(), frames=(41,)), True),
    ],
)
def test_earlier_releases_take_part_only_if_they_give_the_same_pictures(plan, is_new):
    for options in (plan.options, Blender().without_bake(plan.options)):
        assert bool(features_of(options) & Feature.SIMULATIONS) == is_new


def test_a_job_on_one_node_says_why():
    assert "because motion blur is animated" in planned(facts(obstacles=["motion blur is animated"])).notes[0]
    chosen = planned(facts(), play_simulations=True)
    assert "--play-simulations" in chosen.notes[0]
    assert chosen.options == Blender().without_bake(planned(facts()).options) == PLAN.options


def test_a_scene_that_no_node_can_bake_is_refused_with_the_object_s_name():
    (problem,) = planned(facts(impossible=["the fluid of Pool follows guides"])).problems

    assert "shot.blend cannot be rendered unbaked, because the fluid of Pool" in str(problem)


def test_a_scene_without_anything_to_bake_is_refused_with_the_reason(tmp_path):
    with pytest.raises(NothingToBake, match="because Flag is linked from a library"):
        plan_baking(
            PLAN,
            facts((), refused={"Flag": "Flag is linked from a library"}),
            None,
            program="",
            scene=tmp_path,
        )


def test_a_baked_file_that_loses_its_colour_settings_gets_a_note(tmp_path):
    found = facts() | {"unknown_colors": ['the view "Film"']}

    (note,) = plan_baking(PLAN, found, None, program="", scene=tmp_path).notes

    assert 'lacks the view "Film", so the baked file gets Blender\'s defaults' in note


def test_a_frame_outside_a_cache_reads_its_nearest_frame_and_a_missing_file_is_an_error(tmp_path):
    last = tmp_path / f"{archive.PREFIX}{KEY}_000020_00.bphys"
    last.touch()

    assert list(archive.files_of(tmp_path, CLOTH, 25)) == [last]
    with pytest.raises(archive.CacheNotWritten, match="Flag at frame 3"):
        list(archive.files_of(tmp_path, CLOTH, 1))


@pytest.mark.parametrize(
    "name", [f"{KEY}/../../a.json", f"/{KEY}/a.json", f"{KEY}/start.py", "ba9876543210_000001_00.bphys"]
)
def test_an_archive_holds_only_cache_files_of_its_job(tmp_path, name):
    with zipfile.ZipFile(tmp_path / "frame.zip", "w") as written:
        written.writestr(name, b"data")

    with pytest.raises(archive.BadCache):
        archive.extract(tmp_path / "frame.zip", 1, [KEY], tmp_path / "caches")
    assert not (tmp_path / "caches").exists()


def test_frames_of_runs_that_differ_are_not_attached(tmp_path):
    baking = plan_baking(PLAN, facts([[{**CLOTH, "last": 4}]]), None, program="", scene=tmp_path).baking
    cache = tmp_path / f"{archive.PREFIX}{KEY}_000003_00.bphys"
    cache.write_bytes(b"data")

    def unpack(*lineages):
        files = [tmp_path / f"{number}.zip" for number in range(2)]
        for file, (before, after) in zip(files, lineages, strict=True):
            archive.write_archive(file, tmp_path, [cache], (before * 16 + after * 16).encode())
        baking.unpack(baking.jobs[0], files, tmp_path / "caches")

    unpack("ab", "bc")
    assert (tmp_path / "caches" / f"{KEY}_000003_00.bphys").read_bytes() == b"data"
    with pytest.raises(archive.BadCache, match="another run"):
        unpack("ab", "xc")


def test_a_rerendered_cache_frame_is_inherited_by_the_frames_that_read_it():
    inputs = Inputs(JobId(bytes(32)), range(-2, 30), BAKE_PICTURE, window=1)

    assert inputs.frames_of(-1) == (-2, -1, 0)
    assert inputs.inherited([Rerender("7,20-21", 5)]) == (Rerender("6-8,19-22", 5),)


@pytest.mark.parametrize(
    ("new", "old", "on", "follows"),
    [("a", "", (), True), ("a", "b", (), False), ("ac", "b", (), True), ("ac", "b", ("b",), False)],
)
def test_older_nodes_are_left_out_only_if_two_others_remain(new, old, on, follows):
    alike = {"state": NodeState.ALIVE, "tags": (), "builds": (("blender", "4.5", frozenset()),)}
    nodes = [
        SimpleNamespace(
            name=name, short="", node="", is_me=name == "a", features=("bakes",) * (name in new), **alike
        )
        for name in new + old
    ]

    def why(options):
        return why_not_behind_bake(
            SimpleNamespace(nodes=nodes), "blender", "4.5", (), JobTerms(on=on), options
        )

    assert why(Options()) == "" if follows else "the release of mesh on b cannot" in why(Options())
    assert why(Options(exact_simulations=True)) == ""
