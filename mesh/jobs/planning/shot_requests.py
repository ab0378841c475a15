"""The request and the version that a recipe records, from which the history of its shot is derived (docs/design/shots.md)."""

from __future__ import annotations

import os
import secrets
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from mesh.api.convert import Json, json_fields, to_json
from mesh.engines.options import DependsOnFrames
from mesh.jobs.planning.plan import InspectedScene, PlannedJob, ShotUpdate
from mesh.jobs.planning.recognising import version_numbers_in
from mesh.jobs.results.freshness import why_other_version
from mesh.jobs.results.outputs import DEFAULT_FOLDER
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.results.shot_facts import ShotRequest, UpdateChoice, VersionTag
from mesh.jobs.results.versions import version_numbers, with_versions
from mesh.jobs.shots.facts import ShotAddress, Take, frames_in
from mesh.jobs.shots.history import ShotHistory, Version
from mesh.jobs.shots.loading import ShotLoader
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.options import with_absolute_paths
from mesh.model.changes import subjects_of
from mesh.model.frames import format_frames
from mesh.model.requests import RequestKind
from mesh.model.shots import FilmPlace
from mesh.model.status import JobStatus
from mesh.system.real_paths import real_path

OF_ONE_SUBMISSION = (
    *(
        "overwrite",
        "skip_existing",
        "update",
        "detach",
        "as_json",
        "wait_for_files",
        "after",
        "paused",
        "scout",
    ),
    *("start_at", "destination", "ticket", "queued_with", "film"),
)
"""The fields of a spec that say when and how it is submitted, and not what the shot is."""


def own_spec(job: PlannedJob) -> JobSpec:
    """A spec that plans this job alone, under the same name and with the same output."""
    scene, target = job.scene, job.scene.target
    assert scene.wish is not None, "an archive has no spec of its own"
    chosen = {scene.engine.scene_option: target.scene} if target.scene else {}
    spec = replace(
        job.spec,
        files=(os.path.abspath(target.file),),
        name=target.name,
        options=job.spec.options | chosen,
        deliver=scene.wish.wish.name_after_scene,
    )
    if not spec.new_version:  # it keeps the version folder that it has been given
        spec = replace(spec, output=job.output or DEFAULT_FOLDER, scene_output=False)
    elif not spec.scene_output:
        spec = replace(spec, output=spec.output or DEFAULT_FOLDER)
    return with_absolute_paths(spec)


def states_whole_shot(scene: InspectedScene) -> bool:
    """See `ShotRequest.is_whole`. The add-on states the frames of a snapshot even if they are the scene's own range."""
    spec = scene.spec
    if spec.film:
        return spec.film.has_own_frames
    own_range = scene.plan.implied_options.get("frames") if spec.snapshot and scene.plan else None
    return spec.frames is None or own_range == format_frames(scene.frames)


def shot_request(job: PlannedJob) -> ShotRequest:
    scene = job.scene
    wish = scene.wish.wish if scene.wish else None
    environment = os.environ if wish is None or wish.environment is None else wish.environment
    return ShotRequest(
        stem=job.pattern.stem,
        endings=job.pattern.endings,
        frames=format_frames(scene.frames),
        is_whole=states_whole_shot(scene),
        given_folder=os.path.abspath(job.pattern.folder),
        has_place=job.is_written or job.destination is not None,
        look=scene.look_key,
        film=None if scene.is_upload else _film_place(job),  # an upload may name any path
        request=scene.stored.id if scene.stored else "",
        spec=_recorded_fields(job) if _can_be_repeated(job) else None,
        environment=scene.engine.variables(environment),
        origin=str(wish.access.origin or "") if wish else "",
        readable=str(scene.readable or ""),
    )


def _film_place(job: PlannedJob) -> FilmPlace | None:
    film, plan = job.spec.film, job.scene.plan
    if film is None:
        return None
    if film.has_own_frames:
        in_others = job.update.other_entries if job.update else ()
        return replace(film, shot_frames=format_frames({*job.scene.frames, *in_others}) if in_others else "")
    own_range = plan.implied_options.get("frames", "") if plan else ""
    return replace(film, shot_frames=film.shot_frames or own_range)


def frames_of_other_entries(jobs: Sequence[PlannedJob]) -> dict[PlannedJob, frozenset[int]]:
    """For each entry of a shot that its job file states in parts, the frames of the other parts."""
    entries: dict[tuple[str, ...], list[PlannedJob]] = defaultdict(list)
    for job in jobs:
        if job.spec.film:
            entries[
                job.spec.film.file, job.name, os.path.abspath(job.pattern.folder), job.pattern.stem
            ].append(job)
    return {
        job: frozenset(frame for other in parts if other is not job for frame in other.scene.frames)
        for parts in entries.values()
        for job in parts
    }


