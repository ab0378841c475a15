"""Describes a job's place in the graph of jobs: its kind, its owner, its successor, and whether it is outdated."""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache

from mesh.engines.movie_options import ENGINE, MovieOptions
from mesh.engines.options import unpack
from mesh.errors import MeshError
from mesh.model.frames import FrameSet, covers, format_frames
from mesh.model.kinds import Kind, kind_of
from mesh.model.status import ENDED, JobState, JobStatus, MovieStatus
from mesh.model.verdict import Verdict
from mesh.node.status.wait_reasons import WaitReasons
from mesh.sched.ledger.verdict import Cause
from mesh.sched.view_types import JobView
from mesh.sched.views import Views


def with_relations(status: JobStatus, view: JobView, views: Views, told: WaitReasons) -> JobStatus:
    graph, kind = views.graph, kind_of(view.manifest)
    newest, owner = graph.newest(view.job), graph.owner(view.job)
    outdated, versions = why_outdated(view, views, told), graph.newer_versions(view.job)
    lost_files = views.findings(view.job).lost_files
    is_related = newest != view.job or owner or outdated or versions or lost_files or kind is Kind.MOVIE
    if kind is status.kind and not (is_related or status.scouting):
        return status  # most jobs have no relations, and a status is slow to copy
    cause, own = graph.outdated(view.job) if outdated else None, view.manifest.frames
    # A failure stays in sight until a version has all of its frames.
    first, last = (-1, 0) if status.state is JobState.FAILED else (0, -1)
    # Nor does a test frame hide a cancelled shot.
    lacking = len(own) - status.frames_done if status.state is JobState.CANCELLED else 0
    later = (one.frames for one in filter(None, map(views.manifest, versions)) if len(one.frames) >= lacking)
    status = replace(
        status,
        kind=kind,
        successor="" if newest == view.job else newest.hex(),
        part_of=owner.hex() if owner else "",
        outdated=outdated,
        outdated_source=cause.name if cause and cause.cause is Cause.INHERITED else "",
        lost_files=lost_files,
        newer_version=versions[-1].hex() if versions else "",
        superseded=any(frames[0] <= own[last] and own[first] <= frames[-1] for frames in later),
        movie=_movie(status, view, views, told) if kind is Kind.MOVIE else None,
    )
    return without_review(status)


def without_review(status: JobStatus) -> JobStatus:
    """Nobody is asked to review the scout frames of a job that has lost its files."""
    if status.verdict is Verdict.REPLACED and status.scouting and status.scouting.finished:
        waiting = f"another job has taken over its files; cancel it with: {status.command('cancel')}"
        return replace(status, waiting=waiting, scouting=None)
    return status


def why_outdated(view: JobView, views: Views, told: WaitReasons) -> str:
    """A job that was itself replaced needs no action, so it has no reason."""
    found = views.graph.outdated(view.job)
    if found is None or views.graph.successors(view.job):
        return ""
    if found.cause is Cause.INHERITED:
        return f"it depends on {found.name}, which is outdated; bring that job up to date first"
    what = f"{found.name} was {'resubmitted' if found.cause is Cause.REPLACED else 'rendered again'}"
    kind = kind_of(view.manifest)
    if kind not in (Kind.MOVIE, Kind.SEGMENTS, Kind.PACKAGE):
        return f"{what}; submit this job's scene again with --update"
    if kind is not Kind.SEGMENTS and views.graph.owner(view.job):
        return f"{what}; submit its shot again with --update"
    if kind is Kind.PACKAGE:
        return f"{what}; make the package again from the new frames"
    if found.cause is Cause.REPLACED and _can_be_made_again(view, views):
        return f"{what}; make the movie again with: {told.command(view, 'resubmit')}"
    return f"{what}; encode the folder that has the new frames, or repeat the --update that made it"


def _can_be_made_again(view: JobView, views: Views) -> bool:
    """Whether one job has replaced all frames of the movie."""
    inputs = view.manifest.inputs
    segments = (
        views.manifest(inputs.job) if inputs and kind_of(view.manifest) is Kind.MOVIE else view.manifest
    )
    if segments is None or segments.inputs is None:
        return False
    shot = views.manifest(views.graph.newest(segments.inputs.job))
    is_other = bool(views.graph.successors(segments.inputs.job))
    return shot is not None and is_other and covers(shot.frames, segments.inputs.frames)


def _movie(status: JobStatus, view: JobView, views: Views, told: WaitReasons) -> MovieStatus | None:
    options, inputs = _options(view.manifest.options), view.manifest.inputs
    if options is None or inputs is None:
        return None
    state, waiting, encoded = status.state, status.waiting, options.count
    segments = None if state is JobState.DONE else told.job(inputs.job)
    if segments is not None and segments.state is not JobState.DONE:
        encoded = min(options.count, segments.frames_done * options.segment)
        if state is JobState.WAITING:
            state = segments.state
            shot = segments.waits.source and told.job(segments.waits.source)
            follows_shot = (
                shot
                and shot.state not in ENDED
                and not (segments.waits.obstacles or segments.waits.source_lost)
            )
            waiting = waiting if state is JobState.FAILED else "" if follows_shot else told.why(segments)
    elif state is JobState.WAITING and segments is not None:
        state = JobState.RUNNING
    owner = views.graph.shot(view.job)
    return MovieStatus(
        shot=owner.hex() if owner else "",
        state=state,
        frames=format_frames(FrameSet([range(options.first, options.first + options.count)])),
        frames_total=options.count,
        frames_encoded=encoded,
        fraction=1.0 if state is JobState.DONE else 0.95 * encoded / options.count,
        waiting=waiting,
    )


@lru_cache(256)
def _options(packed: bytes) -> MovieOptions | None:
    try:
        return unpack(MovieOptions, packed, ENGINE)
    except MeshError:  # a later release submitted it
        return None
