"""Names the files that an update leaves in place although they are not current."""

from __future__ import annotations

import json
import os
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache

from mesh.jobs.planning.file_states import STILL_COMING, UNKNOWN_ORIGIN, FileState, State
from mesh.jobs.planning.plan import PlannedJob
from mesh.jobs.results.outputs import name_key
from mesh.jobs.results.receipts import is_below
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.jobs.results.resaves import Resaves
from mesh.model.frames import frames_in_words
from mesh.model.status import ENDED, JobStatus, MeshStatus
from mesh.model.words import harmless, listed
from mesh.system import commands
from mesh.system.real_paths import real_path

OR_OVERWRITE = ", or use --overwrite in place of --update to render everything again"
"""It ends a note, unless `in_update_order` finds that such a request would be refused."""
_NAMED_FILES = 3
_MAX_HOST = 64


def by_machine(files: Iterable[FileState], mesh: MeshStatus | None) -> dict[str, list[FileState]]:
    """Group the files that other machines have written by the machines' names. A receipt outlives its job."""
    groups: dict[str, list[FileState]] = defaultdict(list)

    @cache
    def submitter(job: str) -> str:
        if mesh is None:
            return ""
        nodes = {status.submitter_node for status in mesh.jobs if status.job == job}
        return next((node.name for node in mesh.nodes if node.node in nodes and not node.is_me), "")

    for file in files:
        if file.foreign:
            name = submitter(file.foreign.job) or harmless(file.foreign.host[:_MAX_HOST])
            groups[name or "another machine"].append(file)
    return groups


def likely_writers(shot: str, mesh: MeshStatus | None) -> tuple[str, ...]:
    """The other machines that have rendered a job of this name. Only a volume in `[[paths]]` has their receipts."""
    if mesh is None:
        return ()
    submitters = {job.submitter_node for job in mesh.jobs if job.name == shot and job.frames_done}
    return tuple(node.name for node in mesh.nodes if node.node in submitters and not node.is_me)


def foreign_notes(groups: Mapping[str, Sequence[FileState]], *, is_split: bool) -> Iterator[str]:
    """If the shot `is_split`, this machine has written some of its frames too, so no machine can update all of them."""
    advice = "Only that machine knows whether the shot is up to date, so run the update there"
    if is_split:
        advice = "This machine has written other frames. Only one machine can update a shot, so choose one and submit it there with --overwrite"
    for machine, files in groups.items():
        yield f"--update does not replace {file_names(files)}, because {machine} has written {_them(files)}. {advice}"


def left_notes(
    job: PlannedJob,
    kept: Iterable[FileState],
    leftovers: Sequence[FileState],
    rendered: set[int],
    mesh: MeshStatus | None,
    records: Records,
) -> Iterator[str]:
    groups: dict[str, list[FileState]] = defaultdict(list)
    for one in kept:
        if not one.foreign:
            groups[one.reason].append(one)
    for reason, files in groups.items():
        if reason:
            yield f"--update does not replace {file_names(files)}, because {reason} {_them(files)}. {_remedy(job, files, mesh, records)}"
        else:
            yield f"--update keeps {file_names(files)}, because somebody has changed {_them(files)}"
    if files := [file for file in leftovers if file.state is State.PROTECTED and not file.foreign]:
        yield f"--update is not allowed to replace {file_names(files)}. If the new version writes {_them(files)} too, the shot stays stale until you delete {_them(files)} and update again"
    leftovers = [file for file in leftovers if file.state is not State.PROTECTED]
    for is_old, what in (
        (True, f"from an earlier version of {job.name}"),
        (False, "from an earlier request"),
    ):
        if files := [one for one in leftovers if one.frame not in rendered and bool(one.reason) is is_old]:
            if is_old and job.spec.frames:
                yield f"{_unwritten(files, what)}. If you do, update the shot without --frames"
            else:
                yield _unwritten(files, what)


def _remedy(job: PlannedJob, files: Sequence[FileState], mesh: MeshStatus | None, records: Records) -> str:
    """`files` have the same reason. Those of unknown origin may be a colleague's, so it does not propose deleting them."""
    them = _them(files)
    if files[0].reason == UNKNOWN_ORIGIN:
        writer = listed(likely_writers(job.name, mesh)) or "another machine"
        return f"If {writer} has written {them}, run the update there. Otherwise move {them} away and update again{OR_OVERWRITE}"
    if files[0].reason.endswith(STILL_COMING):
        return "Choose another output for one of the two shots"
    if name := _former_name(job, files[0], records):
        option = (
            f"--name {commands.quote(name)} (in a job file, name = {json.dumps(name, ensure_ascii=False)})"
        )
        return f"If this is the same shot under a new name, update it alone with {option}. Otherwise choose another output"
    return f"Move or delete {them} and update again{OR_OVERWRITE}"


