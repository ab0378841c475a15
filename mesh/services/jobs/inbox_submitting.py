"""Reads, plans and submits one request of the inbox. These functions block."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.api.bodies.core import JobAction, PendingRequest
from mesh.api.bodies.plans import NoteKind, PlanNote, ShotPlan, StepKind, UpdateAction
from mesh.api.client import ApiClient
from mesh.api.convert import from_json, to_json
from mesh.api.errors import NodeGone, NoNode, RefusedByNode
from mesh.blocks.errors import FileChanged
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.engines.file_map import is_temporary
from mesh.engines.options import pack
from mesh.errors import MeshError
from mesh.jobs.planning.namesakes import AnotherShot
from mesh.jobs.planning.plan import PlannedJob, note_lines
from mesh.jobs.planning.submitting import render_ticket
from mesh.jobs.planning.whole import StatusUnknown
from mesh.jobs.results.freshness import frame_files
from mesh.jobs.results.recipes import Records
from mesh.jobs.spec.arguments import spec_from_arguments
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.options import chosen_scenes, engine_options, guess_engine, with_absolute_paths
from mesh.jobs.submission import submitter
from mesh.lazy.dataclasses import dataclass
from mesh.model.builds import BLENDER
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.frames import parse_frames
from mesh.model.ids import JobId
from mesh.model.status import JobState, JobStatus
from mesh.model.words import listed
from mesh.node.journal.writer import unix_ms
from mesh.services.jobs.pending_shelf import PendingRecord
from mesh.services.jobs.pending_update import submit_stored
from mesh.system.changes import change_times_ns

_NAMED_FILES = 3


class ChangedSinceRequest(MeshError):
    """{files} changed before the upload, so the job would not show the scene as it was sent. Render {name} again."""


class OutputInUse(MeshError):
    """{name}, a job of another file or an earlier release, has not finished writing to {output}. Choose another output path, or cancel that job."""


class ImagesInTheWay(MeshError):
    """The frames for the movie of {name} would replace images such as {file}. Move them, or choose another output path."""


class FramesOfAnotherScene(MeshError):
    """{file} was rendered from another scene whose job is also named {name}, or before this scene was renamed. Move the old frames, choose another output path, or use --overwrite in place of --update."""


@dataclass(frozen=True, slots=True)
class InboxRequest:
    """The content of `request.json`."""

    name: str
    arguments: tuple[str, ...]
    """Those of `mesh submit`."""
    unix_ns: int
    """When it was made."""
    folder: str
    """Where relative paths start."""
    environment: dict[str, str]
    blender: str = ""
    """The artist's Blender. It can inspect the scene even if the node has not found it."""


def read_request(job: JobId, file: Path) -> PendingRecord:
    """A request that is invalid or damaged gives a record that has failed. Raises FileNotFoundError."""
    request = PendingRequest("animation", submitter(), "", "", (1,), None, BLENDER, b"")
    try:
        given = from_json(InboxRequest, json.loads(file.read_bytes()))
        request = replace(request, name=given.name, scene=os.path.join(given.folder, *given.arguments[:1]))
        spec = replace(spec_from_arguments(given.arguments), deliver=True, ticket=f"add-on/{job.hex()[:32]}")
        spec = with_absolute_paths(spec, given.folder)
        renderer = guess_engine(spec.engine, spec.files)
        request = replace(
            request,
            folder=spec.folder,
            frames=parse_frames(spec.frames or "1"),
            engine=renderer.name,
            options=pack(engine_options(renderer, spec, "".join(chosen_scenes(renderer, spec)[:1]))),
            spec=to_json(spec),
            environment=renderer.variables(given.environment),
        )
    except FileNotFoundError:
        raise
    except MeshError as error:
        reason = str(error)
    except (OSError, ValueError) as error:
        reason = f"Its request {file} cannot be read: {error}. Render it again."
    else:
        return PendingRecord(
            job, given.unix_ns // 1_000_000, request, as_of_ns=given.unix_ns, blender=given.blender
        )
    failure = ShotPlan(request.name, UpdateAction.FAILED, reason)
    return PendingRecord(
        job, unix_ms(), request, ended_ms=unix_ms(), outcome=failure, as_of_ns=time.time_ns()
    )


