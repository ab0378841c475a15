"""Reads an archive, which may come from anybody: checks its description, verifies its members and extracts its scene."""

from __future__ import annotations

import hashlib
import json
import re
import struct
import zipfile
import zlib
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from mesh.api.client.base import CHUNK
from mesh.api.convert import from_json
from mesh.blocks.errors import BadTree
from mesh.blocks.tree import check_limits, check_path, check_paths
from mesh.errors import ExitCode, MeshError, marked
from mesh.jobs.inputs.archives.layout import CHECKSUMS, DESCRIPTION, FORMAT, SCENE, ArchivedJob
from mesh.model.controls import JobControls
from mesh.model.frames import parse_ranges
from mesh.model.litter import has_litter
from mesh.model.words import harmless, size
from mesh.scenes.pack import SceneFile as LocalFile
from mesh.system import resources
from mesh.wire.codec import Unencodable, encode_record

_MAX_BYTES = {DESCRIPTION: 16 << 20, CHECKSUMS: 512 << 20}
_CHECKSUM = re.compile(r"([0-9a-f]{64}) [ *](.+)")
_FRAME_FILE = re.compile(r"\*[^/\\]*")
_DAMAGED = (
    zipfile.BadZipFile,
    zlib.error,
    struct.error,
    EOFError,
    ValueError,
    NotImplementedError,
    OverflowError,
)
"""What zipfile raises for damaged data."""


class UnusableArchive(MeshError):
    """{file} is not a usable archive of a job: {reason}."""

    kind = "UnusableArchive"
    exit_code = ExitCode.USAGE

    def __init__(self, file: Path, reason: object) -> None:
        super().__init__(file=file, reason=harmless(str(reason)).rstrip(".")[:500])


class JobArchive:
    """An open archive. Its methods raise UnusableArchive."""

    def __init__(self, file: Path, archive: zipfile.ZipFile) -> None:
        self._file, self._archive = file, archive
        members = [member for member in archive.infolist() if not member.filename.endswith("/")]
        self._members = {member.filename: member for member in members}
        if len(self._members) < len(members):
            ((name, _),) = Counter(member.filename for member in members).most_common(1)
            raise UnusableArchive(file, f"it has several files named {name!r}")
        if not self._members.keys() >= _MAX_BYTES.keys():
            hint = "If it is a zipped project, unpack it and submit the scene file"
            raise UnusableArchive(
                file,
                marked(
                    "it lacks {description} or {checksums}, which `mesh archive` writes. {hint}",
                    description=DESCRIPTION,
                    checksums=CHECKSUMS,
                    hint=hint,
                ),
            )
        lines = self._read(CHECKSUMS).decode("utf-8", "replace").split("\n")
        self._checksums = {match[2]: match[1] for line in lines if (match := _CHECKSUM.fullmatch(line))}
        self.job = self._describe()

    @property
    def count(self) -> int:
        return len(self._members)

    @property
    def size(self) -> int:
        return sum(member.file_size for member in self._members.values())

    def problems(self, progress: Callable[[int], None]) -> Iterator[str]:
        """Read every member, and describe each that is missing, damaged or unexpected."""
        members = {name for name in self._members if not has_litter(name)}  # it may have been zipped again
        for name in sorted((members | self._checksums.keys()) - {CHECKSUMS}):
            try:
                for chunk in self._verified(name):
                    progress(len(chunk))
            except UnusableArchive as error:
                yield str(error.details["reason"])

    def extract_scene(self, folder: Path) -> tuple[LocalFile, ...]:
        """Write the scene into an empty folder, as regular files only. The scene file comes first. Raises ProjectTooLarge."""
        names = [name for name in {SCENE + self.job.entry: "", **self._checksums} if name.startswith(SCENE)]
        try:
            check_paths([name.removeprefix(SCENE) for name in names])
        except BadTree as error:
            raise UnusableArchive(self._file, error.details["reason"]) from None
        total = sum(self._members[name].file_size for name in names if name in self._members)
        check_limits(len(names), total)
        if total > resources.disk_usage(folder).free:
            reason = f"its scene needs {size(total)} in {folder.parent}. Free some space, or set TMPDIR to a larger disk"
            raise UnusableArchive(self._file, reason)
        extracted = []
        for name in names:
            path = name.removeprefix(SCENE)
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            with (folder / path).open("xb") as target:
                target.writelines(self._verified(name))
                extracted.append(LocalFile(path, folder / path, target.tell()))
        return tuple(extracted)

    def _describe(self) -> ArchivedJob:
        data = self._read(DESCRIPTION)
        if hashlib.sha256(data).hexdigest() != self._checksums.get(DESCRIPTION):
            raise UnusableArchive(self._file, f"{DESCRIPTION} does not match its checksum")
        try:
            given = json.loads(data)
            if isinstance(given, dict) and given.get("format", FORMAT) != FORMAT:
                raise UnusableArchive(
                    self._file, f"it has format {given['format']}. Upgrade mesh on this machine"
                )
            job = from_json(ArchivedJob, given, DESCRIPTION)
            encode_record(job.picture)  # checks its bounds
            encode_record(JobControls.of(job))
        except (ValueError, RecursionError, Unencodable) as error:
            raise UnusableArchive(self._file, f"its description is not valid ({error})") from None
        if not all(_FRAME_FILE.fullmatch(name) and name.isprintable() for name in job.picture.files):
            raise UnusableArchive(self._file, "the file names of its frames are not valid")
        if SCENE + job.entry not in self._checksums:
            raise UnusableArchive(self._file, f"it lacks its scene file {job.entry!r}")
        for frames in filter(None, (job.frames, job.rendered)):
            parse_ranges(frames)
        return job

    def _read(self, name: str) -> bytes:
        if self._members[name].file_size > _MAX_BYTES[name]:
            raise UnusableArchive(self._file, f"{name} is larger than {size(_MAX_BYTES[name])}")
        return b"".join(self._chunks(name))

    def _verified(self, name: str) -> Iterator[bytes]:
        try:
            check_path(name)
        except BadTree as error:
            raise UnusableArchive(self._file, error.details["reason"]) from None
        if name not in self._members:
            raise UnusableArchive(self._file, f"{name} is missing")
        if name not in self._checksums:
            raise UnusableArchive(self._file, f"{name} is not listed in {CHECKSUMS}")
        digest = hashlib.sha256()
        for chunk in self._chunks(name):
            digest.update(chunk)
            yield chunk
        if digest.hexdigest() != self._checksums[name]:
            raise UnusableArchive(self._file, f"{name} does not match its checksum")

    def _chunks(self, name: str) -> Iterator[bytes]:
        """zipfile stops at the declared size, but limits its memory only for these two methods."""
        member = self._members[name]
        if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED) or member.flag_bits & 1:
            raise UnusableArchive(self._file, f"{name} is encrypted, or not compressed with deflate")
        try:
            with self._archive.open(member) as stream:
                while chunk := stream.read(CHUNK):
                    yield chunk
        except (*_DAMAGED, OSError) as error:
            raise UnusableArchive(self._file, f"{name} is damaged ({error})") from None


@contextmanager
def open_archive(file: Path) -> Iterator[JobArchive]:
    """Raises UnusableArchive and BadFrameSet."""
    try:
        archive = zipfile.ZipFile(file)
    except OSError as error:
        raise UnusableArchive(file, f"it cannot be read ({error.strerror})") from None
    except _DAMAGED:
        raise UnusableArchive(file, "it is not a zip file, or it is truncated") from None
    with archive:
        yield JobArchive(file, archive)
