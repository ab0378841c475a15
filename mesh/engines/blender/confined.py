"""Runs a Blender in the renderers' sandbox: `python -m mesh.engines.blender.confined REQUEST COMMAND...`.

`REQUEST` is a JSON file that lists what it may read. `scanning.py` starts this process, and talks to that Blender directly.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

from mesh.engines.sandbox.paths import libraries
from mesh.system import processes, resources, sandbox
from mesh.system.child import end_with_parent


def main() -> None:
    request, *command = sys.argv[1:]
    reads = [*libraries(), *map(Path, json.loads(Path(request).read_bytes()))]
    resources.allow_many_files()  # each path takes a descriptor
    # A scan that could not list a folder would silently leave out its sequences and caches.
    sandbox.confine(reads, [Path.cwd()], programs=True, lists_folders=True)
    end_with_parent()
    pipes = [int(number) for number in command[-3:-1]]
    status = processes.start(command, stdin=subprocess.DEVNULL, inherit=pipes).wait()
    os._exit(128 - status if status < 0 else status)  # as a shell reports a signal


if __name__ == "__main__":
    main()
