"""Reads a stranger's file in a child process that has confined itself, and brings the answer back."""

from __future__ import annotations

import json
import os
import sys
import tempfile
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from mesh.api.bodies.core import Refusal
from mesh.api.convert import from_json, to_json
from mesh.api.errors import from_node
from mesh.engines.sandbox.launch import enter_sandbox_for_data, launch
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.system.child import Child
from mesh.system.staging import staging_folder

_SECONDS = 600.0
_MAX_REFUSAL_BYTES = 1 << 20


def ask_child(module: str, task: object, environment: Mapping[str, str], max_bytes: int) -> bytes:
    """Run a module that calls `answer`, with the task as JSON on its standard input. It blocks.

    `environment` is what the node gives its renderers. Raises the child's errors, or ValueError if it gave no answer.
    """
    with staging_folder(prefix="mesh-reading-") as work, tempfile.TemporaryFile() as output:
        how, sent = launch(module, work, environment), json.dumps(to_json(task)).encode()
        with Child(how.command, send=sent, stdout=output, env=how.environment, cwd=how.folder) as child:
            has_passed = child.wait(_SECONDS) == 0
        output.seek(0)
        if has_passed:
            return output.read(max_bytes)
        refusals = from_json(tuple[Refusal, ...], json.loads(output.read(_MAX_REFUSAL_BYTES)))
    mistakes = Mistakes()
    for refusal in refusals:
        mistakes.add(from_node(refusal.marked_text, refusal.kind, ExitCode.USAGE))
    mistakes.tell()
    raise ValueError("the child gave no reason")


def answer(files: Iterable[str | Path], read: Callable[[], bytes]) -> None:
    """Confine this process to these files, and send what `read` returns or raises."""
    enter_sandbox_for_data(map(os.path.realpath, files))
    try:
        sys.stdout.buffer.write(read())
    except MeshError as error:
        json.dump(to_json([Refusal.of(one) for one in error.each]), sys.stdout)
        sys.exit(1)
