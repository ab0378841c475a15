"""Runs a program for a unit: what an engine does whose renderer is not ours.

The program is never given to a shell. It ends when its unit is given up, and at the latest with this process, whose group
it stays in.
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
"""Between two looks whether the unit is still wanted."""
_LAST_WORDS_SECONDS = 5.0
"""After its end: something that it left running, such as a licence daemon, may hold its output open for good."""
_LINE_ENDS = re.compile(rb"[\r\n]+")
_LONGEST = 4096
"""Bytes of a line; what is longer is cut into several."""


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
    """Run `command` in `folder` until it ends. `heard` gets each line that it writes, which go to the log as well.
    `variables` are added to its environment, and `watch` follows its file access. Once `is_over` returns True, the program is ended, but
    never this process with it.

    Raises GivenUp, ProgramMissing, and ProgramFailed where it says that it failed.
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
    """It and all that it started: many a renderer is a script that starts another. A confined process is not told whom that
    started; then all of them end with it, and the next unit gets a new one."""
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
    """Lines end with a carriage return too: so programs tell how far they are."""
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
