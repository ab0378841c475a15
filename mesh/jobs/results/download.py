"""Brings the payloads of one frame from the node into files, and no more bytes of them than they can honestly have."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from mesh.api.bodies.core import ResultEntry
from mesh.api.client import ApiClient
from mesh.engines.output.writer_client import PayloadUseless
from mesh.errors import ExitCode
from mesh.model.traits import Picture
from mesh.system import files as system_files

_SOON = 0.5
"""How many seconds to wait for a payload to reach this machine's node before turning to other frames."""


@contextmanager
def downloaded(
    client: ApiClient, job: str, picture: Picture, entries: Sequence[ResultEntry], work: Path
) -> Iterator[list[Path]]:
    """Files in `work`, gone at the end, of results that cover a frame. Raises RefusedByNode or DownloadBroken where one cannot
    be had for now, PayloadUseless, OSError."""
    # Results may overlap, but no bucket is in more than two of a cover. How long files are only their renderer knows.
    if not picture.files and sum(entry.size for entry in entries) > 2 * picture.payload_bytes:
        raise _useless(entries[0], "larger than a frame of this job can be")
    files = [work / f"{entry.frame}-{number}" for number, entry in enumerate(entries)]
    try:
        for entry, file in zip(entries, files, strict=True):
            with file.open("wb") as stream:
                for chunk in client.get_blob(entry.pixels, job, _SOON):
                    if stream.tell() + len(chunk) > entry.size:
                        client.close()  # the rest would be taken for the next answer
                        raise _useless(entry, "longer than the size that its node announced")
                    stream.write(chunk)
        yield files
    finally:
        for file in files:
            system_files.remove(file)


def _useless(entry: ResultEntry, what: str) -> PayloadUseless:
    reason = f"The data of frame {entry.frame} is {what}. The frame must be rendered again."
    return PayloadUseless(reason=reason, code=ExitCode.REFUSED)
