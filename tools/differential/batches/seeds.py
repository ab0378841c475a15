"""The recipe of each seed, and the reduction of a failure to the fewest choices."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from tools.differential.batches.promises import promise_of
from tools.differential.batches.recipes import (
    FILE_SLOTS,
    REQUEST_SLOTS,
    SLOTS,
    Recipe,
    chosen,
    unmet_needs,
    with_choice,
)

MAX_JOBS = 6
_WEIGHTS = {
    "each_view_layer": 2,
    "all_cameras": 3,
    "saved_scene": 3,
    "no_backdrop": 2,
    "shared_camera": 2,
    "ambiguous_camera": 0.5,
    "ambiguous_scene": 0.5,
}
"""All other choices have the weight 1."""


def generate(seed: int, abilities: frozenset[str]) -> Recipe:
    """The options for cameras and scenes come last, so that they can be chosen to keep the batch small."""
    random = Random(seed)
    while True:
        recipe = Recipe()
        for slot in dict.fromkeys(("layer option", *FILE_SLOTS, *REQUEST_SLOTS)):
            options = [name for name in SLOTS[slot] if _fits(with_choice(recipe, slot, name), abilities)]
            (name,) = random.choices(options, [_WEIGHTS.get(name, 1) for name in options])
            recipe = with_choice(recipe, slot, name)
        if can_count(recipe):
            return recipe


def _fits(recipe: Recipe, abilities: frozenset[str]) -> bool:
    return not unmet_needs(recipe, abilities) and len(promise_of(recipe).jobs) <= MAX_JOBS


def can_count(recipe: Recipe) -> bool:
    """Whether its options change anything."""
    promise = promise_of(recipe)
    return bool(promise.refusals) or any(job.scene != promise.control for job in promise.jobs)


def reduce(recipe: Recipe, abilities: frozenset[str], still_fails: Callable[[Recipe], bool]) -> Recipe:
    """Replace choices by defaults until the failure needs each one that is left."""
    # Most faults lie either in the names or in the compositor, so one trial often removes half of the choices.
    groups = [
        ("cameras", "rig", "scenes", "backdrop", "camera option", "scene option", "output"),
        ("compositor", "layers", "pass", "wiring", "backdrop", "format", "layer option"),
        *((slot,) for slot in reversed(SLOTS)),
    ]
    tried, before = {recipe}, None
    while recipe != before:
        before = recipe
        for slots in groups:
            simpler = recipe.difference(chosen(recipe, slot) for slot in slots)
            if simpler not in tried and not unmet_needs(simpler, abilities) and can_count(simpler):
                tried.add(simpler)
                if still_fails(simpler):
                    recipe = simpler
    return recipe
