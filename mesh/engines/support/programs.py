"""Runs an external program for a unit, for engines that wrap a third-party renderer.

The command is never passed to a shell. The program ends when its unit is cancelled. It stays in this
process's group, so it ends with this process at the latest.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from mesh.engines.contract import Control, FailedHere, GivenUp
from mesh.engines.support.exit_status import ExitCause, cause_of, describe_exit
from mesh.model.units import Unit
from mesh.system import commands, processes

if TYPE_CHECKING:
    from mesh.system.interface import FileWatch, RunningProgram

_LOOK_SECONDS = 0.1
"""The interval between checks of whether the unit is still wanted."""
_LAST_WORDS_SECONDS = 5.0
"""How long to wait for the remaining output after the program exits. A process that it left running, such
as a licence daemon, may keep the pipe open forever."""
_LINE_ENDS = re.compile(rb"[\r\n]+")
_LONGEST = 4096
"""The maximum length of a line in bytes. Longer lines are split."""


class ProgramMissing(FailedHere):
    """{program} cannot be started: {reason}. The node offers a program that it cannot run."""

    kind = "ProgramMissing"


class ProgramFailed(FailedHere):
    """{program} {how}{words}."""

    kind = "ProgramFailed"
    exit_cause = ExitCause.ERROR


def run(
    command: Sequence[str],
    folder: Path,
    unit: Unit,
    control: Control,
    heard: Callable[[str], None],
    variables: Mapping[str, str] | None = None,
    watch: FileWatch | None = None,
    is_over: Callable[[], bool] = lambda: False,
) -> None:
    """Run `command` in `folder` until it ends. `heard` receives each line of its output, which also goes to
    the log.

    `variables` are added to its environment, and `watch` follows its file access. Once `is_over` returns
    True, the program is ended, but never this process with it.

    Raises GivenUp, ProgramMissing, and ProgramFailed if its exit status is not 0.
    """
    name = Path(command[0]).name
    try:
        with watch.listening() if watch else nullcontext() as watcher:
            env = {**os.environ, **(variables or {})}
            process = processes.start_program(
                commands.runnable(command), cwd=folder, env=env, watcher=watcher
            )
    except OSError as error:
        raise ProgramMissing(program=name, reason=error.strerror or error) from error
    said: list[str] = [""]

    def hear(line: str) -> None:
        said[0] = line.strip() or said[0]
        heard(line)

    reader = threading.Thread(target=_read, args=(process, hear), name=name, daemon=True)
    reader.start()
    try:
        while process.poll() is None:
            if control.limit() <= unit.start or is_over():
                raise GivenUp
            # `wait` polls with growing pauses, but the end of the output is noticed at once.
            if reader.is_alive():
                reader.join(_LOOK_SECONDS)
            else:
                with suppress(subprocess.TimeoutExpired):
                    process.wait(_LOOK_SECONDS)
    finally:
        _end(process, may_end_all=control.limit() <= unit.start or not is_over())
        reader.join(_LAST_WORDS_SECONDS)
    status = process.wait()
    if status:
        words = f": {said[0].rstrip('.')}" if said[0] else ""
        failure = ProgramFailed(program=name, how=describe_exit(status), words=words)
        failure.exit_cause = cause_of(status)
        raise failure


def _end(process: RunningProgram, *, may_end_all: bool) -> None:
    """Kill the program and its descendants, because many renderers are scripts that start another program.

    A sandboxed process may be unable to list the descendants. If `may_end_all` is set, it then kills its
    whole process group, including itself, and the next unit gets a new process.
    """
    if process.poll() is None:
        import psutil  # most programs end by themselves

        try:
            family = [*psutil.Process(process.pid).children(recursive=True), psutil.Process(process.pid)]
        except psutil.NoSuchProcess:
            family = []
        except PermissionError:
            if may_end_all:
                processes.kill_own_group()
            processes.kill(process)
            family = []
        for one in family:
            try:
                one.kill()
            except psutil.NoSuchProcess:
                continue
        process.wait()


def _read(process: RunningProgram, heard: Callable[[str], None]) -> None:
    """Pass the output to the log, and line by line to `heard`. A carriage return also ends a line, because
    programs use it for progress reports."""
    assert process.stdout is not None
    rest = b""
    with process.stdout:
        while data := process.stdout.read1(_LONGEST):  # type: ignore[attr-defined]
            sys.stderr.buffer.write(data)
            sys.stderr.buffer.flush()
            *lines, rest = _LINE_ENDS.split(rest + data)
            if len(rest) > _LONGEST:
                lines, rest = [*lines, rest], b""
            for line in lines:
                heard(line.decode("utf-8", "replace"))
    if rest:
        heard(rest.decode("utf-8", "replace"))
