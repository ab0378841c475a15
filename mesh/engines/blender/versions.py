"""Which version of Blender renders a file. `mesh/model/builds.py` decides which other builds may share the job."""

from __future__ import annotations

import re
from collections.abc import Sequence

from mesh.engines.blender.settings import Options
from mesh.engines.contract import NoBuild
from mesh.errors import marked
from mesh.model.builds import INSTALLABLE
from mesh.system import locations

OLDEST_TO_INSTALL, NEWEST_TO_INSTALL = INSTALLABLE
"""The versions that `mesh engines install` can set up. PyPI has no older ones."""
NEWEST_TESTED = NEWEST_TO_INSTALL


def numbers(version: str) -> tuple[int, ...]:
    """To compare versions by: (4, 5, 18) for `4.5.18-debian12`."""
    return tuple(int(part) for part in version.partition("-")[0].split(".") if part.isdecimal())


def dotted(version: tuple[int, ...]) -> str:
    return ".".join(map(str, version))


def _is_plain(version: str) -> bool:
    """`4.5` and `4.5.18` stand for all builds that begin so; any other name for one build alone."""
    return re.fullmatch(r"[0-9]+\.[0-9]+(\.[0-9]+)?", version) is not None


def can_install(version: str) -> bool:
    return _is_plain(version) and OLDEST_TO_INSTALL <= numbers(version)[:2] <= NEWEST_TO_INSTALL


def how_to_install(build: str) -> str:
    """Return the advice for getting exactly this build, or the newest one if `build` is empty."""
    version = build or dotted(NEWEST_TO_INSTALL)
    if can_install(version):
        return marked("Install Blender with `mesh engines install blender {version}`.", version=version)
    return (
        f"Install Blender {build} from the same source as on the other machines, {locations.BLENDER_PLACES}."
    )


def choose(options: Options, builds: Sequence[str]) -> str:
    """The version asked for; else the one that saved the file, of any patch level; else the next newer one, since an older one
    may not know what is in the file. Of equals the first. Raises NoBuild."""
    if options.blender:
        wanted = numbers(options.blender)
        fitting = [build for build in builds if build == options.blender]
        if not fitting and _is_plain(options.blender):
            fitting = [build for build in builds if numbers(build)[: len(wanted)] == wanted]
    else:
        wanted = options.saved_by[:2]
        if builds and not wanted:
            return builds[0]
        newer = [build for build in builds if numbers(build)[:2] >= wanted]
        nearest = min((numbers(build)[:2] for build in newer), default=())
        fitting = [build for build in newer if numbers(build)[:2] == nearest]
    if not fitting:
        has = f"The mesh has {', '.join(sorted(builds, key=numbers))}. " if builds else ""
        raise NoBuild(engine="blender", which=_which(options), hint=has + how_to_get(options))
    return fitting[0]


def other_than_looked(options: Options, build: str) -> str:
    """In words, where it is of another version than the one that said which passes pieces have: it may have others."""
    renders, looked = dotted(numbers(build)[:2]), dotted(options.looked_by)
    if renders == looked:
        return ""
    return marked(
        "Blender {renders}, since the file was inspected with {looked} (use --blender {looked} to render with that version)",
        renders=renders,
        looked=looked,
    )


def other_than_saved(options: Options, build: str) -> str:
    """In words, where nobody has asked for a version, and it is not the one that saved the file."""
    saved = options.saved_by[:2]
    if options.blender or saved in ((), numbers(build)[:2]):
        return ""
    return f"Blender {build} renders this file, which was saved by {dotted(saved)}"


def untested(build: str) -> str:
    """Return a note if the build is newer than every version that this release was tested with."""
    if numbers(build)[:2] <= NEWEST_TESTED:
        return ""
    return (
        f"Blender {build} is newer than {dotted(NEWEST_TESTED)}, the newest version that mesh was tested with. "
        "Compare a frame with one that you render in Blender"
    )


def too_old(options: Options) -> str:
    """A sentence, where the version that is asked for is of an older generation than the file: such Blenders crash on it."""
    asked, saved = numbers(options.blender)[:2], options.saved_by[:2]
    if len(asked) < 2 or asked[:1] >= saved[:1]:
        return ""
    return marked(
        "It was saved by Blender {saved}, and {asked} is too old to open it. Remove --blender, "
        "or save the file with {asked}.",
        saved=dotted(saved),
        asked=dotted(asked),
    )


def older_than_file(options: Options) -> str:
    """In words, where the version that is asked for may not know all that is in the file."""
    asked, saved = numbers(options.blender)[:2], options.saved_by[:2]
    if len(asked) < 2 or asked >= saved:
        return ""
    return (
        f"Blender {dotted(asked)} is older than {dotted(saved)}, which saved the file. "
        "It ignores features that it does not support, and may not open the file at all"
    )


def _which(options: Options) -> str:
    if options.blender:
        return f" {options.blender}"
    return (
        f" {dotted(options.saved_by[:2])}, which saved the file, or a newer one" if options.saved_by else ""
    )


def how_to_get(options: Options, where: str = "on each machine that should render") -> str:
    """A Blender that `choose` takes: the very one that is asked for, else one that opens the file; the newest where nothing is known."""
    if options.blender and not _is_plain(options.blender):
        return marked("Set --blender to a version such as 4.5, or to a build that `mesh engines` lists.")
    version = options.blender or dotted(max(options.saved_by[:2] or NEWEST_TO_INSTALL, OLDEST_TO_INSTALL))
    if can_install(version):
        return marked(
            "Install it with `mesh engines install blender {version}` {where}.", version=version, where=where
        )
    return f"Install Blender {version} from blender.org {where}, {locations.BLENDER_PLACES}."
