"""Plans a template's job: its template, its frames and the files that are uploaded."""

from __future__ import annotations

import glob
import json
import os
import posixpath
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from pathlib import Path, PurePath

from mesh.config.node_files import node_file_test
from mesh.engines.command.document_paths import plain_path
from mesh.engines.command.options import (
    SHIPPED_VERSION,
    BadArguments,
    Options,
    animation_of,
    chosen,
    template_name,
)
from mesh.engines.command.scenes import has_frames, scan_scene
from mesh.engines.command.scenes.povray import may_search
from mesh.engines.command.scenes.scan import SceneScan
from mesh.engines.command.scenes.tracks import spatial_tracks
from mesh.engines.command.shipped import is_replaced, known_templates, shipped
from mesh.engines.command.templates import GIVEN, BadArgument, Template
from mesh.engines.contract import Needed, Plan, Playback, Wish
from mesh.engines.file_map import COPIES_FILE, FileMap, TreeNames, nothing_outside, take_inventory
from mesh.engines.playback_files import PLAYBACK_FILE, encode_playback
from mesh.engines.support.folders import left_out_notes, walk_files
from mesh.errors import ExitCode, MeshError
from mesh.model.litter import has_litter
from mesh.model.traits import Picture
from mesh.scenes.pack import counted, listed
from mesh.scenes.project import is_inside, project_of
from mesh.system import commands, paths

_SIZE = (1920, 1080)
_ABOVE = 2
"""How many folders above the scene's own belong to its project, as for Blender."""


class NoTemplate(MeshError):
    """{problem}. Available: {known}. Choose one with --template. A template is a table such as [engines.command.vray], which must be the same on every node that has the program."""

    exit_code = ExitCode.USAGE


class NothingLikeIt(MeshError):
    """No file next to {scene} matches {pattern!r}. Set --with to a path or a pattern relative to the scene's folder, such as textures, ../lib or 'maps/*.png'."""

    exit_code = ExitCode.USAGE


class AbsolutePattern(NothingLikeIt):
    """--with takes a path relative to the folder of {scene}, and {pattern!r} is absolute. Use --with {relative}"""

    kind = "NothingLikeIt"


class NotForTemplate(MeshError):
    """{option} cannot be used here, because {reason}."""

    exit_code = ExitCode.USAGE


class NameNotAscii(MeshError):
    """The program of the template {template} cannot open {path}, because that path is not ASCII. Rename it."""

    exit_code = ExitCode.USAGE


class ClipsMissing(MeshError):
    """{scene} uses {count} that cannot be found: {names}. Restore or relink them, or {@allow-missing:use --allow-missing} to render without them."""


class ClipsCutOff(MeshError):
    """{scene} cannot be rendered, because the end of {names} is missing. Finish or repeat the copy."""

    kind = "ClipsCutOff"


