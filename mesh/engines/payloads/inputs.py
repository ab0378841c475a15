"""The source frames that a job with inputs reads, as its renderer sees them.

The node passes each result of the source job as a file whose name has the frame number. Other nodes wrote these results, so
their content is checked here, inside the sandbox.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from mesh.engines.payloads.finished import BadFiles, copy_bytes, read_table
from mesh.engines.payloads.pieces import pixels_of
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId, short
from mesh.model.inputs import Inputs
from mesh.model.look import Look
from mesh.model.problems.actions import frames_option, job_command
from mesh.model.traits import Picture

if TYPE_CHECKING:
    from mesh.render.output import Frame

MAX_INPUT_BYTES = 64 << 30
"""The largest result of a source job that writes files."""


class BadInput(MeshError):
    """Frame {frame} of job {job} cannot be read: {reason}. Render it again with: {command}"""

    def __init__(self, frame: int, job: str, reason: object) -> None:
        command = job_command("rerender", job, *frames_option(str(frame)))
        super().__init__(frame=frame, job=job, reason=reason, command=command)

    kind = "BadInput"


@dataclass(frozen=True, slots=True)
class StoredFrame:
    """Implements `mesh.engines.contract.InputFrame`."""

    job: JobId
    picture: Picture
    frame: int
    payloads: Sequence[Path]

    def file(self, name: str) -> Path:
        target = self._target(PurePosixPath(name).suffix)
        try:
            for payload in self.payloads:
                with payload.open("rb") as source:
                    found = next((one for one in read_table(source) if one.name == name), None)
                    if found is not None:
                        source.seek(found.start)
                        with target.open("wb") as copy:
                            copy_bytes(source, copy, found.size)
                        return target
        except BadFiles as error:
            raise self._bad(error.details["reason"]) from error
        raise self._bad(f"it has no file {name}")

    def image(self, look: Look = Look(), extension: str = ".png") -> Path:  # noqa: B008 - frozen
        if self.picture.files:
            return self.file(self.picture.files[0])
        from mesh.render import output

        target = self._target(extension)
        output.write_frame(self._assembled(target.parent), target, (), look)
        return target

    def light(self, look: Look = Look()) -> tuple[Any, float]:  # noqa: B008 - frozen
        from mesh.render.denoise import denoised

        frame = self._assembled(self._target("").parent)
        color = denoised(frame.pixels, frame.planes) if look.denoise else frame.pixels[..., :3]
        return color, look.exposure + look.metered(frame.notes.exposure)

    def _assembled(self, scratch: Path) -> Frame:
        from mesh.render import output
        from mesh.render.pixels import BadPixels

        try:
            pieces = (pixels_of(payload, self.picture, self.frame) for payload in self.payloads)
            return output.assemble(pieces, scratch)
        except (BadPixels, output.FrameIncomplete) as error:
            raise self._bad("its pixels are damaged or incomplete") from error

    def _target(self, extension: str) -> Path:
        return self.payloads[0].parent / "work" / f"input{self.frame}{extension}"

    def _bad(self, reason: object) -> BadInput:
        return BadInput(frame=self.frame, job=short(self.job), reason=reason)


def input_name(attempt: int, number: int, frame: int) -> str:
    """Return the name of the file for one result of the source frame `frame`."""
    return f"{attempt}-{number}.{frame}.input"


def input_frames(inputs: Inputs, unit: int, names: Iterable[str]) -> list[StoredFrame]:
    """Group the files that the node gave for a unit by frame. Raises BadInput if a frame has none."""
    payloads: dict[int, list[Path]] = {frame: [] for frame in inputs.frames_of(unit)}
    for name in names:
        payloads.get(int(name.split(".")[1]), []).append(Path(name).absolute())
    for frame, found in payloads.items():
        if not found:
            raise BadInput(frame=frame, job=short(inputs.job), reason="its result is damaged")
    return [StoredFrame(inputs.job, inputs.picture, frame, found) for frame, found in payloads.items()]
