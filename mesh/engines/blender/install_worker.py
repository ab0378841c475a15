"""The process in which a node installs Blender. It reads a task as one line of JSON, and ends with the node.

Each line that it prints is a message for the log, or a list of the state, the percentage and the reason for a failure.
"""

from __future__ import annotations

import json
import sys
from functools import lru_cache

from mesh.config.installs import InstallsConfig
from mesh.engines.blender.install import run_task
from mesh.engines.blender.installing.task import InstallTask
from mesh.errors import MeshError
from mesh.model.installs import InstallState
from mesh.system.child import end_with_parent


def main() -> None:
    request = json.loads(sys.stdin.buffer.readline())
    end_with_parent()
    config = InstallsConfig(**request.pop("config"))
    try:
        run_task(InstallTask(**request, config=config, say=_print, progress=_progress, if_missing=True))
    except MeshError as error:
        _print([InstallState.FAILED, 0, str(error.details.get("reason", error)).rstrip(".")])
    else:
        _progress(InstallState.DONE, 100)


@lru_cache(1)  # prints only changes
def _progress(state: InstallState, percent: int) -> None:
    _print([state, percent, ""])


def _print(value: object) -> None:
    sys.stdout.write(json.dumps(value) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
