"""A held delivery names the destination, and quotes neither a temporary path nor advice for `mesh collect`."""

import errno
import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from mesh.engines.output import writer, writer_images
from mesh.engines.output.writer_client import WriterDied, WriterRefused
from mesh.engines.protocol import MakePreview
from mesh.jobs.results.outputs import NoRoomForFrame, OutputDiskFull, UnwritableFolder
from mesh.render.output import FrameNotWritten
from mesh.services.delivery.problems import why_not_written

FOLDER = Path("out")
TEMPORARY = "out/.mesh-1234/5678/a.0001"


def os_error(number: int) -> OSError:
    return OSError(number, os.strerror(number), TEMPORARY)


def not_written(cause: OSError | None) -> FrameNotWritten:
    error = FrameNotWritten(path=TEMPORARY, reason="the file is cut off")
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (not_written(os_error(errno.ENOSPC)), "The disk of out is full"),
        (not_written(os_error(errno.EACCES)), "Frames can no longer be written to out: Permission denied"),
        (not_written(None), "Frames can no longer be written to out: the file is cut off"),
        (os_error(errno.ENOENT), "Frames can no longer be written to out: No such file or directory"),
    ],
)
def test_an_error_of_the_writer_is_reported_for_the_destination(error, expected, monkeypatch):
    def fail(_request):
        raise error

    monkeypatch.setattr(writer_images, "answer", fail)
    answer = writer.answer(MakePreview(files=(), target=TEMPORARY, fps=24))
    refusal = WriterRefused(reason=answer.reason, code=answer.exit_code, answer=answer)
    assert TEMPORARY in str(refusal), "a command still gets the whole message"
    assert why_not_written(refusal, FOLDER) == expected


@pytest.mark.parametrize(
    "error",
    [
        os_error(errno.EIO),
        UnwritableFolder(folder=TEMPORARY, reason="Permission denied"),
        NoRoomForFrame(need=2.0, folder=FOLDER, free=1.0),
        WriterDied(what="frame 1", how="status 9"),
        ValueError(TEMPORARY),
    ],
)
def test_no_other_error_brings_an_option_or_a_temporary_path(error):
    reason = why_not_written(error, FOLDER)
    assert reason and " -" not in reason and ".mesh-" not in reason


@pytest.mark.skipif(os.name != "posix", reason="links and permissions differ on Windows")
def test_an_error_is_explained_by_what_the_path_shows(tmp_path, monkeypatch):
    link, file = tmp_path / "link", tmp_path / "file"
    link.symlink_to(tmp_path / "moved")
    file.touch()
    monkeypatch.setattr(os, "access", lambda *_: False)  # root may write anywhere
    for folder, number, expected in (
        (link / "shot", errno.EEXIST, f"{link} is a link whose target does not exist"),
        (file / "shot", errno.ENOTDIR, f"{file} is a file, not a folder"),
        (tmp_path / "new", errno.EROFS, f"{tmp_path} is on a drive that is mounted read-only"),
        (tmp_path / "new", errno.EACCES, f"{tmp_path} has the permissions drwx------ and belongs to"),
    ):
        assert expected in why_not_written(os_error(number), folder)


@pytest.mark.skipif(os.name != "posix", reason="Windows has no limit on inodes")
@pytest.mark.parametrize(
    ("inodes", "free_inodes", "free_blocks", "is_named"),
    [(100, 0, 900, True), (100, 2, 900, True), (100, 50, 900, False), (100, 0, 0, False), (0, 0, 900, False)],
)
def test_a_disk_with_space_but_no_inodes_is_not_called_full(
    inodes, free_inodes, free_blocks, is_named, monkeypatch
):
    disk = Mock(f_files=inodes, f_favail=free_inodes, f_blocks=1000, f_bavail=free_blocks)
    monkeypatch.setattr(os, "statvfs", lambda _: disk)
    refusal = WriterRefused(reason="", code=1, answer=Mock(is_disk_full=True))
    for error in (os_error(errno.ENOSPC), OutputDiskFull(folder=FOLDER), refusal):
        reason = why_not_written(error, FOLDER)
        assert reason.startswith("The disk of out ")
        assert reason.endswith("number of files (inodes)" if is_named else "is full")
    assert "inodes" not in why_not_written(os_error(errno.EIO), FOLDER)
