"""Puts the shots of an update in the order of the files that they read and write, and has each wait for those that change."""

from __future__ import annotations

import glob
import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cache
from graphlib import CycleError, TopologicalSorter
from itertools import chain
from pathlib import Path

from mesh.api.bodies.delivery import DeliveryDetail
from mesh.api.bodies.plans import NoteKind
from mesh.api.client import ApiClient
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.jobs.planning.clashes import ReadsOldFrames
from mesh.jobs.planning.left_files import unwritten_notes
from mesh.jobs.planning.needed_drives import NeededDrives
from mesh.jobs.planning.other_shots import notes_on_other_shots
from mesh.jobs.planning.plan import PlannedJob
from mesh.jobs.planning.shot_requests import frames_of_other_entries
from mesh.jobs.results.destination import delivered_pattern
from mesh.jobs.results.drives import is_on_drive
from mesh.jobs.results.freshness import frame_files
from mesh.jobs.results.outputs import OutputPattern, name_key
from mesh.jobs.results.receipts import real_file
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.shots.facts import frames_in
from mesh.jobs.submission import wanted
from mesh.model.delivery import UNDER_WAY
from mesh.model.status import JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.system.real_paths import ignores_case, real_path

_Writer = PlannedJob | JobStatus


class ReadEachOther(MeshError):
    """These jobs read each other's files, so none can be rendered first: {chain}. Change a path, or remove an `after`."""

    kind = "ReadEachOther"
    exit_code = ExitCode.USAGE


class _Outputs:
    """Finds the job that writes a file. The file may not exist yet, so its volume cannot say how it is spelled."""

    def __init__(self, records: Records) -> None:
        self._all = _KeyedOutputs(records, name_key)
        self._in_any_case = _KeyedOutputs(records, lambda path: name_key(path).lower())
        self._ignores_case = cache(ignores_case)

    def add(self, writer: _Writer, pattern: OutputPattern, frames: Sequence[int]) -> None:
        self._all.add(writer, pattern, frames)
        cannot_ask = isinstance(writer, PlannedJob) and writer.update and writer.update.missing_drive
        if cannot_ask or self._ignores_case(pattern.folder):
            self._in_any_case.add(writer, pattern, frames)

    def writer_of(self, path: str) -> _Writer | None:
        return self._all.writer_of(path) or self._in_any_case.writer_of(path)

    def matching(self, pattern: str) -> dict[_Writer, str]:
        return self._in_any_case.matching(pattern) | self._all.matching(pattern)


class _KeyedOutputs:
    """The files that jobs write, by their real folders."""

    def __init__(self, records: Records, key: Callable[[str], str]) -> None:
        self._records, self._key = records, key
        self._in: dict[str, list[tuple[_Writer, OutputPattern, Sequence[int]]]] = defaultdict(list)
        self._below: dict[str, set[str]] = defaultdict(set)
        self._files: dict[str, dict[str, _Writer]] = {}

    def add(self, writer: _Writer, pattern: OutputPattern, frames: Sequence[int]) -> None:
        for one in pattern.with_others():
            folder = Path(real_path(one.folder))
            self._in[key := self._key(str(folder))].append((writer, one, frames))
            for above in (folder, *folder.parents):
                self._below[self._key(str(above))].add(key)

    def writer_of(self, path: str) -> _Writer | None:
        named = self._named(self._key(os.path.dirname(path)))
        return named.get(self._key(path)) or self._last_writer_of(path)

    def _last_writer_of(self, path: str) -> _Writer | None:
        """No plan names some files. The shot that has written such a file is going to write it again."""
        receipt = self._records.receipts.own(path)
        if receipt is None or (recipe := self._records.recipe(receipt.job)) is None:
            return None
        if recipe.shot and (shot := self._unscanned_shot_of(recipe)):
            return shot
        here = reversed(self._in.get(self._key(recipe.folder), []))
        return next(
            (job for job, _, frames in here if job.name == recipe.name and receipt.frame in frames), None
        )

    def _unscanned_shot_of(self, part: JobRecipe) -> PlannedJob | None:
        """A shot that is planned from its records does not name its movie or its package, but its update would make them."""
        shot = self._records.recipe(part.shot)
        if shot is None or not part.options:  # no update repeats a movie of `mesh encode`
            return None
        here = (job for job, _, _ in self._in.get(self._key(shot.folder), ()) if isinstance(job, PlannedJob))
        return next(
            (job for job in here if job.name == shot.name and job.scene.recorded_look is not None), None
        )

    def matching(self, pattern: str) -> dict[_Writer, str]:
        """The jobs that write a file which matches a pattern of `Plan.patterns`, each with one such file."""
        start = _fixed_part(pattern)
        real = self._key(real_path(start))
        parts = Path(real, self._key(os.path.relpath(pattern, start))).parts
        if not glob.has_magic(pattern) and (writer := self.writer_of(real)):
            return {writer: real}
        files = (one for folder in sorted(self._below.get(real, ())) for one in self._named(folder).items())
        return {writer: file for file, writer in files if _matches(parts, Path(file).parts)}

    def _named(self, folder: str) -> Mapping[str, _Writer]:
        if folder not in self._files:
            self._files[folder] = {
                self._key(path): writer
                for writer, pattern, frames in self._in.get(folder, ())
                for _, path in frame_files(replace(pattern, others=()), frames)
            }
        return self._files[folder]


