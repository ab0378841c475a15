"""Describes the images of a sequence from their headers, before any work starts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from mesh.errors import marked
from mesh.media.description import PictureDescription, SourceOverrides
from mesh.media.errors import UnsettledSource


def describe_images(paths: Sequence[Path], overrides: SourceOverrides) -> tuple[PictureDescription, ...]:
    """Return each different description once. Frames may differ in their colours, because each is converted by itself.

    Raises UnreadableFrame and UnsettledSource.
    """
    from mesh.media.frames import describe_image

    first = None
    found: dict[PictureDescription, None] = {}
    for path in paths:
        picture = describe_image(path, overrides)
        picture.check(path)
        first = first or picture
        for (its, remedy), (expected, _) in zip(_shared(picture), _shared(first), strict=True):
            if its != expected:
                reason = f"{path.name} {its}, but {paths[0].name} {expected}. {remedy}"
                reason = marked("{reason}, or choose a range {@with-frames:with --frames}", reason=reason)
                raise UnsettledSource(name=path.parent, reason=reason)
        found[replace(picture, rate=first.rate)] = None
    return tuple(found)


def _shared(picture: PictureDescription) -> tuple[tuple[str, str], ...]:
    """Return what all frames must have in common, each with its remedy."""
    return (
        ("is {}x{}".format(*picture.size), "Render all frames at one size"),
        (
            f"has a pixel aspect of {float(picture.aspect):.4g}",
            marked("Specify the right one with --source-aspect"),
        ),
    )
