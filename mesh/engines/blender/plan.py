"""What becomes of a .blend that somebody submits: a Blender of this machine looks through it, and says what it would render.

Its files keep their places relative to each other. So what the mesh gets is the part of this machine's folders that has all of
them, and `Options.home` says where that is here, for absolute paths in the file.
"""

from __future__ import annotations

import os
import re
import shlex
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from hashlib import blake2b
from pathlib import Path, PurePosixPath
from typing import Any

from mesh.engines.blender.builds import DENOISES, DRAWS, FLOWS, Place, find
from mesh.engines.blender.colors import config_files
from mesh.engines.blender.header import saved_by
from mesh.engines.blender.inside.tried import CUTS_SINCE
from mesh.engines.blender.program import Program
from mesh.engines.blender.settings import Device, Options
from mesh.engines.blender.versions import dotted, how_to_get, numbers, older_than_file, too_old
from mesh.engines.contract import Build, Needed, Plan, Wish
from mesh.errors import MeshError
from mesh.model.traits import Picture
from mesh.scenes.pack import counted, listed
from mesh.scenes.project import project_of

ABOVE = 2
"""Folders above a file's own that may be its project's: `film/shots/010/010.blend` has its textures in `film/textures`."""
_SMALL = 256
"""Pixels of a frame's longer side up to which it is not cut."""
_SIDES = (32, 64, 128, 256)
"""Of buckets."""
_MANY = 1500
"""Buckets of a frame, beyond which smaller ones gain nothing."""
_FOREIGN = re.compile(r"Engine '(.+?)' not available for scene '(.*)' \(an add-on")
"""Blender only prints this: asked for the renderer of such a scene it names Eevee, and renders by that."""


class NoBlenderHere(MeshError):
    """Only a Blender can look through {file}, and none is found on this machine. {hint}"""


class OlderBlenderHere(MeshError):
    """{file} was saved by Blender {version}, and the newest on this machine, {newest}, cannot look through it. {hint}"""


class NotAsItIs(MeshError):
    """{file} cannot be rendered as it is. {reason}"""


def plan(wish: Wish[Options]) -> Plan[Options]:
    """Raises NoBlenderHere, OlderBlenderHere, and BlenderFailed for a file that cannot be opened or has not what is wished for."""
    scene = Path(os.path.normpath(wish.scene.absolute()))
    build = _build_for(scene, wish)
    facts = _look(Place.read(build.place).program, scene, wish)
    options = replace(wish.options, saved_by=tuple(facts["saved_by"]), simulates=bool(facts["simulated"]))
    options = replace(options, origin=blake2b(bytes(scene), digest_size=16).hexdigest())
    options = replace(options, looked_by=numbers(build.name)[:2])
    there = {Path(file): Path(file).is_file() for file in facts["files"]}
    missing = [str(file) for file, is_there in there.items() if not is_there]
    colors = config_files()
    sent = [scene, *(file for file in there if there[file] or not wish.allow_missing), *colors]
    home = Path(os.path.commonpath([file.parent for file in sent]))
    if facts["absolute"]:
        options = replace(options, home=str(home))
    if colors:
        options = replace(options, colors=str(colors[0].relative_to(home)))
    first, last, step = facts["frames"]
    frames = wish.frames or tuple(range(first, last + 1, step))
    notes = list(_notes(facts, scene, missing))
    if older := older_than_file(options):
        notes.append(older)
    is_linear = all(file.endswith((".exr", ".hdr")) for file in facts["pictures"])
    if is_linear and (options.view or options.look or options.exposure is not None):
        notes.append("these frames hold the light as it is: --view, --look and --exposure do not change them")
    is_small, whole = max(facts["size"]) <= _SMALL, list(_kept_whole_by(facts, options))
    if whole and len(frames) == 1 and not is_small:
        notes.append(f"one node renders all of this frame, because of {listed(whole)}")
    problems = [*_problems(facts, options), *(() if wish.allow_missing else _lacking(missing))]
    return Plan(
        files=tuple(
            Needed(
                str(file.relative_to(home)),
                file,
                optional=file != scene,  # `problems` has what is missing
                by_hand=file in (scene, *colors),
            )
            for file in dict.fromkeys(sent)
        ),
        frames=frames,
        picture=_picture(facts, whole=is_small or bool(whole)),
        options=options,
        project=project_of(scene, ABOVE),
        notes=tuple(notes),
        problems=tuple(NotAsItIs(file=scene.name, reason=problem) for problem in problems),
        needs=tuple(_needs(facts, options)),
        beside=tuple(facts["beside"]),
    )


def _build_for(scene: Path, wish: Wish[Options]) -> Build:
    """The Blender of this machine that looks through it: if possible of the version that is to render it, so that its frames can
    be cut. Raises NoBlenderHere, OlderBlenderHere."""
    builds, version = find(wish.settings), saved_by(scene)
    hint = how_to_get(Options(saved_by=version), "on this machine")
    if not builds:
        raise NoBlenderHere(file=scene.name, hint=hint)
    able = [build for build in builds if numbers(build.name)[:2] >= version]
    if not able:
        raise OlderBlenderHere(file=scene.name, version=dotted(version), newest=builds[0].name, hint=hint)
    renders = numbers(wish.options.blender)[:2] or version
    versions = [numbers(build.name)[:2] for build in able]
    likely = (one for one in versions if one == renders or one >= max(renders, CUTS_SINCE))
    return able[versions.index(min(likely, default=versions[0]))]


def _kept_whole_by(facts: Any, options: Options) -> Iterator[str]:
    """Frames are cut where their pieces add up to the same picture, as they do on processors and not on all cards."""
    yield from facts["whole"]
    if _device(facts, options) is not Device.CPU:
        yield "graphics cards (--device cpu takes processors)"


