"""Checks the colour system and the HDR metadata of an IMF composition (SMPTE ST 2067-21)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from mesh.media.hdr_metadata import MAX_NITS, MasteringDisplay
from mesh.media.output_spaces import OutputSpace
from mesh.packages.color_systems import COLOR_SYSTEMS, is_hdr, labelled_space, states_wide_colors
from mesh.packages.reading.klv import significant
from mesh.packages.reading.playlists import Playlist
from mesh.packages.reading.track_files import PictureDescriptor
from mesh.packages.verifying.findings import FindingLog, PackageCheck, StatedColors

_COLOR = PackageCheck.COLOR


def check_colors(playlist: Playlist, pictures: Mapping[Path, PictureDescriptor], log: FindingLog) -> None:
    """`pictures` are the track files that the playlist plays, in order, including those of an original."""
    first_path, first = next(iter(pictures.items()))
    for path, picture in pictures.items():
        if problem := _system_problem(picture) or _mastering_problem(picture):
            log.warning(_COLOR, path, problem)
        if _labels(picture) != _labels(first):
            message = f"it plays {first_path.name} and {path.name}, which are in different colour systems"
            log.error(_COLOR, playlist.path, message)
        elif picture.mastering != first.mastering:
            message = f"it plays {first_path.name} and {path.name}, which have different mastering displays"
            log.warning(_COLOR, playlist.path, message)
    max_cll, max_fall = (
        _light_level(name, text, playlist.path, log)
        for name, text in zip(("MaxCLL", "MaxFALL"), playlist.light_levels, strict=True)
    )
    if max_cll and max_fall and max_fall > max_cll:
        message = f"its MaxFALL of {max_fall} is above its MaxCLL of {max_cll}, but no frame is brighter than its pixels"
        log.warning(_COLOR, playlist.path, message)
    if log.colors is None and (space := labelled_space(first)):
        log.colors = _stated(space, first.mastering, max_cll, max_fall)


def _labels(picture: PictureDescriptor) -> tuple[bytes, bytes]:
    return significant(picture.transfer), significant(picture.primaries)


def _system_problem(picture: PictureDescriptor) -> str:
    """These are only warnings, because other applications of IMF have other colour systems."""
    if not states_wide_colors(picture):
        return ""
    if (space := labelled_space(picture)) is None:
        return "Application 2E has no colour system with its transfer function and its primaries"
    system = COLOR_SYSTEMS[space]
    if picture.is_ycbcr and not system.matrix:
        return f"it is YCbCr, but Application 2E has {system.title} only as RGB"
    if picture.is_ycbcr and significant(picture.matrix) != significant(system.matrix):
        return f"its coding equations are not those of {system.title}"
    if is_hdr(picture) and 0 < picture.bits < 10:
        return f"it has {picture.bits} bits, but {system.title} needs at least 10"
    return ""


def _mastering_problem(picture: PictureDescriptor) -> str:
    space = labelled_space(picture)
    if picture.mastering is not None and not picture.mastering.is_valid:
        return f"its mastering display is implausible: {picture.mastering}"
    if picture.mastering is None and space is not None and space.is_pq:
        return "it is PQ, but does not describe its mastering display, which HDR10 needs"
    return ""


def _light_level(name: str, text: str, path: Path, log: FindingLog) -> int | None:
    """Return None if the level is not known, which a playlist also expresses with 0."""
    if not text:
        return None
    if not re.fullmatch(r"\+?[0-9]{1,20}", text) or int(text) > 0xFFFF:
        log.error(_COLOR, path, f"its {name} is {text[:40]!r}, not a whole number from 0 to 65535")
        return None
    if int(text) > MAX_NITS:
        log.warning(_COLOR, path, f"its {name} of {int(text)} is above the {MAX_NITS} nits that PQ can hold")
    return int(text) or None


def _stated(
    space: OutputSpace, display: MasteringDisplay | None, max_cll: int | None, max_fall: int | None
) -> StatedColors:
    phrases = [COLOR_SYSTEMS[space].title + (f" for {display}" if display else "")]
    phrases += [f"{name} {nits}" for name, nits in (("MaxCLL", max_cll), ("MaxFALL", max_fall)) if nits]
    peak, black = (display.peak_nits, display.black_nits) if display else (None, None)
    return StatedColors(space.value, ", ".join(phrases), peak, black, max_cll, max_fall)
