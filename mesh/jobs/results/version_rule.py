"""The one rule for which jobs are one version of a shot. The history and the warnings about mixed files use it (docs/design/shots.md)."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Hashable, Mapping
from dataclasses import replace

from mesh.engines.earlier_faults import FaultCondition
from mesh.jobs.results.recipes import JobRecipe, Records


def version_keys(recipes: Mapping[str, JobRecipe]) -> dict[str, Hashable]:
    """Give the jobs of one version the same key. Jobs with the same tag are one, and a job without a tag joins those with its content."""
    keys: dict[str, Hashable] = {
        job: recipe.version.id if recipe.version else job for job, recipe in recipes.items()
    }
    if all(recipe.version for recipe in recipes.values()):
        return keys
    by_content: dict[Hashable, dict[str, JobRecipe]] = defaultdict(dict)
    for job, recipe in recipes.items():
        if (content := _content(recipe)) is not None:
            by_content[content][job] = recipe
    for content, alike in by_content.items():
        tags = [recipe.version.id for recipe in alike.values() if recipe.version]
        for job, recipe in alike.items():
            if recipe.version is None:
                is_faulty = any(earlier_fault(recipe, other) for other in alike.values())
                keys[job] = tags[-1] if tags and not is_faulty else (content, is_faulty)
    return keys


def are_one_version(records: Records, job: str, other: str) -> bool:
    """For two jobs with files in one folder. Tags say nothing across shots, so the content decides there."""
    first, second = records.recipe(job), records.recipe(other)
    if job == other or not (first and second):
        return job == other
    if (first.name, first.folder) != (second.name, second.folder):
        first, second = replace(first, version=None), replace(second, version=None)
    keys = version_keys({job: first, other: second})
    return keys[job] == keys[other]


def _content(recipe: JobRecipe) -> Hashable:
    """None if it is not known, so that the job is a version of its own."""
    named = [file for file in recipe.inputs if file.name and file.exists]
    if not (named and recipe.options):
        return None
    inputs = frozenset((file.name, file.digest or file.mark) for file in named)
    return json.dumps(recipe.options, sort_keys=True), inputs


def earlier_fault(old: JobRecipe, new: JobRecipe) -> str:
    """Why the release that has rendered `old` may have got the scene of `new` wrong, or an empty string."""
    if old.earlier_faults is not None:
        return ""
    applies: dict[str, bool] = {
        FaultCondition.OTHER_SYSTEM: False,  # on a farm with other systems, `shot_recipe` has made it ALWAYS
        FaultCondition.RESAVED: bool(old.resaved),
    }
    faults = (new.earlier_faults or {}).items()
    return next((reason for condition, reason in faults if applies.get(condition, True)), "")
