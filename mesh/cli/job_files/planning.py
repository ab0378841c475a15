"""Plans the jobs of job files. Every error is reported with its place, and nothing is submitted here."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import click

from mesh.cli.job_files.arguments import arguments_of
from mesh.cli.job_files.reading import BadJobFile, JobEntry, parse_job_file, read_job_file
from mesh.cli.shared.misuse import Misuse, Slips
from mesh.cli.submitting.command import FROM_JOB_FILE
from mesh.cli.submitting.flags import SubmitFlags, read_flags
from mesh.cli.submitting.orders import LateOrder
from mesh.cli.submitting.planning import PlannedJob, check_together, plan_jobs
from mesh.errors import MeshError, Mistakes
from mesh.jobs.results.outputs import DEFAULT_FOLDER

EntryPlanner = Callable[[JobEntry, click.Context, Mistakes], list[PlannedJob]]
"""Plans the jobs of an entry, whose arguments are parsed into the context."""


def plan_job_files(files: Sequence[Path], typed: Sequence[str], mistakes: Mistakes) -> list[PlannedJob]:
    """Plan the jobs of these files, with the `typed` options applied to each. The result is valid only if there are no errors."""
    entries: list[JobEntry] = []
    for file in dict.fromkeys(files):
        with mistakes:
            entries += parse_job_file(
                file, read_job_file(file), lambda text: click.echo(f"Note: {text}", err=True)
            )
    return plan_entries(entries, typed, mistakes, plan_entry)


def plan_entries(
    entries: Sequence[JobEntry], typed: Sequence[str], mistakes: Mistakes, plan: EntryPlanner
) -> list[PlannedJob]:
    """Return the jobs of all entries, each after those that it waits for."""
    outer = click.get_current_context()
    named: dict[str, list[JobEntry]] = {}
    for entry in entries:
        for name in _names(entry):
            named.setdefault(name, []).append(entry)
    jobs: dict[JobEntry, list[PlannedJob]] = {}
    for entry in entries:
        with _at(entry.place, mistakes) as found:
            words = arguments_of(entry, typed, outer, found)
            if words is None:
                continue
            context = outer.command.make_context(outer.info_name, words, outer.parent, obj=FROM_JOB_FILE)
            context.params["after"] += tuple(name for name in _after(entry) if name not in named)
            # A plan may refer to temporary files that last as long as its context.
            jobs[entry] = plan(entry, outer.with_resource(context), found)
    ordered: list[PlannedJob] = []
    waits_for = {entry: _dependencies(entry, named) for entry in entries}
    for entry in _in_order(waits_for, mistakes):
        after = tuple(job for other in waits_for[entry] for job in jobs.get(other, ()))
        jobs[entry] = [replace(job, after=after) for job in jobs.get(entry, ())]
        ordered += jobs[entry]
        if any(map(_is_late, after)) and not all(map(_is_late, jobs[entry])):
            reason = (
                "This job comes after one that waits for its files, so it needs wait-for-files = true too."
            )
            mistakes.add(BadJobFile(entry.keys["after"].place, reason))
    with _at(entries[0].place.partition(", ")[0] if entries else "", mistakes) as found:
        check_together(ordered, found)
    return ordered


def plan_entry(entry: JobEntry, context: click.Context, mistakes: Mistakes) -> list[PlannedJob]:
    flags = entry_flags(entry, context, mistakes)
    return plan_jobs(entry_scenes(context, flags), flags, mistakes)


def entry_flags(entry: JobEntry, context: click.Context, mistakes: Mistakes) -> SubmitFlags:
    given = dict(context.params)
    if given["output"] is None and not given.get("scene_output") and entry.folder != Path():
        given["output"] = os.path.join(entry.folder, DEFAULT_FOLDER)
    return replace(read_flags(given, mistakes), folder=entry.folder.absolute())


def entry_scenes(context: click.Context, flags: SubmitFlags) -> list[Path]:
    return [scene if flags.checks_out else flags.folder / scene for scene in context.params["scene"]]


@contextmanager
def _at(place: str, mistakes: Mistakes) -> Iterator[Mistakes]:
    """Collect errors, and add them to `mistakes` with `place` unless they have one of their own."""
    found = Slips()
    with found:
        yield found
    try:
        found.tell()
    except MeshError as errors:
        for error in errors.each:
            reason = error.details["said"] if isinstance(error, Misuse) else error
            mistakes.add(
                error if isinstance(error, BadJobFile) else BadJobFile(place, reason, error.exit_code)
            )


def _names(entry: JobEntry) -> list[str]:
    """Return the names by which other entries can wait for this one."""
    return entry.texts("name") or [Path(file.replace("\\", "/")).stem for file in entry.texts("file")]


def _after(entry: JobEntry) -> list[str]:
    """A default does not apply to the job that it names."""
    names = [name.strip() for text in entry.texts("after") for name in text.split(",") if name.strip()]
    return [name for name in names if not (entry.keys["after"].is_default and name in _names(entry))]


def _dependencies(entry: JobEntry, named: Mapping[str, list[JobEntry]]) -> list[JobEntry]:
    return list(dict.fromkeys(other for name in _after(entry) for other in named.get(name, ())))


def _in_order(waits_for: Mapping[JobEntry, list[JobEntry]], mistakes: Mistakes) -> list[JobEntry]:
    sorter = TopologicalSorter(dict.fromkeys(waits_for, ()))  # independent entries keep the file's order
    for entry, others in waits_for.items():
        sorter.add(entry, *others)
    try:
        return list(sorter.static_order())
    except CycleError as error:
        cycle: list[JobEntry] = error.args[1][::-1]
        chain = " after ".join(_names(entry)[0] for entry in cycle)
        mistakes.add(
            BadJobFile(
                cycle[0].keys["after"].place, f"These jobs wait for each other: {chain}. Remove one after."
            )
        )
        return list(waits_for)


def _is_late(job: PlannedJob) -> bool:
    return isinstance(job.order, LateOrder)
