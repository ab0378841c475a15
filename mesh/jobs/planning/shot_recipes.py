"""Builds today's recipes of a planned shot, its movies and its package, and finds out whether a scene needs a scan at all."""

from __future__ import annotations

import glob
import hashlib
import json
import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.api.convert import Json, to_json
from mesh.config.node_files import node_file_test
from mesh.engines.contract import Engine, Plan
from mesh.engines.earlier_faults import FaultCondition
from mesh.engines.file_map import is_temporary
from mesh.engines.options import pack
from mesh.engines.support.folders import walk_files
from mesh.errors import MeshError
from mesh.jobs.planning.movies import shown_as
from mesh.jobs.planning.plan import InspectedScene, PlannedJob
from mesh.jobs.results.freshness import changed_inputs
from mesh.jobs.results.receipts import look_key, real_file
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.jobs.results.resaves import Resaves
from mesh.jobs.results.shots import path_from_output
from mesh.jobs.spec.job_spec import SHARED, JobSpec, is_built_in_config
from mesh.jobs.spec.options import FIELDS
from mesh.jobs.spec.parts import overrides_of
from mesh.media.output_spaces import OutputSpace, space_of_name, space_of_view
from mesh.model.frames import format_frames
from mesh.model.litter import has_litter
from mesh.model.progressive import Progressive
from mesh.model.traits import Picture
from mesh.system import paths as system_paths
from mesh.system.changes import change_times_ns
from mesh.system.real_paths import real_path

_WIDE_LOOK = "an earlier release has taken the display of --ocio for sRGB"


def result_options(
    engine: Engine[Any], options: object, picture: Picture, still: Progressive | None
) -> dict[str, Json]:
    """Return `JobRecipe.options`."""
    limits = {"time-limit": still.time_limit, "noise-limit": still.noise_limit} if still else {}
    chosen = {"engine": engine.name, "resolution": (picture.width, picture.height), **limits}
    return dict(to_json(chosen | dict(engine.result_options(options))))


def shot_recipe(job: PlannedJob, records: Records) -> JobRecipe:
    scene, prepared = job.scene, job.scene.prepared
    if prepared is None:
        known = scene.known or JobRecipe(scene.name)
        faults = known.earlier_faults
        return replace(known, earlier_faults=_on_this_farm(faults, scene)) if faults else known
    plan, spec = prepared.plan, scene.spec
    named = [(file.tree_path, file.local) for file in prepared.files if not is_temporary(file.local)]
    named += [(file.name, file) for file in (*plan.consulted, *_color_files(scene))]
    # A file that the scene has looked for in vain can change it by appearing.
    named += [
        (one, Path(one)) for one in plan.patterns or () if not (glob.has_magic(one) or os.path.exists(one))
    ]
    folder = real_path(job.pattern.folder)
    movies = [] if spec.movie else [movie.output.name for movie in job.movies]
    first, *rest = records.inputs(named)
    if spec.snapshot:
        first = Input(first.name, real_path(scene.target.file), "", records.digest(first.path))
    inputs = (first, *(one for one in rest if not _is_own(job, records, folder, one.path)))
    scan = {
        # Only another scan can tell whether the movie has become possible.
        "key": "" if job.why_no_movie else scan_key(scene),
        "name": prepared.name,
        "frames": format_frames(prepared.frames),
        "files": plan.picture.files,
        "beside": plan.beside,
        "output": plan.output,
        "movies": movies,
        "lacks_movie": bool(job.why_no_movie),
        "is_copy": scene.is_upload or spec.checks_out or scene.wish is None,
        "archive": scene.scene_paths[0] if scene.wish is None else "",
        "from_output": path_from_output(scene.target.file, job.pattern.folder),
        "patterns": plan.patterns or (),
        "surplus": _surplus(job, records, plan.patterns or (), inputs, prepared.scanned_ns),
        "originals": sorted({*map(real_path, plan.originals), *map(real_file, plan.originals)}),
        "probed_folder": _probed_folder(plan),
        "implied": dict(plan.implied_options),
        "shown_as": shown_as(job, prepared),
        "view_name": plan.view_name,
    }
    options = result_options(prepared.engine, plan.options, plan.picture, prepared.terms.progressive)
    return JobRecipe(
        prepared.name,
        options,
        inputs,
        folder,
        scan=to_json(scan),
        scene_paths=scene.scene_paths,
        is_comparable=prepared.terms.progressive is None,  # a still may show the frame at the playhead
        earlier_faults=_on_this_farm(plan.earlier_faults, scene),
    )


