"""One run of a template's program, for one frame or for several consecutive frames.

The scheduler asks for one frame at a time. A program with several frames therefore runs in the background, and a frame is
finished once the program has begun to write a later one. The program is ended if no more frames are requested.
"""

from __future__ import annotations

import re
import sys
import threading
import time
from collections import deque
from collections.abc import Sequence
from pathlib import Path

from mesh.engines.command.advice import advice, harmless_line_advice, may_lack_port, remedy_for
from mesh.engines.command.scene_files import STEM, JobPlaces, ProgramObserver
from mesh.engines.command.templates import Template, program_name
from mesh.engines.contract import Control, FailedHere, GivenUp
from mesh.engines.sandbox.launch import is_confined
from mesh.engines.support.programs import run
from mesh.model.litter import is_litter
from mesh.model.units import Unit
from mesh.system import file_access

_MAX_LOG_LINES = 200
_PERCENT = re.compile(r"(\d{1,3}(?:\.\d+)?) ?%|percentage: *(\d{1,3})")
_OWN_NUMBER = re.compile(rf"{STEM}(?:.*?[._-])??(\d+)(?![^._-])")
_LAST_NUMBER = re.compile(r"(\d+)\D*$")
_WRAPPED = re.compile(r" \S")
"""Starts a line that continues the one before it."""
_MAX_MESSAGE = 1000
_POLL_SECONDS = 0.05
_ADVICE_SECONDS = 3.0
_UNWANTED_SECONDS = 2.0
"""How long a program continues while no frame is requested."""


class ErrorPrinted(FailedHere):
    """{program} reported an error: {line}. {advice}."""


def frame_number(file: Path) -> re.Match[str] | None:
    """Find the frame in a name such as `frame.0001.light2.exr`, `frame.light2.0001.exr` or `depth1.exr`."""
    return _OWN_NUMBER.match(file.stem) or _LAST_NUMBER.search(file.stem)


class ProgramRun:
    """It is also the `Control` of its program, and passes progress on to the frame that is requested."""

    def __init__(
        self,
        name: str,
        template: Template,
        command: Sequence[str],
        frames: range,
        folder: Path,
        scene: JobPlaces,
    ) -> None:
        self.frames, self.folder = frames, folder
        self.observer = ProgramObserver(scene, folder, template)
        self.watch = file_access.watch(self.observer) if scene.is_watched else None
        self.log: deque[str] = deque(maxlen=_MAX_LOG_LINES)
        self._name, self._template = name, template
        self._control: Control | None = None
        self._wanted_until = time.monotonic() + _UNWANTED_SECONDS
        self._error: Exception | None = None
        self._message = ""
        """The last line of output, joined to those that it continues."""
        self._is_error_open = False
        self._is_given_up = False
        self._fraction = 0.0
        self.has_ports = bool(template.grants.ports)
        self._may_advise = is_confined()
        self._complaint: tuple[str, float] | None = None
        """A line that looks like a refusal, and when the advice for it is due."""
        self._thread = threading.Thread(target=self._run, args=(command,), name=name, daemon=True)

    def wait_for(self, unit: Unit, control: Control) -> list[Path]:
        """Return the files of a frame. Raises GivenUp, FailedHere and FilesNotUploaded."""
        self._control, self._fraction = control, 0.0
        try:
            if self._thread.ident is None:
                self._thread.start()
            while self._thread.is_alive() and not self._is_past(unit.frame):
                self._thread.join(_POLL_SECONDS)
                self._advise_if_due()
                if control.limit() <= unit.start:
                    self._is_given_up = True
                    raise GivenUp
        finally:
            self._control, self._wanted_until = None, time.monotonic() + _UNWANTED_SECONDS
        self.observer.check()
        is_past = self._is_past(unit.frame)
        if (error := self._error) and (isinstance(error, ErrorPrinted) or not is_past):
            raise error
        files = sorted(file for file in self.folder.rglob("*") if file.is_file() and not is_litter(file.name))
        if len(self.frames) == 1:
            return files
        return [file for file in files if self._frame_of(file, self.frames[-1]) == unit.frame]

    def stop(self) -> None:
        self._wanted_until = 0.0
        self._thread.join()

    def _advise_if_due(self) -> None:
        """A program that waits for a licence may never exit. One that fails gets the advice in its failure instead."""
        if self._complaint and time.monotonic() >= self._complaint[1]:
            line, self._complaint = self._complaint[0], None
            sys.stderr.write(f"mesh: {advice(self._name, '', [line], (), has_ports=self.has_ports)}\n")

    def _frame_of(self, file: Path, default: int) -> int:
        found = frame_number(file)
        return int(found[1]) if found and int(found[1]) in self.frames else default

    def _is_past(self, frame: int) -> bool:
        if frame == self.frames[-1]:
            return False
        return any(self._frame_of(file, frame) > frame for file in self.folder.glob(f"{STEM}*"))

    def _run(self, command: Sequence[str]) -> None:
        try:
            run(
                command,
                self.folder,
                Unit(0, 0, 1),
                self,
                self._hear,
                self._template.env,
                self.watch,
                self._is_over,
            )
        except Exception as error:  # noqa: BLE001 - `wait_for` raises it
            self._error = self._error or error

    def _hear(self, line: str) -> None:
        is_new = not self.log or line != self.log[-1]
        self.log.append(line)
        if self._may_advise and (remedy_for(line) or may_lack_port(line, has_ports=self.has_ports)):
            self._may_advise = False
            self._complaint = line, time.monotonic() + _ADVICE_SECONDS
        continues = bool(_WRAPPED.match(line)) and len(self._message) < _MAX_MESSAGE
        self._message = self._message + line if continues else line
        is_error = bool(self._template.fails_on and re.search(self._template.fails_on, self._message))
        self._is_error_open = (continues and self._is_error_open) or (is_error and not self._error)
        if self._is_error_open:
            message = self._message.strip().rstrip(".")
            self._error = ErrorPrinted(
                program=program_name(self._template), line=message, advice=harmless_line_advice(self._name)
            )
        for numbers in _PERCENT.findall(line)[-1:] if is_new else ():
            # One percent of a long movie can take hours, so a new line with the same percentage is progress too.
            fraction = float("".join(numbers)) / 100
            is_same = 0 <= self._fraction - fraction < 0.01 and fraction > 0
            self.progress(self._fraction + 1e-7 if is_same else fraction)

    def progress(self, fraction: float) -> None:
        self._fraction = min(1.0, fraction)
        if control := self._control:
            control.progress(self._fraction)

    def limit(self) -> int:
        return int(not self._is_given_up)

    def _is_over(self) -> bool:
        """Once it returns True, it always does."""
        is_unwanted = self._control is None and time.monotonic() > self._wanted_until
        if is_unwanted and self._error is None:
            self._error = GivenUp()
        return self._error is not None

    def warn(self, sentence: str) -> None:
        if control := self._control:
            control.warn(sentence)
