"""The part of the frame writer that needs image libraries. Frames that a renderer wrote as files do without it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from mesh.engines.output.writer_files import with_digests
from mesh.engines.payloads.complete import is_complete
from mesh.engines.payloads.pieces import pixels_of
from mesh.engines.protocol import CheckLook, Existing, MakePreview, WriteFailed, WriteFrame, Written
from mesh.media import color_spaces
from mesh.media.settings import ViewTransform
from mesh.model.look import Look, Metering
from mesh.render import ocio, output
from mesh.render.denoise import denoised
from mesh.render.pixels import BadPixels
from mesh.render.preview import write_preview
from mesh.render.views import middle_grey


def answer(request: WriteFrame | MakePreview | CheckLook) -> Written | WriteFailed:
    match request:
        case WriteFrame():
            try:
                return _write_frame(request)
            except (BadPixels, output.FrameIncomplete) as error:
                return WriteFailed(str(error), int(error.exit_code), useless=True)
        case MakePreview():
            write_preview([Path(file) for file in request.files], Path(request.target), request.fps)
            return Written(with_digests((request.target,)))
        case CheckLook():
            if request.look.ocio is not None:
                ocio.checked(request.look.ocio)
            if request.colorspace or request.result:
                from mesh.media.conversion import checked_view

                color = color_spaces.named(request.colorspace or "linear")
                checked_view(ViewTransform(ocio=request.look.ocio), color, request.result)
            return Written(())


def _write_frame(request: WriteFrame) -> Written:
    payloads = [Path(payload) for payload in request.payloads]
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
    return Written(with_digests(request.files), remark, assembled.notes.exposure, kept)


def _look_for(frame: output.Frame, look: Look) -> Look:
    """With `--exposure auto`, a frame whose job has no exposure is metered by itself, as release b57ee70 did."""
    if look.metering is not Metering.ALWAYS or frame.notes.exposure is not None:
        return look
    color = denoised(frame.pixels, frame.planes) if look.denoise else frame.pixels[:, :, :3]
    return replace(look, exposure=look.exposure + (middle_grey(color) or 0.0))
