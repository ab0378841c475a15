"""Finds which shots a job file has, and what it says about the recorded ones, as long as that file is as it was submitted."""

from __future__ import annotations

import hashlib
import os
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

from mesh.api.terms import JobTerms
from mesh.config.settings import NodeConfig
from mesh.engines.contract import SceneContents
from mesh.engines.protocol import Existing
from mesh.engines.support.job_names import scene_job_name
from mesh.errors import MeshError, Mistakes
from mesh.jobs.files.outside import inside_test
from mesh.jobs.inputs.job_files.reading import JobEntry, parse_job_file, read_job_file
from mesh.jobs.inputs.job_files.specs import engine_of_entry, entry_spec
from mesh.jobs.planning.batches import batch_members
from mesh.jobs.planning.guarded import LinkLeavesProject, require_sandbox
from mesh.jobs.planning.outlines import remembered_outline
from mesh.jobs.planning.plan import InspectedScene, PlannedJob
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.recorded_scenes import RecordedPlanners, recorded_spec, require_drives
from mesh.jobs.planning.shot_requests import OF_ONE_SUBMISSION
from mesh.jobs.planning.targets import SceneTarget, possible_names, scene_targets
from mesh.jobs.planning.wishes import job_wish, renderer_of
from mesh.jobs.results.outputs import DEFAULT_FOLDER
from mesh.jobs.results.recipes import JobRecipe
from mesh.jobs.results.versions import versions_folder
from mesh.jobs.shots.facts import ShotAddress
from mesh.jobs.shots.films import FilmMember, FilmMembers
from mesh.jobs.shots.history import ShotHistory
from mesh.jobs.shots.loading import RecipeNames
from mesh.jobs.shots.repeating import is_watched
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.keys import Key
from mesh.jobs.spec.options import FIELDS, chosen_scenes, engine_options, keys_for, with_absolute_paths
from mesh.model.look import Look
from mesh.system.real_paths import real_path

_OF_THE_RUN = (
    *(
        "allow_missing",
        "allow_outside",
        "libraries",
        "compare_bytes",
        "unlisted",
        "source",
        "in_order",
        "priority",
    ),
    *(
        "category",
        "tags",
        "site",
        "on",
        "memory",
        "mix_builds",
        "chunk",
        "order",
        "frame_timeout",
        "max_nodes",
    ),
)
"""The fields that say what a job may read, and where and when it runs. They do not change which files a shot consists of."""
_OF_THE_SHOT = (
    "files",
    "folder",
    "options",
    "engine",
    "name",
    "frames",
    "output",
    "scene_output",
    "own_folder",
    "deliver",
)
"""The fields that have identified the shot, or that the planner has filled in."""


class StatedShot(NamedTuple):
    """What its job file says about a recorded shot."""

    spec: JobSpec | None = None
    """It updates the shot alone. None if the file does not state this shot, as after `-o` on the command line."""
    extra_flags: tuple[str, ...] = ()
    """The options of its last submission that `spec` would undo."""
    has_left: bool = False
    """Whether its batch no longer has it."""


_Members = tuple[JobSpec, tuple[JobSpec, ...]]
"""An entry's spec, and one for each of its shots."""


