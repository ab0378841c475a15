"""The probe process: `python -m mesh.engines.blender.probe REQUEST`. It is started by `probing.py`.

It enters the sandbox as a renderer does, asks a new Blender each question, and prints the answers as one line of JSON.
It exits when its standard input closes.
"""

from __future__ import annotations

import json
import sys
import time
from collections import deque
from pathlib import Path
from typing import Any

from mesh.engines.blender.program import BlenderDied, BlenderFailed, Program
from mesh.engines.sandbox.launch import enter_sandbox
from mesh.engines.support.exit_status import ExitCause
from mesh.system import pipes, resources

_LOG_LINES = 30


def main() -> None:
    request = json.loads(sys.argv[1])
    resources.limit_memory(resources.machine_memory())
    enter_sandbox("blender", request["reads"], gpu=request["gpu"], cache_name=request["cache_name"])
    answers: dict[str, Any] = {}
    for question, arguments in request["questions"].items():
        answers[question] = _ask(request["program"], question, arguments, request["seconds"])
        if question == "version" and answers[question]["error"]:
            break  # it does not start
    sys.stdout.write(f"\n{json.dumps(answers)}\n")


def _ask(program: str, question: str, arguments: dict[str, Any], seconds: float) -> dict[str, object]:
    began = time.monotonic()
    log: deque[str] = deque(maxlen=_LOG_LINES)

    def look() -> None:
        if pipes.read_within(sys.stdin.fileno(), 1, 0) == b"":
            sys.exit(1)
        if time.monotonic() - began > seconds:
            raise BlenderDied(how=f"did not answer within {seconds:.0f} s", words="")

    work = Path.cwd() / question
    work.mkdir()
    value, error, cause = None, "", ExitCause.ERROR
    try:
        with Program(program, "machine", work, hear_log=log.append) as blender:
            value = blender.ask(question, look=look, **arguments)
    except BlenderDied as failure:
        error, cause = str(failure), failure.exit_cause
    except BlenderFailed as failure:
        error = str(failure)
    seconds = time.monotonic() - began
    return {"value": value, "error": error, "log": list(log), "seconds": seconds, "exit_cause": cause.value}


if __name__ == "__main__":
    main()