def _on_this_farm(faults: Mapping[str, str], scene: InspectedScene) -> dict[str, str]:
    """The recipe records what follows from the farm's systems, so that all who compare it with another one agree."""
    if scene.has_other_systems and FaultCondition.OTHER_SYSTEM in faults:
        return {FaultCondition.ALWAYS: faults[FaultCondition.OTHER_SYSTEM], **faults}
    return dict(faults)


def _color_files(scene: InspectedScene) -> list[Path]:
    """The configuration of --ocio. If the writer applies it, no plan has its lookup tables."""
    source = scene.spec.ocio
    if not source or is_built_in_config("ocio", source):
        return []
    from mesh.engines.ocio_copy import resolved_config

    with suppress(MeshError):  # the check of the look reports it
        if not scene.files:
            config = resolved_config(source, os.environ)
            return [*config.sources, *(table.local for table in config.tables)]
    return [Path(source)]


def _probed_folder(plan: Plan[Any]) -> str:
    """The folder in which a renderer's failed look-ups count as inputs. A scene without a project has its own folder."""
    if plan.file_map is None:
        return ""
    project = system_paths.native(plan.file_map.project)
    return os.path.dirname(project) if plan.file_map.project == plan.file_map.scene else project


def part_recipe(job: PlannedJob, output: Path, records: Records) -> JobRecipe:
    """The recipe of the job's movie or package at `output`, without its `shot`."""
    is_package = job.package is not None and output == job.package.output
    options: dict[str, Json] = {"frames": format_frames(job.scene.frames), "view": look_key(job.scene.look)}
    named: list[tuple[str, str]] = []
    for flag, text, is_path in _package_options(job) if is_package else _movie_options(job.spec):
        count = sum(name.startswith(f"--{flag} ") for name, _ in named)
        files = sorted(walk_files(text, lambda _: None)) if is_path and os.path.isdir(text) else [text]
        named += [(f"--{flag} {os.path.basename(file)}", file) for file in files if is_path]
        options[flag] = [*options.get(flag, ()), count if is_path else text]
    path = real_file(output.absolute())
    fault = _package_fault(job) if is_package else _movie_fault(job)
    return JobRecipe(
        os.path.basename(path),
        options,
        records.inputs(named),
        os.path.dirname(path),
        earlier_faults={FaultCondition.ALWAYS: fault} if fault else None,
    )


def _movie_fault(job: PlannedJob) -> str:
    """Why the releases up to 0.5.0 have given this job's movies wrong colours, or an empty string."""
    scene, spec = job.scene, job.spec
    if spec.movie and _has_wide_look(scene):
        return _WIDE_LOOK
    if spec.source_colorspace:
        from mesh.jobs.kinds.movie.colors import names_hdr  # few requests need the codecs that it loads

        return "an earlier release has clipped its HDR frames" if names_hdr(overrides_of(spec)) else ""
    return _scene_fault(scene, FaultCondition.UNTAGGED_DISPLAY if spec.movie else FaultCondition.OWN_MOVIE)


def _package_fault(job: PlannedJob) -> str:
    """The same for its package. A supplement keeps the colours of its original, so it has none."""
    given = {flag: text for flag, text, _ in _package_options(job)}
    if "supplement-to" in given:
        return ""
    if _has_wide_look(job.scene):
        return _WIDE_LOOK
    if name := given.get("source-colorspace"):
        own = space_of_name(name) or OutputSpace.REC709
        is_clipped = own.is_hdr or ("dcp" in given and own is not OutputSpace.REC709)
        return "an earlier release has clipped its colours to BT.709" if is_clipped else ""
    return _scene_fault(
        job.scene, FaultCondition.WIDE_DISPLAY if "dcp" in given else FaultCondition.UNTAGGED_DISPLAY
    )


def _has_wide_look(scene: InspectedScene) -> bool:
    view = scene.look.ocio
    return view is not None and view.is_built_in and space_of_view(view) is not OutputSpace.REC709


def _scene_fault(scene: InspectedScene, condition: FaultCondition) -> str:
    faults = (
        scene.prepared.plan.earlier_faults if scene.prepared else scene.known and scene.known.earlier_faults
    )
    return (faults or {}).get(condition, "")


def _movie_options(spec: JobSpec) -> Iterator[tuple[str, str, bool]]:
    """A scene's own movie takes only the options for the source."""
    for name in ("preset", "burn_in", *SHARED):
        key, value = FIELDS[name], getattr(spec, name)
        if value != key.default and (spec.movie or name.startswith("source_")):
            yield from (
                (key.flag, str(one), key.path is not None) for one in (value if key.repeats else (value,))
            )


