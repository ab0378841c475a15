"""Judges many scenes, and logs each result at once, so that an interrupted run can resume."""

from __future__ import annotations

import shutil
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from random import Random

import psutil

from tools.differential import report
from tools.differential.recipes import Recipe, is_possible, names_of, parse, with_defaults
from tools.differential.report import Result
from tools.differential.seeds import cover, recipes_of
from tools.differential.trials import Bench, Verdict, reduce

Scenes = Iterator[tuple[int | None, Recipe]]
"""Each recipe with its seed, if it has one. The functions that return this read the log when the first is needed."""
KINDS = {
    "animations": ("", "one_frame"),
    "stills": (
        "one_frame split two_nodes multilayer_exr",
        "border stereo grease_pencil second_layer composited_scene",
    ),
}
"""The choices that each kind of scene has, and the traits that it lacks. Those of a still would keep it whole."""


def not_passed(log: Path) -> Scenes:
    yield from ((one.seed, parse(one.names)) for one in report.read(log) if one.verdict is not Verdict.SAME)


def not_tried(log: Path, seeds: range, abilities: frozenset[str], kind: str | None = None) -> Scenes:
    tried = {parse(one.names) for one in report.read(log)}
    for seed, drawn in recipes_of(seeds, abilities):
        recipe = _as_kind(drawn, kind, abilities) if kind else drawn
        if "no_textures" in abilities:
            recipe = with_defaults(one for one in recipe if "texture" not in one.traits)
        if recipe not in tried and is_possible(recipe, abilities):
            yield seed, recipe


def _as_kind(recipe: Recipe, kind: str, abilities: frozenset[str]) -> Recipe:
    """Keep as many of the recipe's choices as fit a key of `KINDS`."""
    names, unwanted = (words.split() for words in KINDS[kind])
    chosen = [one for one in parse(names) if one.name in names]
    if "split" in names and "simulation" in recipe[0].traits:
        recipe = (*recipe[:-1], parse(["baked_on_disk"])[-1])
    for one in recipe:
        is_free = all(one.slot is not other.slot for other in chosen)
        if (
            is_free
            and one.traits.isdisjoint(unwanted)
            and is_possible(with_defaults((*chosen, one)), abilities)
        ):
            chosen.append(one)
    return with_defaults(chosen)


def for_uncovered_pairs(log: Path, abilities: frozenset[str]) -> Scenes:
    results = report.read(log)
    recipes = cover(report.uncovered(results, abilities), Random(len(results)), abilities)
    yield from ((None, recipe) for recipe in recipes)


def run(bench: Bench, scenes: Iterable[tuple[int | None, Recipe]], log: Path, *, reduces: bool) -> None:
    known: list[tuple[Verdict, list[str]]] = []
    for seed, recipe in scenes:
        before = processor_seconds()
        outcome = bench.judge(recipe)
        seconds, names, verdict = round(processor_seconds() - before, 1), names_of(recipe), outcome.verdict
        print(f"{'-' if seed is None else seed} {verdict}: {' '.join(names)} ({seconds} s)", flush=True)
        reduced = None
        if verdict is Verdict.SAME:
            shutil.rmtree(bench.folder_of(recipe))
        elif reduces and verdict.is_fault:
            # A scene that contains a known fault is not reduced. After the fix, `--again` shows if it has another.
            reduced = next((few for same, few in known if same is verdict and set(few) <= set(names)), None)
            if reduced is None:
                reduced = names_of(_reduce(bench, recipe, verdict))
                known.append((verdict, reduced))
            print(f"  reduced to: {' '.join(reduced)}", flush=True)
        report.append(log, Result(seed, names, verdict, outcome.details, reduced, seconds))


def _reduce(bench: Bench, recipe: Recipe, verdict: Verdict) -> Recipe:
    def still_fails(simpler: Recipe) -> bool:
        if bench.judge(simpler).verdict is verdict:
            return True
        shutil.rmtree(bench.folder_of(simpler), ignore_errors=True)
        return False

    return reduce(recipe, bench.blender.abilities, still_fails)


def processor_seconds() -> float:
    """Of this process and its descendants, including those that have ended."""
    total, me = 0.0, psutil.Process()
    for process in (me, *me.children(recursive=True)):
        with suppress(psutil.NoSuchProcess):
            total += sum(process.cpu_times()[:4])
    return total
