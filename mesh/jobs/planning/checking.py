"""Compares shots with their files. It plans an update that changes nothing, so it agrees with `--update --dry-run`."""

from __future__ import annotations

import hashlib
import os
import time
from collections import defaultdict
from collections.abc import Container, Iterable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from glob import has_magic
from itertools import chain
from pathlib import Path
from typing import NamedTuple, Self

from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.engines.registry import engine
from mesh.errors import MeshError, Mistakes, NotMounted, StorageFailed, storage_error
from mesh.jobs.inputs.job_files.reading import BadJobFile, JobEntry, parse_job_file, read_job_file
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.compared_files import compared_files, saves_of
from mesh.jobs.planning.guarded import ScanNeedsSandbox
from mesh.jobs.planning.job_files import plan_entries
from mesh.jobs.planning.needed_drives import SceneNotMounted
from mesh.jobs.planning.plan import PlannedJob, remarks_on, shot_plan
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.press_findings import as_a_press_finds_it
from mesh.jobs.planning.probing import DriveHangs, ProbedDrives
from mesh.jobs.planning.recorded_scenes import RecordedPlanners, ShotNotComparable, plan_recorded
from mesh.jobs.planning.shot_requests import history_as_compared, history_of_planned
from mesh.jobs.planning.submitted_films import StatedShot, SubmittedFilms, plan_stated
from mesh.jobs.results.drives import Drives
from mesh.jobs.results.recipes import Input, Records
from mesh.jobs.shots.facts import ShotAddress, ShotRecords, frames_in
from mesh.jobs.shots.films import FilmMembers
from mesh.jobs.shots.history import ShotHistory, history_of
from mesh.jobs.shots.loading import RecipeNames, ShotLoader
from mesh.jobs.shots.sources import recorded_inputs, sources_in_project, sources_of
from mesh.jobs.shots.status import ShotFinding, film_order, status_of
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.options import FIELDS
from mesh.jobs.submission import wanted
from mesh.model.shots import DueWork, ShotState, ShotStatus
from mesh.model.status import JobStatus
from mesh.model.words import listed

_Row = tuple[ShotHistory, PlannedJob | ShotFinding]
"""A shot with its planned update, or with the reason why it has none."""
_ABSENT = "a drive that it needs is not mounted"
_HANGS = "a drive that it needs does not answer"
DRIVE_OBSTACLES = (_ABSENT, _HANGS)


class CheckedShot(NamedTuple):
    status: ShotStatus
    history: ShotHistory
    finding: ShotFinding
    job: PlannedJob | None
    """Its planned update, if it could be compared."""
    stated: StatedShot = StatedShot()
    members: FilmMembers | None = None
    """The shots of its job file. Only the first checked shot of each file has them."""


class CheckedRequest(NamedTuple):
    shots: list[ShotStatus]
    files: dict[str, bool]
    """As `compared_files` returns them."""
    sources: tuple[str, ...]
    """The names of the other shots on whose jobs the answer depends."""


