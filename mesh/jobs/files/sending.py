"""Stores the files of a scene on the node, from the client's side."""

from __future__ import annotations

import errno
import os
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from mesh.api.bodies.core import SceneFile
from mesh.api.bodies.uploads import UploadPurpose, UploadRequest, UploadStatus
from mesh.api.client import ApiClient
from mesh.api.errors import RefusedByNode, UnreadableSceneFile
from mesh.blocks.errors import DiskFull, FileChanged, NoRoomToStore
from mesh.blocks.marks import mark_from, mark_of
from mesh.blocks.meter import Meter
from mesh.config.paths import anchored
from mesh.errors import ExitCode, MeshError, NotMounted, StorageFailed
from mesh.model.ids import Digest
from mesh.model.transfer import STORING, TransferStatus
from mesh.scenes.pack import SceneFile as LocalFile
from mesh.system import resources
from mesh.system.changes import stamp_of

MAX_SENT_FILES, MAX_SENT_BYTES = 32, 32_000_000
"""A scene within both limits is sent file by file. That is fast enough."""
_CROWDED_BYTES = 2_000_000_000
"""With more free space than this, such a scene always has room."""
_MAX_UPLOADS = 3
REPORT_SECONDS = 0.5
_OUT_OF_SPACE = (DiskFull.kind, NoRoomToStore.kind, "SceneNotKept")
_TEMPORARY = (*_OUT_OF_SPACE, FileChanged.kind, StorageFailed.kind, NotMounted.kind)

Progress = Callable[[TransferStatus], None]
StoredScene = Digest | tuple[SceneFile, ...]
"""The root of a scene's file table, or the blob of each file."""


class UnknownUpload(MeshError):
    """The node has no upload {upload!r}. An upload stops when it is not polled. Start it again, and it resumes."""

    kind = "UnknownUpload"


def is_temporary_failure(error: MeshError) -> bool:
    """Whether an unattended request should wait and try again. Of several errors, each must be temporary."""
    return error.exit_code is ExitCode.NO_MESH or all(map(_is_temporary, _causes(error)))


def is_out_of_space(error: MeshError) -> bool:
    """Whether the node has no room for a scene. Other jobs free theirs when they end."""
    return all(_kind(cause) in _OUT_OF_SPACE for cause in _causes(error))


def can_never_fit(error: MeshError) -> bool:
    """Whether the node would have no room for a scene even if all other jobs had ended."""
    return is_out_of_space(error) and any(cause.needs_person for cause in _causes(error))


def is_read_only(error: MeshError) -> bool:
    """A drive that was pulled out often comes back read-only, until its owner has repaired it."""
    os_errors = (cause.__cause__ for cause in _causes(error))
    return all(isinstance(found, OSError) and found.errno == errno.EROFS for found in os_errors)


def _is_temporary(error: MeshError) -> bool:
    return error.exit_code is ExitCode.NO_MESH or _kind(error) in _TEMPORARY or is_read_only(error)


def _causes(error: MeshError) -> Iterator[MeshError]:
    """Yield the individual errors, without the wrappers that name their places."""
    for part in error.each:
        if part.cause is None:
            yield part
        else:
            yield from _causes(part.cause)


def _kind(error: MeshError) -> object:
    return error.details["kind"] if isinstance(error, RefusedByNode) else error.kind


def is_large(files: Sequence[LocalFile]) -> bool:
    return len(files) > MAX_SENT_FILES or sum(file.size for file in files) > MAX_SENT_BYTES


def store_scene(
    client: ApiClient,
    files: Sequence[LocalFile],
    sent: Callable[[int], None],
    progress: Progress,
    purpose: UploadPurpose | None = None,
) -> StoredScene:
    """Store the files that the node does not have yet.

    `sent` is called with the size of each file. Raises UnreadableSceneFile, FileChanged and the node's errors.
    """
    # Only if the node reads the files itself can it tell other nodes where they are on a volume, and check their room first.
    if (is_large(files) or client.has_volumes() or _is_crowded(client)) and (
        scene := _have_read(client, files, purpose, progress)
    ) is not None:
        for file in files:
            sent(file.size)
        return scene
    return _send(client, files, sent, progress)


def restore_scene(client: ApiClient, files: Sequence[LocalFile]) -> None:
    """Store a job's scene again. A job also needs the list of its files, which the node stores only if it reads them itself.

    Raises as `store_scene` does.
    """
    if _have_read(client, files, None, _ignore) is None:
        _send(client, files, _ignore, _ignore)