class SubmittedFilms:
    """Reads a job file only while it has the bytes that were submitted, and plans no shot but the one that is asked for."""

    def __init__(self, planner: Planner, planners: RecordedPlanners) -> None:
        self._planner, self._planners = planner, planners
        self._entries = cache(self._read_entries)
        self._content = cache(self._read_content)
        self._expanded: dict[tuple[JobEntry, Planner], _Members | MeshError] = {}
        self.stated = cache(self._find)
        """Raises the errors of the shot's entry, DriveHangs and NotMounted."""

    def may_have(self, entry: JobEntry, shot: ShotHistory) -> bool:
        """For an entry of another save than the shot's. If in doubt, it may have the shot."""
        if entry.film is None or all(
            recipe.request and recipe.request.film != entry.film for recipe in self._recipes
        ):
            return True
        with suppress(MeshError, OSError):
            if not self.is_watched(entry.film.file):
                named = _with_name_of(shot, *self._members(entry, self._planners.of(shot)))
                return any(_has_place(spec, shot) for spec in named)
        return True

    def members(self, file: str, shots: Sequence[ShotHistory]) -> FilmMembers:
        """All shots of a job file. `shots` are some of its recorded ones. Raises BadJobFile, DriveHangs and OSError."""
        requests = (recipe.request for recipe in self._recipes if recipe.request)
        places = (*(shot.film for shot in shots), *(request.film for request in requests))
        digests = dict.fromkeys(place.digest for place in places if place and place.file == file)
        entries = next(filter(None, (self._entries(file, digest) for digest in digests)), [])
        # The scenes of a watched file may be opened only with its watcher's restrictions.
        lenders = list(filter(is_watched, shots)) if self.is_watched(file) else shots
        planner = self._planners.of(lenders[0]) if lenders else None
        listed = (self._members_of_entry(entry, index, planner) for index, entry in enumerate(entries))
        is_gone = not (entries or os.path.lexists(file) or self._planner.drives.missing_input(Path(file)))
        return FilmMembers(file, tuple(chain.from_iterable(listed)), is_gone)

    def _members_of_entry(self, entry: JobEntry, index: int, planner: Planner | None) -> list[FilmMember]:
        name = next(iter(entry.texts("name") or (Path(file).stem for file in entry.texts("file"))), "")
        if planner is None:
            return [FilmMember(name, index)]
        try:
            whole, members = self._members(entry, planner)
            if whole.checks_out:
                return [FilmMember(name, index)]
            planner.drives.wait_for(versions_folder(spec.output) for spec in members if spec.output)
            return [
                FilmMember(_likely_name(spec), index, spec.frames or "", _place_of(spec), whole.is_batch)
                for spec in members
            ]
        except (MeshError, OSError):
            return [FilmMember(name, index, is_refused=True)]

    def is_watched(self, file: str) -> bool:
        """Submitting a scene alone replaces the request of its watcher, so one shot's records cannot tell."""
        requests = (recipe.request for recipe in self._recipes if recipe.request and recipe.request.origin)
        folders = (Path(watched.folder).expanduser() for watched in self._config.watch)
        return any(map(Path(file).is_relative_to, folders)) or any(
            request.film and request.film.file == file for request in requests
        )

    @property
    def _config(self) -> NodeConfig:
        assert self._planner.caller.config is not None, "the node's processes have read it"
        return self._planner.caller.config

    @cached_property
    def _recipes(self) -> list[JobRecipe]:
        """Those of the shots that have a job file."""
        records = self._planner.records
        jobs = (job for jobs in RecipeNames(records.paths).read(records).values() for job in jobs)
        return [
            recipe
            for recipe in map(records.recipe, jobs)
            if recipe and recipe.request and recipe.request.film
        ]

    @cached_property
    def _recipes_by_scene(self) -> dict[str, list[JobRecipe]]:
        found = defaultdict(list)
        for recipe in self._recipes:
            for scene in recipe.scene_paths:
                found[scene].append(recipe)
        return found

    def _find(self, shot: ShotHistory) -> StatedShot:
        film, take = shot.film, shot.newest_job
        if film is None or take is None or take.recipe is None or not take.recipe.inputs:
            return StatedShot()
        if is_watched(shot) or shot.has_several_entries or take.recipe.scan.get("is_copy"):
            return StatedShot()
        entries, planner = self._entries(film.file, film.digest), self._planners.of(shot)
        if film.index >= len(entries):
            return StatedShot()
        require_drives(planner, take.folder, take.recipe)
        whole, members = self._members(entries[film.index], planner)
        if whole.checks_out:
            return StatedShot()
        named = _with_name_of(shot, whole, members)
        planner.drives.wait_for(versions_folder(spec.output) for spec in named if spec.output)
        spec = next((spec for spec in named if _has_place(spec, shot)), None)
        if spec is None:
            return StatedShot(has_left=whole.is_batch and not named)
        last = recorded_spec(shot, shot.frames)
        return StatedShot(*_with_options_of_run(spec, last)) if last else StatedShot(spec)

    def _read_content(self, file: str) -> bytes:
        self._planner.drives.wait_for([file])
        return read_job_file(Path(file)) if os.path.isfile(file) else b""

    def _read_entries(self, file: str, digest: str) -> list[JobEntry]:
        data = self._content(file)
        is_same = hashlib.sha256(data).hexdigest() == digest
        return parse_job_file(Path(file), data, lambda _warning: None) if is_same else []

    def _members(self, entry: JobEntry, planner: Planner) -> _Members:
        """An error is kept too, or a damaged scene would be opened again for each shot of its entry."""
        if (key := (entry, planner)) not in self._expanded:
            try:
                self._expanded[key] = self._expand(entry, planner)
            except MeshError as error:
                self._expanded[key] = error
        if isinstance(found := self._expanded[key], MeshError):
            raise found
        return found

    def _expand(self, entry: JobEntry, planner: Planner) -> _Members:
        """Planning the entry's own spec would scan all its scenes."""
        renderer, mistakes = engine_of_entry(entry, renderer_of), Mistakes()
        whole = entry_spec(entry, renderer, [(FIELDS["update"], True)], lambda _note: None, mistakes)
        mistakes.tell()
        assert whole is not None, "it has reported a mistake otherwise"
        once = {name: getattr(JobSpec(), name) for name in OF_ONE_SUBMISSION}
        whole = replace(whole, **once | {"update": True, "film": whole.film})
        scenes = chosen_scenes(renderer, whole)
        if whole.is_batch and not whole.checks_out:
            outline = partial(self._outline, whole, planner)
            members = batch_members(whole, renderer, whole.scenes, outline, lambda _note: None)
        else:
            members = [(whole, target) for target in scene_targets(whole.scenes, scenes, whole.name)]
        return whole, tuple(
            replace(
                spec,
                files=(os.path.abspath(target.file),),
                name=self._given_name(whole, target),
                options=spec.options | ({renderer.scene_option: target.scene} if target.scene else {}),
                deliver=spec.deliver or (len(scenes) > 1 and not whole.is_batch),
            )
            for spec, target in members
        )

    def _given_name(self, whole: JobSpec, target: SceneTarget) -> str:
        """The entry's submission may have continued the shot under another name, as `with_earlier_name` does."""
        recipes = self._recipes_by_scene.get(os.path.abspath(target.file), ())
        given = {recipe.name for recipe in recipes if recipe.request and recipe.request.film == whole.film}
        if not target.name or target.name in given:
            return target.name
        suffix = target.name.removeprefix(target.prefix or target.name)
        others = (base + suffix for base in possible_names(target.file, whole.name))
        return next(filter(given.__contains__, others), target.name)

    def _outline(self, spec: JobSpec, planner: Planner, file: Path) -> tuple[SceneContents, ...]:
        caller, scene = planner.caller, os.path.abspath(file)
        recipes = self._recipes_by_scene.get(scene, ())
        inputs = {used.link or used.path for recipe in recipes for used in recipe.inputs}
        libraries = [path for path in inputs if Path(path).suffix == file.suffix]
        planner.drives.wait_for({os.path.dirname(path) for path in (scene, *libraries)})
        # A watcher refuses such a scene before it opens it, and every visitor would get the names of its cameras.
        if caller.readable and not inside_test([caller.readable])(scene):
            raise LinkLeavesProject(file=file.name)

        def read() -> tuple[SceneContents, ...]:
            target, renderer = SceneTarget(file), renderer_of(spec)
            common = InspectedScene(
                spec, target, renderer, None, JobTerms(), Look(), Existing.SKIP, caller.readable
            )
            wish = job_wish(common, self._config, None, caller)
            require_sandbox(wish, caller.paths, self._config)
            return caller.outline(wish)

        return remembered_outline(caller.paths, Path(scene), libraries, read)