def frames_that_stay(job: PlannedJob, loader: ShotLoader) -> tuple[int, ...]:
    """The frames that belong to the shot whether or not this request asks for them."""
    if states_whole_shot(job.scene):
        return ()
    film = _film_place(job)
    return frames_in(film.shot_frames if film else "") or history_of_planned(job, loader).frames


def _can_be_repeated(job: PlannedJob) -> bool:
    """A job that has waited for its files has its engine's options only in packed form."""
    scene = job.scene
    has_waited = scene.stored is not None and scene.stored.kind is RequestKind.JOB
    return scene.can_wait and not (job.spec.snapshot or job.spec.destination or has_waited)


def _recorded_fields(job: PlannedJob) -> dict[str, Json]:
    if job.scene.unversioned is not None:  # the next version gets a folder of its own
        job = replace(job, scene=replace(job.scene, spec=job.scene.unversioned))
    spec, defaults = own_spec(job), JobSpec()
    names = (name for name in json_fields(JobSpec) if name not in OF_ONE_SUBMISSION)
    return {
        name: to_json(getattr(spec, name)) for name in names if getattr(spec, name) != getattr(defaults, name)
    }


def record_request(job: PlannedJob, update: ShotUpdate, records: Records, loader: ShotLoader) -> None:
    """An update that renders nothing may still have shortened the shot, moved it within its job file, or taken it back."""
    if not update.alike:
        return
    request = shot_request(job)
    is_changed = any(
        recipe and recipe.request != _keeping_choice(request, recipe)
        for recipe in map(records.recipe, update.alike)
    )
    if is_changed and request.is_whole and not update.other_entries:
        _set_request(_jobs_of_cut_frames(job, update, loader), request, None, records)
    _set_request(update.alike, request, _tag_of(update.alike, records), records)
    if not job.frames:  # a new job is the newest anyway
        _record_choice(job, update, records, loader)


def _keeping_choice(request: ShotRequest, recipe: JobRecipe | None) -> ShotRequest:
    return replace(request, choice=recipe.request.choice) if recipe and recipe.request else request


def _set_request(jobs: Iterable[str], request: ShotRequest, tag: VersionTag | None, records: Records) -> None:
    for job in jobs:
        records.set_request([job], _keeping_choice(request, records.recipe(job)), tag)


