"""Starts a program in a renderer's sandbox, for `mesh doctor`. A system can refuse features that it has reported."""

from __future__ import annotations

import subprocess
import sys

from mesh.config.paths import Paths
from mesh.engines.sandbox.launch import enter_sandbox, launch, node_environment, wrapping
from mesh.system import processes
from mesh.system.child import Child
from mesh.system.staging import staging_folder

_ENGINE = "command"


def sandbox_error(paths: Paths) -> str:
    """Return why no program can run in the sandbox, or an empty string."""
    environment = node_environment(paths, {})
    try:
        with staging_folder(prefix="mesh-sandbox-") as folder:
            how = launch(__name__, folder, environment)
            command = (*wrapping(_ENGINE, how.folder, environment), *how.command)
            with Child(command, stderr=subprocess.STDOUT, env=how.environment, cwd=how.folder) as child:
                output = child.read().decode("utf-8", "replace").strip()
                status = child.wait()
    except OSError as error:
        return str(error)
    return (output.rpartition("\n")[2] or f"exit status {status}") if status else ""


if __name__ == "__main__":
    enter_sandbox(_ENGINE, (), gpu=False)
    sys.exit(processes.start((sys.executable, "-I", "-S", "-c", "")).wait())
