"""Names the files that an update leaves in place although they are not current."""

from __future__ import annotations

import json
import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cache
from itertools import groupby

from mesh.errors import marked, proposing
from mesh.jobs.planning.file_states import FileState, Protection, State
from mesh.jobs.planning.plan import LeftNote, PlannedJob, ShotUpdate
from mesh.jobs.planning.shot_requests import frames_that_stay, states_whole_shot
from mesh.jobs.planning.update_work import ShotWork
from mesh.jobs.results.outputs import name_key
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.loading import ShotLoader
from mesh.model.frames import frames_in_words
from mesh.model.status import MeshStatus
from mesh.model.words import harmless, listed
from mesh.system import commands
from mesh.system.real_paths import real_path

_NAMED_FILES = 3
_MAX_HOST = 64


def is_all_changed(work: ShotWork, records: Records, loader: ShotLoader) -> bool:
    """Whether the shot has several frames on disk, and none of them is still what the farm has written.

    A retouch cannot be told from another render into the same folder. If no frame is left, it is probably the latter.
    """
    changed = {file.frame for file in work.states if file.state is State.RETOUCHED}
    on_disk = {file.frame for file in work.states if file.state is not State.MISSING}
    if not changed or changed != on_disk:
        return False
    not_requested = set(frames_that_stay(work.job, loader)).difference(work.job.scene.frames)
    others = [file for file in work.leftovers if file.frame in not_requested and file.receipt]
    for frame, files in groupby(sorted(others, key=lambda file: file.frame), lambda file: file.frame):
        if all(
            file.receipt and records.digest(file.path, file.receipt) == file.receipt.digest for file in files
        ):
            return False
        changed.add(frame)
    return len(changed) > 1


def left_notes(
    work: ShotWork, mesh: MeshStatus | None, records: Records, *, is_all_changed: bool
) -> Iterator[LeftNote]:
    yield from map(LeftNote, _foreign_notes(work, mesh))
    groups: dict[tuple[Protection | None, str], list[FileState]] = defaultdict(list)
    for file in work.kept():
        if not file.foreign:
            groups[file.protection, file.other_job].append(file)
    for (protection, _), files in groups.items():
        if is_all_changed and protection is None:
            yield _all_changed_note(files)
        else:
            yield _kept_note(work.job, files, mesh, records)
    yield from map(LeftNote, (*_leftover_notes(work), *_old_movie_notes(work, records)))
    for output in work.outputs:
        if (files := work.retouches(output)) and not work.shown_retouches(output):
            yield LeftNote(
                f"{output.name} is made from the farm's frames, so it does not show the changes to {file_names(files)}"
            )


def outdated_notes(work: ShotWork, named: Collection[str]) -> Iterator[LeftNote]:
    """`named` are the shots that other notes already ask the user to update."""
    if (source := work.outdated_source) and source not in named:
        note = (
            f"it stays outdated, because it was made from {source}, which is outdated. Update that shot too"
        )
        yield LeftNote(proposing("stale-source", note, shot=source))


def rendered_on(work: ShotWork, mesh: MeshStatus | None) -> tuple[str, ...]:
    """See `ShotUpdate.rendered_on`."""
    protected = [file for file in work.kept() if file.state is State.PROTECTED]
    # A job to continue means that this machine has begun its own version.
    if not (protected or work.continued):
        protected = work.others_version
    if work.has_own_frames or not protected:
        return ()
    if all(file.foreign for file in protected):
        return tuple(_by_machine(protected, mesh))
    is_unknown = all(file.protection is Protection.UNKNOWN for file in protected)
    return _likely_writers(work.job.name, mesh) if is_unknown else ()


def _by_machine(files: Iterable[FileState], mesh: MeshStatus | None) -> dict[str, list[FileState]]:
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


def _likely_writers(shot: str, mesh: MeshStatus | None) -> tuple[str, ...]:
    """The other machines that have rendered a job of this name. Only a volume in `[[paths]]` has their receipts."""
    if mesh is None:
        return ()
    submitters = {job.submitter_node for job in mesh.jobs if job.name == shot and job.frames_done}
    return tuple(node.name for node in mesh.nodes if node.node in submitters and not node.is_me)


