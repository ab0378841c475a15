"""Runs the nodes and commands of an installed release, in order to record what it stores."""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

NODES = ("founder", "member1", "member2")
PICTURE = ("--resolution", "32x18", "--samples", "4")
_WAIT_SECONDS = 900.0

_MESH = """
import sys
from datetime import timedelta
from mesh.identity import certificates
certificates.BACKDATED = timedelta(days=3650)
certificates.NODE_LIFE = timedelta(days=365 * 30)
certificates.ISSUER_LIFE = certificates.ROOT_LIFE = timedelta(days=365 * 40)
from mesh.cli import main
sys.exit(main())
"""
"""The release's `mesh` program, with long-lived certificates."""
SITECUSTOMIZE = 'import socket\nsocket.gethostname = lambda: "workstation"\n'
"""In the farm's folder, this gives every process a neutral host name."""


def digests(folder: Path) -> dict[str, str]:
    """The SHA-256 of each file below `folder`, by relative path."""
    files = filter(Path.is_file, sorted(folder.rglob("*")))
    return {str(file.relative_to(folder)): hashlib.sha256(file.read_bytes()).hexdigest() for file in files}


@dataclass(frozen=True, slots=True)
class Farm:
    """Runs one release's commands on the data folders in `folder`."""

    python: Path
    folder: Path
    cwd: Path | None = None

    def mesh(self, node: str, *arguments: str) -> str:
        done = subprocess.run(
            self._command(*arguments), capture_output=True, text=True, check=False, **self._on(node)
        )
        if done.returncode:
            raise RuntimeError(f"mesh {' '.join(arguments)} failed on {node}: {done.stderr}")
        return str(done.stdout)

    def ask(self, node: str, *arguments: str) -> Any:
        return json.loads(self.mesh(node, *arguments, "--json"))

    def submit(self, node: str, name: str, *arguments: str) -> None:
        self.mesh(node, "submit", "triangle.gltf", "--name", name, "--detach", *PICTURE, *arguments)

    @contextmanager
    def running(self, node: str, port: int, *arguments: str, code: str | None = None) -> Iterator[None]:
        code_is_argument = "--code " not in self.mesh(node, "join", "--help")
        if code is not None:
            arguments = (code if code_is_argument else "--code", *arguments)
        options = ("--name", node, "--loopback", "--no-discovery", "--port", str(port), "--threads", "1")
        command = self._command("join", *arguments, *options, "--headless", "--ephemeral")
        with subprocess.Popen(command, stdin=subprocess.PIPE, text=True, **self._on(node)) as process:
            assert process.stdin is not None
            if code is not None and not code_is_argument:
                print(code, file=process.stdin, flush=True)
            wait(f"{node} to start", lambda: self._answers(node))
            yield

    def _answers(self, node: str) -> bool:
        done = subprocess.run(self._command("nodes"), capture_output=True, check=False, **self._on(node))
        return done.returncode == 0

    def _command(self, *arguments: str) -> list[str]:
        return [str(self.python), "-c", _MESH, *arguments]

    def _on(self, node: str) -> dict[str, Any]:
        variables = {**os.environ, "MESH_HOME": str(self.folder / node), "LOGNAME": "artist"}
        variables["PYTHONPATH"] = str(self.folder)
        return {"cwd": self.cwd or self.folder, "env": variables}


def wait(what: str, happened: Callable[[], bool]) -> None:
    deadline = time.monotonic() + _WAIT_SECONDS
    while not happened():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out waiting for {what}")
        time.sleep(1.0)
