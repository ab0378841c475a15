"""Finds the requested frames that a user does not get: those that the job lacks, and those whose files are obsolete."""

from __future__ import annotations

import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.outputs import OutputPattern
from mesh.model.frames import frames_in_words
from mesh.model.rerenders import Rerender, Rerenders
from mesh.system.staging import staging_folder


class ObsoleteFiles(MeshError):
    """The files of {frames} in {pattern} were written before a rerender, and --skip-existing keeps them. Replace them
    with `{command}`."""

    kind = "ObsoleteFiles"
    exit_code = ExitCode.FRAMES_FAILED


def absence_notes(name: str, asked: Iterable[int], chosen: Iterable[int]) -> list[str]:
    """A note if --frames names more frames than could be `chosen`."""
    absent = set(asked).difference(chosen)
    return [f"{name} does not have {frames_in_words(absent)}, which --frames names"] if absent else []


def obsolete_frames(pattern: OutputPattern, frames: Iterable[int], requests: Iterable[Rerender]) -> set[int]:
    """The frames with a file that is older than their last rerender. Only its time shows that, because no node tracks a copy."""
    rerenders, patterns, obsolete = Rerenders(requests), pattern.with_others(), set()
    again = list(filter(rerenders.epoch, frames))
    lag = _clock_lag(pattern.folder) if again else 0.0
    for frame in again:
        for file in (file for one in patterns for file in one.files(frame)):
            with suppress(OSError):
                if (file.stat().st_mtime + lag) * 1000 < rerenders.epoch(frame):
                    obsolete.add(frame)
    return obsolete


def _clock_lag(folder: Path) -> float:
    """The seconds by which new files in a folder seem too old. A file server stamps them with its own clock."""
    with suppress(OSError), staging_folder(folder, ".mesh-") as probe:
        return time.time() - probe.stat().st_mtime
    return 0.0