def _record_choice(job: PlannedJob, update: ShotUpdate, records: Records, loader: ShotLoader) -> None:
    """Make the jobs that the update has found current the newest, if they are not. That ends the shot's earlier choice."""
    history = history_of_planned(job, loader)
    known = {take.id for take in history.takes}
    if not known.issuperset(update.adopted):  # the folder's records lack the jobs that have delivered nothing
        shots = loader.with_recipes(job.name, known.union(update.adopted))
        history = next((shot for shot in shots if shot.address == history.address), history)
    if not _is_displaced(update, history.takes, history):
        return
    passed = tuple(take.id for take in history.takes if _is_rival(take, update))
    choice = UpdateChoice(passed, time.time_ns() // 1_000_000)
    for take in history.takes:
        if take.request and take.id in update.alike:
            records.set_request([take.id], replace(take.request, choice=choice), None)
        elif take.request and take.id in passed:
            records.set_request([take.id], replace(take.request, choice=None), None)


def _is_rival(take: Take, update: ShotUpdate) -> bool:
    """Whether it is a job that the update has not found current. The entries of one job file do not displace each other."""
    is_stated = take.request is not None and take.request.film is not None and take.request.is_whole
    is_other_entry = is_stated and set(take.asked_frames).issubset(update.other_entries)
    return not (take.id in update.alike or take.is_request or is_other_entry)


def _is_displaced(update: ShotUpdate, takes: Sequence[Take], history: ShotHistory) -> bool:
    """Whether one of the `takes` with other files comes after the jobs that the update has found current."""

    def kind_of(take: Take) -> tuple[object, ...]:
        return history.version_of(take.id), take.folder, take.endings

    places = [at for at, take in enumerate(takes) if take.id in update.alike]
    if not places:
        return False
    current, *later = takes[places[-1] :]
    return any(_is_rival(take, update) and kind_of(take) != kind_of(current) for take in later)


def _jobs_of_cut_frames(job: PlannedJob, update: ShotUpdate, loader: ShotLoader) -> list[str]:
    """The jobs of today's version that hold none of the requested frames. If one is the newest, its request states the shot."""
    folder = update.recipe.folder
    history = loader.at(job.name, folder, job.pattern.stem)
    versions = set(map(history.version_of, update.alike))
    return [
        take.id
        for take in history.standing
        if take.request and take.folder == folder and take.id not in update.alike
        if history.version_of(take.id) in versions
    ]


def version_tag(
    job: PlannedJob, today: JobRecipe, records: Records, farm_jobs: Sequence[JobStatus]
) -> VersionTag:
    """The tag of a version that has today's scene and options, or else a new one."""
    update = job.update
    if update and (tag := _tag_of(update.alike, records)):
        return tag
    history = history_of_planned(job, ShotLoader(records, farm_jobs))
    reasons: dict[Version, str] = {}
    # `farm_jobs` were listed before the job file's earlier entries were submitted, so those do not stand yet.
    earlier_entries = [take for take in history.takes if _is_earlier_entry(take, job.spec.film)]
    for take in reversed((*earlier_entries, *history.standing)):
        version = history.version_of(take.id)
        if version and take.recipe and version not in reasons:
            reasons[version] = why_other_version(records, take.recipe, today, job.scene.look_key)
            if version.tag and not reasons[version]:
                return version.tag
    reason = update.reason if update and update.is_stale else next(iter(reasons.values()), "")
    changes = update.changes if update and update.is_stale else subjects_of([reason])
    # A job that was given another destination has left the history, but returns with its files if it is deleted.
    used = version_numbers_in(records, real_path(job.pattern.folder), job.name)
    # The history here lacks the versions whose jobs were deleted before they wrote a file.
    for folder, number in records.highest_numbers.of(job.name).items():
        if ShotAddress.of(job.name, folder, job.pattern.stem) == history.address:
            used.add(number)
    return VersionTag(
        secrets.token_hex(8), max(history.next_number, max(used, default=0) + 1), reason, changes
    )


def _is_earlier_entry(take: Take, film: FilmPlace | None) -> bool:
    other = take.request.film if take.request else None
    return film is not None and other is not None and other.is_in_same_file(film) and other.index < film.index


def history_of_planned(job: PlannedJob, loader: ShotLoader) -> ShotHistory:
    """The history of the shot that a job is planned for, with the version folders that its output has now."""
    folder = Path(real_path(job.pattern.folder))
    return loader.at(job.name, str(folder), job.pattern.stem, map(str, with_versions(folder)))


def history_as_compared(history: ShotHistory, job: PlannedJob) -> ShotHistory:
    """The shot with the files that the update has compared. The newest job may have another format or version folder."""
    assert job.update is not None
    if not (job.frames or job.update.continued) and _is_displaced(job.update, history.standing, history):
        return history.with_newest(job.update.alike)
    folder, folders = job.update.recipe.folder, {take.folder for take in history.standing}
    if folder not in folders and version_numbers(Path(folder)):  # it is stale, so the plan has the next one
        folder = max(folders, key=lambda other: version_numbers(Path(other)), default="")
    return history.in_folder(folder)


def within_its_shot(job: PlannedJob, loader: ShotLoader) -> PlannedJob:
    """Give some frames of a shot the options that they have in the whole, if the shot was rendered as a whole.

    A single frame would otherwise be a still, which can look different at a camera cut.
    """
    scene, prepared, engine = job.scene, job.scene.prepared, job.scene.engine
    if prepared is None or states_whole_shot(scene) or not isinstance(engine, DependsOnFrames):
        return job
    history, plan = history_of_planned(job, loader), prepared.plan
    # Frames that were cut from the scene no longer precede the others, although the shot may still have them.
    kept = set(history.frames).intersection(frames_in(plan.implied_options.get("frames", "")))
    fitted = engine.for_frames(plan.options, sorted({*scene.frames, *kept}))
    asking = [take for take in history.standing if take.recipe and set(take.asked_frames) & set(scene.frames)]
    take = asking[-1] if asking else history.newest_job
    if fitted == plan.options or take is None or take.recipe is None:
        return job
    alone, within = (to_json(dict(engine.result_options(options))) for options in (plan.options, fitted))
    differing = [key for key in alone | within if alone.get(key) != within.get(key)]
    if not differing or any(take.recipe.options.get(key) != within.get(key) for key in differing):
        return job
    prepared = replace(prepared, plan=replace(plan, options=fitted))
    notes = tuple(note for note in job.notes if note.text not in plan.still_notes)
    return replace(job, scene=replace(scene, prepared=prepared), notes=notes)


def _tag_of(jobs: Iterable[str], records: Records) -> VersionTag | None:
    """The jobs have several tags if their scene was only saved between two submissions that were no updates."""
    tags = (recipe.version for recipe in map(records.recipe, jobs) if recipe and recipe.version)
    return max(tags, key=lambda tag: (tag.number, tag.id), default=None)
