"""Plans a submitted .blend: a Blender on this machine inspects the file and reports what it would render.

The scene's files keep their relative positions, so the mesh receives them below their common parent folder.
`Options.home` records that folder's path on this machine, to resolve absolute paths in the file.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from mesh.config.volumes import foreign_prefixes
from mesh.engines.blender.addons.planning import PlannedAddons, plan_addons
from mesh.engines.blender.baking.planning import plan_baking, plan_rendering
from mesh.engines.blender.builds import BuildLocation, find, missing_programs, probed
from mesh.engines.blender.cards import piece_side
from mesh.engines.blender.carried_state import plan_carried_state
from mesh.engines.blender.colors import color_config
from mesh.engines.blender.cuts import missed_cuts, plan_cuts
from mesh.engines.blender.displays import scene_display
from mesh.engines.blender.header import saved_by
from mesh.engines.blender.inspection import Inspection, inspecting
from mesh.engines.blender.log_warnings import color_names, color_note, unresolved_note
from mesh.engines.blender.movie import scene_movie
from mesh.engines.blender.movie_note import movie_note
from mesh.engines.blender.obstacles import (
    NotAsItIs,
    device_features,
    device_of,
    may_read_anything,
    needs,
    obstacles,
    substitution_notes,
)
from mesh.engines.blender.playback import playback_files
from mesh.engines.blender.program import Program
from mesh.engines.blender.repairs import earlier_faults
from mesh.engines.blender.reuse.planning import COMPARED_FRAME, plan_reuse
from mesh.engines.blender.sampling.planning import plan_sampling, sampling_mode
from mesh.engines.blender.scanning import Scanner, scanner_for
from mesh.engines.blender.settings import Device, Options, origin_of
from mesh.engines.blender.snapshot import with_real_paths
from mesh.engines.blender.unread import job_frames, leave_out_unread, unread_notes
from mesh.engines.blender.uploads import uploads
from mesh.engines.blender.versions import build_for_scan, dotted, how_to_get, numbers, older_than_file
from mesh.engines.contract import Build, Plan, SceneContents, Wish
from mesh.engines.ocio_copy import ColorConfig
from mesh.engines.scene_movie import MovieExport
from mesh.engines.support.job_names import default_job_name
from mesh.errors import MeshError, marked
from mesh.model.frames import MAX_FRAMES, format_frames
from mesh.model.traits import PASSES_FILE, Picture
from mesh.scenes.pack import listed
from mesh.scenes.project import is_inside, project_of
from mesh.system import locations
from mesh.system.changes import version_of

ABOVE = 2
"""Folders above a file's own that may be its project's: `film/shots/010/010.blend` has its textures in `film/textures`."""
_SMALL = 256
"""A frame is not split if its longer side has at most this many pixels."""
_SIDES = (32, 64, 128, 256)
"""The possible side lengths of a bucket."""
_MANY = 1500
"""Beyond this many buckets in a frame, smaller buckets gain nothing."""
_CUT_SINCE_0_2 = (5, 1)
"""The first Blender with which release 0.1.0 cannot render pieces."""
_FOREIGN = re.compile(
    r"Engine '(?!BLENDER_EEVEE(?:_NEXT)?')(.+?)' not available for scene '(.*)' \(an add-on"
)
"""Blender only prints this: asked for the renderer of such a scene it names Eevee, and renders by that.