def _foreign_notes(work: ShotWork, mesh: MeshStatus | None) -> Iterator[str]:
    advice = "Only that machine knows whether the shot is up to date, so run the update there"
    if work.has_own_frames and any(file.foreign for file in work.states):
        advice = marked(
            "This machine has written other frames. Only one machine can update a shot, so choose one and "
            "submit it there with --overwrite"
        )
    for machine, files in _by_machine((*work.kept(), *work.leftovers), mesh).items():
        note = marked(
            "--update does not replace {files}, because {machine} has written {them}. {advice}",
            files=file_names(files),
            machine=machine,
            them=it_or_them(files),
            advice=advice,
        )
        yield _about("other-machine", note, files, machine=machine)


def _all_changed_note(files: Sequence[FileState]) -> LeftNote:
    cause = marked(
        "{@all-changed:every frame was changed or replaced after the render, perhaps by another render.} "
    )
    note = marked(
        "--update keeps {files}. If you do not want {them}, move {them} away and update again",
        files=file_names(files),
        them=it_or_them(files),
    )
    return LeftNote(cause + _about("other-files", note, files), yields_to_overwrite=True)


def _kept_note(
    job: PlannedJob, files: Sequence[FileState], mesh: MeshStatus | None, records: Records
) -> LeftNote:
    """`files` have the same protection. Those of unknown origin may be a colleague's, so it does not propose deleting them."""
    first, them = files[0], it_or_them(files)
    if first.protection is None:
        note = marked(
            "--update keeps {files}, because somebody has changed {them}", files=file_names(files), them=them
        )
        return LeftNote(_about("retouched-files", note, files))
    start: str = marked("--update does not replace {files}, because", files=file_names(files))
    if first.protection is Protection.CLAIMED:
        start += f" the job {first.other_job} is going to write {them}. Choose another output for one of the two shots"
        return LeftNote(_about("claimed-files", start, files, job=first.other_job))
    remedy = f"Move or delete {them} and update again"
    if first.protection is Protection.OTHER_SHOT:
        writer = f"the job {first.other_job}" if first.other_job else "another shot or command"
        start += f" {writer} has written {them}"
        if name := _former_name(job, first, records):
            option = marked(
                "--name {name} (in a job file, name = {in_toml})",
                name=commands.quote(name),
                in_toml=json.dumps(name, ensure_ascii=False),
            )
            note = marked(
                "{start}. If this is the same shot under a new name, update it alone with {option}. Otherwise choose another output",
                start=start,
                option=option,
            )
            return LeftNote(_about("former-shot", note, files, shot=name))
        return LeftNote(_about("other-files", start + f". {remedy}", files), yields_to_overwrite=True)
    # The records cannot tell a restore from somebody else's work, so all these cases have the same words.
    start += f" this machine has no record of rendering {them}. Somebody has changed or written {them}, or the data folder was restored from a backup"
    if first.protection is Protection.UNKNOWN:
        writer = listed(_likely_writers(job.name, mesh)) or "another machine"
        remedy = f"If {writer} has written {them}, run the update there. Otherwise move {them} away and update again"
    was_rendered = first.protection is Protection.UNRECORDED and all(file.receipt for file in files)
    proposal, folder = "changed-files" if was_rendered else "other-files", os.path.dirname(first.path)
    return LeftNote(_about(proposal, start + f". {remedy}", files, folder=folder), yields_to_overwrite=True)


def _former_name(job: PlannedJob, file: FileState, records: Records) -> str:
    """The --name with which the job could replace an unchanged file of another shot. In a batch, that is a prefix."""
    recipe = records.recipe(file.receipt.job) if file.receipt and records.holder(file.path) else None
    is_frame = job.pattern.frame_of(os.path.basename(file.path)) is not None
    name = recipe.name if recipe and is_frame else ""
    suffix = job.name.removeprefix(job.scene.target.prefix or job.name)
    return name.removesuffix(suffix) if name != job.name and name.endswith(suffix) else ""


def _leftover_notes(work: ShotWork) -> Iterator[str]:
    if files := [file for file in work.leftovers if file.state is State.PROTECTED and not file.foreign]:
        them = it_or_them(files)
        note = marked(
            "--update is not allowed to replace {files}. If the new version writes {them} too, the shot "
            "stays stale until you delete {them} and update again",
            files=file_names(files),
            them=them,
        )
        yield _about("protected-files", note, files)


