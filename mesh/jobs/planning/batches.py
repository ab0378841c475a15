"""Expands a batch into an ordinary request for each combination of file, scene, camera and view layer.

A job's name and files do not depend on which other cameras, scenes and layers are chosen, so that a part of a batch can be
rendered again.
"""

from __future__ import annotations

import os
import re
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Any, NamedTuple

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.engines.contract import Engine, SceneContents
from mesh.engines.file_map import fold
from mesh.engines.support.job_names import MAX_NAME
from mesh.errors import ExitCode, MeshError, Mistakes, marked
from mesh.jobs.planning.clashes import SameFileNames
from mesh.jobs.planning.targets import PLACEHOLDER, SceneTarget, scene_targets
from mesh.jobs.results.outputs import file_name, names_folder
from mesh.jobs.spec.job_spec import BadSpec, JobSpec
from mesh.jobs.spec.options import ARCHIVE, chosen_scenes, engine_options, is_container
from mesh.model.bounds import cut_to_bytes
from mesh.model.words import harmless
from mesh.scenes.pack import listed

ALL = ("all",)
MAX_JOBS = 1000
_MAX_LABEL = 64
_NOT_IN_SCENE = "in an instance or a background scene. To render such a camera, make it the active one or bind it to a marker"


class BadBatch(MeshError):
    """{file} {reason}."""

    kind = "BadBatch"
    exit_code = ExitCode.USAGE


class BatchTooLarge(MeshError):
    """This batch has {count} jobs, and the limit is {limit}. Choose fewer cameras, scenes or view layers."""

    kind = "BatchTooLarge"
    exit_code = ExitCode.USAGE


class _SceneChoice(NamedTuple):
    target: SceneTarget
    scene: SceneContents
    label: str
    is_named: bool
    """Whether its label is a part of the jobs' names."""
    cameras: Sequence[str]
    layers: Sequence[str]
    """Each has one empty name if the batch does not vary it."""


def batch_members(
    spec: JobSpec,
    engine: Engine[Any],
    files: Sequence[Path],
    outline: Callable[[Path], Sequence[SceneContents]],
    note: Callable[[PlanNote], None],
) -> list[tuple[JobSpec, SceneTarget]]:
    """Raises the errors of all files together, BadSpec, BatchTooLarge and SameFileNames."""
    batch, mistakes, choices = _Batch(spec, engine, note), Mistakes(), list[_SceneChoice]()
    batch.check(files)
    for target in scene_targets(files, (), spec.name):
        with mistakes:
            choices += batch.choose(target, outline(target.file))
    mistakes.tell()
    if (count := sum(len(choice.cameras) * len(choice.layers) for choice in choices)) > MAX_JOBS:
        raise BatchTooLarge(count=f"{count:,}", limit=f"{MAX_JOBS:,}")
    members = [member for choice in choices for member in batch.members(choice)]
    _check_apart(members)
    return members


