"""The result of planning: scenes that were inspected, and jobs that are ready to be submitted."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import field, replace
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from mesh.api.bodies.exports import ShotPackageRequest
from mesh.api.bodies.plans import NoteKind, PlanNote, PlanStep, ShotPlan, StepKind, UpdateAction
from mesh.api.terms import JobTerms
from mesh.config.paths import Paths
from mesh.engines.contract import Engine, Plan
from mesh.engines.movie_options import ENGINE as MOVIE_ENGINE
from mesh.engines.protocol import Existing
from mesh.errors import as_marked, marked, proposing
from mesh.jobs.controls import Controls, controls_in_words
from mesh.jobs.kinds.movie.wish import MovieWish
from mesh.jobs.planning.caller import StoredRequest
from mesh.jobs.planning.targets import SceneTarget
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.receipts import look_key
from mesh.jobs.results.recipes import JobRecipe
from mesh.jobs.results.shots import paths_of_file
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.submission import JobWish, Prepared
from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import Destination
from mesh.model.frames import format_frames, parse_frames
from mesh.model.ids import JobId, short
from mesh.model.kinds import PACKAGE_ENGINE
from mesh.model.look import Look
from mesh.model.problems.kinds.job_data import scene_lost
from mesh.model.status import JobState, JobStatus
from mesh.model.words import listed
from mesh.system.real_paths import real_path

if TYPE_CHECKING:  # most requests update nothing
    from mesh.jobs.planning.file_states import FileState

_ALL_CHANGED = "all its frames were changed or replaced after the render; to get the farm's frames back, move the files away and update"


@dataclass(frozen=True, slots=True)
class InspectedScene:
    """One scene of a spec. If it has errors, this holds what is known, so that the remaining checks can still be made."""

    spec: JobSpec
    target: SceneTarget
    engine: Engine[Any]
    chosen_frames: tuple[int, ...] | None
    terms: JobTerms
    look: Look
    existing: Existing
    readable: Path | None
    """The only folder that the job can read, if it is confined."""
    wish: JobWish | None = None
    prepared: Prepared | None = None
    is_late: bool = False
    """The node inspects the scene, once its files exist."""
    known: JobRecipe | None = None
    """It stands in for `prepared` if nothing has changed since an earlier job's scan."""
    is_upload: bool = False
    refused: Plan[Any] | None = None
    """What the engine has planned, if the scene has errors."""
    late_movie: str = ""
    """`Engine.movie_name` of a scene that `is_late`."""
    late_originals: tuple[Path, ...] = ()
    """`Plan.originals` of such a movie, as far as they exist already."""
    is_named: bool = False
    """Whether the user gave the job's name."""
    stands_for: tuple[str, ...] = ()
    """The `scene_paths` of an upload or a checkout, or those from `with_known_paths`."""
    has_other_systems: bool = False
    """Whether the farm has a machine without Linux. It is only set if one of the scene's earlier faults depends on that."""
    stored: StoredRequest | None = None
    """As in `Caller`."""
    unversioned: JobSpec | None = None
    """What `spec` was before `--new-version` gave it a folder."""
    recorded_look: str | None = None
    """It stands in for the key of `look` if only the receipts know that."""

    @property
    def look_key(self) -> str:
        """As in `FileReceipt`."""
        if self.recorded_look is not None:
            return self.recorded_look
        return "" if self.files else look_key(self.look)

    @property
    def scene_paths(self) -> tuple[str, ...]:
        """The paths by which an update recognises this scene."""
        return self.stands_for or paths_of_file(self.target.file)

    def with_known_paths(self) -> InspectedScene:
        """Look up `scene_paths` once. Each lookup asks the scene's drive, and an update needs them many times."""
        return replace(self, stands_for=self.scene_paths)

    @property
    def is_copy(self) -> bool:
        """Whether it is a copy of a file whose place on this machine is unknown."""
        is_archive = self.wish is None
        return is_archive or not any(map(os.path.isabs, self.scene_paths))

    @property
    def plan(self) -> Plan[Any] | None:
        return self.prepared.plan if self.prepared else self.refused

    @property
    def can_wait(self) -> bool:
        """Whether the scene can be read again later. That of an upload, an archive or a checkout is gone by then, and so is
        a snapshot, unless the node keeps it."""
        # Only a check plans a scene from its records, and that submits nothing.
        if self.recorded_look is not None:
            return True
        loses_snapshot = self.spec.snapshot and not Path(self.spec.snapshot).is_relative_to(
            Paths.locate().inbox
        )
        return self.wish is not None and not (loses_snapshot or self.spec.checks_out or self.is_upload)

    @property
    def is_valid(self) -> bool:
        return self.prepared is not None or self.known is not None or self.is_late

    @property
    def name(self) -> str:
        if (scanned := self.prepared or self.known) is not None:
            return scanned.name
        return (self.wish and self.wish.name) or self.target.name or self.late_movie or self.target.file.stem

    @property
    def frames(self) -> tuple[int, ...]:
        if self.known:
            return parse_frames(self.known.scan["frames"])
        return self.plan.frames if self.plan else self.chosen_frames or (1,)

    @property
    def files(self) -> tuple[str, ...]:
        """See `Picture.files`."""
        if self.late_movie:
            return (f"*{Path(self.late_movie).suffix}",)
        return self.plan.picture.files if self.plan else self.scanned("files")

    @property
    def beside(self) -> tuple[str, ...]:
        """See `Plan.beside`."""
        return self.plan.beside if self.plan else self.scanned("beside")

    @property
    def own_output(self) -> str:
        """See `Plan.output`."""
        return self.prepared.plan.output if self.prepared else self.known.scan["output"] if self.known else ""

    def scanned(self, what: str) -> tuple[str, ...]:
        return tuple(self.known.scan[what]) if self.known else ()