def plan_stated(planner: Planner, spec: JobSpec, shot: ShotHistory) -> list[PlannedJob]:
    """Plan a `StatedShot.spec`. It has no job if it turns out to write other files than the shot's. Raises the planner's errors."""
    jobs = planner.plan(spec, mistakes := Mistakes())
    mistakes.tell()
    return [
        job
        for job in jobs
        if ShotAddress.of(job.name, real_path(job.pattern.folder), job.pattern.stem) == shot.address
    ]


def _with_name_of(shot: ShotHistory, whole: JobSpec, members: Sequence[JobSpec]) -> list[JobSpec]:
    """Without a name, the engine chooses one from the file and the scene."""
    recipes, option = [take.recipe for take in shot.takes if take.recipe], renderer_of(whole).scene_option
    scenes = {scene for recipe in recipes for scene in recipe.scene_paths}

    def has_name(spec: JobSpec) -> bool:
        if spec.name:
            return spec.name == shot.name
        file = spec.files[0]
        is_own = file in scenes or (shot.name in file and Path(file).stem == shot.name)
        return is_own and any(
            spec.options.get(option) in (None, recipe.options.get(option)) for recipe in recipes
        )

    if (found := list(filter(has_name, members))) or whole.is_batch:
        return found
    # A movie job's name gets an extension. A batch has no such jobs, but it has cameras such as Camera.001.
    stem = Path(shot.name).stem
    return [spec for spec in members if spec.name == stem]


