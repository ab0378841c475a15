"""Which version of Blender renders a file. All nodes of a job have the same one: pictures differ among versions."""

from __future__ import annotations

from collections.abc import Sequence

from mesh.engines.blender.settings import Options
from mesh.engines.contract import NoBuild

NEWEST_TO_INSTALL = (5, 0)
"""Of the versions that `mesh engines install` can set up, beside the one that a file was saved by."""
_OLDEST_TO_INSTALL = (4, 2)
"""There is no older one for this Python."""


def numbers(version: str) -> tuple[int, ...]:
    """To compare versions by: (4, 5, 18) for `4.5.18-debian12`."""
    return tuple(int(part) for part in version.partition("-")[0].split(".") if part.isdecimal())


def dotted(version: tuple[int, ...]) -> str:
    return ".".join(map(str, version))


def choose(options: Options, builds: Sequence[str]) -> str:
    """The version asked for; else the one that saved the file, of any patch level; else the next newer one, since an older one
    may not know what is in the file. Of equals the first. Raises NoBuild."""
    if options.blender:
        wanted = numbers(options.blender)
        fitting = [build for build in builds if build == options.blender]
        fitting = fitting or [build for build in builds if numbers(build)[: len(wanted)] == wanted]
    else:
        wanted = options.saved_by[:2]
        if builds and not wanted:
            return builds[0]
        newer = [build for build in builds if numbers(build)[:2] >= wanted]
        nearest = min((numbers(build)[:2] for build in newer), default=())
        fitting = [build for build in newer if numbers(build)[:2] == nearest]
    if not fitting:
        has = f"The mesh has {', '.join(sorted(builds, key=numbers))}. " if builds else ""
        raise NoBuild(engine="blender", which=_which(options, wanted), hint=has + how_to_get(options))
    return fitting[0]


def other_than_looked(options: Options, build: str) -> str:
    """In words, where it is of another version than the one that said which passes pieces have: it may have others."""
    renders, looked = dotted(numbers(build)[:2]), dotted(options.looked_by)
    if renders == looked:
        return ""
    return f"Blender {renders} where {looked} has looked through the file (--blender {looked} takes that)"


def _which(options: Options, wanted: tuple[int, ...]) -> str:
    if not wanted:
        return ""
    version = dotted(wanted)
    return f" {version}" if options.blender else f" {version}, which saved the file, or a newer one"


def how_to_get(options: Options, where: str = "on each machine that is to render") -> str:
    """A Blender that `choose` takes: the very one that is asked for, else one that opens the file; the newest where nothing is known."""
    version = numbers(options.blender) or max(options.saved_by[:2] or NEWEST_TO_INSTALL, _OLDEST_TO_INSTALL)
    if _OLDEST_TO_INSTALL <= version[:2] <= NEWEST_TO_INSTALL and len(version) > 1:
        return f"Set it up with `mesh engines install blender {dotted(version)}`, {where}."
    return f"Install Blender {dotted(version)} from blender.org {where}: it is found in PATH and in /opt."
