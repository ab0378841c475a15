"""Inspects each scene of a spec and checks its output. Nothing is uploaded or submitted here."""

from __future__ import annotations

import os
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from mesh.api.bodies.core import CheckRequest
from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.errors import RefusedByNode
from mesh.config.load import load_config
from mesh.config.settings import NodeConfig
from mesh.engines.contract import Engine
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.clashes import check_reads, inputs_being_replaced, newer_version_notes
from mesh.jobs.planning.expecting import announce
from mesh.jobs.planning.kept_frames import bypassed_file_notes, kept_frame_notes
from mesh.jobs.planning.movies import plan_movie
from mesh.jobs.planning.packages import checked_package, with_package
from mesh.jobs.planning.plan import InspectedScene, PlannedJob, scene_notes
from mesh.jobs.planning.targets import SceneTarget, scene_targets
from mesh.jobs.planning.wishes import check_snapshot, job_wish, renderer_of
from mesh.jobs.results.client_delivery import check_names
from mesh.jobs.results.destination import check_within, destination_of
from mesh.jobs.results.outputs import OutputPattern, check_room, frames_to_write, parse_output, work_folder
from mesh.jobs.results.ownership import Owners
from mesh.jobs.results.versions import in_version, next_version, versions_folder
from mesh.jobs.spec.job_spec import BadSpec, JobSpec
from mesh.jobs.spec.options import ARCHIVE, chosen_scenes, is_container
from mesh.jobs.spec.parts import check_look, existing_of, look_of, terms_of
from mesh.jobs.submission import find_build, job_name, prepare
from mesh.model.frames import parse_frames
from mesh.model.look import Look
from mesh.system.staging import staging_folder

if TYPE_CHECKING:  # most requests check nothing out
    from mesh.jobs.inputs.checkouts.working_copies import Checkout, WorkingCopies


class FramesUnknown(MeshError):
    """With --wait-for-files, {scene} is read only later, so its frame range is unknown. Specify the frames with --frames."""

    exit_code = ExitCode.USAGE


class NoSceneOutput(MeshError):
    """{file} has no output path of its own, so --scene-output cannot be used. Choose a place with -o."""

    exit_code = ExitCode.USAGE


