"""Two nodes, of this checkout or of another installation, that render all scenes of a run."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from mesh.config.volumes import Volume
from tools.differential.shot import VOLUME_SPELLINGS
from tools.harness.fork_server import run_mesh
from tools.harness.processes import LOOPBACK, START_SECONDS, NodeProcess, start_node
from tools.harness.system_blender import configure_blender

THIS_PYTHON = Path(sys.executable)
_MAX_SECONDS = 600


@dataclass(frozen=True, slots=True)
class Farm:
    python: Path
    submitter: NodeProcess

    def submit(self, variables: Mapping[str, str], *words: object) -> tuple[int | None, str]:
        """Return the exit status of `mesh submit` and its output. The status is None if the job did not end."""
        environment = {**self.submitter.environment, **variables}
        try:
            done = self._mesh(environment, "submit", *words)
        except subprocess.TimeoutExpired:
            jobs = self._mesh(environment, "jobs").stdout
            with self.submitter.connect() as client:
                for job in client.status().jobs:
                    self._mesh(environment, "cancel", job.job)
            return None, jobs
        return done.returncode, done.stderr + done.stdout

    def has_split_newest(self) -> bool:
        """Whether the newest job has a frame that was rendered in pieces."""
        with self.submitter.connect() as client:
            job = max(client.status().jobs, key=lambda job: job.submitted_ms)
            page = client.results(job.job, 0)
        return job.buckets_total > job.frames_total and not all(entry.finished for entry in page.entries)

    def _mesh(self, environment: Mapping[str, str], *words: object) -> subprocess.CompletedProcess[str]:
        if self.python == THIS_PYTHON:
            return run_mesh(environment, *words, timeout=_MAX_SECONDS)
        return subprocess.run(
            (self.python, "-m", "mesh.cli", *map(str, words)),
            env=environment,
            input="",
            capture_output=True,
            text=True,
            timeout=_MAX_SECONDS,
            check=False,
        )


@contextmanager
def running_farm(
    folder: Path,
    blender: Path,
    version: str,
    python: Path = THIS_PYTHON,
    variables: Mapping[str, str] | None = None,
    volume: Path | None = None,
) -> Iterator[Farm]:
    """Nodes with one thread each, once both have found the Blender. Only the submitter knows the shared `volume`."""
    with ExitStack() as stack:

        def start(name: str, *options: str, code: str | None = None) -> NodeProcess:
            configure_blender(folder / name, blender)
            if volume and code is None:
                volume.mkdir(parents=True, exist_ok=True)
                with (folder / name / "mesh.toml").open("a", encoding="utf-8") as settings:
                    settings.write(volume_settings(volume))
            node = start_node(
                name, folder / name, *options, *LOOPBACK, code=code, environment=variables, python=python
            )
            stack.callback(node.end)
            return node

        first = start("ada", "--found")
        with first.connect() as client:
            start("bob", code=client.invite(1, 1.0))
        _wait_for_blenders(first, version)
        yield Farm(python, first)


def volume_at(folder: Path) -> Volume:
    """A shared volume that other systems name as in `VOLUME_SPELLINGS`."""
    drive, share, mac = VOLUME_SPELLINGS.values()
    return Volume("projects", linux=(str(folder.absolute()),), windows=(drive, share), macos=(mac,))


def volume_settings(folder: Path) -> str:
    """The table for mesh.toml that describes `volume_at`."""
    volume = volume_at(folder)
    keys = (
        f"{key} = {json.dumps(getattr(volume, key), ensure_ascii=False)}\n"
        for key in ("name", "linux", "windows", "macos")
    )
    return "".join(("[[paths]]\n", *keys))


def _wait_for_blenders(node: NodeProcess, version: str) -> None:
    def has_it(builds: Sequence[tuple[str, str, object]]) -> bool:
        return any(engine == "blender" and build.startswith(version) for engine, build, _ in builds)

    with node.connect() as client:
        status, deadline = client.status(), time.monotonic() + 2 * START_SECONDS
        while sum(has_it(one.builds) for one in status.nodes) < 2:
            if time.monotonic() > deadline:
                raise RuntimeError(f"The nodes have not found Blender {version}:\n{node.log()}")
            status = client.wait_status(status.revision, 1.0)
