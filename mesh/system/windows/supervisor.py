"""Runs a service without a console window, and restarts it after a failure: `pythonw -m THIS_MODULE FILE`.

FILE is the service's definition as JSON. The supervisor writes its status and the service's output beside it.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections import deque
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, BinaryIO

import psutil

from mesh.system.service_types import ServiceDefinition

HIDE = "--hide"
"""Follows FILE if Python opens a console window. The supervisor then starts again without one, so that the window closes."""
_RESTART_SECONDS = 5
_MAX_STARTS, _WITHIN_SECONDS = 20, 600
_MAX_LOG_BYTES = 5_000_000
_LOG_CHECK_SECONDS = 600


@dataclass(frozen=True, slots=True)
class SupervisorStatus:
    state: str = "stopped"
    """As `ServiceState.state`."""
    supervisor: int = 0
    created: float = 0.0
    """When the supervisor started. Windows soon gives its process id to another program."""
    child: int = 0

    def process(self) -> psutil.Process | None:
        """Return the supervisor if it is still running."""
        with suppress(psutil.Error):
            process = psutil.Process(self.supervisor)
            if self.supervisor and abs(process.create_time() - self.created) < 1:
                return process
        return None


def read_definition(file: Path) -> ServiceDefinition:
    try:
        return ServiceDefinition(**json.loads(file.read_bytes()))
    except (ValueError, TypeError) as error:
        raise OSError(f"{file} is damaged") from error


def read_status(file: Path) -> SupervisorStatus:
    """The last complete line counts. The file is appended to, because it cannot be replaced while it is being read."""
    try:
        *_, last, _ = file.with_suffix(".status").read_bytes().split(b"\n")
        return SupervisorStatus(**json.loads(last))
    except (OSError, ValueError, TypeError):
        return SupervisorStatus()


def launch(service: ServiceDefinition, command: tuple[str, ...], output: Any) -> subprocess.Popen[bytes]:
    """Start one of a service's commands. It gets a console without a window, which its own children share."""
    return subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=subprocess.STDOUT,
        env={**os.environ, **service.environment},
        creationflags=subprocess.CREATE_NO_WINDOW,
    )


def main(file: Path) -> None:
    if read_status(file).process():
        return  # the user has logged in a second time
    service, me = read_definition(file), psutil.Process()
    starts: deque[float] = deque(maxlen=_MAX_STARTS)
    with file.with_suffix(".log").open("wb", 0) as log, file.with_suffix(".status").open("wb", 0) as statuses:

        def report(state: str, child: int = 0) -> None:
            status = SupervisorStatus(state, me.pid, me.create_time(), child)
            statuses.write(f"{json.dumps(asdict(status))}\n".encode())

        while True:
            starts.append(time.monotonic())
            try:
                child = launch(service, service.command, log)
            except OSError as error:
                log.write(f"{service.command[0]} cannot be started: {error.strerror}\n".encode())
                report("failed")
                return
            report("running", child.pid)
            code = _wait(child, log)
            fails_often = len(starts) == _MAX_STARTS and time.monotonic() - starts[0] < _WITHIN_SECONDS
            if code in (0, service.final_exit_code) or fails_often:
                report("failed" if code else "stopped")
                return
            report("starting")
            time.sleep(_RESTART_SECONDS)


def _wait(child: subprocess.Popen[bytes], log: BinaryIO) -> int:
    """The child shares the log's file position, so it continues at the start of an emptied log."""
    while True:
        with suppress(subprocess.TimeoutExpired):
            return child.wait(_LOG_CHECK_SECONDS)
        if log.tell() > _MAX_LOG_BYTES:
            log.seek(0)
            log.truncate()


if __name__ == "__main__":
    if HIDE in sys.argv:
        again = (sys.executable, "-Pm", __spec__.name, sys.argv[1])
        subprocess.Popen(again, creationflags=subprocess.CREATE_NO_WINDOW)
    else:
        main(Path(sys.argv[1]))