It prints the same for Eevee under the name that another version uses, for which that fallback is right.
"""


class NoBlenderHere(MeshError):
    """Blender is needed to inspect {file}, but it was not found on this machine. {hint}"""


class OlderBlenderHere(MeshError):
    """{file} was saved by Blender {version}. The newest Blender on this machine, {newest}, is too old to inspect it. {hint}"""


class BlenderDoesNotStart(NoBlenderHere):
    """Blender is needed to inspect {file}, but {program} does not start. {problem}"""

    kind = "NoBlenderHere"


def plan(wish: Wish[Options]) -> Plan[Options]:
    """Raises NoBlenderHere, OlderBlenderHere, and BlenderFailed for a file that cannot be opened or lacks
    what the request names."""
    scene = Path(os.path.normpath(wish.scene.absolute()))
    with inspecting() as inspection:
        wish, build, colors, project, addons, scanner = _set_up(wish, inspection)
        facts = _look(inspection.blender(scanner), scanner, wish, project)
    foreign = {name: renderer for renderer, name in _FOREIGN.findall("\n".join(inspection.printed))}
    # Blender prints a bare name, so that counts for all namesakes.
    foreign |= {
        full: foreign[bare] for full, bare in facts.get("linked_scenes", {}).items() if bare in foreign
    }
    facts = with_real_paths(facts, wish.scene, scene) | {"foreign": foreign}
    if addons.local:
        facts["scan"]["bundled"] = _bundled(facts, build, addons.sources)
        renderers = tuple(facts["addon_renderers"])
        wish = replace(
            wish, options=replace(wish.options, addons=tuple(addons.local), addon_renderers=renderers)
        )
    # Scripts may add simulations that the scan cannot see.
    simulates = bool(facts["simulated"]) or (wish.options.play_simulations and wish.options.allow_scripts)
    options = replace(wish.options, saved_by=tuple(facts["saved_by"]), simulates=simulates)
    options = replace(options, origin=origin_of(scene), newly_accepted=facts.get("newly_accepted", False))
    options = replace(options, looked_by=numbers(build.name)[:2], colors=colors.name)
    if not (facts.get("has_file_outputs") or options.allow_scripts):
        options = replace(options, file_output_folder="")
    choices = facts["choices"]
    repairs = facts["scan"]["repairs"]
    options = replace(
        options,
        repaired_libraries=bool(repairs),
        composite_layer=choices["follows_layer"],
        composite_camera=choices["follows_camera"],
        corrected_choices=choices["is_corrected"],
    )
    if options.device is Device.ANY and not (_uses_cycles(facts) or options.addon_renderers):
        options = replace(options, device=None)  # Eevee and Workbench have no choice of device
    first, last, _ = facts["frames"]
    frames = job_frames(facts, wish)
    if wish.live and wish.snapshot and frames[0] == facts["frame"]:
        options = replace(options, keeps_unkeyed=facts["has_unkeyed"])
    name = default_job_name(scene.stem, options.scene, facts["scenes"]) if wish.name_after_scene else ""
    carried_notes: list[str] = []
    faults = earlier_faults(repairs) | facts["display"].earlier_faults(has_movie=bool(facts["movie"]))
    options = replace(options, frame_display=facts["display"].frame_display)
    if "carried" in facts:  # a live view and a bake render no animation
        options, carried_notes = plan_carried_state(
            facts["carried"], inspection.printed, options, frames, facts["frame"]
        )
        options = plan_cuts(options, facts, frames)
        faults = missed_cuts(facts, frames) | faults
    options, reuse_notes = plan_reuse(wish, options, facts, frames)
    if options.reuses:  # every machine then needs that frame's files
        facts["timing"]["saved_frames"].append(COMPARED_FRAME)
    sent = uploads(facts, scene, project, frames, wish, options)
    options, notes = sent.options, [*sent.notes, *colors.notes, *addons.notes, *_notes(facts, options)]
    manual_note = ""
    if facts["movie"] and not wish.live:
        manual_note = movie_note(name or scene.stem, (first, last, min(frames), max(frames)), facts)
    if not wish.live:
        notes += _output_notes(facts, manual_note)
    if wish.progressive and not wish.frames and first != last:
        notes.append(
            marked(
                "the still shows frame {frames}, the current one in the file. Choose another with --frames",
                frames=frames[0],
            )
        )
    if older := older_than_file(options):
        notes.append(older)
    is_linear = all(file.endswith((".exr", ".hdr")) for file in facts["pictures"])
    if is_linear and not wish.live and (options.view or options.look or options.exposure is not None):
        notes.append(
            marked("these frames store linear light, so --view, --look and --exposure do not affect them")
        )
    is_small, whole = max(facts["size"]) <= _SMALL, list(_kept_whole_by(facts, options))
    if min(frames) < 0:
        whole.append("its negative frame number")
    notes += [*carried_notes, *reuse_notes]
    if device_of(facts, options) is Device.CPU:
        picture = _picture(facts, whole=is_small or bool(whole) or options.reuses or options.no_split)
    else:
        is_still = len(frames) == 1 and not (options.sampling or wish.to_bake)
        picture = _picture_on_cards(facts, options, is_still=is_still, whole=bool(whole) or options.no_split)
    if options.keep_passes:
        picture = replace(picture, files=(*picture.files, PASSES_FILE))
    is_newly_cut = picture.has_last_step and options.looked_by >= _CUT_SINCE_0_2
    options = replace(options, corrected=facts["corrected"] or is_newly_cut)
    if whole and len(frames) == 1 and not (is_small or options.sampling or options.no_split):
        can_sum = facts.get("can_sum") and frames[0] >= 0 and not options.simulates
        advice = marked(". Several nodes can share it with --progressive") if can_sum else ""
        notes.append("this frame is rendered by a single node because of " + listed(whole) + advice)
    if wish.to_bake:  # which needs neither a camera nor a renderer
        facts |= {"problems": [], "foreign": {}}
    problems = list(obstacles(facts, options, scene.name))
    problems += [
        NotAsItIs(file=scene.name, reason=problem, wanted=sent.missing, remedies=[("--allow-missing",)])
        for problem in sent.problems
    ]
    planned = Plan(
        files=(*sent.files, *colors.tables),
        frames=frames,
        picture=picture,
        options=replace(options, no_scripts=False, no_split=False),
        project=project,
        notes=tuple(notes),
        problems=tuple(problems),
        needs=(*needs(facts, options), *addons.needs),
        beside=()
        if options.allow_scripts and facts.get("scripted_output")
        else tuple(map(options.in_folder, facts["beside"])),
        name=name,
        output=facts["output"],
        output_notes=tuple(facts["output_notes"]),
        file_map=sent.file_map,
        generated=facts["generated"] | sent.generated | colors.generated | addons.generated,
        consulted=(*colors.sources, *addons.sources),
        patterns=sent.patterns,
        earlier_faults=faults,
        implied_options=_implied_options(facts),
        view_name=facts["view"].get("name", ""),
        still_notes=tuple(carried_notes) if len(frames) == 1 else (),
        movie=MovieExport(
            partial(scene_movie, scanner, wish, frames, display=facts["display"]) if facts["movie"] else None,
            manual_note,
            partial(movie_note, numbers=(min(frames), max(frames)), facts=facts),
        ),
    )
    if options.sampling:
        return plan_sampling(planned, facts, scene.name)
    if wish.to_bake:
        return plan_baking(
            planned,
            facts,
            wish.size,
            program=scanner.program,
            scene=scene,
            colors=colors.local,
            volumes=wish.volumes,
        )
    return plan_rendering(planned, facts, wish.size, scene.name)


def outline(wish: Wish[Options]) -> tuple[SceneContents, ...]:
    """Raises the errors of `plan`."""
    with inspecting() as inspection:
        key: object = wish.scene
        with suppress(OSError):  # Blender reports a file that has gone
            key = wish.scene, version_of((wish.snapshot or wish.scene).stat())
        if (scenes := inspection.outlines.get(key)) is None:
            wish, *_, scanner = _set_up(wish, inspection)
            blender, mapped = inspection.blender(scanner), foreign_prefixes(wish.volumes)
            scenes = inspection.outlines[key] = blender.ask(
                "outline.scenes", file=str(wish.scene), mapped=mapped
            )
    return tuple(SceneContents(**{name: _frozen(value) for name, value in scene.items()}) for scene in scenes)


def _frozen(value: Any) -> Any:
    return tuple(map(_frozen, value)) if isinstance(value, list) else value


def _set_up(
    wish: Wish[Options], inspection: Inspection
) -> tuple[Wish[Options], Build, ColorConfig, Path, PlannedAddons, Scanner]:
    """The returned wish names the file that Blender opens. The path is the project's folder."""
    scene = Path(os.path.normpath(wish.scene.absolute()))
    wish = replace(wish, scene=inspection.in_place_of(scene, wish.snapshot) if wish.snapshot else scene)
    wish = replace(wish, options=replace(wish.options, sampling=sampling_mode(wish)))
    if wish.live or wish.to_bake:  # these write no frames
        wish = replace(wish, options=replace(wish.options, keep_passes=False))
    build = _build_for(wish.scene, wish)
    place = BuildLocation.read(build.place)
    colors = color_config(
        place.program, numbers(build.name), os.environ if wish.environment is None else wish.environment
    )
    project, addons = project_of(scene, ABOVE), plan_addons(wish, build, place.program, place.addons.values())
    scanner = scanner_for(wish, project, build, place.program, colors, addons)
    return wish, build, colors, project, addons, scanner


