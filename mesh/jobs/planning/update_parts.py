"""The third step of `--update`: which movies and which package of a shot have to be made."""

from __future__ import annotations

import os
from pathlib import Path

from mesh.jobs.planning.file_states import Comparison, FileState, State
from mesh.jobs.planning.known_jobs import KnownJobs
from mesh.jobs.planning.namesakes import Namesakes
from mesh.jobs.planning.plan import Continued
from mesh.jobs.planning.shot_recipes import part_recipe
from mesh.jobs.planning.update_files import FileSurvey
from mesh.jobs.planning.update_work import NEEDED, ShotWork, why_not_from_files
from mesh.jobs.results.recipes import Records
from mesh.model.delivery import UNDER_WAY
from mesh.model.kinds import Kind
from mesh.model.status import JobState, JobStatus
from mesh.model.verdict import Verdict

_OVER = (JobState.DONE, JobState.CANCELLED)
"""A failed job is not among them, because an update retries it."""


class PartChoice:
    def __init__(self, records: Records, files: FileSurvey, jobs: KnownJobs, namesakes: Namesakes) -> None:
        self._records, self._files, self._jobs, self._namesakes = records, files, jobs, namesakes

    def choose(self, work: ShotWork) -> None:
        """Raises AnotherShot."""
        work.needed_parts = [output for output in work.outputs if self._is_needed(work, output)]
        _render_all_if_required(work)
        self._continue_shown(work)

    def _is_needed(self, work: ShotWork, output: Path) -> bool:
        today = part_recipe(work.job, output, self._records)
        retouched = work.shown_retouches(output)
        part = Comparison(self._records, self._jobs.by_id, today, shot=work.shot, retouched=retouched)
        if output not in work.job.parts:
            return self._needs_kept_movie(work, part)
        here = self._jobs.at(output.absolute())
        file = self._files.part(part, work.shot, output, here)
        work.own += self._namesakes.check_part(work.job, work.shot.today, file)
        if file.state is State.STALE and file.receipt:
            work.replaces_part |= part.is_other_request(file.receipt.job)
        if file.state is State.CURRENT and work.is_stale:
            file = file._replace(state=State.STALE)
        if any(self._continues(work, part, file, job) for job in here):
            return False
        if file.state not in NEEDED:
            work.parts.append(file)
            return False
        if not work.is_stale and (file.receipt or not work.needed):
            work.reasons.append(_why_needed(file))
        return True

    def _continues(self, work: ShotWork, part: Comparison, file: FileState, job: JobStatus) -> bool:
        """Continue an existing job for this file if it will do, and supersede it if it is stale and unfinished."""
        is_unfinished = (job.movie or job).state not in _OVER
        if job.state is JobState.CANCELLED or job.successor or part.why_stale(job.job):
            recipe = self._records.recipe(job.job)
            if is_unfinished and recipe and self._records.shot_name(recipe) == work.job.name:
                work.superseded.append(job.job)
            return False
        if work.is_stale and work.needed:  # the new frames need a new one
            return False
        is_due = job.delivery in UNDER_WAY
        is_replaced = job.verdict is Verdict.REPLACED or (file.state is State.STALE and not is_unfinished)
        can_restore = job.kind is Kind.MOVIE or not is_replaced
        can_restore &= is_unfinished or not work.is_stale  # the loss of its shot's files outdates it
        if not (is_due or (file.state in NEEDED and can_restore)):
            return False
        work.continued.append(Continued(job, "", is_due))
        if not (is_due or work.is_stale):
            work.reasons.append(_why_needed(file))
        return True

    def _needs_kept_movie(self, work: ShotWork, part: Comparison) -> bool:
        """A movie that stays on the farm has no file, so only its job can be current."""
        for status in self._jobs.by_id.values() if not (work.is_stale and work.needed) else ():
            if status.movie is None or status.movie.state is JobState.CANCELLED or status.successor:
                continue
            if part.has_its_name(status.job) and not part.why_stale(status.job):
                if status.movie.state is not JobState.DONE:
                    work.continued.append(Continued(status, "", is_due=True))
                return False
        work.reasons = work.reasons or [f"the farm has no current {part.today.name}"]
        return True

    def _continue_shown(self, work: ShotWork) -> None:
        """A movie or a package needs every frame of its job, including those whose files are kept."""
        continued = {entry.job.job for entry in work.continued}
        shown = {recipe.shot for recipe in map(self._records.recipe, continued) if recipe}
        work.continued += [
            Continued(job, "", is_due=True)
            for job in work.identical
            if job.state not in _OVER and job.job not in continued
            if job.job in shown or (job is work.source and work.needed_parts)
        ]


def _why_needed(file: FileState) -> str:
    name = os.path.basename(file.path)
    return f"{name}: {file.reason}" if file.reason else f"{name} is missing"


def _render_all_if_required(work: ShotWork) -> None:
    """A package, some movies and a simulation need one job with all frames."""
    job, reason = work.job, ""
    if work.needed_parts and not work.has_whole_job:
        reason = why_not_from_files(job, work.needed_parts, work.states)
    if reason := reason or _why_not_in_part(work):
        work.reasons.append(reason)
        work.needed = set(job.scene.frames)
        work.continued = [entry for entry in work.continued if not entry.frames]


def _why_not_in_part(work: ShotWork) -> str:
    """A new job may bake the simulations again, and two bakes can differ."""
    scene = work.job.scene
    if scene.prepared is None or not work.needed or work.needed | work.blocked >= set(scene.frames):
        return ""
    options = scene.prepared.plan.options
    simulates = scene.engine.without_bake(options) != options or scene.engine.traits(options).in_order
    return "all frames must come from one simulation" if simulates else ""