def submit_request(
    record: PendingRecord,
    config: NodeConfig,
    paths: Paths,
    is_wanted: Callable[[], bool],
    waiting: Mapping[JobId, PendingRecord],
) -> tuple[ShotPlan, tuple[str, ...], tuple[str, ...]]:
    """Return what was done, with a rendering job first, the notes, and `PendingRecord.awaited`.

    `waiting` has the node's stored requests, including those that arrive meanwhile. Raises NoNode, NodeGone and StatusUnknown.
    """
    request = record.request
    spec, config = from_json(JobSpec, request.spec), _with_blender(config, record.blender)

    def check(jobs: Sequence[PlannedJob]) -> None:
        _check_unchanged(record.as_of_ns, jobs)
        records = Records.of(paths)
        for job in jobs:
            _check_same_shot(records, job)
        # The add-on knows the files of one open scene, and has asked about those.
        if spec.scene_output and (spec.is_batch or not spec.snapshot):
            _check_no_rival(client, jobs, waiting)
            for job in jobs:
                _check_movie_frames(records, job)

    with ApiClient.connect(paths) as client:
        try:
            withdraw(record, paths)
            summary = submit_stored(client, record, spec, config, is_wanted, check)
        except (NoNode, NodeGone, StatusUnknown):
            raise
        except MeshError as error:
            reason = " ".join(str(_explained(part, request.name)) for part in error.each)
            return ShotPlan(request.name, UpdateAction.FAILED, reason), (), ()
        # An update that has to wait has become a record of its own.
        deferred = tuple(shot.deferred for shot in summary.shots if shot.deferred)
        jobs = [job for job in summary.jobs if job.job not in deferred]
        _cancel_displaced(client, [job.job for job in jobs if not job.part_of])
    action = UpdateAction.SUBMIT if summary.jobs else UpdateAction.NONE
    shot, notes = ShotPlan(request.name, action, ""), list(summary.notes)
    has_several = sum(step.kind is StepKind.RENDER for step in summary.steps) > 1
    if has_several and summary.shots:
        shot = replace(shot, stays_stale=any(part.stays_stale for part in summary.shots))
        notes += (
            PlanNote(NoteKind.OUTPUT, text, part.name)
            for part in summary.shots
            for text in (part.reason, *part.left)
        )
    elif summary.shots:
        shot = summary.shots[0]
    shot = replace(shot, jobs=tuple(job.job for job in jobs), deferred="")
    awaited = tuple(job.job for job in summary.jobs if job.state is not JobState.CANCELLED)
    return shot, tuple(note_lines(notes, names_jobs=has_several)), awaited


def withdraw(record: PendingRecord, paths: Paths, deferred: Sequence[str] = ()) -> None:
    """Delete the jobs that a request has created. An attempt that was interrupted may have left some, without their movies."""
    ticket = (record.request.spec or {}).get("ticket")
    with ApiClient.connect(paths) as client:
        made = [job.job for job in client.jobs() if render_ticket(job.ticket) == ticket]
        if jobs := [*made, *deferred]:
            client.delete_jobs(*jobs)


def _check_no_rival(
    client: ApiClient, jobs: Sequence[PlannedJob], waiting: Mapping[JobId, PendingRecord]
) -> None:
    """Raises OutputInUse."""
    records, writers = Records.of(client.paths), dict[str, list[JobStatus]]()
    for other in client.jobs():
        if other.delivery in UNDER_WAY and other.state is not JobState.CANCELLED:
            writers.setdefault(os.path.realpath(other.destination), []).append(other)
    for job in jobs:
        for output in map(str, (job.pattern, *job.parts)):
            for other in writers.get(os.path.realpath(output), ()):
                is_foreign = _source_of(other, records, waiting) != os.path.realpath(job.scene.target.file)
                if is_foreign and (other.part_of or set(parse_frames(other.frames)) & set(job.frames)):
                    raise OutputInUse(name=other.name, output=output)