def _build_for(scene: Path, wish: Wish[Options]) -> Build:
    """Choose the local Blender that inspects the file. Raises NoBlenderHere, OlderBlenderHere."""
    builds, version = find(wish.settings) if wish.builds is None else wish.builds, saved_by(scene)
    hint = " ".join(missing_programs(wish.settings)) or how_to_get(
        Options(saved_by=version), "on this machine"
    )
    if not builds:
        if broken := next((found for found in probed(wish.settings) if found.problem), None):
            raise BlenderDoesNotStart(file=scene.name, program=broken.program, problem=broken.problem)
        raise NoBlenderHere(file=scene.name, hint=hint)
    if (build := build_for_scan(builds, version, wish.options)) is None:
        raise OlderBlenderHere(file=scene.name, version=dotted(version), newest=builds[0].name, hint=hint)
    return build


def _kept_whole_by(facts: Any, options: Options) -> Iterator[str]:
    """Frames are cut where their pieces add up to the same picture."""
    yield from facts["whole"]
    if options.simulates:
        yield "a simulation that is not baked"
    if device_of(facts, options) is not Device.CPU and not piece_side(*facts["size"]):
        yield marked("GPU rendering at this small size (use --device cpu to render on CPUs)")


def _picture(facts: Any, *, whole: bool) -> Picture:
    (width, height), files = facts["size"], tuple(facts["pictures"])
    if whole or facts["pieces"] is None:
        return Picture(width, height, files=files)
    side = _bucket_side(facts["pieces"], width * height)
    return Picture(width, height, side, tuple(facts["pieces"]["planes"]), files, has_last_step=True)