def _former_name(job: PlannedJob, file: FileState, records: Records) -> str:
    """The --name with which the job could replace an unchanged file of another shot. In a batch, that is a prefix."""
    recipe = records.recipe(file.receipt.job) if file.receipt and records.holder(file.path) else None
    is_frame = job.pattern.frame_of(os.path.basename(file.path)) is not None
    name = recipe.name if recipe and is_frame else ""
    suffix = job.name.removeprefix(job.scene.target.prefix or job.name)
    return name.removesuffix(suffix) if name != job.name and name.endswith(suffix) else ""


def notes_on_other_shots(
    jobs: Sequence[PlannedJob], farm: Iterable[JobStatus], records: Records
) -> dict[PlannedJob, list[str]]:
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
    stale = OtherShots(records, Resaves(records)).stale
    return {
        job: [_unwritten(files, origin) for origin, files in stale(paths, job.name).items()]
        for job, paths in others.items()
    }


class OtherShots:
    """Finds stale files of shots that are not planned, from their recorded inputs. It checks each input once."""

    def __init__(self, records: Records, resaves: Resaves) -> None:
        self._records, self._resaves = records, resaves
        # Sources may be archived, so missing ones do not count.
        self._has_changed = cache(lambda file: os.path.exists(file.path) and not records.is_unchanged(file))

    def notes_on_inputs(self, today: JobRecipe) -> Iterator[str]:
        """Name those that a shot reads, like the plates of a renamed view layer."""
        for origin, files in self.stale((file.path for file in today.inputs), today.name).items():
            yield f"it reads {file_names(files)} {origin}. Update the shot of that file. If that shot has become shorter or its files have new names, change the frames or the path here, and delete the files that it no longer writes"

    def reads_leftovers(self, today: JobRecipe) -> bool:
        """Whether a shot reads stale files that the current version of their own shot has left beside its files.

        An old version in a folder of its own does not count, because the user may have chosen it.
        """
        stale = self.stale((file.path for file in today.inputs), today.name)
        receipts = {
            file.path: self._records.receipts.newest(file.path) for files in stale.values() for file in files
        }
        places = {(os.path.dirname(path), receipt.job) for path, receipt in receipts.items() if receipt}
        return any(self._has_current_version(folder, job) for folder, job in places)

    def _has_current_version(self, folder: str, old_job: str) -> bool:
        old = self._records.recipe(old_job)
        if old is None or old.shot:
            return False
        jobs = {receipt.job for receipt in self._records.written_by(folder, old.name).values()}
        recipes = ((job, self._records.recipe(job)) for job in sorted(jobs))
        return any(
            recipe and recipe.unix_ms > old.unix_ms and not self._first_change(job, recipe)
            for job, recipe in recipes
        )

    def stale(self, paths: Iterable[str], own_name: str) -> dict[str, list[FileState]]:
        """Group them by the first input that has changed. A file that somebody has replaced may well be current."""
        records = self._records
        written: dict[str, list[FileState]] = defaultdict(list)
        for path in paths:
            if receipt := records.receipts.newest(path):
                written[receipt.job].append(FileState(receipt.frame, path, State.STALE))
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


def _unwritten(files: Sequence[FileState], origin: str) -> str:
    frames = "" if files[_NAMED_FILES:] else f" ({frames_in_words({file.frame for file in files})})"
    return f"--update keeps {file_names(files)}{frames} {origin}. This request does not write {_them(files)}, so remove {_them(files)} if you no longer need {_them(files)}"


def file_names(files: Sequence[FileState]) -> str:
    paths = sorted(one.path for one in files)
    names = [paths[0], *(os.path.relpath(path, os.path.dirname(paths[0])) for path in paths[1:_NAMED_FILES])]
    more = frames_in_words({one.frame for one in files})
    return listed([*names, f"{len(paths) - _NAMED_FILES} more ({more})"] if paths[_NAMED_FILES:] else names)


def _them(files: Sequence[FileState]) -> str:
    return "them" if files[1:] else "it"
