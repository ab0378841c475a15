"""What the join must know about the colours of a movie's segments, which different nodes have encoded."""

from __future__ import annotations

from collections.abc import Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.media.errors import MixedColorSpaces
from mesh.media.hdr_metadata import LightLevels
from mesh.media.output_spaces import OutputSpace
from mesh.media.video_tags import BT709_TAGS, TAGS, VideoTags


@dataclass(frozen=True, slots=True)
class SegmentColors:
    """The defaults describe an ordinary segment in BT.709."""

    tags: VideoTags = BT709_TAGS
    levels: LightLevels = LightLevels()
    """They are measured only in PQ."""
    reduced: OutputSpace | None = None
    """The wider space of frames that became BT.709 because no result was chosen."""

    @classmethod
    def merged(cls, segments: Sequence[SegmentColors]) -> SegmentColors:
        """Raises MixedColorSpaces."""
        tags = segments[0].tags
        for segment in segments:
            if segment.tags != tags:
                raise MixedColorSpaces(name="A later frame", found=_name(segment.tags), expected=_name(tags))
        levels = LightLevels.merged(segment.levels for segment in segments)
        return cls(tags, levels, next((segment.reduced for segment in segments if segment.reduced), None))


def _name(tags: VideoTags) -> str:
    return next((space.value for space, known in TAGS.items() if known == tags), "another colour space")
