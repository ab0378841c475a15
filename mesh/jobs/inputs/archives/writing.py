"""Streams a job into a zip file. Only one frame at a time is on the disk beside the archive."""

from __future__ import annotations

import hashlib
import json
import stat
import time
import zipfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import BinaryIO

from mesh import __version__
from mesh.api.bodies.core import JobDetail, JobPlan
from mesh.api.client import ApiClient
from mesh.api.client.base import CHUNK
from mesh.api.convert import Json, to_json
from mesh.api.errors import RefusedByNode
from mesh.engines.options import unpack
from mesh.engines.output.writer_client import WriterClient
from mesh.engines.protocol import Existing
from mesh.engines.registry import engine
from mesh.errors import ExitCode, MeshError, marked
from mesh.jobs.inputs.archives.layout import CHECKSUMS, DESCRIPTION, FORMAT, FRAMES, LOGS, SCENE, ArchivedJob
from mesh.jobs.results.collection import Collector, FrameWritten
from mesh.jobs.results.outputs import OutputPattern, disk_error, parse_output, work_folder
from mesh.model.controls import JobControls
from mesh.model.features import Feature
from mesh.model.frames import format_frames, parse_frames
from mesh.system import files

_LOG_SECONDS = 10.0


class BadArchiveName(MeshError):
    """The archive {file} cannot be written: {reason}."""

    kind = "BadArchiveName"
    exit_code = ExitCode.USAGE


class RerenderedMeanwhile(MeshError):
    """Frames of {name} were rendered again while it was being archived, so nothing was written. Run the command again."""

    kind = "RerenderedMeanwhile"


class _Members:
    """Adds members to a zip, and remembers their checksums."""

    def __init__(self, archive: zipfile.ZipFile, progress: Callable[[int], None]) -> None:
        self.checksums: dict[str, str] = {}
        self._archive = archive
        self._progress = progress

    def add(self, name: str, chunks: Iterable[bytes], size: int, *, compress: bool = True) -> None:
        member = zipfile.ZipInfo(name, time.localtime()[:6])
        member.file_size = size  # decides whether it needs ZIP64
        member.external_attr = (stat.S_IFREG | 0o644) << 16
        member.compress_type = zipfile.ZIP_DEFLATED if compress else zipfile.ZIP_STORED
        digest = hashlib.sha256()
        with self._archive.open(member, "w") as stream:
            for chunk in chunks:
                digest.update(chunk)
                stream.write(chunk)
                self._progress(len(chunk))
        self.checksums[name] = digest.hexdigest()

    def add_text(self, name: str, text: str) -> None:
        data = text.encode()
        self.add(name, (data,), len(data))


def check_target(file: Path, *, overwrite: bool) -> None:
    """Raises BadArchiveName."""
    if file.suffix.lower() != ".zip" or file.is_dir():
        raise BadArchiveName(file=file, reason="give the name of a file that ends in .zip")
    if file.exists() and not overwrite:
        raise BadArchiveName(file=file, reason=marked("it already exists. Add --overwrite to replace it"))


def write_archive(
    client: ApiClient, job: str, file: Path, *, overwrite: bool, progress: Callable[[int], None]
) -> ArchivedJob:
    """Archive a job that has ended. `file` appears only once it is complete. `progress` gets the size of each piece.

    Raises BadArchiveName, RerenderedMeanwhile, and the errors of the node, the collector and the disk.
    """
    plan, detail = client.plan(job), client.job(job)
    described = _describe(plan, detail)
    with work_folder(OutputPattern(file.parent, file.stem, (file.suffix,))) as work:
        unfinished = work / "archive.part"
        try:
            with unfinished.open("wb") as stream:
                with zipfile.ZipFile(stream, "w") as archive:
                    members = _Members(archive, progress)
                    members.add_text(DESCRIPTION, _description(described, detail))
                    for one in plan.all_files:
                        members.add(SCENE + one.path, client.get_blob(one.blob, job), one.size)
                    _add_frames(members, client, job, described, work)
                    _add_logs(members, client, job, detail)
                    sums = members.checksums.items()
                    members.add_text(CHECKSUMS, "".join(f"{digest}  {name}\n" for name, digest in sums))
                files.sync_file(stream)
            check_target(file, overwrite=overwrite)
            files.replace(unfinished, file)
        except OSError as error:
            raise disk_error(error, file.parent) from error
    with suppress(OSError):  # some network file systems cannot sync a folder
        files.sync(file.parent)
    return described


