"""Checks one frame, and then copies an earlier result or renders it."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path, PurePosixPath
from typing import Any

from mesh.engines.blender.frame_log import with_note
from mesh.engines.blender.reuse.keys import FrameParts, pixel_digests
from mesh.engines.blender.reuse.metadata import with_metadata_of, with_texts
from mesh.engines.blender.reuse.rounding import Channels, gap_between, read_channels
from mesh.engines.contract import File, Files
from mesh.engines.payloads.finished import BadFiles, read_table
from mesh.engines.reuse import Earlier, FindsEarlier
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import cut_to_bytes
from mesh.model.reuse import MAX_REASON, FrameReuse, ReuseOutcome
from mesh.model.units import Unit

_SCENE_FILES = ".blend"
_UNSET_ENUM = re.compile(r"^.* matches no enum in .*\n?", re.MULTILINE)
"""Blender prints this harmless warning when the fingerprint reads a property that was never set."""


@dataclass(frozen=True, slots=True)
class SavedFrame:
    """What a frame needs in order to be copied without a probe."""

    parts: FrameParts
    texts: Mapping[str, str]
    """The metadata that the key does not cover, as Blender would write them."""
    folder: Path
    """Where its files are written."""
    prefix: str
    """What the names of File Output nodes' files begin with in a result."""


@dataclass(slots=True)
class FrameReuser:
    """Its methods raise GivenUp, and what `render` raises."""

    unit: Unit
    node: FindsEarlier
    take_log: Callable[[], str]
    may_round: bool = False
    """Whether the frame is rendered on a graphics card."""
    saved: SavedFrame | None = None
    not_saved: str = ""
    """Why the frame has no saved key, as a continuation of `if `."""
    _saved_key: bytes = b""

    def without_probe(self, render: Callable[[], Files]) -> Files | None:
        """Return the frame's files if an earlier result has its saved key."""
        if self.saved is None:
            return None
        earlier = self.node.find_earlier(self.saved.parts.key, b"", _SCENE_FILES)
        self._saved_key = earlier.key
        if earlier.source is None:
            return None
        try:
            files = _unpacked(Path(earlier.file), self.saved)
        except (BadFiles, ValueError):
            return None
        return self._copied(files, earlier.source, earlier, render, ", without a test render")

    def after_probe(self, probed: Any, colors: Path | None, render: Callable[[], Files]) -> Files:
        """Return the frame's files, given the result of its probe."""
        if "obstacle" in probed:
            return self._rendered(render, self._saved_key, self._why_not_saved(probed["obstacle"]))
        parts = FrameParts.of(probed, self.unit.frame, colors)
        earlier, key = self.node.find_earlier(parts.key, parts.table(), ""), self._saved_key + parts.key
        if earlier.source is None:
            return self._rendered(render, key, _difference(parts, earlier))
        files = tuple(File(name, Path(path)) for name, path in probed["files"])
        try:
            _copy_into(_paths(files), Path(earlier.file))
        except (BadFiles, ValueError):
            return self._rendered(render, key, f"{earlier.label} is damaged")
        return self._copied(files, replace(earlier.source, key=key), earlier, render)

    def _why_not_saved(self, obstacle: str) -> str:
        """The node gets the saved parts only now, because it keeps those of the probe if there is one."""
        if self.saved is None:
            return f"frames with {obstacle} cannot be compared" + (self.not_saved and f" if {self.not_saved}")
        parts = self.saved.parts
        earlier = self.node.find_earlier(parts.key, parts.table(), _SCENE_FILES)
        return (
            f"{earlier.label} cannot be given this frame's metadata"
            if earlier.source
            else _difference(parts, earlier)
        )

    def _copied(
        self,
        files: tuple[File, ...],
        source: FrameReuse,
        earlier: Earlier,
        render: Callable[[], Files],
        how: str = "",
    ) -> Files:
        reuse = replace(source, outcome=ReuseOutcome.COPIED, reason="")
        if earlier.must_check:
            return self._checked(render, reuse, _paths(files), earlier.label)
        log = _UNSET_ENUM.sub("", self.take_log())
        return Files(
            self.unit, files, with_note(log, f"Unchanged: copied from {earlier.label}{how}"), reuse=reuse
        )

    def _rendered(self, render: Callable[[], Files], key: bytes, reason: str) -> Files:
        self.take_log()  # of the probe
        began = time.monotonic()
        files = render()
        reason = "".join(one if one.isprintable() else "?" for one in reason)
        reason = cut_to_bytes(reason, MAX_REASON)
        log = with_note(files.log, f"Not reused: {reason}") if reason else files.log
        return replace(
            files, log=log, reuse=FrameReuse(key, reason=reason, full_seconds=time.monotonic() - began)
        )

    def _checked(
        self, render: Callable[[], Files], copy: FrameReuse, expected: list[Path], label: str
    ) -> Files:
        digests, channels = pixel_digests(expected), _channels(expected) if self.may_round else []
        files = self._rendered(render, copy.key, "")
        verdict = "equals" if pixel_digests(_paths(files.files)) == digests else ""
        if not verdict and channels:
            first = _channels(_paths(files.files))
            gap, own = gap_between(channels, first), None
            if not gap.is_rounding():
                files = self._rendered(render, copy.key, "")
                own = gap_between(first, _channels(_paths(files.files)))
            verdict = "differs only by the graphics card's rounding from" if gap.is_rounding(own) else ""
        assert files.reuse is not None
        if verdict:
            reuse = replace(files.reuse, outcome=ReuseOutcome.CONFIRMED, origin=copy.origin)
        else:
            reuse, verdict = replace(files.reuse, outcome=ReuseOutcome.REFUTED), "differs from"
        return replace(
            files, log=with_note(files.log, f"Spot check: the full render {verdict} {label}"), reuse=reuse
        )


def _paths(files: Sequence[File]) -> list[Path]:
    return [Path(str(file.content)) for file in files]


def _channels(files: Sequence[Path]) -> Channels:
    """There are none if a file cannot be decoded."""
    with suppress(ValueError):
        return read_channels(files)
    return []


def _difference(parts: FrameParts, earlier: Earlier) -> str:
    if not earlier.file:
        return earlier.label
    return f"{parts.first_difference(Path(earlier.file).read_bytes())}, compared with {earlier.label}"


def _unpacked(payload: Path, saved: SavedFrame) -> tuple[File, ...]:
    """The saved key ensures that the names are the same."""
    texts = {name.encode(): os.fsencode(text) for name, text in saved.texts.items()}
    saved.folder.mkdir(exist_ok=True)
    files = []
    with payload.open("rb") as source:
        for number, packed in enumerate(read_table(source)):
            source.seek(packed.start)
            path = saved.folder / f"{number}{PurePosixPath(packed.name).suffix}"
            path.write_bytes(with_texts(source.read(packed.size), texts))
            files.append(File(packed.name.removeprefix(saved.prefix), path))
    return tuple(files)


def _copy_into(paths: Sequence[Path], payload: Path) -> None:
    """Give the probe's files the pixels of a result. The key ensures that both list their files in the same order."""
    with payload.open("rb") as source:
        for path, packed in zip(paths, read_table(source), strict=True):
            source.seek(packed.start)
            path.write_bytes(with_metadata_of(path.read_bytes(), source.read(packed.size)))
