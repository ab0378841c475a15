"""Makes a zip or a movie of a whole shot, from its jobs and from the delivered files that match their receipts."""

from __future__ import annotations

import hashlib
import os
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Sequence
from contextlib import aclosing, asynccontextmanager
from dataclasses import replace
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import TypeVar

import trio

from mesh.api.bodies.movies import MovieJobs, MovieRequest
from mesh.errors import MeshError
from mesh.jobs.inputs.job_files.reading import read_job_file
from mesh.jobs.results.outputs import Format, OutputPattern, file_name, parse_output
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.copying import files_in_formats
from mesh.jobs.shots.history import ShotHistory
from mesh.jobs.shots.movie_source import delivered_picture, picture_ending, private_copy
from mesh.jobs.shots.whole import DeliveredFile, WholeShot, partial_jobs
from mesh.model.frames import format_frames, frames_in_words
from mesh.model.ids import JobId
from mesh.model.shots import ShotState, ShotStatus
from mesh.node.runtime import Node
from mesh.services.delivery.threads import DiskThreads
from mesh.services.farm import Farm
from mesh.services.file_chunks import file_chunks
from mesh.services.movies.submitting import MovieSubmitter
from mesh.services.previews.downloads import FileStart, FileStream, zipped
from mesh.services.previews.interface import FrameDownload
from mesh.services.previews.service import NodePreviews, NothingToDownload
from mesh.services.projects.service import remove_folder
from mesh.system import files
from mesh.system.staging import new_folder

T = TypeVar("T")

_GAPS_FILE = "INCOMPLETE.txt"
_CHANGED_FILM = (
    "{name} has changed since its last update, so it may have other shots or frames than this zip."
)
_NOT_COMPARED = (
    "The shots could not be compared with {name}, so it may have other shots or frames than this zip. "
    "Download it again when the Film view has checked them."
)


