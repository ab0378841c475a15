"""Plans a job from an archive. Its settings are used as they are, but it gets no permission that the user does not repeat."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

from mesh.api.convert import to_json
from mesh.engines.contract import Engine, Needed, Plan, Wish
from mesh.engines.earlier_faults import HasEarlierFaults
from mesh.engines.options import how_of, is_for_people, unpack
from mesh.engines.registry import engine
from mesh.errors import ExitCode, MeshError, marked
from mesh.jobs.files.restrictions import allows_scripts, runs_template
from mesh.jobs.inputs.archives.reading import UnusableArchive, open_archive
from mesh.jobs.planning.plan import InspectedScene
from mesh.jobs.results.collection import select_frames
from mesh.jobs.results.shortfall import absence_notes
from mesh.jobs.spec.job_spec import BadSpec, JobSpec
from mesh.jobs.spec.options import engine_options
from mesh.jobs.submission import JobWish, Prepared, job_name
from mesh.model.controls import JobControls
from mesh.model.features import SUPPORTED, Feature
from mesh.model.frames import format_frames, parse_frames
from mesh.model.words import harmless
from mesh.system import commands


class ArchiveNeedsPermission(MeshError):
    """The job in {file} runs {what}, which an archive cannot allow by itself. {advice}"""

    exit_code = ExitCode.USAGE


def engine_of_archive(file: Path) -> Engine[Any]:
    """Raises UnusableArchive and NoEngine."""
    with open_archive(file) as archive:
        job = archive.job
    if job.features & ~SUPPORTED:
        raise UnusableArchive(file, "its job needs a newer release. Upgrade mesh on this machine")
    if engine(job.engine).internal:
        raise UnusableArchive(
            file, "its job processes the frames of another job. Submit the archive of that job instead"
        )
    return engine(job.engine)


def prepare_archived(scene: InspectedScene, folder: Path) -> Prepared:
    """Extract the scene into `folder`. The job never reads this machine's own files."""
    spec, target, file = scene.spec, scene.target, scene.target.file
    renderer = engine_of_archive(file)
    if renderer.name != scene.engine.name:
        raise BadSpec(reason=f"{file} needs the renderer {renderer.name}. Submit it with a separate command.")
    with open_archive(file) as archive:
        job = archive.job
        options = renderer.from_archive(unpack(renderer.options, job.options, renderer.name))
        _check_options(file, renderer, options, engine_options(renderer, spec, target.scene), spec)
        name = job_name(JobWish(renderer, Wish(file, options), target.name or job.name))
        frames = parse_frames(job.frames)
        if scene.chosen_frames is not None:
            frames = tuple(select_frames(name, frames, format_frames(scene.chosen_frames)))
        files = archive.extract_scene(folder)
    if isinstance(renderer, HasEarlierFaults):
        options = renderer.excluding_earlier_nodes(options, [file.tree_path for file in files])
    plan = Plan(
        tuple(Needed(one.tree_path, one.local) for one in files),
        frames,
        job.picture,
        options,
        needs=job.needs,
    )
    terms = replace(scene.terms, source=job.source, memory_bytes=scene.terms.memory_bytes or job.memory_bytes)
    if terms.progressive and not job.progressive:
        raise BadSpec(
            reason=f"The job in {file} is not progressive. To change that, unpack it and submit its scene."
        )
    mixes = terms.mix_builds or bool(job.features & Feature.MIXED_BUILDS)
    terms = replace(terms, progressive=terms.progressive or job.progressive, mix_builds=mixes)
    kept = JobControls.of(job, **dict.fromkeys(JobControls.of(terms).limits(), 0))  # the request's own win
    terms, flags = replace(terms, **kept.limits()), [*_as_words(options), *kept.limit_words()]
    notes = absence_notes(file.name, scene.chosen_frames or (), frames)
    if words := harmless(commands.join(flags)):
        notes.append(f"{file.name} sets {words}")
    return Prepared(name, renderer, plan, files, tuple(notes), terms)


def _check_options(file: Path, renderer: Engine[Any], archived: Any, typed: Any, spec: JobSpec) -> None:
    if allows_scripts(archived) and not allows_scripts(typed):
        advice = marked("{@allow-scripts:If you trust the archive, add --allow-scripts.}")
        raise ArchiveNeedsPermission(file=file, what="the scene's scripts", advice=advice)
    if runs_template(renderer.name) and typed.template != archived.template:
        what = harmless(f"a command template ({commands.join(_as_words(archived))})")
        option = harmless(f"--template {commands.quote(archived.template)}")
        raise ArchiveNeedsPermission(file=file, what=what, advice=f"If you trust the archive, add {option}.")
    changes = any(
        getattr(typed, one.name) not in (one.default, getattr(archived, one.name)) for one in _options(typed)
    )
    if changes or spec.resolution or spec.percent or spec.extra or spec.wait_for_files or spec.snapshot:
        raise BadSpec(
            reason=f"The archive {file} is rendered with the files and settings that it holds. To change them, unpack it and submit its scene."
        )


def _options(options: Any) -> list[Any]:
    return [field for field in fields(options) if is_for_people(field)]


def _as_words(options: Any) -> Iterator[str]:
    """Yield the options that differ from their defaults, as on a command line."""
    for field in _options(options):
        if getattr(options, field.name) != field.default:
            flag, value = (
                how_of(field).flag or field.name.replace("_", "-"),
                to_json(getattr(options, field.name)),
            )
            for item in value if isinstance(value, list) else [value]:
                yield from (f"--{flag}",) if item is True else (f"--{flag}", str(item))