class Planner:
    """Plans one request. Its jobs refer to temporary files and working copies that last until `close`.

    The methods add every error to `mistakes`, and their results are valid only if there are none.
    """

    def __init__(self, caller: Caller) -> None:
        self.caller = caller
        self._resources = ExitStack()
        self._versions: dict[str, str] = {}
        """The version that this request has in each output folder."""
        self._unused_folders: list[str] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.close()

    def close(self) -> None:
        self._resources.close()
        while self._unused_folders:
            with suppress(OSError):
                os.rmdir(self._unused_folders.pop())

    def keep_folders(self) -> None:
        """Call this once the jobs are submitted. Until then, `close` gives their version folders back."""
        self._unused_folders.clear()

    def plan(self, spec: JobSpec, mistakes: Mistakes) -> list[PlannedJob]:
        placed = (self.place(scene, mistakes) for scene in self.inspect(spec, mistakes))
        return [job for job in placed if job is not None]

    # --- scenes ---------------------------------------------------------------------------------------

    def inspect(self, spec: JobSpec, mistakes: Mistakes) -> list[InspectedScene]:
        """The first half of `plan`. It looks at no output folder."""
        renderer, checkout, files = None, None, spec.scenes
        with mistakes:
            renderer = renderer_of(spec)
        if renderer is None:
            return []
        common = _read_options(spec, renderer, self.caller.readable, mistakes)
        if spec.checks_out:
            from mesh.jobs.planning.checking_out import check_out

            with mistakes:
                files, folder, checkout = check_out(spec, self._working_copies, self.caller)
            if checkout is None:
                return []
            readable = common.readable and checkout.root
            common = replace(common, spec=replace(spec, folder=str(folder)), readable=readable)
        targets = scene_targets(files, chosen_scenes(renderer, spec), spec.name)
        return [self._inspect(replace(common, target=target), checkout, mistakes) for target in targets]

    def _inspect(
        self, scene: InspectedScene, checkout: Checkout | None, mistakes: Mistakes
    ) -> InspectedScene:
        spec, file = scene.spec, scene.target.file
        with mistakes:
            if is_container(file, ARCHIVE, spec.engine):
                from mesh.jobs.planning.archived import prepare_archived

                with self.caller.working(f"Unpacking {file.name}."):
                    return replace(scene, prepared=prepare_archived(scene, self._scratch_folder()))
            wish = job_wish(scene, self._config, checkout)
            wish = replace(wish, wish=replace(wish.wish, environment=self.caller.environment))
            scene = replace(scene, wish=wish)
            if spec.wait_for_files:
                if scene.chosen_frames is None and scene.engine.knows_frames:
                    raise FramesUnknown(scene=file.name)
                job_name(wish)
                return replace(scene, is_late=True)
            if not mistakes:
                self.caller.before_scan(spec, wish)
                announce(spec, wish, self.caller)
            with self.caller.working(f"Scanning {file.name}."):
                prepared = (self.caller.prepare or prepare)(wish)
            # The node must not add files from a working copy by itself, because that may hold another revision by then.
            return replace(scene, prepared=replace(prepared, source=None) if checkout else prepared)
        return scene

    # --- outputs --------------------------------------------------------------------------------------

    def place(self, scene: InspectedScene, mistakes: Mistakes) -> PlannedJob | None:
        """The second half of `plan`: decide where the results go, and have the node check the job."""
        planned = None
        with mistakes:
            check_look(scene.look, scene.files)
        with mistakes:
            if scene.is_valid or not scene.spec.scene_output:
                planned = self._place(scene)
        with mistakes:
            if (notes := self._ask_node(scene, planned)) and planned:
                planned = replace(planned, notes=(*planned.notes, *notes))
        return planned

    def _place(self, scene: InspectedScene) -> PlannedJob | None:
        spec, output = scene.spec, scene.spec.output
        notes = []
        if spec.scene_output:
            if not (scene.prepared and (output := scene.prepared.plan.output)):
                raise NoSceneOutput(file=scene.target.file.name)
            notes = [PlanNote(NoteKind.OUTPUT, text, scene.name) for text in scene.prepared.plan.output_notes]
        if spec.new_version:
            version = self._version(scene, output)
            output, spec = in_version(output, version), spec_in_version(spec, version)
            scene = replace(scene, spec=spec)
            text = f"this version's folder is {os.path.dirname(output)}"
            for part, path in (("movie", spec.movie), ("package", spec.dcp or spec.imf)):
                text += f", and its {part} is {path}" if path else ""
            notes.append(PlanNote(NoteKind.OUTPUT, text, scene.name))
        pattern = self._pattern(scene, output)
        frames = scene.frames
        if spec.deliver or not spec.detach:
            frames = frames_to_write(pattern, frames, scene.existing)
            with work_folder(pattern):
                picture = scene.prepared.plan.picture if scene.prepared else None
                # A frame with post-processing arrives as finished files, and is not assembled here.
                check_room(
                    pattern.folder, 0 if picture is None or picture.has_last_step else picture.frame_bytes
                )
        if not scene.is_valid:
            return None
        destination = spec.destination
        # With --detach, the node only remembers the place, and only if the user chose one.
        if destination is None and (spec.deliver or (spec.detach and output is not None)):
            destination = destination_of(output, spec.formats, scene.look, scene.existing)
            destination = replace(
                destination,
                beside=scene.beside,
                deliver=spec.deliver,
                within=str(self.caller.writable or ""),
            )
        job = PlannedJob(scene, pattern, frames, output, destination)
        job = replace(job, notes=(*notes, *bypassed_file_notes(job), *scene_notes(scene)))
        job = with_package(plan_movie(job, self.caller, self._scratch_folder), self.caller)
        return checked_package(job)

    def _pattern(self, scene: InspectedScene, output: str | None) -> OutputPattern:
        pattern = parse_output(output, scene.name, scene.spec.formats, len(scene.frames), scene.files)
        if self.caller.writable:
            check_within(pattern.folder, self.caller.writable)
        return replace(pattern, others=scene.beside)

    def _version(self, scene: InspectedScene, output: str | None) -> str:
        parent = os.path.abspath(versions_folder(output))
        if parent not in self._versions:
            self._pattern(scene, output)  # no folder is made for an output that is refused
            reserves = not self.caller.is_dry_run
            missing = [
                str(one) for one in reversed((Path(parent), *Path(parent).parents)) if not one.exists()
            ]
            version = self._versions[parent] = next_version(output, reserve=reserves)
            self._unused_folders += [*missing, os.path.join(parent, version)] if reserves else []
        return self._versions[parent]

    def _ask_node(self, scene: InspectedScene, job: PlannedJob | None) -> list[PlanNote]:
        """Have the node check the request against the nodes and jobs that it knows. Raises every validation error together."""
        # A job that waits for files may depend on jobs that are still waiting for their own.
        terms = replace(scene.terms, after=()) if scene.spec.wait_for_files else scene.terms
        with self.caller.connect(scene.spec) as client:
            if client is None:
                return []
            client.check(CheckRequest(terms))
            owners = Owners(self.caller.paths.owners, self._config.paths)
            if job is not None and job.is_written and scene.spec.destination is None:
                check_names(client, job.pattern, job.frames, scene.existing)
            notes = list(newer_version_notes(scene, owners))
            notes += kept_frame_notes(job, client, owners) if job else ()
            for name in terms.after:
                with suppress(RefusedByNode):  # the node decides whether there is such a job
                    earlier = client.job(name).status
                    if earlier.successor:
                        earlier = client.job(earlier.successor).status
                    notes += check_reads(scene, earlier, client.delivery(earlier.job), owners)
            with self.caller.working("Waiting for nodes to detect their renderers."):
                if scene.prepared is not None:
                    find_build(scene.engine, scene.prepared.plan.options, scene.prepared.plan.needs, client)
                elif (
                    scene.wish
                    and not scene.is_late
                    and (options := scene.engine.glance(scene.wish.wish)) is not None
                ):
                    find_build(scene.engine, options, (), client)
            replaced = inputs_being_replaced(scene, owners, client.jobs)
            return notes + [
                PlanNote(NoteKind.SCENE, str(error).rstrip("."), scene.name) for error in replaced
            ]

    # --- resources ------------------------------------------------------------------------------------

    @cached_property
    def _config(self) -> NodeConfig:
        return self.caller.config or load_config(self.caller.paths.config_file)

    @cached_property
    def _working_copies(self) -> WorkingCopies:
        from mesh.jobs.inputs.checkouts.working_copies import WorkingCopies

        copies = WorkingCopies(self.caller.paths.checkouts, self.caller.say)
        self._resources.callback(copies.release)
        return copies

    def _scratch_folder(self) -> Path:
        return self._resources.enter_context(staging_folder(prefix="mesh-plan-"))