def _fixed_part(pattern: str) -> str:
    """Return the path that a pattern begins with."""
    return os.path.dirname(re.split(r"[*?[]", pattern)[0]) if glob.has_magic(pattern) else pattern


def _matches(pattern: Sequence[str], path: Sequence[str]) -> bool:
    """A pattern that matches a folder matches every file below it."""
    if not (pattern and path):
        return not pattern
    if pattern[0] == "**":
        return any(_matches(pattern[1:], path[at:]) for at in range(len(path) + 1))
    return (pattern[0] == path[0] or fnmatchcase(path[0], pattern[0])) and _matches(pattern[1:], path[1:])


def in_update_order(
    jobs: Sequence[PlannedJob],
    farm: Mapping[str, JobStatus],
    client: ApiClient | None,
    records: Records,
    drives: NeededDrives,
    mistakes: Mistakes,
) -> list[PlannedJob]:
    """Return the jobs, each after those whose files it reads. Adds ReadEachOther, and the errors for files that no job writes."""
    outputs = _Outputs(records)
    for status, detail in _being_written(jobs, farm, client) if client else ():
        ceded = set(frames_in(detail.ceded))  # a newer job has taken over their files
        frames = [frame for frame in frames_in(status.frames) if frame not in ceded]
        outputs.add(status, delivered_pattern(detail), frames)
    for job in jobs:
        if job.is_written:
            outputs.add(job, job.pattern, job.scene.frames)
        for path in map(Path, map(real_file, job.update.parts if job.update else job.parts)):
            outputs.add(job, OutputPattern(path.parent, path.name, ("",)), (1,))
    reads = {job: _reads(job, outputs, drives, mistakes) if job.update else {} for job in jobs}
    sorter = TopologicalSorter(dict.fromkeys(jobs, ()))  # independent jobs keep their order
    for job in jobs:
        sorter.add(job, *job.after, *(one for one in reads[job] if isinstance(one, PlannedJob)))
    try:
        order = list(sorter.static_order())
    except CycleError as error:
        mistakes.add(ReadEachOther(chain=" after ".join(job.name for job in error.args[1][::-1])))
        return list(jobs)
    placed: dict[PlannedJob, PlannedJob] = {}
    notes = notes_on_other_shots(jobs, farm.values(), records)
    other_entries = frames_of_other_entries(jobs)
    has_comp = any(_is_comp(job, reads[job], records) for job in jobs)
    # The frames that one entry seems to cut may be another entry's, which then needs their job.
    continued = {entry.job.job for job in jobs if job.update for entry in job.update.continued}
    for job in order:
        placed[job] = replace(job, after=tuple(placed[one] for one in job.after))
        if job.update:
            update = replace(job.update, other_entries=other_entries.get(job, frozenset()))
            if update.other_entries:
                needed_elsewhere = continued.difference(entry.job.job for entry in update.continued)
                superseded = tuple(older for older in update.superseded if older not in needed_elsewhere)
                update = replace(update, superseded=superseded)
            left = (*update.left, *unwritten_notes(job, update), *notes.get(job, ()))
            placed[job] = replace(placed[job], update=replace(update, left=left, may_overwrite=not has_comp))
        with mistakes:
            read = {
                placed[one] if isinstance(one, PlannedJob) else one: file for one, file in reads[job].items()
            }
            placed[job] = _waiting(placed[job], read)
    return list(placed.values())