@dataclass(frozen=True, slots=True)
class PlannedPackage:
    request: ShotPackageRequest
    output: Path
    frames: str
    """Empty means all frames."""


class Continued(NamedTuple):
    job: JobStatus
    frames: str
    """Empty for a movie or a package, and for a job that is continued only for them."""
    is_due: bool
    """Whether its node is going to write them anyway."""


class LeftNote(NamedTuple):
    """About files that an update leaves as they are."""

    text: str
    yields_to_overwrite: bool = False
    other_files: tuple[str, ...] = ()
    """The paths that it names, if they are another shot's. It is true only while those files stay as they are."""

    def words(self, *, may_overwrite: bool) -> str:
        if self.yields_to_overwrite and may_overwrite:
            advice = marked(", or use --overwrite in place of --update to render everything again")
            last = as_marked(self.text).parts[-1]  # the advice belongs to the note's proposal
            return self.text + proposing(last.proposal, advice, **last.facts)
        return self.text


@dataclass(frozen=True, slots=True)
class ShotUpdate:
    """What `--update` has decided for a shot, besides the frames, movies and package that it submits."""

    recipe: JobRecipe
    parts: tuple[Path, ...]
    """All its movies and its package, including the current ones."""
    reason: str = ""
    changes: tuple[str, ...] = ()
    """As in `DueWork`."""
    is_stale: bool = False
    """Whether any frame is replaced, and not just missing."""
    continued: tuple[Continued, ...] = ()
    superseded: tuple[str, ...] = ()
    """The unfinished jobs of older versions."""
    requests: tuple[JobStatus, ...] = ()
    """The waiting requests whose work this update does."""
    source: str = ""
    """An identical job that has all frames, for new movies and packages."""
    writer: str = ""
    """A job that has written current frames."""
    left: tuple[LeftNote, ...] = ()
    unwritten: tuple[FileState, ...] = ()
    """The shot's files that this job does not write. They get their notes once the job file's other entries are known."""
    other_entries: frozenset[int] = frozenset()
    """The frames that other entries of its job file state for the same shot."""
    may_overwrite: bool = True
    """False if the request has a comp. Only an update lets one shot wait for the files of another."""
    doubted: tuple[str, ...] = ()
    """The jobs that have a check mark, although a stale file of theirs no longer matches its receipt."""
    protected: tuple[str, ...] = ()
    """The names of the requested files that may be stale, and may not be replaced."""
    is_stuck: bool = False
    """Whether it was made from an outdated job or from left-over plates, so that rendering it again would not help."""
    other_build: str = ""
    """The build that has rendered the current frames, if the farm no longer has it."""
    is_retouched: bool = False
    """Whether somebody has changed a current frame."""
    encodes_files: bool = False
    """Whether its new movies are made from the files, and not from the results of a job."""
    replaces_part: bool = False
    """Whether a movie or a package with other options or tracks takes the place of an existing one."""
    is_waiting: bool = False
    """Whether the node still holds an earlier request for this shot."""
    waits_for: tuple[PlannedJob, ...] = ()
    waits_on_farm: tuple[JobStatus, ...] = ()
    is_deferred: bool = False
    """Nothing else applies then. The node decides again later."""
    adopted: tuple[str, ...] = ()
    """The shot's earlier jobs. They get the path of today's scene, which may have been moved or saved under another name."""
    controls: tuple[tuple[str, Controls], ...] = ()
    """The continued jobs whose controls this request changes, each with the new values."""
    part_controls: Controls = field(default_factory=dict)
    """The same for new movies and packages, which otherwise take theirs from the job that has rendered the frames."""
    rendered_on: tuple[str, ...] = ()
    """If all that it may not replace was written by other machines, their names. Only they know whether it is current.

    For an empty version folder, the files of the last one decide.
    """
    missing_drive: str = ""
    """The mount point of a drive that a deferred shot waits for."""
    resaved: tuple[str, ...] = ()
    """The scene files that have been saved again since the current frames were rendered."""
    alike: tuple[str, ...] = ()
    """The jobs at its destination that are of today's version."""
    missing_frames: str = ""
    """As in `DueWork`."""
    is_all_changed: bool = False
    """See `left_files.is_all_changed`."""

    @property
    def has_lost_scene(self) -> bool:
        """Whether a continued job waits for a scene that no machine has."""
        problems = (problem for one in self.continued for problem in one.job.problems)
        return any(problem.kind == scene_lost.name for problem in problems)

    @property
    def replaces_others(self) -> bool:
        return bool(self.superseded or self.requests)

    @property
    def is_protected(self) -> bool:
        return bool(self.protected)

    @property
    def stays_stale(self) -> bool:
        return self.is_protected or self.is_stuck

    @property
    def may_stay_stale(self) -> bool:
        """Such a shot gets no check mark. Only `stays_stale` decides the exit code, because retouches are no failure."""
        return self.stays_stale or self.is_all_changed