class _Batch:
    def __init__(self, spec: JobSpec, engine: Engine[Any], note: Callable[[PlanNote], None]) -> None:
        self._spec, self._engine, self._note = spec, engine, note
        options = engine_options(engine, spec)
        self._scenes = chosen_scenes(engine, spec)
        self._camera: str = getattr(options, "camera", "")
        self._layers: tuple[str, ...] = getattr(options, "view_layers", ())

    def check(self, files: Sequence[Path]) -> None:
        spec = self._spec
        for name, has_both in (
            ("camera", spec.cameras and self._camera),
            ("scene", spec.scene_names and self._scenes),
        ):
            if has_both:
                raise BadSpec(
                    reason=marked(
                        "--{name} and --{name}s cannot be used together. List every {name} in --{name}s.",
                        name=name,
                    )
                )
        if getattr(engine_options(self._engine, spec), "file_output_folder", ""):
            raise BadSpec(
                reason=marked("A batch chooses --file-output-folder itself. Leave that option out.")
            )
        if spec.destination:
            raise BadSpec(reason="A batch cannot have a `destination`. Use `output`.")
        for file in files:
            if is_container(file, ARCHIVE, spec.engine):
                raise BadBatch(
                    file=file, reason="holds one job. To render a batch, unpack it and submit its scene"
                )
            if not file.exists():
                raise BadBatch(
                    file=file, reason="does not exist. Check the path. A batch cannot wait for its scene file"
                )
        for path in filter(None, (spec.output, spec.movie, spec.dcp, spec.imf)):
            for found in re.finditer(r"\{\w+\}(?=([^/\\]*))", path):
                if not (PLACEHOLDER.fullmatch(found[0]) or os.path.isdir(path[: found.end()] + found[1])):
                    raise BadSpec(
                        reason=f"There is no placeholder {found[0]}. Use {{camera}}, {{scene}} or {{layer}}."
                    )

    def choose(self, target: SceneTarget, scenes: Sequence[SceneContents]) -> list[_SceneChoice]:
        """`--scenes all` leaves out a scene that lacks what the batch needs. One that the user has named is refused."""
        spec, file = self._spec, target.file.name
        if not scenes:
            raise BadBatch(
                file=file,
                reason="has no cameras, scenes or view layers that the farm can list. Write a job file instead",
            )
        by_name = {scene.name: scene for scene in scenes}
        full_names = {
            scene.full_name: scene.name for scene in scenes if scene.full_name not in ("", *by_name)
        }
        asked_for = _resolve(spec.scene_names, by_name, file, "scene", full_names)
        asked_for += _known(self._scenes, by_name, file, "scene", full_names)
        names = list(dict.fromkeys(full_names.get(name, name) for name in asked_for))
        chosen = [by_name[name] for name in names] or [scene for scene in scenes if scene.is_default]
        where = f"The scene {chosen[0].name!r} of {file}" if len(chosen) == 1 < len(scenes) else file
        offered = [name for scene in chosen for name in scene.cameras]
        linked = [full_name for scene in chosen for full_name, _ in scene.linked_cameras]
        if left_out := [
            name
            for scene in chosen
            for name in scene.other_cameras
            if name in spec.cameras and name not in offered
        ]:
            raise BadBatch(file=where, reason=f"has {_quoted(left_out)} only {_NOT_IN_SCENE}")
        cameras = _resolve(spec.cameras, offered, where, "camera", linked)
        layers = (
            _known(self._layers, (name for scene in chosen for name in scene.layers), where, "view layer")
            if spec.each_view_layer
            else []
        )
        labels = _labels(by_name, [scene.full_name for scene in scenes])
        is_named, choices = len(scenes) > 1, []
        for scene in chosen:
            own_cameras = [""]
            if spec.cameras and scene.cameras:
                found = scene.cameras if spec.cameras == ALL else map(scene.camera_called, cameras)
                own_cameras = list(dict.fromkeys(filter(None, found)))
            elif (scene.needs_camera or (self._camera and scene.cameras)) and not scene.camera_called(
                self._camera
            ):
                own_cameras = []
            own_layers = [""]
            if spec.each_view_layer and scene.layers:
                own_layers = [name for name in layers or scene.own_layers if name in scene.layers]
            if own_cameras and own_layers:
                self._note_left_out(scene, f"the scene {scene.name!r} of {file}" if is_named else file)
                own = replace(target, scene=scene.name if names else "")
                choices.append(
                    _SceneChoice(own, scene, labels[scene.name], is_named, own_cameras, own_layers)
                )
                continue
            kind, asked = (
                ("view layer", layers)
                if own_cameras
                else ("camera", (spec.cameras or self._camera) and scene.cameras)
            )
            lack = f"has none of the chosen {kind}s" if asked else f"has no {kind} to render"
            if spec.scene_names != ALL:
                raise BadBatch(
                    file=f"The scene {scene.name!r} of {file}",
                    reason=f"{lack}. Give it one, or leave the scene out",
                )
            self._note(
                PlanNote(NoteKind.SCENE, f"the scene {scene.name!r} of {file} is left out, because it {lack}")
            )
        if not choices:
            raise BadBatch(file=file, reason="has no scene with a camera and a view layer to render")
        return choices

    def _note_left_out(self, scene: SceneContents, where: str) -> None:
        """List what a request for all cameras or all view layers does not include."""
        if self._spec.cameras == ALL and scene.other_cameras:
            text = (
                f"some cameras are left out: {where} has {_quoted(scene.other_cameras)} only {_NOT_IN_SCENE}"
            )
            self._note(PlanNote(NoteKind.SCENE, text))
        disabled = [name for name in scene.layers if name not in scene.own_layers]
        if self._spec.each_view_layer and disabled and not self._layers:
            text = marked(
                "{where} has Use for Rendering turned off in {quoted}. Such view layers are left out. To render "
                "one, name it with --view-layer",
                where=where,
                quoted=_quoted(disabled),
            )
            self._note(PlanNote(NoteKind.SCENE, text))

    def members(self, choice: _SceneChoice) -> Iterator[tuple[JobSpec, SceneTarget]]:
        scene = choice.scene
        cameras, layers = _labels(scene.cameras, dict(scene.linked_cameras)), _labels(scene.layers)
        defaults = {
            "scene": choice.label,
            "camera": cameras.get(scene.camera_called(self._camera) or scene.own_camera, "camera"),
            "layer": _shortened(file_name("+".join(self._layers or scene.own_layers) or "layer"), _MAX_LABEL),
        }
        for camera, layer in product(choice.cameras, choice.layers):
            labels = {
                "scene": choice.label if choice.is_named else None,
                "camera": cameras.get(camera),
                "layer": layers.get(layer),
            }
            named = {axis: label for axis, label in labels.items() if label}
            yield self._member(choice, camera, layer, named, defaults | named)

    def _member(
        self,
        choice: _SceneChoice,
        camera: str,
        layer: str,
        named: Mapping[str, str],
        labels: Mapping[str, str],
    ) -> tuple[JobSpec, SceneTarget]:
        """`named` has the labels in the job's name, and `labels` those of all placeholders."""
        spec, target = self._spec, choice.target
        prefix = target.name or target.file.stem
        others = [label for axis, label in named.items() if axis != "scene"]
        plain, with_scene = (
            _shortened("-".join((prefix, *scene, *others)), MAX_NAME) for scene in ((), (choice.label,))
        )
        name, other_name = (with_scene, plain) if choice.is_named else (plain, with_scene)

        varied = {"file": file_name(prefix)} if len(spec.files) > 1 else {}
        varied |= {
            axis: label
            for axis, label in named.items()
            if axis != "scene" or spec.scene_names or self._scenes[1:]
        }

        def filled(path: str) -> str:
            return PLACEHOLDER.sub(lambda found: labels[found[1]], path)

        def lacking(path: str) -> list[str]:
            return [label for axis, label in varied.items() if f"{{{axis}}}" not in path]

        def apart(path: str, extension: str = "") -> str:
            return "-".join((filled(path.rstrip("/\\")), *lacking(path))) + extension

        output, own_folder = (
            spec.output or "",
            spec.scene_output and bool(camera or layer or choice.scene.shares_output),
        )
        is_folder = names_folder(output)
        if spec.scene_output:
            shares_folder = choice.scene.shares_folder and not own_folder
        else:
            shares_folder = bool(lacking(output if is_folder else os.path.dirname(output)))
        if is_folder and not names_folder(filled(output)):  # a name may end like an image file
            output += os.sep
        options = self._engine.batch_options(camera, layer, file_name(name) if shares_folder else "")
        options |= {self._engine.scene_option: target.scene} if target.scene else {}
        member = replace(
            spec,
            cameras=(),
            scene_names=(),
            each_view_layer=False,
            # An option has several spellings, of which the last one counts.
            options={key: value for key, value in spec.options.items() if key not in options} | options,
            output=spec.output and filled(output),
            own_folder=own_folder,
            movie=spec.movie and apart(*os.path.splitext(spec.movie)),
            dcp=spec.dcp and apart(spec.dcp),
            imf=spec.imf and apart(spec.imf),
        )
        return member, replace(target, name=name, prefix=prefix, other_name=other_name)


