"""Joins the shots of a film into the source of one movie. It converts nothing, so the shots must be alike."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from pathlib import PurePath

from mesh.engines.movie_options import frame_name
from mesh.jobs.kinds.movie.describing import describe_images
from mesh.jobs.kinds.movie.sources import FrameSource, NoMovieFrames
from mesh.jobs.results.collection import select_frames
from mesh.media.description import SourceOverrides
from mesh.media.settings import ViewTransform
from mesh.scenes.pack import SceneFile as LocalFile

_MUST_AGREE: dict[str, Callable[[FrameSource], Hashable]] = {
    "size": lambda shot: (shot.size, shot.square_size),
    "file format": lambda shot: shot.picture.files,
    "view transform": lambda shot: (shot.view, *(file.local.read_bytes() for file in shot.config_files)),
}


def joined_shots(
    name: str, shots: Sequence[FrameSource], chosen: str, overrides: SourceOverrides
) -> FrameSource:
    """Each shot consists of files. The film's frames are numbered from 1, and `chosen` selects among those.

    Raises NoMovieFrames, BadFrameSet and NoneOfItsFrames.
    """
    if not shots:
        raise NoMovieFrames(name=name, reason="it has no shots")
    if any(shot.descriptions for shot in shots) or _differ_only_in_display(shots):
        shots = [shot if shot.descriptions else _without_view(shot, overrides) for shot in shots]
    first = shots[0]
    for shot in shots:
        shot.check()
        for what, value_of in _MUST_AGREE.items():
            if value_of(shot) != value_of(first):
                reason = f"{first.name} and {shot.name} differ in their {what}. Encode each shot by its name"
                raise NoMovieFrames(name=name, reason=reason)
    files = [file for shot in shots for file in shot.files]
    numbers = range(1, len(files) + 1)
    frames = select_frames(name, numbers, chosen) if chosen else numbers
    extension = PurePath(first.picture.files[0]).suffix
    rates = {shot.rate: shot.name for shot in shots if shot.rate}
    warnings = [warning for shot in shots for warning in shot.warnings]
    if len(rates) > 1:
        warnings.append(
            f"{' and '.join(rates.values())} have different frame rates, but the movie plays all at one"
        )
    return replace(
        first,
        name=name,
        frames=tuple(frames),
        rate=next(iter(rates), None),
        files=tuple(
            LocalFile(frame_name(at, extension), files[frame - 1].local, files[frame - 1].size)
            for at, frame in enumerate(frames)
        ),
        descriptions=tuple(dict.fromkeys(found for shot in shots for found in shot.descriptions)),
        fetched=frozenset(file for shot in shots for file in shot.fetched),
        whole=(1, len(files)),
        warnings=tuple(dict.fromkeys(warnings)),
    )


def _differ_only_in_display(shots: Sequence[FrameSource]) -> bool:
    """PNG frames state their colours themselves, so shots for different displays can be joined."""
    is_tagged = all(shot.picture.files == ("*.png",) and not shot.view.table for shot in shots)
    return is_tagged and len({shot.view for shot in shots}) > 1


def _without_view(shot: FrameSource, overrides: SourceOverrides) -> FrameSource:
    """A movie has one view. If that of any shot is not known, all are read as a folder's images are, and take --view."""
    descriptions = describe_images([file.local for file in shot.files], overrides)
    return replace(shot, view=ViewTransform(), config_files=(), descriptions=descriptions)