@dataclass(frozen=True, slots=True, eq=False)
class PlannedJob:
    """A render job with its movies and its package, and where their results go."""

    scene: InspectedScene
    pattern: OutputPattern
    frames: tuple[int, ...]
    """The frames to render. With --skip-existing, those that are already on disk are left out."""
    output: str | None = None
    """The user's -o, or the scene's own output path, in its version folder if it has one."""
    destination: Destination | None = None
    movies: tuple[MovieWish, ...] = ()
    """A scene with several views, such as two eyes, has one for each."""
    notes: tuple[PlanNote, ...] = ()
    after: tuple[PlannedJob, ...] = ()
    """The jobs of the same request that it waits for."""
    submitted_as: JobId | None = None
    """It is on the farm already, and needs at most its movies and its package."""
    package: PlannedPackage | None = None
    update: ShotUpdate | None = None
    why_no_movie: str = ""
    """Set if the request or the scene asks for a movie that cannot be made. The frames are rendered all the same."""

    @property
    def spec(self) -> JobSpec:
        return self.scene.spec

    @property
    def name(self) -> str:
        return self.scene.name

    @property
    def shown_pattern(self) -> str:
        """The file extensions are unknown while a scene that chooses them has not been read."""
        is_open = self.scene.is_late and self.scene.engine.writes_files and len(self.pattern.endings) > 1
        return str(replace(self.pattern, endings=(".*",)) if is_open else self.pattern)

    @property
    def is_written(self) -> bool:
        """Whether the caller or the node writes its frames."""
        return self.destination.deliver if self.destination else not self.spec.detaches

    @property
    def parts(self) -> list[Path]:
        """Where its movies and its package are written."""
        movies = [movie.output for movie in self.movies if movie.deliver]
        return [*movies, self.package.output] if self.package else movies

    @property
    def has_new_jobs(self) -> bool:
        return bool(self.frames or self.movies or self.package)

    @property
    def has_work(self) -> bool:
        """Whether anything is going to be written for it."""
        is_continued = self.update is not None and bool(self.update.continued or self.update.is_deferred)
        return self.has_new_jobs or is_continued

    def writes(self, path: str) -> bool:
        """Whether a real path is one of its outputs."""
        folder, name = os.path.split(path)
        patterns, parts = _real_outputs(self)
        found = ((pattern, pattern.frame_of(name)) for real, pattern in patterns if folder == real)
        own = self.scene.frames
        is_frame = any(
            frame in own
            or pattern.file_name(frame) == pattern.file_name(own[0])  # a still may have no number
            for pattern, frame in found
            if own and frame is not None
        )
        return is_frame or path in parts or folder in parts


