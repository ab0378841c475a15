"""Checks one frame, and then copies an earlier result or renders it."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from mesh.engines.blender.reuse.keys import FrameParts, pixel_digests
from mesh.engines.blender.reuse.metadata import with_metadata_of
from mesh.engines.contract import File, Files
from mesh.engines.payloads.finished import BadFiles, read_table
from mesh.engines.reuse import FindsEarlier
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import cut_to_bytes
from mesh.model.reuse import MAX_REASON, FrameReuse, ReuseOutcome
from mesh.model.units import Unit

_UNSET_ENUM = re.compile(r"^.* matches no enum in .*\n?", re.MULTILINE)
"""Blender prints this harmless warning when the fingerprint reads a property that was never set."""


@dataclass(frozen=True, slots=True)
class FrameReuser:
    unit: Unit
    node: FindsEarlier
    render: Callable[[], Files]
    take_log: Callable[[], str]

    def files(self, probed: Any, colors: Path | None) -> Files:
        """Return the frame's files, given the result of its probe. Raises GivenUp, and what `render` raises."""
        if "obstacle" in probed:
            return self._rendered(b"", f"frames with {probed['obstacle']} cannot be compared")
        parts = FrameParts.of(probed, self.unit.frame, colors)
        earlier = self.node.find_earlier(parts.key, parts.table())
        if earlier.source is None:
            reason = earlier.label
            if earlier.file:
                difference = parts.first_difference(Path(earlier.file).read_bytes())
                reason = f"{difference}, compared with {earlier.label}"
            return self._rendered(parts.key, reason)
        paths = [Path(path) for _, path in probed["files"]]
        try:
            _copy_into(paths, Path(earlier.file))
        except (BadFiles, ValueError):
            return self._rendered(parts.key, f"{earlier.label} is damaged")
        reuse = replace(earlier.source, outcome=ReuseOutcome.COPIED, reason="")
        if earlier.must_check:
            return self._checked(reuse, pixel_digests(paths), earlier.label)
        files = tuple(File(name, Path(path)) for name, path in probed["files"])
        log = _UNSET_ENUM.sub("", self.take_log())
        return Files(self.unit, files, f"{log}\nUnchanged: copied from {earlier.label}", reuse=reuse)

    def _rendered(self, key: bytes, reason: str) -> Files:
        self.take_log()  # of the probe
        began = time.monotonic()
        files = self.render()
        reason = "".join(one if one.isprintable() else "?" for one in reason)
        reason = cut_to_bytes(reason, MAX_REASON)
        log = f"{files.log}\nNot reused: {reason}" if reason else files.log
        return replace(
            files, log=log, reuse=FrameReuse(key, reason=reason, full_seconds=time.monotonic() - began)
        )

    def _checked(self, copy: FrameReuse, expected: list[str], label: str) -> Files:
        files = self._rendered(copy.key, "")
        assert files.reuse is not None
        if pixel_digests([Path(str(file.content)) for file in files.files]) == expected:
            reuse, verdict = (
                replace(files.reuse, outcome=ReuseOutcome.CONFIRMED, origin=copy.origin),
                "equals",
            )
        else:
            reuse, verdict = replace(files.reuse, outcome=ReuseOutcome.REFUTED), "differs from"
        return replace(files, log=f"{files.log}\nSpot check: the full render {verdict} {label}", reuse=reuse)


def _copy_into(paths: Sequence[Path], payload: Path) -> None:
    """Give the probe's files the pixels of a result. The key ensures that both list their files in the same order."""
    with payload.open("rb") as source:
        for path, packed in zip(paths, read_table(source), strict=True):
            source.seek(packed.start)
            path.write_bytes(with_metadata_of(path.read_bytes(), source.read(packed.size)))
