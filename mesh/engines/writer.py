"""The frame writer process: `python -m mesh.engines.writer`. Puts payloads together and encodes images.

A child of the command that collects, so that frames belong to whoever collects them, and image libraries
stay out of the command and of the node. Answers one request after another until its input closes.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path

from mesh.engines.complete import is_complete
from mesh.engines.finished import BadFiles, FileInTheWay, unpack
from mesh.engines.memory import FrameTooLarge
from mesh.engines.pieces import pixels_of
from mesh.engines.protocol import (
    CheckLook,
    Existing,
    MakePreview,
    WriteFailed,
    WriteFrame,
    Written,
    answer_all,
)
from mesh.errors import ExitCode, MeshError
from mesh.model.look import Look, Metering
from mesh.render import ocio, output
from mesh.render.denoise import denoised
from mesh.render.pixels import BadPixels
from mesh.render.preview import write_preview
from mesh.render.views import middle_grey
from mesh.system import resources
from mesh.wire.base import Message


def answer(request: Message) -> Message:
    """What became of one request."""
    match request:
        case WriteFrame():
            return _report(f"frame {request.frame}", lambda: _write_frame(request))
        case MakePreview():
            return _report("the preview", lambda: _make_preview(request))
        case CheckLook():
            return _report("the look", lambda: _check_look(request))
        case _:
            raise ValueError(f"the writer received an unexpected {type(request).__name__} request")


def _report(what: str, write: Callable[[], Written]) -> Message:
    try:
        return write()
    except (BadFiles, BadPixels, output.FrameIncomplete) as error:
        return WriteFailed(str(error), int(error.exit_code), useless=True)
    except MeshError as error:
        return WriteFailed(str(error), int(error.exit_code), in_the_way=isinstance(error, FileInTheWay))
    except MemoryError:
        large = FrameTooLarge(what=what[0].upper() + what[1:], total=resources.machine_memory() / 1e9)
        return WriteFailed(str(large), int(large.exit_code))
    except OSError as error:
        return WriteFailed(f"{error.filename} cannot be read: {error.strerror}.", int(ExitCode.REFUSED))


def _write_frame(request: WriteFrame) -> Written:
    payloads = [Path(payload) for payload in request.payloads]
    if request.picture.files:
        return _write_files(request, payloads)
    scratch = payloads[0].parent if payloads else None
    pieces = (pixels_of(payload, request.picture, request.frame) for payload in payloads)
    assembled = output.assemble(pieces, scratch)
    kept = tuple(
        file for file in request.files if request.existing is Existing.SKIP and is_complete(Path(file))
    )
    look = _look_for(assembled, request.look)
    remarks = [
        output.write_frame(assembled, Path(file), request.metadata, look)
        for file in request.files
        if file not in kept
    ]
    remark = next(filter(None, remarks), None)
    return Written(_named(request.files), remark, assembled.notes.exposure, kept)


def _look_for(frame: output.Frame, look: Look) -> Look:
    """With `--exposure auto`, a frame whose job has no exposure is metered by itself, as release b57ee70 did."""
    if look.metering is not Metering.ALWAYS or frame.notes.exposure is not None:
        return look
    color = denoised(frame.pixels, frame.planes) if look.denoise else frame.pixels[:, :, :3]
    return replace(look, exposure=look.exposure + (middle_grey(color) or 0.0))


def _write_files(request: WriteFrame, payloads: list[Path]) -> Written:
    try:
        files = unpack(payloads, Path(request.name), request.existing, request.picture.files)
    except OSError as error:
        raise output.FrameNotWritten(path=request.name, reason=error.strerror or error) from error
    kept = tuple(str(file) for file, written in files.items() if not written)
    return Written(_named(map(str, files)), kept=kept)


def _check_look(request: CheckLook) -> Written:
    if request.look.ocio is not None:
        ocio.checked(request.look.ocio)
    return Written(())


def _make_preview(request: MakePreview) -> Written:
    write_preview([Path(file) for file in request.files], Path(request.target), request.fps)
    return Written(_named((request.target,)))


def _named(files: Iterable[str]) -> tuple[tuple[str, str], ...]:
    """Each with its SHA-256."""
    named = []
    for file in files:
        with open(file, "rb") as stream:
            named.append((file, hashlib.file_digest(stream, "sha256").hexdigest()))
    return tuple(named)


def main() -> None:
    resources.limit_memory(resources.machine_memory())
    answer_all(answer)


if __name__ == "__main__":
    main()