def _check_movie_frames(records: Records, job: PlannedJob) -> None:
    """Blender would not write a movie's frames, so they may replace only those of another movie. Raises ImagesInTheWay."""
    plan = job.scene.prepared.plan if job.scene.prepared else None
    if not (plan and plan.movie and plan.movie.movie):
        return
    for _, file in frame_files(replace(job.pattern, others=()), job.frames):
        receipt = records.holder(file)
        recipe = records.recipe(receipt.job) if receipt else None
        # The output of a movie's scene is a folder. An update keeps the user's files anyway.
        is_of_movie = recipe and str(recipe.scan.get("output")).endswith(("/", os.sep))
        if os.path.exists(file) and not is_of_movie and (recipe or not job.update):
            raise ImagesInTheWay(name=job.name, file=file)


def _check_same_shot(records: Records, job: PlannedJob) -> None:
    """An update knows a shot by its name, which a copy of a scene or a file keeps. Raises FramesOfAnotherScene."""
    if job.update is None or job.update.is_deferred:
        return
    today, blend = job.update.recipe, Path(os.path.realpath(job.scene.target.file))
    for _, file in frame_files(job.pattern, job.frames):
        receipt = records.receipts.own(file)
        then = records.recipe(receipt.job) if receipt else None
        # The frames of a copied project have a recipe without a scan, which still names the original file.
        if then and then.scan and then.name == today.name:
            source = Path(then.inputs[0].path)
            is_namesake = source != blend and source.name == blend.name and os.path.exists(source)
            scenes = {recipe.options.get("scene") for recipe in (then, today)} - {None, ""}
            if (is_namesake or len(scenes) > 1) and os.path.exists(file):
                raise FramesOfAnotherScene(file=file, name=job.name)


def _source_of(job: JobStatus, records: Records, waiting: Mapping[JobId, PendingRecord]) -> str:
    """The real path of its scene file, or an empty string if that is unknown."""
    if record := waiting.get(JobId(bytes.fromhex(job.job))):
        return os.path.realpath(record.request.scene)
    recipe = records.recipe(job.part_of or job.job)
    return recipe.inputs[0].path if recipe and recipe.inputs else ""


def _cancel_displaced(client: ApiClient, jobs: Sequence[str]) -> None:
    """Cancel the jobs that have lost all their files to these, and have no movie or package left to write."""
    displaced = [other for job in jobs for other in client.delivery(job).displaced]
    with_parts = {part.part_of for part in client.jobs() if part.delivery in UNDER_WAY} if displaced else ()
    for other in displaced:
        with suppress(RefusedByNode):  # it has ended or was deleted
            if client.job(other).status.delivery is DeliveryState.REPLACED and other not in with_parts:
                client.act(other, JobAction.CANCEL)


def _explained(error: MeshError, name: str) -> MeshError:
    if error.kind == FileChanged.kind and "file" in error.details:
        return ChangedSinceRequest(files=error.details["file"], name=name)
    if isinstance(error, AnotherShot):
        # `_check_same_shot` does not trust the panel's Name, which survives Save As
        advice = {"option": "the output path", "remedy": "use --overwrite in place of --update"}
        return AnotherShot(**error.details | advice)
    return error


def _with_blender(config: NodeConfig, program: str) -> NodeConfig:
    if not os.path.isfile(program):
        return config
    settings: Mapping[str, Any] = config.engines.get(BLENDER, {})
    programs = [*settings.get("programs", ()), program]
    return replace(config, engines={**config.engines, BLENDER: {**settings, "programs": programs}})


def _check_unchanged(since_ns: int, jobs: Sequence[PlannedJob]) -> None:
    """The upload detects later changes. Raises ChangedSinceRequest."""
    for job in jobs:
        if job.scene.prepared is None or (job.update and job.update.is_deferred):
            continue
        used = (file.local for file in job.scene.prepared.files[1:] if not is_temporary(file.local))
        if changed := [
            file.name for file in used if _has_changed(file, since_ns) and not job.writes(str(file))
        ]:
            more = [f"{len(changed) - _NAMED_FILES} more"] if changed[_NAMED_FILES:] else []
            raise ChangedSinceRequest(files=listed([*changed[:_NAMED_FILES], *more]), name=job.name)


def _has_changed(file: Path, since_ns: int) -> bool:
    """A time in the future comes from another computer's clock."""
    with suppress(OSError):
        return any(since_ns < moment <= time.time_ns() for moment in change_times_ns(file.stat()))
    return True
