"""Finds the one problem that keeps a job from progressing. `mesh/model/problems/kinds` has the words."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from mesh.engines.file_map import first_few
from mesh.model.frames import frames_in_words
from mesh.model.ids import JobId, NodeId
from mesh.model.kinds import Kind, kind_of
from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Fix
from mesh.model.problems.kinds import job_controls, job_data, job_dependencies
from mesh.model.problems.problem import Problem
from mesh.model.status import ENDED, JobState
from mesh.model.words import listed
from mesh.node.status import machine_waits
from mesh.node.status.job_context import JobContext, commonest_error, progress_in_words
from mesh.node.status.obstacles import best_remedies, why_stranded
from mesh.node.status.turns import turn_problem
from mesh.sched.view_types import JobView

_MAX_CHAIN = 8
"""How many jobs of a chain are checked for one that needs a person. Each job of a chain checks, so the cost would otherwise
grow with the square of its length. The job that is stuck reports its own problem in any case."""
_STOPPED = (JobState.FAILED, JobState.CANCELLED)


class WaitReasons(JobContext):
    """Also formats commands, for errors and notes."""

    __slots__ = ()

    def command(self, view: JobView, *words: str) -> str:
        """Return `mesh NAME JOB OPTIONS`, and where to run it if this node lacks the right."""
        return self.ref(view).command(*words).placed_command


def wait_problem(context: JobContext, view: JobView) -> Problem | None:
    """Return the most important reason, or None if nothing blocks the job."""
    if view.scouting and view.scouting.finished:
        scouting = view.scouting
        return job_controls.awaits_review(context.ref(view), summary=scouting.summary, failed=scouting.failed)
    if view.state is JobState.PAUSED:
        return job_controls.paused(context.ref(view))
    if view.state in ENDED:
        return None
    if problem := _out_of_reach(context, view) or _held_back(context, view):
        return problem
    waits = view.waits
    if waits.full or waits.held:
        if view.activities:  # those machines still finish their frames
            return None
        explain = machine_waits.full_disks if waits.full else machine_waits.held_machines
        return explain(context, view)
    if waits.is_stranded:
        return machine_waits.unable_machines(context, view)
    return (
        _scene(context, view)
        or _early_failure(context, view)
        or _input(context, view)
        or turn_problem(context, view)
        or (machine_waits.closed_link(context, view) if view.state is JobState.WAITING else None)
        or machine_waits.no_connection(context, view)
    )


def _out_of_reach(context: JobContext, view: JobView) -> Problem | None:
    if view.waits.forgotten:
        return job_data.forgotten(context.ref(view))
    if view.missing:
        return _missing_files(context, view)
    if view.waits.away_frames:
        return _offline_frames(context, view)
    if view.waits.elsewhere:
        return job_data.may_run_elsewhere(context.ref(view))
    return None


def _missing_files(context: JobContext, view: JobView) -> Problem:
    frames, paths = sorted({report.frame for report in view.missing}), missing_paths(view)
    return job_data.files_missing(
        context.ref(view),
        frames=frames_in_words(frames),
        frame_count=len(frames),
        files=first_few(paths),
        file_count=len(paths),
        submitter=context.node_name(view.submitter),
        asks=view.manifest.engine == "command",
    )


def missing_paths(view: JobView) -> tuple[str, ...]:
    """Return the files that frames of a job wait for, in the order of their first report."""
    return tuple(dict.fromkeys(path for report in view.missing for path in report.paths))


def _offline_frames(context: JobContext, view: JobView) -> Problem:
    job, waits = context.ref(view), view.waits
    count, machines, away = waits.away_frames, listed(context.members(waits.away)), waits.away_for
    if not machines:
        return job_data.frames_on_removed_machines(job, count=count)
    returns = tuple(_ways_back(context, waits.away))
    if waits.is_stranded:
        remedies, reasons = (*returns, *best_remedies(context, view)), why_stranded(context, view)
        return job_data.frames_irreplaceable(
            job, remedies, count=count, machines=machines, away_seconds=away, reasons=reasons
        )
    if waits.away_seconds is None:
        return job_data.frames_offline(job, returns, count=count, machines=machines, away_seconds=away)
    return job_data.frames_offline_for_now(
        job, count=count, machines=machines, away_seconds=away, seconds_left=waits.away_seconds
    )


def _ways_back(context: JobContext, away: Sequence[NodeId]) -> Iterator[Fix]:
    if asking := context.members(filter(context.is_asking, away)):
        yield job_data.readmit(listed(asking))
    if off := context.members(node for node in away if not context.is_asking(node)):
        yield job_data.bring_online(listed(off))


def _held_back(context: JobContext, view: JobView) -> Problem | None:
    if view.waits.early:
        return job_controls.starts_later(context.ref(view), start_ms=view.controls.start_ms)
    if view.waits.after:
        return _after(context, view)
    if view.waits.limited:
        limited = job_controls.scouts_limited if view.scouting else job_controls.frames_limited
        return limited(context.ref(view), limit=view.limit)
    return None


def _after(context: JobContext, view: JobView) -> Problem:
    job, (awaited, other) = context.ref(view), _awaited(context, view)
    if other is None:
        return job_dependencies.after_unknown(job, before=JobRef(awaited, ""))
    before = context.ref(other)
    if other.state in _STOPPED and (newer := _newer_version(context, view, other)):
        return job_dependencies.after_old_version(
            job,
            tuple(dict.fromkeys((*_other_dependencies(context, view, awaited), newer.job))),
            before=before,
            has_failed=other.state is JobState.FAILED,
            newer=context.ref(newer),
            is_done=newer.state is JobState.DONE,
        )
    if other.state is JobState.CANCELLED:
        return job_dependencies.after_cancelled(job, before=before)
    if other.state is JobState.FAILED:
        return job_dependencies.after_failed(
            job, before=before, failed=other.frames_failed, error=commonest_error(other)
        )
    cause = _root_cause(context, other)
    if cause is None and not other.waits.after:
        return job_dependencies.after_running(job, before=before, progress=progress_in_words(other))
    if cause is None or not cause.needs_person:
        return job_dependencies.after_waiting(job, before=before, cause=cause)
    held = job_dependencies.after_paused if cause.is_routine else job_dependencies.after_blocked
    return held(job, before=before, cause=cause)


def _newer_version(context: JobContext, view: JobView, stopped: JobView) -> JobView | None:
    """Return the version that `view` can wait for instead.

    As for a request, a failed job gives up its place only to a version that has all of its frames. Otherwise a retry is the fix.
    """
    versions = [
        version
        for version in filter(None, map(context.job, context.newer_versions(stopped.job)))
        if version.state is not JobState.CANCELLED and view.job not in (version.job, *version.after)
    ]
    own = stopped.manifest.frames
    later = (version.manifest.frames for version in versions)
    is_covered = any(frames[0] <= own[0] and own[-1] <= frames[-1] for frames in later)
    return versions[-1] if versions and (is_covered or stopped.state is JobState.CANCELLED) else None


def _other_dependencies(context: JobContext, view: JobView, replaced: JobId) -> list[JobId]:
    """An edit replaces the whole list, so a fix must name the other jobs again."""
    known = filter(None, map(context.job, view.after))
    done = [other.job for other in known if other.state is JobState.DONE]
    return [*done, *(job for job in view.waits.after if job != replaced)]


def _awaited(context: JobContext, view: JobView) -> tuple[JobId, JobView | None]:
    """Return the job to report among those that `view` waits for. One that will not finish goes before those that will."""
    jobs = [(job, context.job(job)) for job in view.waits.after[:_MAX_CHAIN]]
    stopped = ((job, other) for job, other in jobs if other is None or other.state in _STOPPED)
    return next(stopped, jobs[0])


def _root_cause(context: JobContext, view: JobView) -> Problem | None:
    """Return the problem of the first job in the chain that ends with `view`."""
    for _ in range(_MAX_CHAIN):
        before = _predecessor(context, view)
        if before is None:
            return wait_problem(context, view)
        view = before
    return None


def _predecessor(context: JobContext, view: JobView) -> JobView | None:
    """Return the unfinished job that `view` waits for, unless `view` has a problem of its own.

    If it returns None, `wait_problem` follows no chain from `view`. That ends the recursion, even if edits have made a cycle.
    """
    waits = view.waits
    if view.state in (JobState.PAUSED, *ENDED) or waits.early or _out_of_reach(context, view):
        return None
    if waits.after:
        _, before = _awaited(context, view)
    elif waits.source and not (view.activities or waits.limited or waits.is_stranded or waits.source_lost):
        before = context.job(waits.source)
    else:
        return None
    return None if before is None or before.state in ENDED else before


def _scene(context: JobContext, view: JobView) -> Problem | None:
    if view.waits.scene_lost:
        return job_data.scene_lost(context.ref(view), submitter=context.node_name(view.submitter))
    if not view.waits.scene:
        return None
    if context.removed(view.submitter):
        return job_data.scene_removed(context.ref(view))
    return job_data.scene_offline(context.ref(view), submitter=context.node_name(view.submitter))


def _early_failure(context: JobContext, view: JobView) -> Problem | None:
    if not (view.queue and view.queue.waits and view.failures and not view.frames_done):
        return None
    failure = view.failures[-1]
    return job_controls.queued_after_failure(
        context.ref(view),
        place=view.queue.label,
        frame=failure.unit.frame,
        machine=context.node_name(failure.node),
    )


def _input(context: JobContext, view: JobView) -> Problem | None:
    """Explain that the frames that the job reads do not exist yet."""
    waits = view.waits
    has_other_news = view.activities or (view.queue and view.queue.waits)
    if waits.source is None or (has_other_news and not waits.source_lost):
        return None
    job, other = context.ref(view), context.job(waits.source)
    if other is None:
        return job_dependencies.input_unknown(job, source=JobRef(waits.source, ""))
    source = context.ref(other)
    if other.state is JobState.FAILED:
        is_encoding = kind_of(other.manifest) is Kind.SEGMENTS
        return job_dependencies.input_failed(
            job, source=source, error=commonest_error(other), is_encoding=is_encoding
        )
    if other.state is JobState.CANCELLED:
        return job_dependencies.input_cancelled(job, source=source)
    if waits.source_lost:
        return job_dependencies.input_rendered_again(job, source=source)
    if other.state is JobState.DONE:
        return job_dependencies.input_mixed(job, source=source)
    cause = _root_cause(context, other)
    if cause is None or not cause.needs_person:
        return job_dependencies.input_pending(job, source=source)
    held = job_dependencies.input_paused if cause.is_routine else job_dependencies.input_blocked
    return held(job, source=source, cause=cause)
