"""Any renderer that is a program: V-Ray Standalone, Corona, POV-Ray, ffmpeg, a studio's own.

What may run on a node stands in that node's mesh.toml, as templates; a job names one and fills in its arguments. So no
member can make a machine run anything else.
"""

from __future__ import annotations

import glob
import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path, PurePath

from mesh.config.node_files import node_file_test
from mesh.engines.command.options import BadArguments, Options, chosen
from mesh.engines.command.templates import GIVEN, BadArgument, read_templates, template_of
from mesh.engines.contract import Build, Engine, Needed, NoBuild, Plan, Scene, Session, Wish
from mesh.engines.support.folders import left_out_notes, walk_files
from mesh.errors import ExitCode, MeshError
from mesh.model.traits import Picture, Traits

_SIZE = (1920, 1080)


class NoTemplate(MeshError):
    """This machine's mesh.toml has no command {name!r}. Available: {known}. Choose one with --template. A command is a table such as [engines.command.povray], which must be the same on every node that has the program."""

    exit_code = ExitCode.USAGE


class NothingLikeIt(MeshError):
    """No file next to {scene} matches {pattern!r}. Set --with to a name or a pattern inside the scene's folder, such as textures or 'maps/*.png'."""

    exit_code = ExitCode.USAGE


class Command(Engine[Options]):
    name = "command"
    about = "any file, with a program that the node's owner has allowed"
    options = Options
    examples = (
        "room.pov --engine command --template povray --set quality=11 --with textures --frames 1-240",
    )
    writes_files = True
    renders_in_child = True

    def builds(self, settings: Mapping[str, object]) -> tuple[Build, ...]:
        from mesh.engines.command.builds import usable_builds

        return tuple(usable_builds(read_templates(settings)))

    def problems(self, settings: Mapping[str, object]) -> tuple[str, ...]:
        from mesh.engines.command.builds import grant_problems

        return grant_problems(read_templates(settings))

    def uses_gpu(self, build: Build, needs: Sequence[str]) -> bool:  # noqa: ARG002 - the template decides
        return bool(build.place) and template_of(build.place).gpu

    def plan(self, wish: Wish[Options]) -> Plan[Options]:
        options = wish.options
        templates = read_templates(wish.settings)
        template = templates.get(options.template)
        if template is None:
            known = ", ".join(templates) or "none"
            raise NoTemplate(name=options.template, known=known)
        width, height = wish.size or _SIZE
        problems: list[MeshError] = []
        try:
            template.fill_in(dict.fromkeys(GIVEN, 1), chosen(options))
        except BadArgument as error:
            problems.append(BadArguments(name=options.template, reason=error))
        files = {wish.scene.name: Needed(wish.scene.name, wish.scene)}
        skipped: list[str] = []
        for pattern in options.extra:
            try:
                files |= {one.name: one for one in _like(wish.scene, pattern, skipped)}
            except MeshError as error:
                problems.append(error)
        picture = Picture(width, height, files=(f"*{template.output}",))
        return Plan(
            tuple(files.values()),
            wish.frames or (1,),
            picture,
            replace(options, extra=()),
            notes=tuple(left_out_notes(skipped, [str(one.local) for one in files.values()])),
            problems=tuple(problems),
            patterns=tuple(_place(wish.scene, pattern) for pattern in options.extra),
        )

    def choose(self, options: Options, builds: Sequence[str]) -> str:
        for build in builds:
            if build.partition(" ")[0] == options.template:
                return build
        hint = (
            "A node needs the program and the same table in its mesh.toml. "
            "If it has both, run `mesh engines` there to check the template, and restart the node."
        )
        raise NoBuild(engine=self.name, which=f" {options.template}", hint=hint)

    def traits(self, options: Options) -> Traits:  # noqa: ARG002 - nothing is known of any
        return Traits()

    def open(self, scene: Scene[Options]) -> Session:
        from mesh.engines.command.session import CommandSession

        return CommandSession(scene)


def _place(scene: Path, pattern: str) -> str:
    """See `Plan.patterns`."""
    folder = os.path.dirname(os.path.abspath(scene))
    is_folder = os.path.isdir(os.path.join(folder, pattern))
    return os.path.normpath(os.path.join(glob.escape(folder), glob.escape(pattern) if is_folder else pattern))


def _like(scene: Path, pattern: str, skipped: list[str]) -> list[Needed]:
    """Adds the folders that it leaves out to `skipped`. Raises NothingLikeIt."""
    folder, inside = scene.absolute().parent, PurePath(pattern)
    if inside.anchor or ".." in inside.parts or not pattern:
        raise NothingLikeIt(scene=scene.name, pattern=pattern)
    if (folder / pattern).is_dir():
        found, start = (
            walk_files(str(folder / pattern), skipped.append, hidden=True),
            os.path.join(folder, ""),
        )
        names = sorted(file.removeprefix(start).replace(os.sep, "/") for file in found)
    else:
        names = sorted(file.relative_to(folder).as_posix() for file in folder.glob(pattern) if file.is_file())
    is_node_file = node_file_test(scene)
    names = [name for name in names if not is_node_file(f"{folder}/{name}")]
    if not names:
        raise NothingLikeIt(scene=scene.name, pattern=pattern, wanted=[_place(scene, pattern)])
    return [Needed(name, folder / name) for name in names]
