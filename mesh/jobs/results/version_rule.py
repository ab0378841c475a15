"""The one rule for which jobs are one version of a shot. The history and the warnings about mixed files use it (docs/design/shots.md)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Mapping

from mesh.engines.earlier_faults import OF_PARTS, FaultCondition
from mesh.engines.file_map import is_generated
from mesh.jobs.results.recipes import Input, JobRecipe, Records


def version_keys(recipes: Mapping[str, JobRecipe]) -> dict[str, Hashable]:
    """Give the jobs of one version the same key. Jobs with the same tag are one, and a job without a tag joins those with its content."""
    members: dict[str, list[JobRecipe]] = defaultdict(list)
    keys: dict[str, Hashable] = {}
    for job, recipe in sorted(recipes.items(), key=lambda entry: entry[1].version is None):
        matching = (key for key in reversed(members) if _can_join(recipe, members[key]))
        keys[job] = key = recipe.version.id if recipe.version else next(matching, job)
        members[key].append(recipe)
    return keys


def are_one_version(records: Records, job: str, other: str) -> bool:
    """For two jobs with files in one folder. Tags say nothing across shots, so the content decides there."""
    first, second = records.recipe(job), records.recipe(other)
    if job == other or not (first and second):
        return job == other
    if first.version and second.version and (first.name, first.folder) == (second.name, second.folder):
        return first.version.id == second.version.id
    return _can_join(first, [second])


def _can_join(recipe: JobRecipe, version: list[JobRecipe]) -> bool:
    """The jobs of a version may have read different saves of its scene, so one with the same content is enough."""
    is_alike = any(_has_same_content(recipe, other) for other in version)
    return is_alike and not any(_contradict(recipe, other) for other in version)


def _has_same_content(first: JobRecipe, second: JobRecipe) -> bool:
    """False if either recipe lacks its options or its scene."""
    if not (first.options and second.options and first.inputs and second.inputs):
        return False
    if not _is_same_file(first.inputs[0], second.inputs[0]):
        return False
    if not all(has_same_option(first, second, option) for option in first.options | second.options):
        return False
    ours, theirs = _named_files(first), _named_files(second)
    return len(ours) == len(theirs) > 0 and all(
        own.name == other.name and _is_same_file(own, other) for own, other in zip(ours, theirs, strict=True)
    )


def _named_files(recipe: JobRecipe) -> list[Input]:
    return sorted(file for file in recipe.inputs if file.name and file.exists and not is_generated(file.name))


def _contradict(first: JobRecipe, second: JobRecipe) -> bool:
    """Each job has uploaded only the late files that its own frames read, so only those that both have can be compared."""
    if earlier_fault(first, second) or earlier_fault(second, first):
        return True
    late = {file.path: file for file in first.inputs if not file.name}
    shared = (file for file in second.inputs if not file.name and file.path in late)
    return not all(_is_same_file(file, late[file.path]) for file in shared)


def _is_same_file(first: Input, second: Input) -> bool:
    """The node adds digests after the submission, so one of the two may have only its mark."""
    if first.digest and second.digest:
        return first.digest == second.digest
    return first.mark == second.mark and (bool(first.mark) or not (first.exists or second.exists))


def has_same_option(old: JobRecipe, new: JobRecipe, option: str) -> bool:
    """A request may state what the scene implies anyway, as the add-on does with the scene's name."""
    if (option in old.options) == (option in new.options):
        return bool(old.options.get(option) == new.options.get(option))
    # An earlier release recorded nothing implied. If its scene implied another value, the scenes differ too.
    implied = new.scan.get("implied") or {}
    then = old.options.get(option, (old.scan.get("implied") or implied).get(option))
    return bool(then == new.options.get(option, implied.get(option)))


def earlier_fault(old: JobRecipe, new: JobRecipe) -> str:
    """Why the release that has rendered `old` may have got the scene of `new` wrong, or an empty string."""
    if old.earlier_faults is not None:
        return ""
    applies: dict[str, bool] = {
        FaultCondition.OTHER_SYSTEM: False,  # on a farm with other systems, `shot_recipe` has made it ALWAYS
        FaultCondition.RESAVED: bool(old.resaved),
        **dict.fromkeys(OF_PARTS, False),  # `part_recipe` makes them ALWAYS for the parts that they affect
    }
    faults = (new.earlier_faults or {}).items()
    return next((reason for condition, reason in faults if applies.get(condition, True)), "")
