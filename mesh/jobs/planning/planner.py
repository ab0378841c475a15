"""Has each scene of a spec inspected, and decides where its results go. Nothing is uploaded or submitted here."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Self

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.errors import RefusedByNode
from mesh.engines.contract import Wish
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.jobs.kinds.movie.wish import MovieExists
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.clashes import (
    check_originals,
    check_together,
    not_yet_written,
)
from mesh.jobs.planning.earlier_names import with_earlier_name, with_name
from mesh.jobs.planning.farm_checks import FarmChecks
from mesh.jobs.planning.guarded import check_known_destination, check_named_files
from mesh.jobs.planning.inspecting import SceneInspector
from mesh.jobs.planning.kept_frames import (
    bypassed_file_notes,
    clock_notes,
    mixed_frame_notes,
)
from mesh.jobs.planning.movies import known_movies, plan_movie
from mesh.jobs.planning.needed_drives import NeededDrives
from mesh.jobs.planning.packages import checked_package, with_package
from mesh.jobs.planning.plan import InspectedScene, LeftNote, PlannedJob, scene_notes
from mesh.jobs.planning.resources import PlanResources
from mesh.jobs.planning.shot_locks import locked_shots
from mesh.jobs.planning.shot_recipes import has_new_files, part_recipe
from mesh.jobs.planning.wishes import renderer_of
from mesh.jobs.results.destination import check_within, destination_of
from mesh.jobs.results.outputs import (
    FramesExist,
    OutputExists,
    OutputPattern,
    check_room,
    file_name,
    frames_to_write,
    parse_output,
    work_folder,
)
from mesh.jobs.results.ownership import DestinationBusy, FramesComing
from mesh.jobs.results.receipts import real_file
from mesh.jobs.results.recipes import Records
from mesh.jobs.results.versions import existing_versions, in_version, next_version, versions_folder
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.options import engine_options
from mesh.jobs.spec.parts import check_look
from mesh.model.delivery import Destination
from mesh.model.frames import parse_frames
from mesh.model.ids import JobId
from mesh.model.kinds import Kind
from mesh.model.requests import RequestKind
from mesh.system.real_paths import ignores_case, real_path

if TYPE_CHECKING:  # most requests update nothing
    from mesh.jobs.planning.updating import Updater

_SAMPLED_FRAMES = 100
"""How many frames of a shot are looked up under each name that it may have had."""


class NoSceneOutput(MeshError):
    """{file} has no output path of its own, so --scene-output cannot be used. Choose a place with -o."""

    exit_code = ExitCode.USAGE


class Planner:
    """Plans one request. Its jobs refer to temporary files and working copies that last until `close`.

    The methods add every error to `mistakes`, and their results are valid only if there are none.
    """

    def __init__(
        self, caller: Caller, drives: NeededDrives | None = None, sibling: Planner | None = None
    ) -> None:
        """A `sibling` plans other shots of the same request. The two share what they know about the records and the farm."""
        self.caller, self._sibling = caller, sibling
        self._resources: PlanResources = PlanResources(caller, sibling._resources if sibling else None)
        self._locks = ExitStack()
        self._versions: dict[str, str] = {}
        """The version that this request has in each output folder."""
        self._unused_folders: list[str] = []
        self.drives = drives or NeededDrives(caller)
        self._updater: Updater | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()

    def close(self) -> None:
        with self._locks:
            self._discard_plan()

    def _discard_plan(self) -> None:
        self._resources.close()
        while self._unused_folders:
            with suppress(OSError):
                os.rmdir(self._unused_folders.pop())

    def with_caller(self, caller: Caller) -> Planner:
        """A planner for other scenes of this request, which need other variables or limits. It is closed with this one."""
        other = Planner(caller, self.drives, self)
        other._versions, other._unused_folders = self._versions, self._unused_folders
        self._resources.on_close(other._resources.close)
        return other

    def keep_folders(self) -> None:
        """Call this once the jobs are submitted. Until then, `close` gives their version folders back."""
        self._unused_folders.clear()

    def exclusively(self, plan: Callable[[], list[PlannedJob]]) -> list[PlannedJob]:
        """Call `plan`, and keep other updates away from its shots until `close`.

        Planning takes long, and only its result names the shots. So it is repeated if another request has submitted one meanwhile.
        """
        jobs = plan()
        names = {job.name for job in jobs if job.update and (job.has_work or job.update.replaces_others)}
        if self.caller.is_dry_run or self._updater is None or not names:
            return jobs
        with self.caller.working("Waiting for another update to finish submitting."):
            self._locks.enter_context(locked_shots(self.caller.paths, names))
            parts = (part.name for job in jobs if job.name in names for part in job.parts)
            if not self._updater.jobs.has_missed_submission({*names, *parts}):
                return jobs
        self._discard_plan()
        self._versions.clear()
        self._updater = None
        self._resources = PlanResources(self.caller)
        return plan()

    @property
    def records(self) -> Records:
        return self._resources.records

    @property
    def _inspector(self) -> SceneInspector:
        return SceneInspector(self._resources, self.drives)

    def inspect(self, spec: JobSpec, mistakes: Mistakes) -> list[InspectedScene]:
        """The first half of `plan`. It looks at no output folder."""
        return self._inspector.inspect(spec, mistakes)

    def plan(self, spec: JobSpec, mistakes: Mistakes) -> list[PlannedJob]:
        placed = (self.place(scene, mistakes) for scene in self.inspect(spec, mistakes))
        return [job for job in placed if job is not None]

    def as_part_of(self, spec: JobSpec, frames: str) -> JobSpec:
        """Return a spec whose frames look as they do in a job of `frames`, if they lie within those."""
        with suppress(MeshError):  # `plan` reports it
            renderer = renderer_of(spec)
            if "animation" in spec.options or not spec.frames:
                return spec
            options = engine_options(renderer, spec, "")
            settings = self._resources.config.engines.get(renderer.name, {})
            if all(renderer.has_clock(Wish(file, options, settings=settings)) for file in spec.scenes):
                whole, part = parse_frames(frames), parse_frames(spec.frames)
                if min(whole) <= min(part) and max(part) <= max(whole) and len(whole) > 1:
                    return replace(spec, options={**spec.options, "animation": f"{min(whole)}-{max(whole)}"})
        return spec

    def together(self, jobs: Sequence[PlannedJob], mistakes: Mistakes) -> list[PlannedJob]:
        """Compare all jobs of the request, and return them in the order in which they are submitted."""
        if self._updater is not None:
            from mesh.jobs.planning.namesakes import check_no_namesakes
            from mesh.jobs.planning.update_order import in_update_order

            with mistakes:
                check_no_namesakes(jobs, self.records)
            jobs = in_update_order(
                jobs,
                self._updater.jobs.by_id,
                self._resources.update_client,
                self.records,
                self.drives,
                mistakes,
            )
        check_together(jobs, mistakes)
        return list(jobs)

    # --- outputs --------------------------------------------------------------------------------------

    def place(self, scene: InspectedScene, mistakes: Mistakes) -> PlannedJob | None:
        """The second half of `plan`: decide where the results go, and have the node check the job."""
        planned = None
        with mistakes:
            check_look(scene.look, scene.files)
        if created := self._created_before(scene):
            with mistakes:
                return self.place_remaining(scene, created)
            return None
        with mistakes, _proposing_update():
            if scene.is_valid or not scene.spec.scene_output:
                planned = self._update(scene) if scene.spec.update and scene.is_valid else self._place(scene)
        if self.caller.is_check:
            return planned
        with mistakes, _proposing_update():
            scene = planned.scene if planned and planned.update else scene
            if (notes := FarmChecks(self._resources).check(scene, planned)) and planned:
                planned = replace(planned, notes=(*planned.notes, *notes))
        return planned

    def place_remaining(self, scene: InspectedScene, job: str) -> PlannedJob:
        """Plan only the movies and the package that an interrupted submission has not yet added to its job."""
        with self.caller.connect(scene.spec) as client:
            assert client is not None, "the job is on its node"
            status, delivery = client.job(job).status, client.delivery(job)
            parts = [part for part in client.jobs_with_parts([job]) if part.part_of == job]
        spec = scene.spec
        if spec.new_version:
            version = Path(delivery.folder).name
            # The request's other jobs join it there.
            self._versions.setdefault(os.path.abspath(versions_folder(self._output(scene))), version)
            spec = spec_in_version(spec, version)
        if any(part.kind is Kind.PACKAGE for part in parts):
            spec = spec.without_package()
        if spec.deliver:
            spec = replace(spec, destination=delivery.destination)
        scene = replace(scene, spec=spec)
        movies = {part.name for part in parts if part.kind is Kind.MOVIE}
        pattern = self._pattern(scene, self._output(scene))
        planned = PlannedJob(scene, pattern, parse_frames(status.frames), destination=spec.destination)
        if not (spec.movie and movies):  # --movie is submitted last
            planned = with_package(
                plan_movie(planned, self.caller, self._resources.scratch_folder), self.caller
            )
        return replace(
            planned,
            frames=(),
            movies=tuple(movie for movie in planned.movies if movie.output.name not in movies),
            notes=(),
            submitted_as=JobId(bytes.fromhex(job)),
        )

    def with_own_movies(self, job: PlannedJob) -> PlannedJob:
        """Add the movies that its scene asks for to a shot that was planned from its records alone.

        Their options are not known, so they are compared only if they may lack a retouch and were made with the defaults.
        """
        scene, update = job.scene, job.update
        if update is None or scene.recorded_look is None or not scene.scanned("movies"):
            return job
        whole = known_movies(replace(job, frames=scene.frames, update=None), self.caller)
        if update.is_retouched and not job.has_work and not self._has_other_movie_options(whole):
            return self.updater(scene.spec).update(whole)
        return replace(job, update=replace(update, parts=tuple(whole.parts)))

    def _has_other_movie_options(self, job: PlannedJob) -> bool:
        """Whether an update has made one of its movies with options that the plan lacks. No update could make that one current."""
        for movie in job.parts:
            receipt = self.records.receipts.own(real_file(movie))
            made = self.records.recipe(receipt.job) if receipt else None
            if made and made.options and made.options != part_recipe(job, movie, self.records).options:
                return True
        return False

    def _created_before(self, scene: InspectedScene) -> str:
        """The scene's job from an earlier attempt, if any. An update finds that by itself, as it finds any identical job."""
        stored = self.caller.stored
        if not (stored and stored.created and scene.is_valid) or scene.spec.update:
            return ""
        with self.caller.connect(scene.spec) as client:
            jobs = client.jobs_named(scene.name) if client else ()
        renders = (job for job in jobs if job.job in stored.created and job.kind is not Kind.BAKE)
        return next((job.job for job in renders if job.name == scene.name), "")

    def updater(self, spec: JobSpec) -> Updater:
        from mesh.jobs.planning.updating import Updater

        if self._sibling is not None:
            return self._sibling.updater(spec)
        if self._updater is None:
            client = self._resources.connect_for_update(spec)
            self._updater = Updater(
                self.records, self._resources.resaves(spec), self._resources.owners, client, self.caller
            )
        return self._updater

    def _update(self, scene: InspectedScene) -> PlannedJob:
        missing = self.drives.missing(scene.spec, self._output(scene))
        if missing and (self.caller.stored or self.caller.is_foreign or not scene.can_wait):
            raise missing
        updater = self._updater = self.updater(scene.spec)
        scene, stored = scene.with_known_paths(), self.caller.stored
        if not (stored and stored.kind is RequestKind.UPDATE):  # that one has its name already
            scene = with_earlier_name(scene, partial(self._has_shot, updater, scene.name))
            scene = self._named_as_with_former_scenes(scene, updater)
        if missing:
            job = updater.wait_for_drive(self._unplaced(scene), missing.mount)
            return self._after_farm_jobs(job, updater)
        version = self._last_version(scene, updater) if scene.spec.new_version else ""
        if scene.is_late:
            return updater.update_later(self._placed(scene, version))
        if scene.known is None:
            job = self._update_scanned(scene, version, updater)
        elif current := self._update_without_scan(scene, version, updater):
            job = current
        else:
            return self._update(self._inspector.scan(scene, may_prepare=True))
        return self._after_farm_jobs(job, updater)

    def _update_without_scan(
        self, scene: InspectedScene, version: str, updater: Updater
    ) -> PlannedJob | None:
        """Compare a scene that is known from an earlier job. None if something has to be submitted, which takes a scan."""
        assert scene.known is not None
        job = self._placed(scene, version)
        if has_new_files(job, self.records, scene.known):
            return None
        job = updater.update(job)
        if job.update and job.update.has_lost_scene:  # only a scan knows the list of its files
            return None
        if job.has_new_jobs or (version and _needs_new_version(job)):
            return None
        return _in_last_version(job, scene) if version else job

    def _update_scanned(self, scene: InspectedScene, version: str, updater: Updater) -> PlannedJob:
        job = updater.update(self._placed(scene, version))
        if not version:
            return job
        if not _needs_new_version(job):
            return _in_last_version(job, scene)
        if reverted := self._reverted(scene, version, job, updater):
            return reverted
        whole = updater.update(self._placed(scene))
        assert job.update is not None and whole.update is not None
        left = whole.update.left
        if job.update.is_retouched:
            left += (
                LeftNote(
                    f"frames of {version} were changed after the render, and the new version does not have those changes"
                ),
            )
        update = replace(whole.update, reason=job.update.reason, changes=job.update.changes, left=left)
        return replace(whole, update=update)

    def _reverted(
        self, scene: InspectedScene, version: str, last: PlannedJob, updater: Updater
    ) -> PlannedJob | None:
        """The shot in an earlier version folder that is current again, if the later ones have only jobs that never began.

        `last` is the update of the shot in `version`. Those jobs are cancelled, or the shot's name would stand for them.
        """
        cancelled: tuple[str, ...] = ()
        while unstarted := updater.unstarted_jobs(last):
            cancelled += unstarted
            if not (version := self._last_version(scene, updater, before=version)):
                break
            last = updater.update(self._placed(scene, version))
            if last.update and not _needs_new_version(last):
                update = replace(last.update, superseded=(*last.update.superseded, *cancelled))
                return _in_last_version(replace(last, update=update), scene)
        return None

    def _placed(self, scene: InspectedScene, version: str = "") -> PlannedJob:
        job = self._place(scene, version)
        assert job is not None, "the scene is valid"
        return job

    def _unplaced(self, scene: InspectedScene) -> PlannedJob:
        """A job whose output folder cannot be examined yet."""
        output = self._output(scene)
        return PlannedJob(scene, self._pattern(scene, output), (), output, self._destination(scene, output))

    def _has_shot(self, updater: Updater, default_name: str, scene: InspectedScene) -> bool:
        sample = scene.frames[:: 1 + len(scene.frames) // _SAMPLED_FRAMES]
        for pattern in self._patterns_in_all_versions(scene):
            is_alternative = scene.name != default_name and pattern.stem.startswith(file_name(scene.name))
            if updater.has_scene(PlannedJob(scene, pattern, sample), finds_copies=is_alternative):
                return True
        return False

    def _patterns_in_all_versions(self, scene: InspectedScene) -> list[OutputPattern]:
        output = self._output(scene)
        versions = existing_versions(output) if scene.spec.new_version else []
        return [
            parse_output(place, scene.name, scene.spec.formats, len(scene.frames), scene.files)
            for place in (*(in_version(output, version) for version in versions), output)
        ]

    def _named_as_with_former_scenes(self, scene: InspectedScene, updater: Updater) -> InspectedScene:
        """A batch names a job after its scene only if the file has several. A shot keeps its name if that changes.

        Otherwise it would take its own frames for those of another shot. So files that are named after the job need no
        such care. A job file is left out too, because its shots are found by the names that its entries give.
        """
        name = scene.target.other_name
        if not name or name == scene.name or scene.spec.film:
            return scene
        other = with_name(scene, name)
        patterns = self._patterns_in_all_versions(other)
        if patterns != self._patterns_in_all_versions(scene) or self._has_shot(updater, scene.name, scene):
            return scene
        if not self._has_shot(updater, scene.name, other):
            return scene
        written = (self.records.written_by(real_path(pattern.folder), name) for pattern in patterns)
        recipes = map(self.records.recipe, {receipt.job for files in written for receipt in files.values()})
        rendered = {recipe.options.get(scene.engine.scene_option, "") for recipe in recipes if recipe}
        is_other_scene = scene.target.scene and rendered and rendered.isdisjoint(("", scene.target.scene))
        return scene if is_other_scene else other

    def _last_version(self, scene: InspectedScene, updater: Updater, before: str = "") -> str:
        """The newest version folder that has the shot, if any. With `before`, only the folders that precede that one count."""
        output = self._output(scene)
        versions = existing_versions(output)
        for version in versions[versions.index(before) + 1 :] if before in versions else versions:
            if updater.has_shot(scene.name, self._pattern(scene, in_version(output, version)), scene.frames):
                return version
        return ""

    def _after_farm_jobs(self, job: PlannedJob, updater: Updater) -> PlannedJob:
        """A shot that is current needs no job that it comes after, which may have expired."""
        if self._resources.update_client is None:
            return job
        waits = []
        for name in job.scene.terms.after:
            with suppress(RefusedByNode):
                status = self._resources.update_client.job(name).status
                status = updater.jobs.by_id.get(status.successor, status)
                waits += [status] if not_yet_written([status]) else []
        return replace(job, update=job.update and replace(job.update, waits_on_farm=tuple(waits)))

    def _output(self, scene: InspectedScene) -> str | None:
        if scene.spec.scene_output and not scene.own_output:
            raise NoSceneOutput(file=scene.target.file.name)
        output = scene.own_output if scene.spec.scene_output else scene.spec.output
        is_apart = scene.spec.scene_output and scene.spec.own_folder
        return in_version(output, file_name(scene.name)) if is_apart else output

    def _place(self, scene: InspectedScene, version: str = "") -> PlannedJob | None:
        """`version` is an existing version folder to use in place of a new one."""
        spec, output = scene.spec, self._output(scene)
        delivers = spec.deliver or spec.update
        is_written = delivers or not spec.detach
        has_place = is_written or output is not None
        if has_place and not self.caller.waiting_job and (missing := self.drives.missing(spec, output)):
            raise missing
        texts = scene.prepared.plan.output_notes if scene.prepared and spec.scene_output else ()
        notes = [PlanNote(NoteKind.OUTPUT, text, scene.name) for text in texts]
        if spec.new_version:
            chosen = version or self._version(scene, output)
            output, spec = in_version(output, chosen), spec_in_version(spec, chosen)
            scene = replace(scene, spec=spec, unversioned=scene.spec)
            text = f"this version's folder is {os.path.dirname(output)}"
            for part, path in (("movie", spec.movie), ("package", spec.dcp or spec.imf)):
                text += f", and its {part} is {path}" if path else ""
            notes += [] if version else [PlanNote(NoteKind.OUTPUT, text, scene.name)]
        pattern = self._pattern(scene, output)
        check_originals(scene, pattern)
        if self.caller.waiting_job:
            return self._keep_place(scene, pattern) if scene.is_valid else None
        frames = scene.frames
        if is_written and scene.known is None and not self.caller.is_check:
            frames = frames_to_write(pattern, frames, scene.existing)
            self._check_folder(scene, pattern)
        if not scene.is_valid:
            return None
        job = PlannedJob(scene, pattern, frames, output, self._destination(scene, output))
        if scene.known is not None:
            return with_package(known_movies(job, self.caller), self.caller)
        notes += clock_notes(job, self.records)
        notes += mixed_frame_notes(job, self.records)
        job = replace(job, notes=(*notes, *bypassed_file_notes(job), *scene_notes(scene)))
        job = with_package(plan_movie(job, self.caller, self._resources.scratch_folder), self.caller)
        return checked_package(job)

    def _check_folder(self, scene: InspectedScene, pattern: OutputPattern) -> None:
        """Raises UnwritableFolder, NoRoomForFrame."""
        missing, picture = _missing_folders(pattern.folder), scene.prepared and scene.prepared.plan.picture
        with work_folder(pattern):
            # A frame with post-processing arrives as finished files, and is not assembled here.
            check_room(pattern.folder, picture.frame_bytes if picture and not picture.has_last_step else 0)
            needs_spelling = missing and not self.caller.is_dry_run and ignores_case(pattern.folder)
        if needs_spelling:
            # Other jobs may name it in another case, and only a folder that exists has one real path.
            pattern.folder.mkdir(parents=True, exist_ok=True)
            self._unused_folders += missing

    def _destination(self, scene: InspectedScene, output: str | None) -> Destination | None:
        """With --detach, the node only remembers the place, and only if the user chose one."""
        spec = scene.spec
        delivers = spec.deliver or spec.update
        if spec.destination is not None or not (delivers or (spec.detach and output is not None)):
            return spec.destination
        return replace(
            destination_of(output, spec.formats, scene.look, scene.existing),
            beside=scene.beside,
            deliver=delivers,
            overwrite=spec.overwrite,
            update=spec.update,
            within=str(self.caller.writable or ""),
        )

    def _keep_place(self, scene: InspectedScene, pattern: OutputPattern) -> PlannedJob:
        """A job that has waited for its files got its destination when it was submitted. Only its extra files were unknown."""
        spec = scene.spec
        destination = spec.destination and replace(spec.destination, beside=scene.beside)
        job = PlannedJob(scene, pattern, scene.frames, spec.output, destination, notes=scene_notes(scene))
        return with_package(plan_movie(job, self.caller, self._resources.scratch_folder), self.caller)

    def _pattern(self, scene: InspectedScene, output: str | None) -> OutputPattern:
        pattern = parse_output(output, scene.name, scene.spec.formats, len(scene.frames), scene.files)
        if self.caller.writable:
            check_within(pattern.folder, self.caller.writable)
        pattern = replace(pattern, others=scene.beside)
        if self.caller.is_guarded and not self.caller.only_compares:
            check_named_files(scene, self.records)
        if self.caller.is_guarded and not self.caller.is_check:
            check_known_destination(scene, pattern, self.records)
        return pattern

    def _version(self, scene: InspectedScene, output: str | None) -> str:
        def is_taken(version: str) -> bool:
            """An update would replace the movie or the package of a version whose frames are gone.

            Those of the version's other shots count too, or the shots of one request would get different versions.
            """
            if not scene.spec.update:
                return False
            specs = (scene.spec, *self._specs_written_to(os.path.join(parent, version)))
            in_versions = (spec_in_version(spec, version) for spec in specs)
            return any(
                path and os.path.exists(path)
                for spec in in_versions
                for path in (spec.movie, spec.dcp, spec.imf)
            )

        parent = os.path.abspath(versions_folder(output))
        if parent not in self._versions or is_taken(self._versions[parent]):
            self._pattern(scene, output)  # no folder is made for an output that is refused
            reserves = not self.caller.is_dry_run
            missing = _missing_folders(Path(parent))
            version = self._versions[parent] = next_version(output, reserve=reserves, is_taken=is_taken)
            self._unused_folders += [*missing, os.path.join(parent, version)] if reserves else []
        return self._versions[parent]

    def _specs_written_to(self, folder: str) -> Iterator[JobSpec]:
        """The places of the movies and packages that were requested with the frames of a folder, which may be gone."""
        writers = {receipts[0].job for receipts in self.records.receipts.histories(real_path(folder))}
        for recipe in filter(None, map(self.records.recipe, writers)):
            if fields := recipe.request and recipe.request.spec:
                yield JobSpec(movie=fields.get("movie"), dcp=fields.get("dcp"), imf=fields.get("imf"))


def _needs_new_version(job: PlannedJob) -> bool:
    """Missing files are added to the last version, but none of its files is replaced."""
    assert job.update is not None
    return job.update.is_stale or job.update.is_protected or job.update.replaces_part


def _in_last_version(job: PlannedJob, unplaced: InspectedScene) -> PlannedJob:
    """The job keeps --new-version, so that the node looks for its version again if it has to wait."""
    return replace(job, scene=replace(unplaced, prepared=job.scene.prepared))


def _missing_folders(folder: Path) -> list[str]:
    """The outermost comes first."""
    return [str(place) for place in reversed((folder, *folder.parents)) if not place.exists()]


@contextmanager
def _proposing_update() -> Iterator[None]:
    """The checks of existing files also serve commands that have no --update."""
    try:
        yield
    except MeshError as errors:
        mistakes = Mistakes()
        for error in errors.each:
            if isinstance(error, MovieExists):
                mistakes.add(MovieExists(error.details["file"], has_update=True))
            else:
                kind = {OutputExists: FramesExist, DestinationBusy: FramesComing}.get(type(error))
                mistakes.add(kind(**error.details) if kind else error)
        mistakes.tell()


def spec_in_version(spec: JobSpec, version: str) -> JobSpec:
    """Return the spec of one version, with its movie and its package in version folders."""
    dcp, imf = (one and str(Path(one).parent / version / Path(one).name) for one in (spec.dcp, spec.imf))
    return replace(
        spec, new_version=False, movie=spec.movie and in_version(spec.movie, version), dcp=dcp, imf=imf
    )