def _describe(plan: JobPlan, detail: JobDetail) -> ArchivedJob:
    manifest = plan.manifest
    # Edits can add or remove the controls that an archive keeps, and 0.2.0 would ignore them.
    features = manifest.features & ~Feature.JOB_CONTROLS
    if limits := JobControls.of(detail.status).limits():
        features |= Feature.JOB_CONTROLS
    return ArchivedJob(
        FORMAT,
        manifest.name,
        manifest.engine,
        manifest.build,
        manifest.entry,
        format_frames(manifest.frames),
        detail.done,
        manifest.picture,
        manifest.options,
        manifest.needs,
        features,
        detail.status.memory_bytes,
        detail.status.source,
        manifest.progressive,
        **limits,
    )


def _description(job: ArchivedJob, detail: JobDetail) -> str:
    """Return `job.json`. Its keys `settings` and `status` are for people, and are never read back."""
    settings: Json = None
    with suppress(MeshError):  # this machine need not have the engine
        settings = to_json(unpack(engine(job.engine).options, job.options, job.engine))
    more = {"release": __version__, "settings": settings, "status": to_json(detail.status)}
    return json.dumps(to_json(job) | more, indent=2, ensure_ascii=False) + "\n"


def _add_frames(members: _Members, client: ApiClient, job: str, described: ArchivedJob, work: Path) -> None:
    """Add the frames as `mesh collect` writes them. Images are compressed already."""
    if not described.rendered:
        return
    missing, folder = set(parse_frames(described.rendered)), work / FRAMES
    folder.mkdir()
    pattern = parse_output(f"{folder}/", described.name, (), len(missing), described.picture.files)
    with WriterClient() as writer:
        collector = Collector(
            client,
            writer,
            job,
            tuple(missing),
            pattern,
            work,
            existing=Existing.OVERWRITE,
            until_job_ends=False,
        )
        for written in (update for update in collector.run() if isinstance(update, FrameWritten)):
            if written.frame not in missing:
                raise RerenderedMeanwhile(name=described.name)
            missing.remove(written.frame)
            for path in (Path(name) for name, _ in written.files):
                name = FRAMES + path.relative_to(folder).as_posix()
                if name not in members.checksums:  # a File Output node may write one name for all frames
                    with path.open("rb") as source:
                        members.add(name, _chunks(source), path.stat().st_size, compress=False)
                files.remove(path)
    if missing:
        raise RerenderedMeanwhile(name=described.name)


def _chunks(source: BinaryIO) -> Iterator[bytes]:
    return iter(partial(source.read, CHUNK), b"")


def _add_logs(members: _Members, client: ApiClient, job: str, detail: JobDetail) -> None:
    """Add a file for each frame that was attempted, with the end of the renderer's log for each attempt."""
    for frame in parse_frames(detail.status.frames):
        parts = []
        for attempt in client.attempts(job, frame).attempts:
            outcome = f"failed: {attempt.failure}" if attempt.failure else f"took {attempt.seconds:.1f} s"
            buckets = f"buckets {attempt.start}-{attempt.stop - 1} of {attempt.of_buckets}"
            parts.append(f"== frame {frame}, {buckets}, on {attempt.node}: {outcome}")
            try:
                log = b"".join(client.get_blob(attempt.log, job, _LOG_SECONDS)) if attempt.log else b""
                parts += log.decode("utf-8", "replace").splitlines()
            except RefusedByNode as error:
                parts.append(f"({error})")
        if parts:
            members.add_text(f"{LOGS}{frame:04d}.log", "\n".join(parts) + "\n")