@lru_cache(maxsize=1)
def _real_outputs(job: PlannedJob) -> tuple[list[tuple[str, OutputPattern]], set[str]]:
    patterns = [(real_path(part.folder), part) for part in job.pattern.with_others()]
    return patterns, set(map(real_path, job.parts))


def shot_plan(job: PlannedJob, update: ShotUpdate) -> ShotPlan:
    if update.is_deferred:
        names = listed(
            dict.fromkeys([one.name for one in update.waits_for] + [one.name for one in update.waits_on_farm])
        )
        awaited = f"the drive at {update.missing_drive}" if update.missing_drive else names or "its files"
        return ShotPlan(job.name, UpdateAction.WAIT, f"waits for {awaited}")
    jobs = {one.job.job: one.job for one in update.continued}
    frames = {
        *job.frames,
        *(frame for one in update.continued if one.frames for frame in parse_frames(one.frames)),
    }
    action = UpdateAction.SUBMIT if job.has_new_jobs else UpdateAction.CONTINUE if jobs else UpdateAction.NONE
    reasons = [update.reason] if update.reason and (job.has_new_jobs or jobs) else []
    reasons += _continued_jobs(jobs.values())
    reasons += dict.fromkeys(text for _, controls in update.controls for text in controls_in_words(controls))
    if update.rendered_on and not reasons:
        reasons = [f"rendered from {listed(update.rendered_on)}, so update it there"]
    elif update.rendered_on and not update.protected:
        reasons.insert(0, f"rendered from {listed(update.rendered_on)}")
    is_current = not (reasons or update.may_stay_stale)
    current = "its frames are up to date, but its movie is not made" if job.why_no_movie else "up to date"
    reason = "; ".join(reasons) or (_why_it_stays_stale(update) if update.may_stay_stale else current)
    reason += "".join(f" ({remark})" for remark in remarks_on(job, update, is_current=is_current))
    if not (reasons or update.stays_stale) and update.replaces_others:
        reason += f"; cancels {listed(_replaced_by(update))}"
    left = tuple(note.words(may_overwrite=update.may_overwrite) for note in update.left)
    plan = ShotPlan(job.name, action, reason, format_frames(frames), left, update.stays_stale, tuple(jobs))
    return replace(plan, is_all_changed=bool(update.may_stay_stale and not (reasons or update.stays_stale)))


def _why_it_stays_stale(update: ShotUpdate) -> str:
    if not update.stays_stale:
        return _ALL_CHANGED
    if not update.protected:
        return "it was made from outdated files, so it stays stale"
    first, *others = update.protected
    names = f"{first} and {len(others)} more files" if others[1:] else listed(update.protected)
    return f"an update may not replace {names}, so it stays stale"