def _picture(facts: Any, *, whole: bool) -> Picture:
    (width, height), files = facts["size"], tuple(facts["pictures"])
    if whole or facts["pieces"] is None:
        return Picture(width, height, files=files)
    side = _bucket_side(facts["pieces"], width * height)
    return Picture(width, height, side, tuple(facts["pieces"]["planes"]), files, has_last_step=True)


def _bucket_side(about: Any, pixels: int) -> int:
    """People wait for one bucket before they see anything, and nodes for one at the end: so it is small where that costs little.
    Adaptive sampling renders a margin around each row of them, and with a moving camera each costs a look at the whole scene."""
    sides = _SIDES[3 if about["moves"] else 2 if about["adaptive"] else 0 :]
    return next((side for side in sides if pixels <= _MANY * side * side), sides[-1])


def movie_note(scene: str, rate: float, *, has_sound: bool) -> str:
    """What to do for a file that asks for a movie, with so many frames a second."""
    name = shlex.quote(f"{PurePosixPath(scene).stem}.mp4")
    # Other shots may be in that folder too. Odd characters are replaced in the names of frames.
    frames = shlex.quote(re.sub(r"[^\w.+-]+", "?", PurePosixPath(scene).stem) + ".*.png")
    # Most players want even sides and this way of storing colours.
    even = "-vf 'pad=ceil(iw/2)*2:ceil(ih/2)*2' -pix_fmt yuv420p"
    silent = (
        " They have none of its sound: write that by Render > Render Audio in Blender, and give it to ffmpeg by a second -i."
        if has_sound
        else ""
    )
    return (
        f"the file asks for a movie, and images are rendered.{silent} "
        "If they have their usual names, make them one in their folder with: "
        f"ffmpeg -framerate {rate:g} -pattern_type glob -i {frames} {even} {name}"
    )


def _look(program: str, scene: Path, wish: Wish[Options]) -> Any:
    printed: list[str] = []
    with (
        tempfile.TemporaryDirectory(prefix="mesh-blender-") as work,
        Program(program, "inspect", Path(work), hear_log=printed.append) as it,
    ):
        facts = it.ask("look", file=str(scene), wishes=wish.options.wishes(wish.size))
    return facts | {"foreign": {scene: renderer for renderer, scene in _FOREIGN.findall("\n".join(printed))}}


def _problems(facts: Any, options: Options) -> Iterator[str]:
    yield from facts["problems"]
    if sentence := too_old(options):
        yield sentence
    foreign, (own, *others) = facts["foreign"], facts["renderers"]
    if own in foreign and not options.renderer:
        yield f"It asks for the renderer {foreign[own]}, an add-on that nodes have not. Choose another with --renderer."
    for other in filter(foreign.get, others):
        yield (
            f"The scene {other!r} goes into its picture and asks for the renderer {foreign[other]}, an add-on that nodes "
            "have not. Choose another for that scene in Blender."
        )
    if facts["scripts"] and not options.allow_scripts:
        yield (
            f"It uses Python, which runs only where it is allowed: {listed(facts['scripts'])}. "
            "Allow it for this job with --allow-scripts."
        )


def _lacking(missing: list[str]) -> Iterator[str]:
    if missing:
        verb, them = ("is", "it") if len(missing) == 1 else ("are", "them")
        yield (
            f"{counted(missing, 'file').capitalize()} {verb} missing: {listed(missing)}. "
            f"Put {them} there, or go on without {them} with --allow-missing."
        )


def _notes(facts: Any, scene: Path, missing: list[str]) -> Iterator[str]:
    if missing:  # and allowed to be, or nobody reads this
        yield f"rendered without what is missing: {listed(missing)}"
    if facts["missing_bakes"]:
        yield (
            f"the bake of geometry nodes is missing for {listed(facts['missing_bakes'])}: they are computed anew, "
            "and may look different. Put it there, or bake again"
        )
    if facts["simulated"]:
        yield (
            f"the simulation of {listed(facts['simulated'])} is not baked: one node renders all frames, one after the other. "
            "Baked in Blender, it is rendered by all"
        )
    if facts["undefined"]:
        yield f"nodes of an add-on that the mesh has not do nothing, in {listed(facts['undefined'])}"
    if facts["empty_layers"]:
        yield (
            f"the compositor reads the view layer {listed(facts['empty_layers'])}, which is not rendered: "
            "what it makes of that is empty"
        )
    if facts["stamps_path"]:
        yield (
            "the stamp in the picture shows the path of the file on the node that renders it, and not yours. "
            "Under Output > Metadata, switch off Filename, and write the name into Note"
        )
    own = next(iter(facts["renderers"].values()))
    for name, renderer in facts["renderers"].items():
        if renderer != own and name not in facts["foreign"]:
            yield f"the scene {name!r} goes into the picture, and is rendered by another renderer, {renderer}"
    for said, place in facts["moved"].items():
        where = f"in the folder {place!r} beside the frames" if place else "beside the frames"
        yield f"what File Output nodes write to {said} lands {where}"
    if facts["movie"]:
        yield movie_note(scene.name, facts["movie"], has_sound=facts["sound"])


def _needs(facts: Any, options: Options) -> Iterator[str]:
    if facts["draws"]:
        yield DRAWS
    if facts["denoises"]:
        yield DENOISES
    if facts["flows"]:
        yield FLOWS
    if (device := _device(facts, options)) is not Device.CPU:
        yield device.value


def _device(facts: Any, options: Options) -> Device:
    """What nodes must have. Where nobody asks for one, each scene keeps its own: some things render on processors only."""
    return options.device or (Device.GPU if facts["gpu"] else Device.CPU)