def plan_job(wish: Wish[Options]) -> Plan[Options]:
    name, templates = template_name(wish.options, wish.scene), known_templates(wish.settings)
    template = templates.get(name)
    if template is None:
        problem = (
            f"This machine has no template {name!r}"
            if name
            else f"No template is the default for {wish.scene.name}"
        )
        raise NoTemplate(problem=problem, name=name, known=", ".join(templates))
    scene = Path(os.path.abspath(wish.scene))
    scan = scan_scene(scene, wish) if template.scan else SceneScan(wish)
    frames = (1,) if template.whole else wish.frames or scan.frames or (1,)
    options = replace(
        wish.options,
        template=name,
        extra=(),
        animation=wish.options.animation or _animation(template, frames),
        shipped=not is_replaced(name, wish.settings),
        whole=template.whole,
    )
    problems = _check(wish, options, template, frames)
    skipped: list[str] = []
    by_hand: dict[str, None] = {}
    for pattern in wish.options.extra:
        try:
            by_hand |= dict.fromkeys(
                _like(scene, pattern, skipped, may_leave=wish.access.confined_to is None)
            )
        except MeshError as error:
            problems.append(error)
    notes, missing = [*left_out_notes(skipped, list(by_hand)), *scan.notes()], list(scan.missing)
    if missing and wish.allow_missing:
        notes.append(f"rendering without these missing files: {listed(list(scan.missing.values()))}")
    elif missing:
        names, wanted = listed(list(scan.missing.values())), list(map(glob.escape, missing))
        problems.append(
            ClipsMissing(scene=scene.name, count=counted(missing, "file"), names=names, wanted=wanted)
        )
    if template.scan and (cut_off := list(filter(scan.is_cut_off, (str(scene), *scan.files)))):
        problems.append(ClipsCutOff(scene=scene.name, names=listed(cut_off)))
    sent = dict.fromkeys((str(scene), *by_hand, *scan.files, *(() if wish.allow_missing else missing)))
    libraries = [] if problems else _libraries(scene, wish.options.extra, options, template, sent)
    tops = (*map(os.path.dirname, sent), *libraries)
    home = posixpath.commonpath(set(map(paths.portable, tops)))
    tree, project = TreeNames(home, (COPIES_FILE,)), project_of(scene, _ABOVE)
    files = tuple(
        Needed(
            tree.add(paths.portable(file)),
            Path(file),
            optional=file in scan.missing,
            as_written=scan.missing.get(file, ""),
        )
        for file in sent
    )
    if options.shipped and shipped()[name].get("ascii_paths"):
        if not files[0].name.isascii():
            problems.append(NameNotAscii(template=name, path=files[0].name))
        for folder in [one for one in libraries if not paths.portable(one).removeprefix(home).isascii()]:
            libraries.remove(folder)
            notes.append(f"{folder} is not searched as a library folder, because its name is not ASCII")
    if template.uses("skipped_track") and (tracks := _skipped_tracks(scene, scan)):
        options = replace(options, skipped_tracks=tracks)
        notes.append("the spatial sound track is left out, because ffmpeg cannot decode it")
    options = replace(
        options,
        needs_view=bool(tree.stored or scan.copies or "/" in files[0].name),
        libraries=tuple(Path(os.path.relpath(folder, scene.parent)).as_posix() for folder in libraries),
        needs_plain_paths=any(plain_path(document) != document for document in scan.copies),
    )
    generated = {COPIES_FILE: json.dumps(scan.copies).encode()} if scan.copies else {}
    if scan.rate:
        generated[PLAYBACK_FILE] = encode_playback(Playback(scan.rate))
    folders, inventory = dict.fromkeys(map(os.path.dirname, (str(scene), *scan.files))), {}
    if root := wish.access.confined_to or wish.access.checkout:  # no node can answer for its probes later
        project = Path(os.path.abspath(root))
        folders[str(project)], inventory = None, nothing_outside(paths.portable(str(project)))
    elif not is_inside(project, str(scene.parent)):
        inventory = take_inventory([str(scene.parent)], recursive=False)
    return Plan(
        files,
        frames,
        Picture(*(wish.size or scan.size or _SIZE), files=(f"*{template.output}",)),
        options,
        project=project,
        notes=tuple(notes),
        problems=tuple(problems),
        name=movie_name(wish),
        file_map=FileMap(
            home,
            paths.portable(str(scene)),
            paths.portable(str(project)),
            stored=tree.stored,
            absent=list(map(paths.portable, missing)),
            inventory=inventory
            | take_inventory([*(one for one in folders if is_inside(project, one)), *libraries]),
        ),
        generated=generated,
        required_build="" if template.version in ("", SHIPPED_VERSION) else f"{name} {template.version}",
        originals=(scene, *map(Path, scan.files)) if template.scan or template.whole else (),
        patterns=(*(_place(scene, pattern) for pattern in wish.options.extra), *scan.patterns),
    )


def reads_frames(wish: Wish[Options]) -> bool:
    template = _template(wish)
    return template is not None and template.scan and not template.whole and has_frames(wish.scene)


def has_clock(wish: Wish[Options]) -> bool:
    template = _template(wish)
    return template is not None and bool(_animation(template, (1,)))


def movie_name(wish: Wish[Options]) -> str:
    template = _template(wish)
    return f"{wish.scene.stem[:90]}{template.output}" if template and template.whole else ""


