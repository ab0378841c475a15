"""The frame writer process: `python -m mesh.engines.output.writer [--preload]`. It turns payloads into a frame's files.

It is a child of the collecting command, so the frames belong to that user and image libraries stay out of the command and
the node. Those libraries are half of its start-up time, so it loads them only when they are needed, or at once with
`--preload`. It answers one request after another until its input closes.
"""

from __future__ import annotations

import errno
import importlib
import sys
from dataclasses import replace

from mesh.engines.output.writer_files import write_files
from mesh.engines.payloads.finished import BadFiles, FileInTheWay
from mesh.engines.protocol import CheckLook, MakePreview, WriteFailed, WriteFrame, answer_all
from mesh.engines.support.memory import FrameTooLarge
from mesh.errors import ExitCode, MeshError
from mesh.system import resources
from mesh.system.busy import why_in_use
from mesh.wire.base import Message


def answer(request: Message) -> Message:
    """Carry out one request, and return its outcome."""
    match request:
        case WriteFrame():
            return _report(f"Frame {request.frame}", request)
        case MakePreview():
            return _report("The preview", request)
        case CheckLook():
            return _report("The look", request)
        case _:
            raise ValueError(f"the writer received an unexpected {type(request).__name__} request")


def _report(what: str, request: WriteFrame | MakePreview | CheckLook) -> Message:
    try:
        if isinstance(request, WriteFrame) and request.picture.files:
            return write_files(request)
        from mesh.engines.output import writer_images

        return writer_images.answer(request)
    except MeshError as error:
        if isinstance(error.__cause__, OSError) and (reason := why_in_use(error.__cause__)):
            return WriteFailed(reason, int(error.exit_code), in_use=True)
        useless, in_the_way = isinstance(error, BadFiles), isinstance(error, FileInTheWay)
        return replace(_failure(error), useless=useless, in_the_way=in_the_way)
    except MemoryError:
        return _failure(FrameTooLarge(what=what, total=resources.machine_memory() / 1e9))
    except OSError as error:
        failed = WriteFailed(f"{error.filename} cannot be read: {error.strerror}.", int(ExitCode.REFUSED))
        return _with_disk_error(failed, error)


def _failure(error: MeshError) -> WriteFailed:
    failed = WriteFailed(str(error), int(error.exit_code), brief=error.without_option_advice())
    if error.kind != "FrameNotWritten":  # importing the class would load the image libraries
        return failed
    if isinstance(error.__cause__, OSError):
        return _with_disk_error(failed, error.__cause__)
    return replace(failed, disk_reason=str(error.details["reason"]))


def _with_disk_error(failed: WriteFailed, error: OSError) -> WriteFailed:
    is_full = error.errno in (errno.ENOSPC, errno.EDQUOT)
    return replace(failed, disk_reason=error.strerror or "the disk has refused", is_disk_full=is_full)


def main() -> None:
    if "--preload" in sys.argv:
        importlib.import_module("mesh.engines.output.writer_images")
    resources.limit_memory(resources.machine_memory())
    answer_all(answer)


if __name__ == "__main__":
    main()
