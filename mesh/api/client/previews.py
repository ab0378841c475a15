"""The client's methods that show and download a job's frames."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from urllib.parse import urlencode

from mesh.api.bodies.core import LONG_WAIT
from mesh.api.bodies.previews import FrameDetail, FrameLog, FrameSheet, WholeLog
from mesh.api.client.base import BaseClient, job_path
from mesh.model.previews import FrameTile, TileState


class PreviewClient(BaseClient):
    def frame_sheet(self, job: str, after: str = "", rendering_version: str = "") -> FrameSheet:
        """Return the frames that have changed since the cursor `after`."""
        known = {"rendering_version": rendering_version} if rendering_version else {}  # 0.2.0 refuses it
        return self._get(FrameSheet, f"{job_path(job)}/sheet", after=after, **known)

    def frame_tiles(self, job: str) -> list[FrameTile]:
        """Return the frames that are done or have failed, in order, with their flags and times."""
        tiles: dict[int, FrameTile] = {}
        cursor, more = "", True
        while more:
            sheet = self.frame_sheet(job, cursor)
            if sheet.reset:
                tiles.clear()
            tiles |= {tile.frame: tile for tile in sheet.tiles}
            cursor, more = sheet.cursor, sheet.more
        return [tiles[frame] for frame in sorted(tiles) if tiles[frame].state is not TileState.WAITING]

    def frame_detail(self, job: str, frame: int) -> FrameDetail:
        return self._read(
            FrameDetail, self._request("GET", f"{job_path(job)}/frames/{frame}", timeout=LONG_WAIT)
        )

    def frame_log(self, job: str, frame: int) -> FrameLog:
        return self._get(FrameLog, f"{job_path(job)}/frames/{frame}/log")

    def whole_log(self, job: str, frame: int, log_id: str = "") -> WholeLog:
        """Return the whole log of the attempt with this `log_id`: by default the frame's result, or else its last failure.

        If the node that rendered it cannot send it, the answer has the stored end of the log and a `note`.
        """
        self.require_this_release("a whole log", since="0.6.0")
        target = f"{job_path(job)}/frames/{frame}/log/whole?{urlencode({'log_id': log_id})}"
        return self._read(WholeLog, self._request("GET", target, timeout=LONG_WAIT))

    def frame_thumbnail(self, job: str, frame: int) -> bytes:
        """Return a small JPEG file."""
        return b"".join(self._chunks(f"{job_path(job)}/frames/{frame}/thumbnail"))

    def frame_image(
        self, job: str, frame: int, *, full: bool = False, exposure: float = 0.0, layer: str = ""
    ) -> bytes:
        """Return a JPEG file of screen size, or with `full` a PNG file of all pixels."""
        size = "full" if full else "preview"
        path = f"{job_path(job)}/frames/{frame}/image"
        return b"".join(self._chunks(path, size=size, exposure=str(exposure), layer=layer))

    def download_frame(self, job: str, frame: int, formats: Sequence[str] = ()) -> Iterator[bytes]:
        """Yield a frame's file, or a zip archive if it has several."""
        return self._chunks(f"{job_path(job)}/frames/{frame}/download", format=",".join(formats))

    def download_frames(self, job: str, frames: str = "", formats: Sequence[str] = ()) -> Iterator[bytes]:
        """Yield a zip archive of the finished frames, or of those in the frame set `frames`."""
        return self._chunks(f"{job_path(job)}/frames.zip", frames=frames, format=",".join(formats))