class ShotCheck:
    """Serves one question. It changes no recipe, claim, receipt or job, and writes nothing to an output folder."""

    def __init__(self, caller: Caller, jobs: Sequence[JobStatus], *, is_owner: bool) -> None:
        """`jobs` are as for `ShotLoader`.

        Unless the machine's user has asked (`is_owner`), scenes are scanned in the sandbox, and a changed job file is not
        followed. Somebody else may have edited either since the submission.
        """
        self._caller = replace(caller, is_dry_run=True, is_check=True, is_guarded=not is_owner)
        self._is_owner = is_owner
        self._stack = ExitStack()
        self._drives = ProbedDrives(self._caller)
        self._planner = self._stack.enter_context(Planner(self._caller, self._drives))
        self._planners = RecordedPlanners(self._planner)
        self._jobs = jobs
        self.mistakes = Mistakes()
        """The errors in job files that belong to no single shot."""

    @property
    def records(self) -> Records:
        return self._planner.records

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._stack.close()

    def film(self, file: Path) -> list[ShotStatus]:
        """The shots that a job file has now, in its order. Raises BadJobFile if it cannot be read."""
        return [shot.status for shot in self._checked(self._film_rows(file, self.mistakes))]

    def kept(self, name: str = "") -> list[ShotStatus]:
        """All shots of this machine, or those of one name, each compared with its recorded options."""
        loader = ShotLoader(self.records, self._jobs)
        histories = loader.all()
        if name:  # it may read the files of its film's other shots
            films = {film_order(history)[0] for history in histories if history.name == name}
            histories = [history for history in histories if film_order(history)[0] in films]
            histories += sources_of(histories, loader, self.records)
        return [shot.status for shot in self._recorded(histories) if name in ("", shot.status.name)]

    def named(self, names: Iterable[str]) -> list[CheckedShot]:
        """The shots of these names, as their unchanged job files state them, or else with their recorded options.

        Include the shots whose files they read.
        """
        records = self._planner.records
        loader, recorded = ShotLoader(records, self._jobs), RecipeNames(records.paths).read(records)
        shots = [shot for name in names for shot in loader.with_recipes(name, recorded.get(name, ()))]
        with ExitStack() as inspections:  # one Blender lists and scans all scenes
            recipes = (shot.newest_job.recipe for shot in shots if shot.newest_job)
            for renderer in {recipe.options["engine"] for recipe in recipes if recipe}:
                with suppress(MeshError):  # its shots' rows report it
                    inspections.enter_context(engine(renderer).inspecting())
            films = SubmittedFilms(self._planner, self._planners)
            return _with_members(self._recorded(shots, films), films)

    def _recorded(
        self, histories: Sequence[ShotHistory], films: SubmittedFilms | None = None
    ) -> list[CheckedShot]:
        entries: dict[ShotAddress, list[_Row]] = {}  # a job file may have several for one shot
        changed = self._with_changed_film(histories)
        for file, shots in changed.items():
            of_film = defaultdict[ShotAddress, list[_Row]](list)
            for row in self._rows_of_changed_film(file, shots, films):
                of_film[row[0].address].append(row)
            entries |= of_film
        removed = {shot.address for shots in changed.values() for shot in shots}.difference(entries)
        others = [
            shot
            for shot in histories
            if shot.address not in entries and not self._is_deleted(shot)
            if shot.address not in removed or shot.has_files  # those of a renamed shot have the new name
        ]
        rows, stated = list(chain.from_iterable(entries.values())), dict[ShotAddress, StatedShot]()
        for shot in others:
            try:
                stated[shot.address] = own = films.stated(shot) if films else StatedShot()
                if own.has_left:
                    removed.add(shot.address)
                if shot.has_files or not own.has_left:
                    rows.append(self._stated_row(shot, own))
            except (MeshError, OSError) as error:
                rows.append((shot, refusal_of(_as_mesh_error(error, shot.address.place))))
        checked = self._checked(self._together(rows), removed)
        return [shot._replace(stated=stated.get(shot.history.address, StatedShot())) for shot in checked]

    def _stated_row(self, shot: ShotHistory, stated: StatedShot) -> _Row:
        """Raises the planner's errors."""
        jobs = plan_stated(self._planners.of(shot), stated.spec, shot) if stated.spec else []
        return (shot, jobs[0]) if jobs else _recorded_row(shot, self._planners)

    def requested(self, spec: JobSpec) -> CheckedRequest:
        """The shots of one request. Raises the errors that would refuse its update."""
        planner, mistakes = self._planner, Mistakes()
        spec = replace(spec, update=True, overwrite=False, skip_existing=False)
        try:
            jobs = planner.together([_able_to_wait(job) for job in planner.plan(spec, mistakes)], mistakes)
        except OSError as error:
            raise storage_error(error, spec.files[0]) from error
        mistakes.tell()
        loader = ShotLoader(planner.records, self._jobs)
        shots: list[ShotStatus] = []
        files: dict[str, bool] = {}
        current: list[ShotHistory] = []
        inputs: list[Input] = []
        for job in jobs:
            history = history_as_compared(history_of_planned(job, loader), job)
            shots.append(as_a_press_finds_it(status_of(history, self._finding(job)), job, planner.records))
            files |= compared_files(job, history, shots[-1], planner.records)
            if shots[-1].state is ShotState.UP_TO_DATE and job.update:
                current.append(history)
                inputs += job.update.recipe.inputs
        sources = sources_in_project(current, inputs, loader, planner.records, self._drives.wait_for)
        awaited = (other.name for job in jobs if job.update for other in job.update.waits_on_farm)
        names = (*(source.name for source in sources), *awaited)
        others = [source for source in sources if source.address.id not in {shot.shot for shot in shots}]
        if others:
            rows = self._source_rows(others)
            files = self._files_of_sources(rows) | files
            placed = self._placed([*jobs, *(job for _, job in rows if isinstance(job, PlannedJob))])
            shots = [
                _behind_sources(shot, placed[id(job.scene)]) for shot, job in zip(shots, jobs, strict=True)
            ]
        return CheckedRequest(shots, files, names)

    # --- the shots that a request reads ---------------------------------------------------------------

    def _source_rows(self, sources: Sequence[ShotHistory]) -> list[_Row]:
        """The user has not opened their scenes, so those are scanned only in the sandbox."""
        planners = RecordedPlanners(self._planner.with_caller(replace(self._caller, is_guarded=True)))
        return [_recorded_row(source, planners, may_skip_scan=True) for source in sources]

    def _files_of_sources(self, rows: Iterable[_Row]) -> dict[str, bool]:
        files: dict[str, bool] = {}
        for source, job in rows:
            if isinstance(job, PlannedJob):
                history = history_as_compared(source, job)
                files |= compared_files(job, history, status_of(history, self._finding(job)), self.records)
            elif not job.is_unreachable:
                files = dict.fromkeys(recorded_inputs(source), False) | files
        return files

    # --- job files ------------------------------------------------------------------------------------

    def _film_rows(self, file: Path, of_no_shot: Mistakes) -> list[_Row]:
        planner, refused = self._planner, list[tuple[JobEntry, JobSpec, MeshError]]()
        self._drives.wait_for([file])
        if missing := self._drives.missing_input(file):
            raise BadJobFile(file, str(missing))

        def plan(entry: JobEntry, spec: JobSpec, *_rest: object) -> list[PlannedJob]:
            own = Mistakes()
            try:
                jobs = planner.plan(spec, own)
                own.tell()
            except (MeshError, OSError) as error:
                refused.append((entry, spec, _as_mesh_error(error, file)))
                return []
            return jobs

        entries, mistakes = parse_job_file(file, read_job_file(file), self._caller.say), Mistakes()
        jobs = plan_entries(planner, entries, plan, mistakes, lambda _renderer: [(FIELDS["update"], True)])
        try:
            mistakes.tell()
        except MeshError as errors:
            for error in errors.each:
                cause = getattr(error, "cause", None) or error
                if not (wanted(cause) or isinstance(cause, NotMounted | DriveHangs)):  # those have their rows
                    of_no_shot.add(error)
        loader = ShotLoader(planner.records, self._jobs)
        rows: list[_Row] = [(history_of_planned(job, loader), job) for job in jobs]
        known = loader.all() if refused else []
        return rows + [row for entry in refused for row in _rows_of_refused(*entry, known)]

    def _with_changed_film(self, histories: Iterable[ShotHistory]) -> dict[str, list[ShotHistory]]:
        """A job file that is gone states nothing new, so its shots keep their recorded options."""
        digests: dict[str, str] = {}
        changed: dict[str, list[ShotHistory]] = {}
        for history in histories:
            if (film := history.film) is None:
                continue
            if film.file not in digests:
                digests[film.file] = self._digest_of_film(film.file)
            if digests[film.file] not in ("", film.digest):
                changed.setdefault(film.file, []).append(history)
        return changed

    def _digest_of_film(self, file: str) -> str:
        """Empty if it is gone."""
        try:
            self._drives.wait_for([file])
            if not (os.path.lexists(file) or self._drives.missing_input(Path(file))):
                return ""
            return hashlib.sha256(read_job_file(Path(file))).hexdigest() if os.path.isfile(file) else "unread"
        except MeshError:
            return "unread"

    def _rows_of_changed_film(
        self, file: str, shots: Sequence[ShotHistory], films: SubmittedFilms | None
    ) -> list[_Row]:
        """A watched file is somebody else's, so only its watcher may follow it. The shots that it has lost get no row."""
        requests = (take.request for shot in shots for take in shot.standing if take.request)
        is_watched = any(
            request.origin and request.film and request.film.file == file for request in requests
        )
        obstacle = f"{os.path.basename(file)} has changed since this shot was updated"
        finding = ShotFinding(obstacle=obstacle, has_changed_film=True)
        try:
            self._drives.wait_for([file])
            if missing := self._drives.missing_input(Path(file)):
                raise missing
            if self._is_owner and not is_watched:
                rows = self._film_rows(Path(file), mistakes := Mistakes())
                mistakes.tell()
                return rows
            # No update records this save for a shot that has left the file, so it would stay unchecked for good.
            entries = parse_job_file(Path(file), read_job_file(Path(file)), lambda _warning: None)
            shots = [shot for shot in shots if _may_remain(shot, entries, films)]
        except MeshError as error:
            refusal = refusal_of(error)
            if refusal.is_unreachable:
                finding = refusal
            elif self._is_owner or is_watched:  # the errors quote the file, which may be a link to any other
                finding = replace(finding, details=refusal.details)
        return [(shot, finding) for shot in shots]

    # --- recorded options -----------------------------------------------------------------------------

    def _is_deleted(self, history: ShotHistory) -> bool:
        """Whether nothing is left of a shot but its records: no job, no scene and no output folder."""
        take = history.newest_job
        if take is None or take.recipe is None or any(other.status for other in history.takes):
            return False
        places = [*{other.folder for other in history.takes}, *(file.path for file in take.recipe.inputs[:1])]
        try:
            self._drives.wait_for(places)
        except DriveHangs:
            return False
        return not (Drives(self._caller.paths).missing(places) or any(map(os.path.exists, places)))

    # --- the rows -------------------------------------------------------------------------------------

    def _together(self, rows: Sequence[_Row]) -> list[_Row]:
        """A shot is not up to date while the files that it reads are about to change, whichever film those belong to."""
        placed = self._placed([job for _, job in rows if isinstance(job, PlannedJob)])
        return [(shot, placed[id(job.scene)] if isinstance(job, PlannedJob) else job) for shot, job in rows]

    def _placed(self, jobs: Sequence[PlannedJob]) -> dict[int, PlannedJob]:
        """Each job as one update of all would plan it, by the `id` of its scene."""
        with suppress(MeshError, OSError):  # their clashes would only matter if they were submitted together
            jobs = self._planner.together(jobs, Mistakes())
        return {id(job.scene): job for job in jobs}

    def _checked(self, rows: Iterable[_Row], removed: Container[ShotAddress] = ()) -> list[CheckedShot]:
        """`removed` are the shots that their job files no longer have."""
        found = []
        for shot, job in rows:
            if isinstance(job, PlannedJob):
                finding, compared, planned = self._finding(job), history_as_compared(shot, job), job
            else:
                finding, compared, planned = job, shot, None
            finding = replace(finding, has_left_film=shot.address in removed)
            found.append(CheckedShot(status_of(compared, finding), compared, finding, planned))
        return sorted(found, key=lambda shot: film_order(shot.history, shot.finding))

    def _finding(self, job: PlannedJob) -> ShotFinding:
        update, prepared = job.update, job.scene.prepared
        assert update is not None, "a check plans only updates"
        destination = os.path.abspath(job.pattern.folder / job.pattern.stem)
        remark = "; ".join(remarks_on(job, update, is_current=True))
        # A change of controls makes no shot stale, and the web page cannot overwrite.
        plan = shot_plan(
            job, replace(update, controls=(), may_overwrite=update.may_overwrite and self._is_owner)
        )
        plan = replace(plan, stays_stale=update.may_stay_stale)
        found = ShotFinding(plan, time.time_ns() // 1_000_000, remark=remark, due=_due_work(job, plan))
        if job.why_no_movie:
            found = replace(found, lacks_movie=True, details=(job.why_no_movie,))
        if update.missing_drive:
            details = (f"Mount the drive at {update.missing_drive}.",)
            found = ShotFinding(obstacle=_ABSENT, details=details, is_unreachable=True)
        elif update.rendered_on and not job.has_work:
            found = ShotFinding(obstacle=f"rendered from {listed(update.rendered_on)}, so check it there")
        elif prepared and prepared.lacking and not (update.waits_for or update.waits_on_farm):
            found = refusal_of(self._drives.behind(prepared.lacking[0]) or prepared.lacking[0])
        return replace(found, frames=job.scene.frames, film=job.spec.film, destination=destination)


def _with_members(shots: Sequence[CheckedShot], films: SubmittedFilms) -> list[CheckedShot]:
    found = list(shots)
    by_file: dict[str, list[int]] = defaultdict(list)
    for at, shot in enumerate(shots):
        if shot.history.film:
            by_file[shot.history.film.file].append(at)
    for file, places in by_file.items():
        with suppress(MeshError, OSError):  # the rows of its shots report it
            members = films.members(file, [shots[at].history for at in places])
            found[places[0]] = shots[places[0]]._replace(members=members)
    return found


def _recorded_row(history: ShotHistory, planners: RecordedPlanners, *, may_skip_scan: bool = False) -> _Row:
    try:
        planner = planners.of(history)
        return history, planner.with_own_movies(plan_recorded(planner, history, may_skip_scan=may_skip_scan))
    except (MeshError, OSError) as error:
        return history, refusal_of(_as_mesh_error(error, history.address.place))


def _able_to_wait(job: PlannedJob) -> PlannedJob:
    """A press can wait, because the node keeps its snapshot. The panel's comparison gives the saved file instead."""
    return replace(job, scene=replace(job.scene, spec=replace(job.spec, snapshot=None)))


def _behind_sources(shot: ShotStatus, placed: PlannedJob) -> ShotStatus:
    """`placed` was planned with the shots that it reads. The shot gets no `due`, because its own update would do nothing."""
    update = placed.update
    if shot.state is not ShotState.UP_TO_DATE or update is None or not update.waits_for:
        return shot
    names = listed(dict.fromkeys(source.name for source in update.waits_for))
    note = f"it reads files of {names}, which must be brought up to date first"
    return replace(shot, state=ShotState.STALE, reason=shot_plan(placed, update).reason, details=(note,))


def _due_work(job: PlannedJob, plan: ShotPlan) -> DueWork | None:
    if job.update is None or plan.action is UpdateAction.NONE:
        return None
    parts = () if job.update.is_deferred else tuple(path.name for path in job.parts)
    is_continued = plan.action is UpdateAction.CONTINUE
    has_current_frames = not (plan.frames or plan.stays_stale or job.update.is_deferred)
    reason, changes = job.update.reason or plan.reason, job.update.changes
    return DueWork(
        reason,
        plan.frames,
        parts,
        changes,
        is_continued,
        has_current_frames,
        saves_of(job),
        job.update.missing_frames,
    )


def _may_remain(shot: ShotHistory, entries: Iterable[JobEntry], films: SubmittedFilms | None) -> bool:
    """Whether the entries of its changed job file may still have the shot."""
    stating = (entry for entry in entries if _may_state(entry, shot))
    return any(films is None or films.may_have(entry, shot) for entry in stating)


def _may_state(entry: JobEntry, shot: ShotHistory) -> bool:
    """Whether an entry can be the shot's, judged by its text alone. If in doubt, it can."""
    name = "".join(entry.texts("name"))
    if name and not shot.name.startswith(f"{name}-"):  # in a batch, the name is a prefix
        return name == shot.name
    files = {os.path.basename(file) for file in entry.texts("file")}
    paths = (path for take in shot.takes if take.recipe for path in take.recipe.scene_paths)
    scenes = set(map(os.path.basename, paths))
    if any(Path(file).stem in shot.name for file in files):  # another scene can give it the same name
        return True
    return not (files and scenes) or any(has_magic(file) or file in scenes for file in files)


def _as_mesh_error(error: MeshError | OSError, path: str | Path) -> MeshError:
    return storage_error(error, path) if isinstance(error, OSError) else error


def refusal_of(error: MeshError) -> ShotFinding:
    details = tuple(part.marked_text for part in error.each)
    if isinstance(error, ShotNotComparable | ScanNeedsSandbox):
        return ShotFinding(obstacle=str(error))
    if any(isinstance(part, NotMounted | SceneNotMounted) for part in error.each):
        return ShotFinding(obstacle=_ABSENT, details=details, is_unreachable=True)
    if any(isinstance(part, DriveHangs | StorageFailed) for part in error.each):
        return ShotFinding(obstacle=_HANGS, details=details, is_unreachable=True)
    return ShotFinding(obstacle="an update would be refused", details=details)


def _rows_of_refused(
    entry: JobEntry, spec: JobSpec, error: MeshError, known: Sequence[ShotHistory]
) -> list[_Row]:
    """The entry's scene may be unreadable, so only the records say which shots it has."""
    name, finding = spec.name or Path(spec.files[0]).stem, replace(refusal_of(error), film=entry.film)
    same_film = [shot for shot in known if shot.film and entry.film and shot.film.file == entry.film.file]
    shots = [shot for shot in same_film if shot.name == name]
    shots = shots or [shot for shot in same_film if shot.name.startswith(f"{name}-")]
    shots = shots or [shot for shot in known if shot.name == name and shot.film is None]
    if shots:
        return [(shot, finding) for shot in shots]
    address = ShotAddress(name, os.path.abspath(spec.output or ""))
    with suppress(MeshError):  # the finding has that error
        finding = replace(finding, frames=frames_in(spec.frames or ""))
    return [(history_of(ShotRecords(address)), finding)]