def _has_place(spec: JobSpec, shot: ShotHistory) -> bool:
    """Whether it writes into the shot's folder. Only a scan can tell for a scene that chooses its own output."""
    return spec.scene_output or os.path.dirname(_place_of(spec)) == os.path.dirname(shot.address.place)


def _place_of(spec: JobSpec) -> str:
    """As in `FilmMember`."""
    if spec.scene_output:
        return ""
    output = spec.output or DEFAULT_FOLDER
    start, padding, _ = os.path.basename(output).partition("#")
    place = ShotAddress.of(
        spec.name, real_path(versions_folder(output)), f"{start}#" if padding else "#"
    ).place
    return place if padding else place.removesuffix("#")


def _likely_name(spec: JobSpec) -> str:
    stem, scene = Path(spec.files[0]).stem, spec.options.get(renderer_of(spec).scene_option)
    return spec.name or (scene_job_name(stem, scene) if spec.deliver and isinstance(scene, str) else stem)


def _with_options_of_run(stated: JobSpec, last: JobSpec) -> tuple[JobSpec, tuple[str, ...]]:
    """Add the options of the last submission that change no result, such as permissions. Also return the flags of the others."""
    renderer, default, absolute = renderer_of(stated), JobSpec(), with_absolute_paths(stated)
    if renderer_of(last).name != renderer.name:
        return stated, ("--engine",)
    given = {name: value for name in FIELDS if (value := getattr(last, name)) != getattr(default, name)}
    flags = [
        FIELDS["resolution" if name == "percent" else name].flag
        for name in given
        if name not in (*_OF_THE_RUN, *_OF_THE_SHOT, *OF_ONE_SUBMISSION)
        if _value(FIELDS[name], last) != _value(FIELDS[name], absolute)
    ]
    spec = replace(stated, **{name: given[name] for name in _OF_THE_RUN if name in given})
    results = renderer.result_options(engine_options(renderer, stated))
    for key in keys_for(renderer):
        if (
            not key.of_engine or key.name not in last.options or key.name == "animation"
        ):  # it follows from the frames
            continue
        other = replace(spec, options=spec.options | {key.name: last.options[key.name]})
        if key.name in ("allow_scripts", "no_scripts"):  # the scene may be refused without one of them
            has_choice = not stated.options.keys().isdisjoint(("allow_scripts", "no_scripts"))
            if not has_choice:
                spec = other
                results = renderer.result_options(engine_options(renderer, spec))
            elif other != spec:
                flags.append(key.flag)
        elif renderer.result_options(engine_options(renderer, other)) == results:
            spec = other
        else:
            flags.append(key.flag)
    return spec, tuple(dict.fromkeys(f"--{flag}" for flag in flags))


def _value(key: Key, spec: JobSpec) -> Any:
    """The spelling of a path depends on the folder in which the command was run."""
    value = getattr(spec, key.name)
    if not (key.path and value):
        return value
    paths = [value] if isinstance(value, str) else value
    return [os.path.normpath(os.path.join(spec.folder, path)) for path in paths]