def _picture_on_cards(facts: Any, options: Options, *, is_still: bool, whole: bool) -> Picture:
    """Return the picture for a job on graphics cards, where only a still is split. The submitting node
    later chooses the kind of card, or undoes the split."""
    picture = _picture(facts, whole=whole or not is_still)
    if picture.bucket:
        return replace(picture, bucket=piece_side(*facts["size"]), device=Device.GPU.value)
    if is_still and options.device is Device.ANY and _uses_cycles(facts):
        return replace(picture, device=Device.GPU.value)
    return replace(picture, varies_by_device=bool(device_features(facts, options)))


def _uses_cycles(facts: Any) -> bool:
    return "CYCLES" in facts["renderers"].values()


def _bucket_side(about: Any, pixels: int) -> int:
    """Choose the bucket size, which is small if that costs little.

    The user waits for one bucket before seeing anything, and nodes wait for one at the end. But adaptive
    sampling renders a margin around each row of buckets, and with a moving camera each area costs a pass over
    the whole scene.
    """
    sides = _SIDES[3 if about["moves"] else 2 if about["adaptive"] else 0 :]
    return next((side for side in sides if pixels <= _MANY * side * side), sides[-1])


def _bundled(facts: Any, build: Build, of_addons: Sequence[Path]) -> list[str]:
    """Return the assets of Blender and of uploaded add-ons, which need no permission. An add-on may have forged the scan's list."""
    folders, own = (*build.reads, *locations.SHARED_FOLDERS), set(map(str, of_addons))
    checked = [
        file for file in facts["scan"]["bundled"] if any(is_inside(Path(one), file) for one in folders)
    ]
    return [*checked, *(file for file in facts["files"] if file in own)]


