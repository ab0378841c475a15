"""`python -m tools.differential batches`: tries seeds or one recipe, and prints the command that repeats each failure."""

from __future__ import annotations

import shutil
import textwrap
from collections import Counter
from collections.abc import Iterable

from tools.differential.batches.promises import promise_of
from tools.differential.batches.recipes import Recipe, names_of
from tools.differential.batches.seeds import generate, reduce
from tools.differential.batches.trials import folder_of, judge
from tools.differential.runs import processor_seconds
from tools.differential.trials import Bench, Verdict

_RIGHTLY_REFUSED = "rightly refused"


def try_recipe(bench: Bench, recipe: Recipe) -> bool:
    outcome = judge(bench, recipe)
    print(f"{outcome.verdict}: see {folder_of(bench, recipe)}", *outcome.details.splitlines(), sep="\n  ")
    return outcome.verdict is Verdict.SAME


def try_seeds(bench: Bench, seeds: Iterable[int], command: str, *, reduces: bool = True) -> bool:
    """Returns whether no batch has failed, and at least one was rendered and has counted."""
    results, jobs, start = Counter[str](), 0, processor_seconds()
    for seed in seeds:
        recipe, before = generate(seed, bench.blender.basic_abilities), processor_seconds()
        outcome, promise = judge(bench, recipe), promise_of(recipe)
        verdict = outcome.verdict
        result = _RIGHTLY_REFUSED if verdict is Verdict.SAME and promise.refusals else verdict
        results[result] += 1
        jobs += len(promise.jobs) if result is Verdict.SAME else 0
        print(
            f"{seed} {result}: {' '.join(names_of(recipe))} ({processor_seconds() - before:.1f} s)",
            flush=True,
        )
        if verdict is Verdict.SAME:
            shutil.rmtree(folder_of(bench, recipe))
            continue
        print(textwrap.indent(outcome.details, "  "), flush=True)
        if reduces and verdict.counts:
            recipe = _reduced(bench, recipe, verdict)
        print(f"  {command} --choices {' '.join(names_of(recipe))}", flush=True)
    print(*(f"{count} {result}" for result, count in results.items()), sep=", ", end="; ")
    print(
        f"{jobs} jobs equal their references; {(processor_seconds() - start) / results.total():.1f} s a batch"
    )
    return jobs > 0 and set(results) <= {Verdict.SAME, _RIGHTLY_REFUSED, Verdict.NO_EFFECT}


def _reduced(bench: Bench, recipe: Recipe, verdict: Verdict) -> Recipe:
    def still_fails(simpler: Recipe) -> bool:
        if judge(bench, simpler).verdict is verdict:
            return True
        shutil.rmtree(folder_of(bench, simpler), ignore_errors=True)
        return False

    return reduce(recipe, bench.blender.basic_abilities, still_fails)