def compare_with_stored(
    client: ApiClient, files: Sequence[LocalFile], scene: StoredScene, suspects: Collection[Path]
) -> None:
    """Store the `suspects` among the files of `scene` again. Raises FileChanged if that gives other blobs."""
    doubted = [file for file in files if file.local in suspects]
    if not doubted:
        return
    if isinstance(scene, tuple):
        stored = set(scene)
        for file, again in zip(doubted, _send(client, doubted, _ignore, _ignore), strict=True):
            if again not in stored:
                raise FileChanged(file=file.local)
    elif _have_read(client, files, None, _ignore) not in (scene, None):
        raise FileChanged(file=doubted[0].local)


def _ignore(_progress: object) -> None:
    pass


def _is_crowded(client: ApiClient) -> bool:
    from mesh.config.load import load_config

    with suppress(OSError, MeshError):
        cache = client.paths.blocks(load_config(client.paths.config_file).cache)
        return resources.disk_usage(cache).free < _CROWDED_BYTES
    return False


def describe(files: Sequence[LocalFile], purpose: UploadPurpose | None = None) -> UploadRequest:
    """Raises UnreadableSceneFile."""
    return _request(files, _statuses(files), purpose)


def _request(
    files: Sequence[LocalFile], statuses: Sequence[os.stat_result], purpose: UploadPurpose | None
) -> UploadRequest:
    return UploadRequest(
        names=tuple(file.tree_path for file in files),
        paths=tuple(anchored(file.local) for file in files),
        marks=tuple(map(mark_from, statuses)),
        sizes=tuple(status.st_size for status in statuses),
        purpose=purpose,
    )


def _statuses(files: Sequence[LocalFile]) -> list[os.stat_result]:
    return [_status(anchored(file.local)) for file in files]


def _status(path: str) -> os.stat_result:
    try:
        return os.stat(path)
    except OSError as error:
        raise UnreadableSceneFile(file=path, reason=error.strerror) from error


def _have_read(
    client: ApiClient, files: Sequence[LocalFile], purpose: UploadPurpose | None, progress: Progress
) -> Digest | None:
    """Have the node read the files. Returns None if it cannot, for example because it runs in a container.

    The node reads a file only under the mark that it was given, so the upload starts again if only a mark has changed.
    """
    for _ in range(_MAX_UPLOADS):
        statuses = _statuses(files)
        request = _request(files, statuses, purpose)
        status = _upload(client, request, progress)
        if status is None or status.unreadable not in request.paths:
            return status.scene if status else None
        before, now = statuses[request.paths.index(status.unreadable)], _status(status.unreadable)
        if stamp_of(now) != stamp_of(before):
            raise FileChanged(file=status.unreadable)
        if mark_from(now) == mark_from(before):
            break
    return None


def _upload(client: ApiClient, request: UploadRequest, progress: Progress) -> UploadStatus | None:
    """Return the last status of an upload, or None if the running node is of a release without uploads."""
    try:
        status = client.start_upload(request)
    except RefusedByNode as error:
        if error.details["kind"] != "BadRequest":
            raise
        return None
    while status.scene is None and not status.unreadable:
        if status.transfer is not None:
            progress(status.transfer)
        status = _poll(client, request, status.upload)
    return status


def _poll(client: ApiClient, request: UploadRequest, upload: str) -> UploadStatus:
    try:
        return client.upload(upload)
    except RefusedByNode as error:
        if error.details["kind"] != UnknownUpload.kind:
            raise
        return client.start_upload(request)  # this process was suspended for a while


def _send(
    client: ApiClient, files: Sequence[LocalFile], sent: Callable[[int], None], progress: Progress
) -> tuple[SceneFile, ...]:
    marks = tuple(mark_of(file.local) for file in files)
    known = client.known_blobs(marks)
    reported = time.monotonic()
    meter = Meter(
        STORING, sum(file.size for file, there in zip(files, known, strict=True) if not there), reported
    )

    def advance(size: int) -> None:
        nonlocal reported
        meter.advance(size)
        now = time.monotonic()
        if now - reported >= REPORT_SECONDS and (status := meter.status(now)):
            reported = now
            progress(status)

    blobs = []
    for file, mark, there in zip(files, marks, known, strict=True):
        stored = there or client.put_blob(file.local, file.tree_path, mark, advance)
        blobs.append(SceneFile(file.tree_path, stored.blob, stored.size))
        sent(stored.size)
    return tuple(blobs)