def _look(blender: Program, scanner: Scanner, wish: Wish[Options], project: Path) -> Any:
    facts = blender.ask(
        "look",
        file=str(wish.scene),
        mapped=foreign_prefixes(wish.volumes),
        wishes=wish.options.wishes(wish.size),
        mode=wish.options.sampling and wish.options.sampling.value,
        last_frame=max(wish.frames or (0,)),
        to_bake=wish.to_bake,
    )
    facts["unknown_colors"] = color_names(blender.take_warnings())
    if not may_read_anything(facts, wish.options):
        leave_out_unread(blender, facts, wish, project)
    # These come last, because planning continues even if they crash Blender.
    facts["display"] = scene_display(
        blender, facts, is_for_movie=bool(facts["movie"]) and not (wish.live or wish.progressive)
    )
    facts["generated"] = playback_files(
        blender, facts, facts["display"], is_trusted=not scanner.addons and scanner.reads is None
    )
    return facts


def _notes(facts: Any, options: Options) -> Iterator[str]:
    yield from unread_notes(facts)
    yield from substitution_notes(facts, options)
    if facts["unknown_colors"]:
        yield color_note(facts["unknown_colors"])
    if facts["unresolved"] and not options.allow_scripts:  # scripts may define them
        yield unresolved_note(facts["unresolved"])
    if facts["scripts_may_show"] and (options.allow_scripts or options.addons):
        yield (
            f"the simulation of {listed(facts['scripts_may_show'])} is hidden, so the farm does not bake it. "
            "If a script or add-on shows it, it will look wrong: bake it in Blender"
        )
    if options.addons and facts["addons_run_each_frame"] and not options.sampling:
        yield (
            "an add-on runs at every frame, and the farm renders frames in any order. "
            "If it builds on the frame before, as a simulation does, bake its result first"
        )
    if facts["missing_bakes"]:
        yield (
            f"the geometry nodes bake is missing for {listed(facts['missing_bakes'])}, so the nodes are "
            "evaluated again and the result may look different. Restore the bake, or bake again"
        )
    if facts["undefined"]:
        yield (
            "nodes from an add-on or from another Blender version are not available, and have no effect in "
            f"{listed(facts['undefined'])}"
        )
    yield from facts["choices"]["notes"]
    if facts["garbles_strips"]:
        yield (
            "Blender garbles a picture of strips in a render region that is not cropped. "
            "Under Output > Format, turn off Render Region"
        )
    if facts["stamps_path"]:
        yield (
            "the stamp in the image shows the file's path on the machine that renders it, not your path. "
            "Under Output > Metadata, turn off Filename and enter the name under Note"
        )
    own = next(iter(facts["renderers"].values()))
    for name, renderer in facts["renderers"].items():
        if renderer != own and name not in facts["foreign"]:
            yield f"the image includes the scene {name!r}, which uses a different renderer, {renderer}"
    for said, moved in facts["moved"].items():
        place = options.in_folder(moved).rstrip("/")
        where = f"in the folder {place!r} beside the frames" if place else "beside the frames"
        yield f"files that File Output nodes write to {said} are saved {where}"


def _output_notes(facts: Any, manual_note: str) -> Iterator[str]:
    if facts["unsaved"]:
        yield "the file has its main output turned off, but the farm writes that image for every frame too"
    if manual_note:
        yield manual_note
    elif facts["unknown_format"]:
        yield marked(
            "Blender does not support the file's output format, so the frames are PNG. Choose another with --file-format"
        )


def _implied_options(facts: Any) -> dict[str, str]:
    """Without --scene, Blender renders the scene that was open when the file was saved."""
    scenes = facts["scenes"]
    scene = scenes[0] if len(scenes) == 1 else facts.get("open_scene")
    first, last, step = facts["frames"]
    frames = range(first, last + 1, step)
    implied = {"scene": scene, "frames": format_frames(frames) if len(frames) <= MAX_FRAMES else ""}
    return {flag: value for flag, value in implied.items() if value}
