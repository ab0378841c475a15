"""One Node.js process that runs the page's code for all cases. A virtual farm starts no processes, so it must start first."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

_running: list[subprocess.Popen[str]] = []


@contextmanager
def started() -> Iterator[None]:
    """Does nothing if Node.js is not installed."""
    if shutil.which("node") is None:
        yield
        return
    # The page's modules end in .js. Releases of Node.js that detect modules by themselves have dropped the option.
    option = "--experimental-default-type"
    has_option = (
        option in subprocess.run(["node", "--help"], capture_output=True, text=True, check=True).stdout
    )
    command = ["node", *([f"{option}=module"] if has_option else []), Path(__file__).with_suffix(".mjs")]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"
    ) as process:
        _running.append(process)
        try:
            yield
        finally:
            _running.remove(process)


def is_running() -> bool:
    return bool(_running)


def ask(question: dict) -> dict:
    (process,) = _running
    print(json.dumps(question), file=process.stdin, flush=True)
    answer = process.stdout.readline()
    assert answer, "the page's code has failed; its error is in the captured output"
    return json.loads(answer)