def _continued_jobs(jobs: Collection[JobStatus]) -> Iterator[str]:
    """A finished job has nothing to continue. Its results are only written."""
    finished = [job for job in jobs if (job.movie or job).state is JobState.DONE]
    if unfinished := [job for job in jobs if job not in finished]:
        yield f"continues job {listed(job.short for job in unfinished)}"
    if finished:
        yield f"uses the results of job {listed(job.short for job in finished)}"


def _replaced_by(update: ShotUpdate) -> Iterator[str]:
    yield from (f"job {short(bytes.fromhex(job))}" for job in dict.fromkeys(update.superseded))
    yield from (f"the waiting request {request.short}" for request in update.requests)


def remarks_on(job: PlannedJob, update: ShotUpdate, *, is_current: bool) -> Iterator[str]:
    """What the user should know about frames that are not rendered again."""
    if update.resaved and is_current:
        yield f"only saved: no change in {listed(update.resaved)} reaches the picture"
    if update.other_build and not job.frames:
        yield f"rendered with {job.scene.engine.name} {update.other_build}, which the farm no longer has"


def shots_of(jobs: Sequence[PlannedJob]) -> tuple[ShotPlan, ...]:
    return tuple(shot_plan(job, job.update) for job in jobs if job.update)


def scene_notes(scene: InspectedScene) -> tuple[PlanNote, ...]:
    warnings = scene.prepared.warnings if scene.prepared else ()
    return tuple(PlanNote(NoteKind.SCENE, text, scene.name) for text in warnings)


def note_lines(notes: Iterable[PlanNote], *, names_jobs: bool) -> Iterator[str]:
    """A note that several jobs have, as those of a batch do, appears once."""
    jobs: dict[str, dict[str, None]] = {}
    for note in notes:
        jobs.setdefault(note.text, {})[note.job] = None
    for text, (first, *others) in jobs.items():
        names = f"{first} and {len(others)} more jobs" if len(others) > 2 else listed([first, *others])
        yield f"{names}: " + text if names_jobs and first else text


def steps_of(jobs: Sequence[PlannedJob]) -> tuple[PlanStep, ...]:
    """Describe the graph of jobs. Each step comes after those that it needs."""
    steps: list[PlanStep] = []
    places: dict[PlannedJob, int] = {}
    for job in jobs:
        earlier = dict.fromkeys((*job.after, *(job.update.waits_for if job.update else ())))
        steps += _steps(job, len(steps), tuple(places[other] for other in earlier))
        places[job] = max(place for place, step in enumerate(steps) if step.kind is StepKind.RENDER)
    return tuple(steps)


def _steps(job: PlannedJob, place: int, needs: tuple[int, ...]) -> Iterator[PlanStep]:
    is_deferred = job.update is not None and job.update.is_deferred
    scene, frames = job.scene, format_frames(job.scene.frames if is_deferred else job.frames)
    files = scene.prepared.files if scene.prepared else ()
    options = scene.prepared.plan.options if scene.prepared else None
    if options is not None and job.frames and scene.engine.without_bake(options) != options:
        yield PlanStep(
            StepKind.BAKE, job.name, scene.engine.name, frames, needs=needs, after=scene.terms.after
        )
        place, needs = place + 1, (*needs, place)
    output = (
        job.destination.output
        if job.spec.destination and job.destination
        else os.path.abspath(job.shown_pattern)
    )
    yield PlanStep(
        StepKind.RENDER,
        job.name,
        scene.engine.name,
        frames,
        output if job.is_written else "",
        needs,
        scene.terms.after,
        len(files),
        sum(file.size for file in files),
        scene.is_late or is_deferred,
    )
    frames = format_frames(scene.frames) if job.update else frames
    for movie in job.movies:
        written = os.path.abspath(movie.output) if movie.deliver else ""
        yield PlanStep(StepKind.MOVIE, movie.output.name, MOVIE_ENGINE, frames, written, (place,))
    if (package := job.package) is not None:
        name, output = package.output.name, str(package.output)
        yield PlanStep(StepKind.PACKAGE, name, PACKAGE_ENGINE, package.frames or frames, output, (place,))
