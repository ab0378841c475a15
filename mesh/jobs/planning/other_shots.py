"""Finds the stale files of shots that an update does not plan, but whose files it reads or leaves beside its own."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache

from mesh.jobs.planning.file_states import FileState, State
from mesh.jobs.planning.left_files import file_names, unwritten_note
from mesh.jobs.planning.plan import LeftNote, PlannedJob
from mesh.jobs.results.outputs import name_key
from mesh.jobs.results.receipts import is_below
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.jobs.results.resaves import Resaves
from mesh.jobs.shots.loading import ShotLoader
from mesh.model.status import ENDED, JobStatus
from mesh.system.real_paths import real_path


def input_notes(stale: Mapping[str, Sequence[FileState]]) -> Iterator[LeftNote]:
    """Name the `stale` files that a shot reads, like the plates of a renamed view layer."""
    for origin, files in stale.items():
        yield LeftNote(
            f"it reads {file_names(files)} {origin}. Update the shot of that file. If that shot has become shorter or its files have new names, change the frames or the path here, and delete the files that it no longer writes"
        )


def notes_on_other_shots(
    jobs: Sequence[PlannedJob], farm: Collection[JobStatus], records: Records
) -> dict[PlannedJob, list[LeftNote]]:
    """Stale files of the same scene file that no shot of the request writes, as after a camera of a batch is renamed."""
    names = {job.name for job in jobs} | {job.name for job in farm if job.state not in ENDED}
    shots: dict[tuple[str, str], PlannedJob] = {}
    requested: dict[str, set[str]] = defaultdict(set)
    for job in jobs:
        if job.update and (today := job.update.recipe).inputs:
            folder = real_path(job.pattern.folder)
            shots.setdefault((folder, today.inputs[0].path), job)
            stems = map(job.pattern.file_name, job.scene.frames)
            requested[folder].update(name_key(stem + end) for stem in stems for end in job.pattern.endings)
    others: dict[PlannedJob, list[str]] = defaultdict(list)
    for folder, known in requested.items():
        for name in filter(is_below, set(records.receipts.names(folder)) - known):
            receipt = records.receipts.newest(path := os.path.join(folder, name))
            old = records.recipe(receipt.job) if receipt else None
            if old and old.inputs and old.name not in names and (folder, old.inputs[0].path) in shots:
                others[shots[folder, old.inputs[0].path]].append(path)
    stale = OtherShots(records, Resaves(records), farm).stale
    return {
        job: [LeftNote(unwritten_note(files, origin)) for origin, files in stale(paths, job.name).items()]
        for job, paths in others.items()
    }


class OtherShots:
    """Finds stale files of shots that are not planned, from their recorded inputs. It checks each input once."""

    def __init__(self, records: Records, resaves: Resaves, jobs: Collection[JobStatus]) -> None:
        self._records, self._resaves = records, resaves
        self._histories = cache(lambda name: ShotLoader(records, jobs).named(name))
        # Sources may be archived, so missing ones do not count.
        self._has_changed = cache(lambda file: os.path.exists(file.path) and not records.is_unchanged(file))

    def has_leftovers(self, stale: Mapping[str, Sequence[FileState]]) -> bool:
        """Whether the current version of their own shot has left any of these files beside its files.

        An old version in a folder of its own does not count, because the user may have chosen it.
        """
        files = (file for group in stale.values() for file in group)
        places = {(os.path.dirname(file.path), file.receipt.job) for file in files if file.receipt}
        return any(self._has_current_successor(writer, folder) for folder, writer in places)

    def _has_current_successor(self, job: str, folder: str) -> bool:
        """The shot's files may have new names, which gives it another history."""
        old = self._records.recipe(job)
        for history in self._histories(old.name) if old and not old.shot else ():
            take, current = history.newest_job, history.current
            if not (take and take.recipe and take.folder == folder and current and current.held):
                continue
            if current is not history.version_of(job) and not self._first_change(take.id, take.recipe):
                return True
        return False

    def stale(self, paths: Iterable[str], own_name: str) -> dict[str, list[FileState]]:
        """Group them by the first input that has changed. A file that somebody has replaced may well be current."""
        records = self._records
        written: dict[str, list[FileState]] = defaultdict(list)
        for path in paths:
            if receipt := records.receipts.newest(path):
                written[receipt.job].append(FileState(receipt.frame, path, State.STALE, receipt=receipt))
        stale: dict[str, list[FileState]] = defaultdict(list)
        for job, files in sorted(written.items()):
            recipe = records.recipe(job)
            render = recipe.shot if recipe and recipe.shot else job
            shot = records.recipe(render)
            changed = self._first_change(render, shot) if shot and shot.name != own_name else None
            if changed and (unedited := [file for file in files if records.holder(file.path)]):
                stale[f"from an earlier version of {os.path.basename(changed.path)}"] += unedited
        return stale

    def _first_change(self, job: str, shot: JobRecipe) -> Input | None:
        changed = next(filter(self._has_changed, shot.inputs), None)
        if changed is None:
            return None
        today = self._resaves.as_on_disk(shot)
        resave = self._resaves.compare(job, shot, today)
        if resave is None or resave.changes.reasons:
            return changed
        return next(filter(self._has_changed, today.inputs), None)
