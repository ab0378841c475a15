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
from mesh.model.ids import JobId
from mesh.model.inputs import Inputs
from mesh.model.rerenders import Rerender
from mesh.model.status import NodeState

KEY = "0123456789ab"
CLOTH = {"kind": "CLOTH", "owner": "Flag", "key": KEY, "first": 3, "last": 20}
PLAN = Plan((), (1,), BAKE_PICTURE, Options(simulates=True))


def facts(groups=((CLOTH,),), obstacles=(), refused=None):
    bakes = {"groups": groups, "obstacles": obstacles, "refused": refused or {}, "window": 1}
    return {"simulated": ["Flag"], "bakes": bakes}


def test_a_bake_runs_from_the_start_of_the_simulation_to_the_last_frame_that_is_read():
    options = plan_rendering(PLAN, facts()).options

    assert Blender().bake_for(options, (8, 12), ()).frames == tuple(range(3, 14))
    assert Blender().bake_for(options, (1, 40), ()).frames == (*range(21), 39, 40, 41)
    other = replace(options, samples=4, camera="Close")
    assert Blender().bake_for(other, (8,), ("eevee",)) == Blender().bake_for(options, (8,), ())


@pytest.mark.parametrize(
    ("plan", "obstacles", "reason"),
    [
        (PLAN, ["motion blur is animated"], "because motion blur is animated"),
        (replace(PLAN, options=replace(PLAN.options, play_simulations=True)), [], "--play-simulations"),
    ],
)
def test_a_played_simulation_says_why_and_needs_no_feature(plan, obstacles, reason):
    planned = plan_rendering(plan, facts(obstacles=obstacles))

    assert reason in planned.notes[0]
    assert planned.options == Blender().without_bake(plan_rendering(PLAN, facts()).options) == PLAN.options
    assert features_of((planned.options, Blender().traits(planned.options))) == 0


def test_a_scene_without_anything_to_bake_is_refused_with_the_reason(tmp_path):
    with pytest.raises(NothingToBake, match="because Flag is linked from a library"):
        plan_baking(PLAN, facts((), refused={"Flag": "Flag is linked from a library"}), "", tmp_path)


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
    baking = plan_baking(PLAN, facts([[{**CLOTH, "last": 4}]]), "", tmp_path).baking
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

    why = why_not_behind_bake(SimpleNamespace(nodes=nodes), "blender", "4.5", (), JobTerms(on=on))

    assert why == "" if follows else "the release of mesh on b cannot" in why