def _resolve(
    texts: Sequence[str], offered: Collection[str], where: str, kind: str, full_names: Collection[str]
) -> list[str]:
    """Split lists at the commas that are not part of a name. The longest name wins."""
    if tuple(texts) == ALL:
        return list(dict.fromkeys(offered))
    known, names = {*offered, *full_names}, []
    longest = 1 + max((name.count(",") for name in known), default=0)
    for text in texts:
        parts, start = text.split(","), 0
        while start < len(parts):
            runs = (",".join(parts[start : start + length]) for length in range(longest, 0, -1))
            name = next(
                (form for run in runs for form in (run, run.strip()) if form in known), parts[start].strip()
            )
            names += [name] if name or start == 0 else []
            start += 1 + name.count(",")
    return _known(names, offered, where, kind, full_names)


def _known(
    names: Iterable[str], offered: Iterable[str], where: str, kind: str, full_names: Collection[str] = ()
) -> list[str]:
    known, unique = dict.fromkeys(offered), list(dict.fromkeys(names))
    if unknown := [repr(name[:100]) for name in unique if name not in known and name not in full_names]:
        available = _quoted(known) or "none"
        bare = tuple(f"{name} [" for name in unique if name not in known)
        if namesakes := [name for name in known if name in full_names and name.startswith(bare)]:
            raise BadBatch(
                file=where, reason=f"links several {kind}s of one name. Choose among {_quoted(namesakes)}"
            )
        raise BadBatch(file=where, reason=f"has no {kind} named {listed(unknown)}. Available: {available}")
    return unique