def _package_options(job: PlannedJob) -> Iterator[tuple[str, str, bool]]:
    from mesh.jobs.spec.package_values import content_options

    assert job.package is not None
    for flag, text, is_path in content_options(job.package.request):
        yield "package frames" if flag == "frames" else flag, text, is_path


def _is_own(job: PlannedJob, records: Records, folder: str, path: str) -> bool:
    """Whether a file is an output of the shot itself, which never makes it stale."""
    if job.writes(path):
        return True
    receipt = records.receipts.own(path)
    recipe = receipt and records.recipe(receipt.job)
    shot = recipe and (records.recipe(recipe.shot) or recipe)
    return shot is not None and (shot.name, shot.folder) == (job.name, folder)


# --- skipping the scan ------------------------------------------------------------------------------------


def scan_key(scene: InspectedScene) -> str:
    """A digest of all that a scan depends on besides files. It is empty if the scan cannot be skipped."""
    job, spec = scene.wish, scene.spec
    if job is None or spec.snapshot or (scene.prepared and scene.prepared.plan.patterns is None):
        return ""
    wish = job.wish
    variables = job.engine.variables(os.environ if wish.environment is None else wish.environment)
    facts = (
        [os.path.abspath(path) for path in (wish.scene, wish.folder)],
        (
            job.engine.name,
            pack(wish.options).hex(),
            format_frames(wish.frames or ()),
            job.percent or wish.size,
            job.extra,
        ),
        (job.name, wish.name_after_scene, wish.allow_missing, to_json(job.terms.progressive)),
        (bool(spec.movie), spec.ocio and os.path.abspath(spec.ocio), wish.settings),
        {name: value for name, value in variables.items() if not name.startswith("MESH_")},
    )
    return _digest(facts)


def unchanged_scan(scene: InspectedScene, records: Records, resaves: Resaves) -> JobRecipe | None:
    """The recipe of the last job of this request, if its inputs are unchanged. `has_new_files` must be asked too."""
    key = scan_key(scene)
    recipe = records.recipe(job := records.latest(key)) if key else None
    if recipe is None or recipe.scan.get("key") != key:
        return None
    if any(changed_inputs(records, recipe.inputs)):
        recipe = None if scene.spec.compare_bytes else _only_saved(job, recipe, records, resaves)
    return recipe and replace(recipe, name=recipe.scan["name"])


def _only_saved(job: str, recipe: JobRecipe, records: Records, resaves: Resaves) -> JobRecipe | None:
    """Today's recipe, if the scene has been saved again with the same picture and the same frame range."""
    today = resaves.as_on_disk(recipe)
    needs_scan = recipe.scan.get("has_other_frames") or recipe.scan.get("has_other_options")
    if needs_scan or any(changed_inputs(records, today.inputs)):
        return None
    resave = resaves.compare(job, recipe, today)
    if resave is None or resave.changes.reasons or not resave.changes.has_same_frames:
        return None
    return today


def has_new_files(job: PlannedJob, records: Records, recipe: JobRecipe) -> bool:
    """Whether any file has appeared or vanished where the scene looks for its files."""
    scan: Mapping[str, Json] = recipe.scan
    return bool(scan["surplus"] != _surplus(job, records, scan["patterns"], recipe.inputs))


def _surplus(
    job: PlannedJob, records: Records, patterns: Iterable[str], inputs: Iterable[Input], until_ns: int = 0
) -> str:
    """A digest of the files that match the patterns and are no inputs. Those from after `until_ns` may have missed the scan."""
    used = {file.path for file in inputs}
    folder = real_path(job.pattern.folder)
    found: set[str] = set()
    for place in (
        place
        for pattern in patterns
        for place in glob.glob(pattern, recursive=True, include_hidden=True)
        if not has_litter(place, pattern)
    ):
        real = real_path(place)
        found.update(walk_files(real, lambda _: None, hidden=True) if os.path.isdir(real) else [real])
    others = []
    if found := found - used:
        is_node_file = node_file_test()
        for path in found:
            with suppress(OSError):
                is_late = until_ns and max(change_times_ns(os.stat(path))) > until_ns
                if not (is_late or is_node_file(path) or _is_own(job, records, folder, path)):
                    others.append(path)
    return _digest(sorted(others))


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=str).encode()).hexdigest()
