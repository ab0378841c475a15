"""Renders the frames of a job with its template's program, and returns the files that it wrote."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from mesh.engines.command.advice import (
    differing_template_advice,
    explain_failure,
    refusal_warning,
    relative_warning,
)
from mesh.engines.command.options import Options, animation_of, chosen, is_shipped
from mesh.engines.command.process import ProgramRun, frame_number
from mesh.engines.command.scene_files import STEM, JobPlaces
from mesh.engines.command.templates import BadArgument, Template, Value, program_name, template_of
from mesh.engines.contract import Control, FailedHere, File, Files, GivenUp, Scene, Session
from mesh.engines.file_map import ABSENT_NOTICE
from mesh.engines.payloads.complete import is_broken_image
from mesh.engines.sandbox.launch import is_confined
from mesh.engines.support.exit_status import ExitCause
from mesh.engines.support.programs import ProgramFailed
from mesh.model.units import Unit
from mesh.system import files as system_files
from mesh.system.staging import new_folder


class NothingWritten(FailedHere):
    """{program} exited without an error but wrote no {ending} file. Its command must write to {{output}}."""


class OtherExtension(FailedHere):
    """{program} exited without an error but wrote no {ending} file, only a {written} file. If that is the frame, set `output = "{written}"` under [engines.command.{name}] in mesh.toml on every machine, restart their nodes, and submit the job again. Otherwise, make the program write {ending} to {{output}}."""


class ArgumentsRefused(FailedHere):
    """The template {name} on that machine does not accept the job's arguments, although the submitter's did: {reason}. {advice}."""


class ImageCutOff(FailedHere):
    """{program} exited without an error, but its {file} is empty or cut off. Check the free space on that machine."""


class OtherOutput(FailedHere):
    """The template {name} writes {here} on this node, but the job expects {expected}. Use the same template on every machine."""


class NotOwnTemplate(FailedHere):
    """The job needs its submitter's own template {name}, but this node has the shipped one. Rename your template on every machine."""