def _is_comp(job: PlannedJob, writers: Iterable[_Writer], records: Records) -> bool:
    """A comp that has waited is planned without the rest of its film, so only receipts show that it reads another shot."""
    inputs = job.update.recipe.inputs if job.update and job.update.left else ()
    has_planned_source = any(isinstance(writer, PlannedJob) for writer in writers)
    return has_planned_source or any(records.receipts.own(file.path) for file in inputs)


def _being_written(
    jobs: Sequence[PlannedJob], farm: Mapping[str, JobStatus], client: ApiClient
) -> Iterator[tuple[JobStatus, DeliveryDetail]]:
    """The other jobs of this machine that are still writing their files, on the drives that the shots read."""
    places = set(chain.from_iterable(map(_places_read, jobs)))
    updates = [job.update for job in jobs if job.update]
    own = {
        *(one.job.job for update in updates for one in update.continued),
        *(one for update in updates for one in update.superseded),
        *(request.job for update in updates for request in update.requests),
    }
    for status in farm.values():
        is_writing = status.delivery in UNDER_WAY or status.state is JobState.RUNNING
        if (
            is_writing
            and status.destination
            and is_on_drive(status.destination_drive, places)
            and status.job not in own
            and status.verdict is not Verdict.REPLACED
            and (detail := client.delivery(status.job)).destination
        ):
            yield status, detail


def _places_read(job: PlannedJob) -> Iterator[str]:
    recipe = job.update.recipe if job.update else JobRecipe(job.name)
    yield from (os.path.dirname(path) for file in recipe.inputs for path in (file.path, file.link) if path)
    lacking = map(wanted, job.scene.prepared.lacking if job.scene.prepared else ())
    for start in map(_fixed_part, chain(recipe.scan.get("patterns", ()), *lacking)):
        yield from (start, real_path(start))


def _reads(
    job: PlannedJob, outputs: _Outputs, drives: NeededDrives, mistakes: Mistakes
) -> dict[_Writer, str]:
    """The other jobs whose files a shot reads, each with one such file."""
    assert job.update is not None
    recipe, prepared = job.update.recipe, job.scene.prepared
    found = {writer: one.path for one in recipe.inputs if (writer := outputs.writer_of(one.path))}
    for pattern in recipe.scan.get("patterns", ()):
        found |= outputs.matching(pattern)
    found.pop(job, None)
    for error in prepared.lacking if prepared else ():
        writers = [
            {one: file for one, file in outputs.matching(pattern).items() if one is not job}
            for pattern in wanted(error)
        ]
        found |= {one: file for each in writers for one, file in each.items()}
        is_enough = any if error.details.get("any_one") else all
        if not (is_enough(writers) or job.spec.wait_for_files):
            mistakes.add(drives.behind(error) or error)
    return found


def _waiting(job: PlannedJob, read: Mapping[_Writer, str]) -> PlannedJob:
    """Raises ReadsOldFrames if it has to wait, but its scene cannot be read again later."""
    if job.update is None:
        return job
    shots = [
        one for one in dict.fromkeys((*job.after, *read)) if isinstance(one, PlannedJob) and one.has_work
    ]
    others = (*job.update.waits_on_farm, *(one for one in read if isinstance(one, JobStatus)))
    is_late = job.spec.wait_for_files and (job.has_work or job.scene.is_late)
    is_lacking = bool(job.scene.prepared and job.scene.prepared.lacking)
    if not (shots or others or is_late or is_lacking):
        return job
    if not job.scene.can_wait:
        for writer in (one for one in read if one in shots or one in others):
            raise ReadsOldFrames(name=job.name, file=read[writer], other=writer.name)
        return job  # the scheduler holds it back
    update = replace(
        job.update, waits_for=tuple(shots), waits_on_farm=tuple(dict.fromkeys(others)), is_deferred=True
    )
    notes = tuple(one for one in job.notes if not (is_lacking and one.kind is NoteKind.SCENE))
    return replace(job, notes=notes, update=replace(update, left=(), protected=(), is_stuck=False))