def _quoted(names: Iterable[str]) -> str:
    return harmless(", ".join(map(repr, names)))[:2000]


def _labels(names: Iterable[str], full_names: Collection[str] = ()) -> dict[str, str]:
    """Return each name as a part of a file name. Those that would then be equal on any file system get a checksum."""
    bare = {name: name.removesuffix("]") if name in full_names else name for name in names}
    plain = {name: _shortened(file_name(text), _MAX_LABEL) for name, text in bare.items()}
    counts = Counter(map(fold, plain.values()))
    return {
        name: label if counts[fold(label)] == 1 else label + _checksum(name) for name, label in plain.items()
    }


def _shortened(text: str, limit: int) -> str:
    if len(os.fsencode(text)) <= limit or not text.isprintable():  # the planner refuses such a name
        return text
    return cut_to_bytes(text, limit - len(_checksum(text))) + _checksum(text)


def _checksum(text: str) -> str:
    return f"_{zlib.crc32(text.encode(errors='backslashreplace')):08x}"


def _check_apart(members: Sequence[tuple[JobSpec, SceneTarget]]) -> None:
    """Find the clashes that need no scan. `clashes.check_together` finds the others."""
    writers: dict[str, SceneTarget] = {}
    names: dict[str, SceneTarget] = {}
    for spec, target in members:
        if names.setdefault(fold(target.name), target) is not target:
            raise BadBatch(
                file=target.file.name,
                reason=f"would give two jobs the name {target.name}. Rename one of their cameras, scenes or view layers",
            )
        if (
            spec.output
            and not names_folder(spec.output)
            and (other := writers.setdefault(fold(spec.output), target)) is not target
        ):
            remedy: str = marked("Give -o a folder, in which frames are named after their job")
            remedy += ", or add {camera}, {scene} or {layer} to it." if other.file == target.file else "."
            raise SameFileNames(first=other.name, second=target.name, pattern=spec.output, remedy=remedy)
