"""Decides at submit what becomes of a scene's unbaked simulations. `inside/sim_limits.py` provides the facts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.engines.bakes import BakeJob
from mesh.engines.blender.baking.scene import SceneBaking
from mesh.engines.blender.builds import FLOWS
from mesh.engines.blender.settings import MAX_SIMULATIONS, BakeOptions, Options
from mesh.engines.contract import Plan
from mesh.errors import MeshError
from mesh.scenes.pack import listed

MAX_JOBS = 16
"""Of one `mesh bake`. Further groups share these jobs."""
_TOO_MANY = f"the scene has more than {MAX_SIMULATIONS} simulations"

Described = dict[str, Any]


class NothingToBake(MeshError):
    """{file} has no simulation that the farm can bake{reason}"""

    kind = "NothingToBake"


def plan_rendering(plan: Plan[Options], facts: Any) -> Plan[Options]:
    """Have a job render behind a bake if its pictures are sure to be right. Otherwise one node plays the simulations."""
    options, about = replace(plan.options, play_simulations=False), facts["bakes"]
    if not facts["simulated"]:
        return replace(plan, options=options)
    found = [one for group in about["groups"] for one in group]
    obstacles = [
        *["you chose --play-simulations"] * plan.options.play_simulations,
        *about["obstacles"],
        *[_TOO_MANY] * (len(found) > MAX_SIMULATIONS),
    ]
    note = f"the simulation of {listed(facts['simulated'])} is not baked, so one machine "
    if obstacles:
        note += (
            f"renders all frames in order. The others cannot render behind a bake, because {obstacles[0]}. "
            "Bake it in Blender to render on all machines"
        )
    else:
        note += "bakes it while the others render the frames that are ready"
        options = replace(options, simulates=False, bake=_bake_options(found), cache_window=about["window"])
    return replace(plan, options=options, notes=(*plan.notes, note))


def plan_baking(plan: Plan[Options], facts: Any, program: str, scene: Path) -> Plan[Options]:
    """Plan a job for each independent group of simulations. Raises NothingToBake."""
    groups, refused = facts["bakes"]["groups"], facts["bakes"]["refused"]
    found = [one for group in groups for one in group]
    if not 0 < len(found) <= MAX_SIMULATIONS:
        reason = _TOO_MANY if found else next(iter(refused.values()), "")
        remedy = ". To bake a simulation again, delete its bake in Blender and save the file."
        raise NothingToBake(
            file=scene.name, reason=f", because {reason}. Bake it in Blender." if reason else remedy
        )
    jobs = []
    for index in range(min(len(groups), MAX_JOBS)):
        members = [one for group in groups[index::MAX_JOBS] for one in group]
        bake = _bake_options(members)
        job = _job(plan.options, bake, range(bake.first, bake.last + 1), plan.needs)
        jobs.append(replace(job, subject=members[0]["owner"]))
    notes = (
        f"{name} is left unbaked, because {reason}. Bake it in Blender" for name, reason in refused.items()
    )
    baking = SceneBaking(jobs, found, program, scene)
    return replace(plan, options=jobs[0].options, needs=jobs[0].needs, notes=tuple(notes), baking=baking)


def bake_for(options: Options, bake: BakeOptions, frames: Sequence[int], needs: Sequence[str]) -> BakeJob:
    """Return the job that bakes what these frames read, from the start of the simulations."""
    window = options.cache_window
    read = {frame + step for frame in frames for step in range(-window, window + 1)}
    leading = range(bake.first, min(bake.last, max(read, default=0)) + 1)
    return replace(_job(options, bake, sorted(read.union(leading)), needs), window=window)


def _bake_options(members: Sequence[Described]) -> BakeOptions:
    keys = tuple(sorted(one["key"] for one in members))
    return BakeOptions(keys, min(one["first"] for one in members), max(one["last"] for one in members))


def _job(options: Options, bake: BakeOptions, frames: Sequence[int], needs: Sequence[str]) -> BakeJob:
    """Leave out all render settings, so that a job with another camera or more samples finds the same bake."""
    kept = ("blender", "scene", "allow_scripts", "saved_by", "home", "needs_file_map")
    own = Options(**{name: getattr(options, name) for name in kept}, bake=bake, bakes_only=True)
    return BakeJob(own, tuple(frames), (FLOWS,) * (FLOWS in needs))
