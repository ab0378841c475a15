"""Any renderer that is a program: V-Ray Standalone, Corona, POV-Ray, ffmpeg, a studio's own.

A node runs only the templates that its owner has written in mesh.toml or enabled. A job names one and fills in its arguments.

    templates, grant_values, options   what a template and a job may specify
    shipped, enabling                  the templates that come with mesh, and `mesh engines add`
    builds, installation               which templates this machine offers, and what their programs may read
    planning, scenes, document_paths   the frames and files of a job
    session, process                   runs the program, and collects its frames
    scene_files, advice                the files that it misses, and what the sandbox refuses
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from mesh.engines.command.options import (
    TEMPLATE_FOR,
    BadAnimation,
    Options,
    animation_of,
    is_shipped,
    template_name,
)
from mesh.engines.command.templates import template_of
from mesh.engines.contract import Build, Engine, NoBuild, Plan, Scene, Session, Wish
from mesh.errors import marked
from mesh.model.traits import Traits


class TemplateNotOffered(NoBuild):
    """No node offers the template{which}. {hint}"""

    kind = "NoBuild"


class Command(Engine[Options]):
    name = "command"
    about = "any file, with a program that the node's owner has allowed"
    scenes = "POV-Ray, Kdenlive, Shotcut, Synfig or ffmpeg"
    endings = tuple(TEMPLATE_FOR)
    options = Options
    examples = (
        "edit.kdenlive",
        "room.pov --set quality=11 --with textures --frames 1-240",
        "shot.vrscene --engine command --template vray --frames 1-240",
    )
    writes_files = True
    renders_in_child = True

    def builds(self, settings: Mapping[str, object]) -> tuple[Build, ...]:
        from mesh.engines.command.builds import usable_builds
        from mesh.engines.command.shipped import enabled_templates

        return tuple(usable_builds(enabled_templates(settings)))

    def problems(self, settings: Mapping[str, object]) -> tuple[str, ...]:
        from mesh.engines.command.builds import grant_problems
        from mesh.engines.command.shipped import enabled_templates

        return grant_problems(enabled_templates(settings))

    def unusable_templates(self, settings: Mapping[str, object]) -> Mapping[str, str]:
        from mesh.engines.command.builds import unusable_templates
        from mesh.engines.command.shipped import enabled_templates

        return unusable_templates(enabled_templates(settings))

    def uses_gpu(self, build: Build, needs: Sequence[str]) -> bool:  # noqa: ARG002 - the template decides
        return bool(build.place) and template_of(build.place).gpu

    def plan(self, wish: Wish[Options]) -> Plan[Options]:
        from mesh.engines.command.planning import plan_job

        return plan_job(wish)

    def for_scene(self, options: Options, scene: str) -> Options:
        return replace(options, template=template_name(options, scene))

    def reads_frames(self, wish: Wish[Options]) -> bool:
        from mesh.engines.command.planning import reads_frames

        return reads_frames(wish)

    def movie_name(self, wish: Wish[Options]) -> str:
        from mesh.engines.command.planning import movie_name

        return movie_name(wish)

    def has_clock(self, wish: Wish[Options]) -> bool:
        from mesh.engines.command.planning import has_clock

        return has_clock(wish)

    def why_not_frames(self, options: Options, frames: Sequence[int]) -> str:
        if options.whole and tuple(frames) != (1,):
            return "the job renders its whole file as one movie, which is its frame 1"
        try:
            animation_of(options, frames)
        except BadAnimation:
            return f"the job's animation has only the frames {options.animation[:40]}, so submit the scene again for others"
        return ""

    def add_template(
        self, name: str, program: str | None, settings: Mapping[str, Mapping[str, object]]
    ) -> Build:
        from mesh.engines.command.enabling import add_template

        return add_template(name, program, settings)

    def remove_template(self, name: str, settings: Mapping[str, Mapping[str, object]]) -> None:
        from mesh.engines.command.enabling import remove_template

        remove_template(name, settings)

    def choose(self, options: Options, builds: Sequence[str]) -> str:
        """An owner's template can stand in for a shipped one, but not the reverse."""
        named = [build for build in builds if build.partition(" ")[0] == options.template]
        if fitting := [build for build in named if options.shipped or not is_shipped(build)]:
            return max(fitting, key=is_shipped)
        hint: str = (
            marked(
                "Run `mesh engines add {template}` on a node that has the program.", template=options.template
            )
            if options.shipped
            else marked(
                "A node needs the program and the same table in its mesh.toml. If it has both, run `mesh "
                "engines` there to check the template, and restart the node."
            )
        )
        if named:
            hint = (
                "The nodes have only the included template of that name, which does not replace your own. "
                + hint
            )
        raise TemplateNotOffered(engine=self.name, which=f" {options.template}", hint=hint)

    def unexpected(self, options: Options, build: str) -> str:
        if options.shipped and not is_shipped(build):
            return f"the nodes have their own template {options.template}, which is used in place of the shipped one"
        return ""

    def result_options(self, options: Options) -> Mapping[str, object]:
        """The order of several libraries decides between files of the same name."""
        order = {"with": options.libraries} if len(options.libraries) > 1 else {}
        return {**super().result_options(options), **order}

    def traits(self, options: Options) -> Traits:  # noqa: ARG002 - nothing is known of any
        return Traits()

    def load(self, cache: Path) -> None:  # noqa: ARG002 - programs have their own kernels
        import mesh.engines.command.session  # noqa: F401 - once for all renderers

    def open(self, scene: Scene[Options]) -> Session:
        from mesh.engines.command.session import CommandSession

        return CommandSession(scene)