def spec_in_version(spec: JobSpec, version: str) -> JobSpec:
    """Return the spec of one version, with its movie and its package in version folders."""
    dcp, imf = (one and str(Path(one).parent / version / Path(one).name) for one in (spec.dcp, spec.imf))
    return replace(
        spec, new_version=False, movie=spec.movie and in_version(spec.movie, version), dcp=dcp, imf=imf
    )


def _read_options(
    spec: JobSpec, renderer: Engine[Any], readable: Path | None, mistakes: Mistakes
) -> InspectedScene:
    """Return what all scenes of the spec share. An invalid option is replaced by a default, so that checking can continue."""
    frames, look, existing = None, Look(), Existing.SKIP
    terms = terms_of(replace(spec, time_limit=None, noise_limit=None, sync_interval=None))
    with mistakes:
        terms = terms_of(spec)
    with mistakes:
        frames = None if spec.frames is None else parse_frames(spec.frames)
    with mistakes:
        look = look_of(spec)
    with mistakes:
        existing = existing_of(spec)
    with mistakes:
        if spec.scene_output and (spec.output is not None or spec.wait_for_files):
            raise BadSpec(reason="--scene-output cannot be used with -o or --wait-for-files.")
    with mistakes:
        check_snapshot(spec, renderer)
    return InspectedScene(spec, SceneTarget(Path()), renderer, frames, terms, look, existing, readable)
