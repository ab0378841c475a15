"""Turns the plan of an ordinary job into that of a progressive still or a live view."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from mesh.engines.blender.inside.piece_versions import SUMS_SINCE
from mesh.engines.blender.settings import Options, SamplingMode
from mesh.engines.blender.versions import dotted, how_to_get, numbers
from mesh.engines.contract import NoBuild, Plan, Wish
from mesh.errors import MeshError
from mesh.scenes.pack import listed

_RECOMMENDED = (4, 5)
"""The first long-term release that can render a range of samples."""


class NotProgressiveScene(MeshError):
    """{file} cannot be rendered progressively, because it uses {obstacle}. Change that, or render it without --progressive."""


class NotLiveScene(MeshError):
    """{file} cannot be viewed live, because it uses {obstacle}."""


class TooOldToSample(NoBuild):
    """Blender {asked} cannot render progressive stills or live views. Remove --blender, or choose {since} or newer."""


def sampling_mode(wish: Wish[Options]) -> SamplingMode | None:
    if wish.live:
        return SamplingMode.LIVE
    return SamplingMode.PROGRESSIVE if wish.progressive else None


def able_to_sample(options: Options, builds: Sequence[str]) -> list[str]:
    """Return the builds that can render a range of samples. Raises NoBuild if none can, or if another was asked for."""
    able, since = [build for build in builds if numbers(build)[:2] >= SUMS_SINCE], dotted(SUMS_SINCE)
    if () < numbers(options.blender)[:2] < SUMS_SINCE:
        raise TooOldToSample(asked=options.blender, since=since)
    if not able:
        reason = "Progressive stills and live views need it, because older versions cannot render a range of samples."
        remedy = how_to_get(Options(options.blender, saved_by=max(options.saved_by[:2], _RECOMMENDED)))
        raise NoBuild(engine="blender", which=f" {since} or newer", hint=f"{reason} " + remedy)
    return able


def plan_sampling(plan: Plan[Options], facts: Any, file: str) -> Plan[Options]:
    """`facts["sampling"]` comes from `inspect_sums` or `inspect_live` in `inside/`."""
    about, is_live = facts["sampling"], plan.options.sampling is SamplingMode.LIVE
    obstacles, notes = list(about["obstacles"]), list(about["notes"])
    if (names := facts["simulated"]) and is_live:
        notes.append(
            f"a simulation that is not baked may look different in the live view. Bake {listed(names)} to see it correctly"
        )
    elif names:
        obstacles.append(f"a simulation that is not baked (bake {listed(names)} first)")
    refusal = NotLiveScene if is_live else NotProgressiveScene
    problems = tuple(refusal(file=file, obstacle=obstacle) for obstacle in obstacles)
    is_new = not (is_live or facts["bakes"]["plain"])
    options = replace(plan.options, simulates=False, play_simulations=False, exact_simulations=is_new)
    plan = replace(plan, options=options, notes=(*plan.notes, *notes), problems=plan.problems + problems)
    if is_live or problems:
        return plan
    from mesh.engines.blender.sampling.passes import PassLayout  # which loads numpy

    planes = PassLayout.read(about["layout"]).planes
    picture = replace(plan.picture, bucket=0, planes=planes, has_last_step=True)
    return replace(plan, picture=picture, options=replace(options, samples=about["samples"]))