class CommandSession(Session):
    def __init__(self, scene: Scene[Options]) -> None:
        """Raises ArgumentsRefused if this machine's template does not suit the job, and the errors of `JobPlaces`."""
        self._scene = scene
        self._name = scene.build.name.partition(" ")[0]
        self._template: Template = template_of(scene.build.place)
        if is_shipped(scene.build.name) and not scene.options.shipped:
            raise NotOwnTemplate(name=self._name)
        if scene.options.shipped and scene.picture.files != (f"*{self._template.output}",):
            expected = ", ".join(scene.picture.files)
            raise OtherOutput(name=self._name, here=f"*{self._template.output}", expected=expected)
        self._animation = animation_of(scene.options, (scene.frames[0], scene.frames[-1]))
        self._files = JobPlaces(scene, self._template)
        self._run: ProgramRun | None = None
        self._next: int | None = None
        """The frame that the running program finishes next."""
        self._warned: set[str] = set()
        self._absences_sent = 0
        """How many of the running program's absent files have been reported."""
        self._command(range(1, 2), Path())

    def render(self, unit: Unit, control: Control) -> Files:
        """A failure among several frames may belong to another of them, so the frame is then tried alone."""
        if unit.frame != self._next:
            self._start(self._batch(unit.frame))
        if self._run and len(self._run.frames) > 1:
            with suppress(FailedHere, GivenUp):
                return self._collect(unit, control)
            if control.limit() <= unit.start:
                raise GivenUp
            self._start(range(unit.frame, unit.frame + 1))
        return self._collect(unit, control)

    def _batch(self, frame: int) -> range:
        """Return the job's consecutive frames from this one on, as many as one process renders."""
        frames, count = self._scene.frames, 1
        at = bisect_left(frames, frame)
        while count < min(self._template.batch, len(frames) - at) and frames[at + count] == frame + count:
            count += 1
        return range(frame, frame + count)

    def _start(self, frames: range) -> None:
        if self._run:
            self._run.stop()
            system_files.remove_tree(self._run.folder)
        folder = new_folder(self._scene.work)  # something that an earlier run started may still be writing
        command = self._command(frames, folder)
        self._run = ProgramRun(self._name, self._template, command, frames, folder, self._files)
        self._absences_sent = 0

    def _collect(self, unit: Unit, control: Control) -> Files:
        run, self._next = self._run, None
        assert run is not None
        try:
            files = self._named(run.wait_for(unit, control), run, unit.frame)
        except BaseException as error:
            run.stop()
            if not isinstance(error, FailedHere):
                raise
            reason, *lines = map(self._files.with_original_paths, (str(error), *run.log))
            reason = self._template.with_remedy(reason)
            reason = self._explain(reason, error, lines, run)
            if reason == str(error):
                raise
            raise FailedHere(reason=reason) from error
        late = set(self._files.map.late if self._files.map else ())
        if unseen := [path for path in run.observer.not_found() if path in late]:
            run.stop()  # the user has confirmed that the frame needs them
            raise FailedHere(reason=relative_warning(self._name, unseen))
        self._next = unit.frame + 1 if unit.frame + 1 in run.frames else None
        self._warn(run, control)
        log = [run.log.popleft() for _ in range(len(run.log))]
        return Files(unit, tuple(files), "\n".join(log))

    def _explain(self, reason: str, error: FailedHere, lines: Sequence[str], run: ProgramRun) -> str:
        cause = error.exit_cause if isinstance(error, ProgramFailed) else ExitCause.ERROR
        refused = list(run.observer.refused)
        # Nearly every program is refused some settings. A shipped template has rendered its test frame without them.
        may_need_settings = cause is ExitCause.ERROR and not is_shipped(self._scene.build.name)
        has_lost_files = bool(refused if may_need_settings else run.observer.refused_data())
        return explain_failure(
            self._name,
            reason,
            cause,
            lines,
            refused,
            is_sandboxed=is_confined(),
            has_lost_files=has_lost_files,
            has_ports=run.has_ports,
        )

    def _warn(self, run: ProgramRun, control: Control) -> None:
        for path in list(run.observer.absent)[self._absences_sent :]:
            self._absences_sent += 1
            control.warn(ABSENT_NOTICE + path)
        warnings = []
        if refused := run.observer.refused_data():
            warnings.append(refusal_warning(self._name, refused))
        if unseen := run.observer.not_found():
            warnings.append(relative_warning(self._name, unseen))
        if run.watch and run.watch.problem and not self._template.scan:
            warnings.append(
                f"files that were not uploaded go unnoticed on this node, because {run.watch.problem}"
            )
        for warning in warnings:
            if warning not in self._warned and len(self._warned) < 5:
                self._warned.add(warning)
                control.warn(warning)

    def _command(self, frames: range, folder: Path) -> tuple[str, ...]:
        scene = self._scene
        given: dict[str, Value] = {
            "scene": self._files.scene,
            "folder": self._files.folder,
            "output": str(folder / f"{STEM}{self._template.output}"),
            "frame": frames[0],
            "start": frames[0],
            "end": frames[-1],
            "first": self._animation[0],
            "last": self._animation[1],
            "width": scene.picture.width,
            "height": scene.picture.height,
            "threads": scene.threads,
            "library": self._files.libraries,
            "skipped_track": tuple(f"-0:a:{track}" for track in scene.options.skipped_tracks),
        }
        try:
            return self._template.fill_in(given, chosen(scene.options))
        except BadArgument as error:
            # The submitter's template has accepted them, so another machine may be able to render the job.
            advice = differing_template_advice(self._name)
            raise ArgumentsRefused(name=self._name, reason=error, advice=advice) from None

    def _named(self, files: Sequence[Path], run: ProgramRun, number: int) -> list[File]:
        """Name a frame's files. If the program has numbered its output, that is the frame.

        Raises NothingWritten, OtherExtension, ImageCutOff.
        """
        ending = self._template.output
        alike = [file for file in files if file.suffix == ending]
        frame = run.folder / f"{STEM}{ending}"
        if not alike and (written := _only_extension(files)):
            program = program_name(self._template)
            raise OtherExtension(program=program, ending=ending, written=written, name=self._name)
        if frame not in alike:
            numbered = [file for file in alike if file.stem.removeprefix(STEM).lstrip("._-").isdecimal()]
            if len(alike) != 1 and len(numbered) != 1:
                raise NothingWritten(program=program_name(self._template), ending=ending)
            (frame,) = numbered or alike
        names: dict[str, Path] = {}
        for file in sorted(files, key=lambda one: (one != frame, not one.name.startswith(STEM))):
            if is_broken_image(file):
                raise ImageCutOff(program=program_name(self._template), file=file.name)
            name = f"*{ending}" if file == frame else _beside(file, run.folder)
            found = frame_number(file) if self._template.batch > 1 and file != frame else None
            if found and int(found[1]) == number:  # the name must not depend on how the frames were grouped
                before = name.removesuffix(file.name[found.start(1) :])
                name = re.sub(r"[._-]$", "", before) + file.name[found.end(1) :]
            while name in names:
                name = f"*.2{name[1:]}"
            names[name] = file
        return [File(*one) for one in sorted(names.items(), key=lambda one: one[1])]


def _only_extension(files: Sequence[Path]) -> str:
    """The extension of the files that are named like the frame, if they have only one. Viewers of the web page read the
    error, so it names no file."""
    found = {file.suffix for file in files if file.name.startswith(STEM)} - {".log", ".tmp", ".part"}
    extension = found.pop() if len(found) == 1 else ""
    return extension if re.fullmatch(r"\.[A-Za-z][A-Za-z0-9]{0,7}", extension) else ""


def _beside(file: Path, folder: Path) -> str:
    """The name of another file, such as a pass: `*.depth.exr`."""
    name = "-".join(file.relative_to(folder).parts)
    return f"*{name.removeprefix(STEM)}" if name.startswith(STEM) else f"*.{name}"