class ShotFrames:
    """The methods raise ShotIncomplete, and the errors of the same request for one job."""

    def __init__(self, node: Node, farm: Farm, previews: NodePreviews) -> None:
        self._node, self._farm, self._previews = node, farm, previews
        self._threads = DiskThreads()

    async def archive(
        self, history: ShotHistory, frames: str, formats: Sequence[str], *, may_lack: bool
    ) -> FrameDownload:
        """As for one job, unfinished frames are left out, and with `may_lack` also lost ones. The zip's name says so."""
        shot = await self._whole(history, frames)
        if job := shot.only_job:
            return await self._previews.archive(job.job, shot.selection(job, shot.frames), formats)
        lacking = await self._on_drive(history, shot.lacking)
        if lacking and not may_lack:
            raise await self._on_drive(history, partial(shot.incomplete, lacking))
        pattern, present = _pattern(shot, formats), sorted(set(shot.frames).difference(lacking))
        for frame in present:
            if formats and frame not in shot.jobs:  # it must fail before the first byte is sent
                files_in_formats(shot, frame, pattern.endings)
        stream = self._files(shot, present, pattern, formats)
        if (first := await anext(stream, None)) is None:
            if lacking:
                raise await self._on_drive(history, partial(shot.incomplete, lacking))
            raise NothingToDownload(name=shot.name)
        ending = "_incomplete.zip" if lacking or shot.unfinished else ".zip"
        return FrameDownload(pattern.stem.removesuffix(".####") + ending, zipped(first, stream))

    async def film_archive(
        self,
        name: str,
        shots: Sequence[ShotStatus],
        history_of: Callable[[str], Awaitable[ShotHistory]],
        *,
        are_all_known: bool,
    ) -> FrameDownload:
        """The zip's name says whether it lacks anything. To find out, only files whose size or times have changed are read.

        Without `are_all_known`, the job file may have other shots than `shots`.
        """
        # The histories are read first, because the comparisons behind them expire during a long download.
        found: dict[str, WholeShot] = {}
        is_complete = True
        for status in shots:
            try:
                shot = found[status.shot] = await self._whole(await history_of(status.shot), "")
                is_complete = is_complete and await self._on_drive(shot.history, partial(_is_complete, shot))
            except MeshError:
                is_complete = False
        gaps = [_CHANGED_FILM.format(name=name)] if await self._has_changed_film(found.values()) else []
        if not (gaps or are_all_known):
            gaps.append(_NOT_COMPARED.format(name=name))
        stream = self._film_files(shots, found, gaps)
        ending = ".zip" if is_complete and not gaps else "_incomplete.zip"
        return FrameDownload(
            file_name(name.removesuffix(".toml")) + ending, zipped(await anext(stream), stream)
        )

    async def _has_changed_film(self, shots: Iterable[WholeShot]) -> bool:
        """The node does not follow a job file that has changed, so it cannot tell which shots that has now."""
        places = [shot.history.film for shot in shots if shot.history.film]
        if not places:
            return False
        file, digests = places[0].file, {place.digest for place in places}
        try:
            return await self._threads.run(os.path.dirname(file), partial(_differs_from, file, digests))
        except MeshError:
            return True

    async def _film_files(
        self, shots: Sequence[ShotStatus], found: dict[str, WholeShot], known_gaps: Sequence[str]
    ) -> FileStream:
        """It yields at least one file."""
        gaps, folders = list(known_gaps), Counter(file_name(shot.name).lower() for shot in shots)
        for status in shots:
            folder = file_name(status.name)
            folder += f"-{status.shot[:4]}" if folders[folder.lower()] > 1 else ""
            unreadable = f"{status.name} is left out, because its frames cannot be read now."
            if (shot := found.pop(status.shot, None)) is None:
                gaps.append(unreadable if status.versions else _why_no_versions(status))
                continue
            try:
                absent = {*await self._on_drive(shot.history, shot.lacking), *shot.unfinished}
                present = [frame for frame in shot.frames if frame not in absent]
                stream = self._files(shot, present, _pattern(shot, ()), ())
                item = await anext(stream, None)
            except MeshError:  # its message may name a path
                gaps.append(unreadable)
                continue
            if absent:
                gaps.append(f"{status.name} lacks {frames_in_words(sorted(absent))}.")
            async with aclosing(stream):
                while item is not None:
                    yield replace(item, name=f"{folder}/{item.name}") if isinstance(item, FileStart) else item
                    item = await anext(stream, None)
        if gaps:
            text = "".join(f"{gap}\n" for gap in gaps).encode()
            yield FileStart(_GAPS_FILE, len(text))
            yield text

    async def movie(self, history: ShotHistory, request: MovieRequest, sounds: Sequence[Path]) -> MovieJobs:
        shot, submitter = await self._whole(history, request.frames), MovieSubmitter(self._node, self._farm)
        if job := shot.only_job:
            return await submitter.submit(job.job, request, sounds, shot.selection(job, shot.frames))
        await self._on_drive(history, partial(shot.check_complete, is_finished=True))
        async with self._scratch() as work:
            paths = {frame: await self._picture(shot, frame, work) for frame in shot.frames}
            return await submitter.submit_files(shot, paths, request, sounds)

    async def _whole(self, history: ShotHistory, frames: str) -> WholeShot:
        rendered = {job: self._farm.job(JobId(bytes.fromhex(job))).done for job in partial_jobs(history)}
        find = partial(WholeShot, history, Records(self._node.paths), rendered, frames, may_name_paths=False)
        return await self._on_drive(history, find)

    async def _on_drive(self, history: ShotHistory, function: Callable[[], T]) -> T:
        """A page that plays a shot on a drive that hangs would otherwise use up the threads of the whole node."""
        return await self._threads.run(history.address.place, function)

    async def _delivered_picture(self, shot: WholeShot, frame: int) -> DeliveredFile | None:
        return await self._on_drive(shot.history, partial(delivered_picture, shot, frame))

    async def _copy(self, shot: WholeShot, file: DeliveredFile, work: Path) -> Path:
        return await self._on_drive(shot.history, partial(private_copy, shot, file, work))

    async def _files(
        self, shot: WholeShot, frames: Sequence[int], pattern: OutputPattern, formats: Sequence[str]
    ) -> FileStream:
        for job, run in groupby(frames, shot.jobs.get):
            if job is None:
                stream = self._delivered(shot, list(run), pattern, pattern.endings if formats else ())
            else:
                stream = await self._previews.files(job.job, format_frames(run), formats)
            async with aclosing(stream):
                async for item in stream:
                    yield item

    async def _delivered(
        self, shot: WholeShot, frames: Sequence[int], pattern: OutputPattern, endings: Sequence[str]
    ) -> FileStream:
        """Each file is copied first, so that no byte leaves the machine before all of them have matched the receipt."""
        async with self._scratch() as work:
            for frame in frames:
                for file in files_in_formats(shot, frame, endings) if endings else shot.files(frame):
                    copy = await self._copy(shot, file, work)
                    yield FileStart(file.name_for(pattern.file_name(frame)), copy.stat().st_size)
                    async with aclosing(file_chunks(copy)) as chunks:
                        async for chunk in chunks:
                            yield chunk
                    await trio.to_thread.run_sync(files.remove, copy)

    async def _picture(self, shot: WholeShot, frame: int, work: Path) -> Path:
        """Write the file of a frame that a movie shows into `work`."""
        if file := await self._delivered_picture(shot, frame):
            return await self._copy(shot, file, work)
        if frame not in shot.jobs:
            raise await self._on_drive(shot.history, partial(shot.incomplete, [frame]))
        ending = picture_ending(shot)
        formats = () if shot.renderer_files else (ending[1:],)
        name, target = _pattern(shot, formats).file_name(frame) + ending, work / f"{frame}{ending}"
        stream, is_wanted = await self._previews.files(shot.jobs[frame].job, str(frame), formats), False
        async with aclosing(stream), await trio.open_file(target, "wb") as output:
            async for item in stream:
                if isinstance(item, FileStart):
                    is_wanted = item.name == name
                elif is_wanted:
                    await output.write(item)
        if not target.stat().st_size:
            raise shot.incomplete([frame])
        return target

    @asynccontextmanager
    async def _scratch(self) -> AsyncGenerator[Path, None]:
        parent = self._node.paths.spool / "exports"  # the export service empties it when the node starts
        parent.mkdir(parents=True, exist_ok=True)
        folder = new_folder(parent)
        try:
            yield folder
        finally:
            with trio.CancelScope(shield=True):
                await remove_folder(folder)


def _why_no_versions(shot: ShotStatus) -> str:
    """An unchecked shot may have been rendered for another job file, or from another machine."""
    if shot.state is ShotState.UNCHECKED and shot.reason:
        return f"{shot.name} is left out: {shot.reason}."
    return f"{shot.name} has not been rendered yet."


def _is_complete(shot: WholeShot) -> bool:
    return shot.seems_complete() and not shot.lacking()


def _differs_from(job_file: str, digests: set[str]) -> bool:
    """A job file that is gone states nothing new. Raises BadJobFile."""
    return os.path.isfile(job_file) and digests != {hashlib.sha256(read_job_file(Path(job_file))).hexdigest()}


def _pattern(shot: WholeShot, formats: Sequence[str]) -> OutputPattern:
    chosen = [Format(name) for name in dict.fromkeys(formats)]
    return parse_output(None, shot.name, chosen, len(shot.all_frames), shot.renderer_files)
