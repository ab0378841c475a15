"""Runs the command of a job for each of its frames, and gives back what files it wrote."""

from __future__ import annotations

import re
import sys
from collections import deque
from pathlib import Path

from mesh.engines.command.advice import advice, remedy_for
from mesh.engines.command.options import BadArguments, Options, chosen
from mesh.engines.command.templates import BadArgument, Template, program_name, template_of
from mesh.engines.contract import Control, FailedHere, File, Files, Scene, Session
from mesh.engines.payloads.complete import is_complete
from mesh.engines.sandbox.launch import is_confined
from mesh.engines.support.programs import run
from mesh.model.bounds import cut_to_bytes
from mesh.model.previews import IMAGE_EXTENSIONS
from mesh.model.units import Unit
from mesh.scenes.folder import scene_file
from mesh.system import files as system_files

_MAX_LOG_LINES = 200
_MAX_REASON_BYTES = 700
"""Leaves space for the advice within the 1,000 bytes that the ledger keeps of a failure."""
_PERCENT = re.compile(r"(\d{1,3}(?:\.\d+)?) ?%")
_CHECKED = frozenset(IMAGE_EXTENSIONS) - {".rgb"}
"""Raw pixels also have the extension .rgb, and a black frame of them would count as empty."""
_STEM = "frame"
"""What a command's output is called, without its ending: all that begins with it is named after the user's frame."""


class NothingWritten(FailedHere):
    """{program} exited without an error but wrote no {ending} file. Its command must write to {{output}}."""


class ImageCutOff(FailedHere):
    """{program} exited without an error, but its {file} is empty or cut off. Check the free space on that machine."""


class CommandSession(Session):
    def __init__(self, scene: Scene[Options]) -> None:
        """Raises BadArguments where this machine's template is not as the job takes it to be."""
        self._scene = scene
        self._template: Template = template_of(scene.build.place)
        self._command(1, Path())

    def render(self, unit: Unit, control: Control) -> Files:
        folder = self._scene.work / str(unit.frame)
        system_files.remove_tree(folder)  # of an attempt that was given up
        folder.mkdir()
        log: deque[str] = deque(maxlen=_MAX_LOG_LINES)
        name = self._scene.build.name.partition(" ")[0]
        watching = is_confined()

        def heard(line: str) -> None:
            nonlocal watching
            log.append(line)
            if watching and remedy_for(line):  # a program that waits for a licence may never exit
                watching = False
                sys.stderr.write(f"mesh: {advice(name, [line])}\n")
            for found in _PERCENT.findall(line)[-1:]:
                control.progress(min(1.0, float(found) / 100))

        try:
            run(self._command(unit.frame, folder), folder, unit, control, heard, self._template.env)
            return Files(unit, tuple(self._written(folder)), "\n".join(log))
        except FailedHere as error:
            if not is_confined():
                raise
            reason = cut_to_bytes(str(error), _MAX_REASON_BYTES)
            raise FailedHere(reason=f"{reason} {advice(name, reversed(log.copy()))}") from error

    def _command(self, frame: int, folder: Path) -> tuple[str, ...]:
        scene = self._scene
        given: dict[str, str | int] = {
            "scene": str(scene_file(scene.folder, scene.entry)),
            "folder": str(scene.folder),
            "output": str(folder / f"{_STEM}{self._template.output}"),
            "frame": frame,
            "width": scene.picture.width,
            "height": scene.picture.height,
            "threads": scene.threads,
        }
        try:
            return self._template.fill_in(given, chosen(scene.options))
        except BadArgument as error:
            raise BadArguments(name=scene.options.template, reason=error) from None

    def _written(self, folder: Path) -> list[File]:
        """What a command wrote. Some number their output by themselves: where there is one of the right kind, it is the
        frame. Raises NothingWritten, ImageCutOff."""
        files = sorted(file for file in folder.rglob("*") if file.is_file())
        ending = self._template.output
        alike = [file for file in files if file.suffix == ending]
        frame = folder / f"{_STEM}{ending}"
        if frame not in alike:
            if len(alike) != 1:
                raise NothingWritten(program=program_name(self._template), ending=ending)
            (frame,) = alike
        names: dict[str, Path] = {}
        for file in sorted(files, key=lambda one: (one != frame, not one.name.startswith(_STEM))):
            if file.suffix.lower() in _CHECKED and not is_complete(file):
                raise ImageCutOff(program=program_name(self._template), file=file.name)
            name = f"*{ending}" if file == frame else _beside(file, folder)
            while name in names:
                name = f"*.2{name[1:]}"
            names[name] = file
        return [File(*one) for one in sorted(names.items(), key=lambda one: one[1])]


def _beside(file: Path, folder: Path) -> str:
    """The name of another file, such as a pass: `*.depth.exr`."""
    name = "-".join(file.relative_to(folder).parts)
    return f"*{name.removeprefix(_STEM)}" if name.startswith(_STEM) else f"*.{name}"
