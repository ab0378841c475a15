"""Works out which machines can run an add-on's compiled code. Platforms have Blender's names, such as `linux-x64`."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence

from packaging.tags import Tag
from packaging.utils import InvalidWheelFilename, parse_wheel_filename

from mesh.engines.blender.addons.reading import BadAddon, PackedAddon
from mesh.model.needs import any_of

_PLATFORMS = {
    "linux-x64": r"(many)?linux.*_x86_64",
    "linux-arm64": r"(many)?linux.*_aarch64",
    "macos-x64": r"macosx_.*_(x86_64|universal2|intel)",
    "macos-arm64": r"macosx_.*_(arm64|universal2)",
    "windows-x64": "win_amd64",
    "windows-arm64": "win_arm64",
}
"""Each with the platform tags of its wheels."""
_PYTHON = re.compile(r"cp3\d+")
_COMPILED = re.compile(r"\.(so(\.\d+)*|pyd|dll|dylib|exe)$", re.IGNORECASE)


def runtime_needs(packed: PackedAddon, offers: Sequence[str]) -> Iterator[str]:
    """`offers` are those of the Blender that inspects the scene, which must be able to run the add-on. Raises BadAddon."""
    here = next((one for one in offers if one in _PLATFORMS), "this platform")
    python = next(filter(_PYTHON.fullmatch, offers), "cp30")
    platforms, needs_python = set(packed.addon.platforms or _PLATFORMS), False
    if packed.addon.platforms and here not in platforms:
        reason = f"it is not made for {here}, on which the scene is inspected. Give its download for {here}"
        raise BadAddon(path=packed.addon.path, reason=reason)
    packages = _packages(packed)
    for package, (listed, present) in packages.items():
        usable = _platforms_of({tag for tag in present if _fits(tag, python)})
        # An add-on that declares its platforms may need a package on only some of them, such as pywin32.
        lacking = (_platforms_of(listed) if packed.addon.platforms else set(_PLATFORMS)) - usable
        if here in lacking and (here in _platforms_of(listed) or len(packages) == 1):
            reason = (
                f"it has no wheel of {package} for {here} with Python 3.{python[3:]}, on which the scene is inspected. "
                "Give its download for that system, or choose another version with --blender"
            )
            raise BadAddon(path=packed.addon.path, reason=reason)
        if here not in lacking:
            platforms -= lacking
        needs_python |= any(tag.interpreter.startswith("cp") for tag in present)
    if any(map(_COMPILED.search, packed.names)):  # nothing states what such files are for
        platforms, needs_python = platforms if packed.addon.platforms else {here}, True
    if not platforms.issuperset(_PLATFORMS):
        yield any_of(platforms.intersection(_PLATFORMS))
    if needs_python:
        yield python


def _packages(packed: PackedAddon) -> dict[str, tuple[set[Tag], set[Tag]]]:
    """Return for each package the tags of the wheels that the manifest lists, and of those that the add-on has."""
    addon, packages = packed.addon, dict[str, tuple[set[Tag], set[Tag]]]()
    for wheel in addon.wheels:
        try:
            package, _, _, tags = parse_wheel_filename(posixpath.basename(wheel))
        except InvalidWheelFilename as error:
            reason = f"{wheel[:200]!r} is not the name of a wheel. The farm does not build packages"
            raise BadAddon(path=addon.path, reason=reason) from error
        listed, present = packages.setdefault(package, (set(), set()))
        listed |= tags
        if posixpath.normpath(f"{addon.name}/{wheel}") in packed.names:
            present |= tags
    return packages


def _fits(tag: Tag, python: str) -> bool:
    match = re.fullmatch(r"(cp|py)3(\d*)", tag.interpreter)
    if match and (match[1] == "py" or tag.abi == "abi3"):
        return int(match[2] or 0) <= int(python[3:])
    return tag.interpreter == python


def _platforms_of(tags: set[Tag]) -> set[str]:
    return {
        name for name, form in _PLATFORMS.items() for tag in tags if re.fullmatch(f"any|{form}", tag.platform)
    }