def unwritten_files(work: ShotWork, loader: ShotLoader) -> tuple[FileState, ...]:
    """A request for some frames says nothing against the current files of the shot's other frames."""
    files = [
        file for file in work.leftovers if file.state is not State.PROTECTED and file.frame not in work.needed
    ]
    staying = set(frames_that_stay(work.job, loader) if files else ())
    return tuple(file for file in files if file.reason or file.frame not in staying)


def unwritten_notes(job: PlannedJob, update: ShotUpdate) -> Iterator[LeftNote]:
    unwritten = [file for file in update.unwritten if file.frame not in update.other_entries]
    stale, origin = [file for file in unwritten if file.reason], f"from an earlier version of {job.name}"
    frames = {file.frame for file in stale}
    job_file = os.path.basename(job.spec.film.file) if job.spec.film else ""
    not_asked_for = set() if states_whole_shot(job.scene) else frames.difference(job.scene.frames)
    if not_asked_for:
        yield LeftNote(other_frames_note(not_asked_for, origin))
    if files := [file for file in stale if file.frame not in not_asked_for]:
        yield LeftNote(unwritten_note(files, origin, job_file))
    if files := [file for file in unwritten if not file.reason]:
        yield LeftNote(unwritten_note(files, "from an earlier request", job_file))


def _old_movie_notes(work: ShotWork, records: Records) -> Iterator[str]:
    """A scene's own movie has its frame range in its name, so a new range leaves the old movie beside the new one."""
    job = work.job
    if job.spec.movie or not job.movies:
        return
    folder, planned = real_path(job.pattern.folder), {name_key(output.name) for output in work.outputs}
    frames = {name_key(os.path.basename(file.path)) for file in work.states}
    for name, recipe in records.parts_in(folder, frames):
        if not recipe.options or name in planned or records.shot_name(recipe) != job.name:
            continue
        # A request for some frames does not outdate the movie of all frames.
        is_outdated = states_whole_shot(job.scene) or work.shot.why_stale(recipe.shot)
        if is_outdated and os.path.isfile(path := os.path.join(folder, name)):
            note = marked(
                "--update keeps {path}, an earlier movie of {name}. This request does not write it, so remove it "
                "if you no longer need it",
                path=path,
                name=job.name,
            )
            yield proposing("spare-files", note, files=os.path.basename(path), them="it")


def other_frames_note(frames: Collection[int], origin: str) -> str:
    """A request for some frames does not shorten the shot, so it must not propose removing the others."""
    named = frames_in_words(frames)
    note = marked(
        "--update keeps {frames} {origin}. To render {them} too, update the shot without --frames",
        frames=named,
        origin=origin,
        them="them" if len(frames) > 1 else "it",
    )
    return proposing("other-frames", note, frames=named)


def unwritten_note(files: Sequence[FileState], origin: str, job_file: str = "") -> str:
    """A shot's records name only the job file that has submitted it last, so they cannot tell whether another needs the files."""
    advice = "This request does not write {them}, so remove {them} if you no longer need {them}"
    if job_file:
        advice = (
            "{job_file} does not ask for {them}, but another job file may. Remove {them} only if none does"
        )
    frames = "" if files[_NAMED_FILES:] else f" ({frames_in_words({file.frame for file in files})})"
    note = marked(
        "--update keeps {files}{frames} {origin}. " + advice,
        job_file=job_file,
        files=file_names(files),
        frames=frames,
        origin=origin,
        them=it_or_them(files),
    )
    return _about("spare-files", note, files, first=os.path.basename(min(file.path for file in files)))


def _about(proposal: str, note: str, files: Sequence[FileState], **facts: str) -> str:
    """Blender's panel has its own words for each kind of note, and shows the files' folder already."""
    names = sorted(os.path.basename(file.path) for file in files)
    few = [names[0], f"{len(names) - 1} more files"] if names[_NAMED_FILES:] else names
    return proposing(proposal, note, files=listed(few), them=it_or_them(files), **facts)


def file_names(files: Sequence[FileState]) -> str:
    paths = sorted(file.path for file in files)
    names = [paths[0], *(os.path.relpath(path, os.path.dirname(paths[0])) for path in paths[1:_NAMED_FILES])]
    more = frames_in_words({file.frame for file in files})
    return listed([*names, f"{len(paths) - _NAMED_FILES} more ({more})"] if paths[_NAMED_FILES:] else names)


def it_or_them(files: Sequence[FileState]) -> str:
    return "them" if files[1:] else "it"