def _template(wish: Wish[Options]) -> Template | None:
    return known_templates(wish.settings).get(template_name(wish.options, wish.scene))


def _animation(template: Template, frames: tuple[int, ...]) -> str:
    """The job keeps this range when only some of its frames are rendered again.

    A single frame ends an animation that begins at 1, because programs divide by the animation's length.
    """
    if not (template.uses("first") or template.uses("last")):
        return ""
    first, last = min(frames), max(frames)
    return f"{first if first < last else min(first, 1)}-{last}"


def _check(
    wish: Wish[Options], options: Options, template: Template, frames: tuple[int, ...]
) -> list[MeshError]:
    problems: list[MeshError] = []
    try:
        template.fill_in(dict.fromkeys(GIVEN, 1), chosen(options))
    except BadArgument as error:
        problems.append(BadArguments(name=options.template, reason=error))
    try:
        if min(frames) >= 0:  # negative frames have their own error
            animation_of(options, frames)
    except MeshError as error:
        problems.append(error)
    whole = f"the template {options.template} renders the whole file as one movie, at its own size"
    if template.whole and wish.frames not in (None, (1,)):
        problems.append(NotForTemplate(option="--frames", reason=whole))
    if template.whole and wish.size and not template.uses("width"):
        problems.append(NotForTemplate(option="--resolution", reason=whole))
    if wish.options.animation and not _animation(template, frames):
        reason = f"the template {options.template} does not pass the range to its program: it uses neither {{first}} nor {{last}}"
        problems.append(NotForTemplate(option="--animation", reason=reason))
    return problems


def _libraries(
    scene: Path, extra: tuple[str, ...], options: Options, template: Template, sent: Collection[str]
) -> list[str]:
    """Return the folders among the values of --with, in their order, if the program may search them."""
    if not template.uses("library"):
        return []
    named = dict.fromkeys(os.path.normpath(scene.parent / pattern) for pattern in extra)
    folders = [folder for folder in named if os.path.isdir(folder)]
    if options.shipped:  # POV-Ray, which searches the scene's folder anyway
        folders = [folder for folder in folders if folder != str(scene.parent)]
        return folders if folders and may_search(scene, folders, sent) else []
    return folders


def _skipped_tracks(scene: Path, scan: SceneScan) -> tuple[int, ...]:
    """A list of clips has the tracks of its first clip."""
    clip = next((file for file in (str(scene), *scan.files) if not file.lower().endswith(".ffconcat")), "")
    return spatial_tracks(clip) if scan.is_boxed(clip) else ()


def _place(scene: Path, pattern: str) -> str:
    """See `Plan.patterns`."""
    folder = str(scene.parent)
    is_folder = os.path.isdir(os.path.join(folder, pattern))
    return os.path.normpath(os.path.join(glob.escape(folder), glob.escape(pattern) if is_folder else pattern))


def _like(scene: Path, pattern: str, skipped: list[str], *, may_leave: bool) -> list[str]:
    """Return the files that a pattern of --with names. Adds the folders that it leaves out to `skipped`. Raises NothingLikeIt."""
    folder, inside = scene.parent, PurePath(pattern)
    if inside.anchor and may_leave:
        with suppress(ValueError):  # it is on another drive
            relative = commands.quote(os.path.relpath(pattern, folder))
            raise AbsolutePattern(scene=scene.name, pattern=pattern, relative=relative)
    if inside.anchor or (".." in inside.parts and not may_leave) or not pattern:
        raise NothingLikeIt(scene=scene.name, pattern=pattern)
    if (folder / pattern).is_dir():
        found = sorted(walk_files(str(folder / pattern), skipped.append, hidden=True))
    else:
        matches = (file for file in folder.glob(pattern) if not has_litter(file.relative_to(folder), pattern))
        found = sorted(str(file) for file in matches if file.is_file())
    is_node_file = node_file_test(scene)
    found = [file for file in map(os.path.normpath, found) if not is_node_file(file)]
    if not found:
        raise NothingLikeIt(scene=scene.name, pattern=pattern, wanted=[_place(scene, pattern)])
    return found
