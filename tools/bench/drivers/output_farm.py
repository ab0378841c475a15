"""Real nodes of one installation for the benchmark `output`: their disks, their commands and their processor time."""

from __future__ import annotations

import os
import resource
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil

from tools.harness.processes import LOOPBACK, NodeProcess, start_node, wait_for_members

STALL_SECONDS = 90.0
"""A job that writes no frame for this many seconds counts as stalled."""
_POLL_SECONDS = 0.2
_TEMPLATE = '[engines.command.data]\nrun = ["sh", "{scene}", "{output}"]\noutput = ".bin"\n'
JOB = {"engine": "command", "template": "data", "resolution": "96x54"}


class OutputFarm:
    """The first node submits every job."""

    def __init__(self, python: Path, folder: Path, stack: ExitStack) -> None:
        self.nodes: dict[str, NodeProcess] = {}
        self.folder = folder
        self.python, self._stack = python, stack
        self._jobs = 0
        self._seconds: dict[str, dict[int, float]] = {}
        """By node and process."""

    def add(self, name: str, *options: str, settings: str = "", within: Sequence[str] = ()) -> None:
        home, code = self.folder / name, None
        home.mkdir(exist_ok=True)
        (home / "mesh.toml").write_text(f"threads = 1\n{settings}\n{_TEMPLATE}")
        if self.nodes:
            with self.submitter.connect() as client:
                code = client.invite(1, 1.0)
        words = (*(() if code else ("--found",)), *LOOPBACK, *options)
        self.nodes[name] = start_node(name, home, *words, code=code, within=within, python=self.python)
        self._stack.callback(self.nodes[name].end)
        for node in self.nodes.values():
            wait_for_members(node, len(self.nodes))

    @property
    def submitter(self) -> NodeProcess:
        return next(iter(self.nodes.values()))

    def mount_disk(self, name: str, size: int) -> bool:
        """Give a node's data folder a disk of its own, in memory. Returns False if this user may not."""
        home = self.folder / name
        home.mkdir()
        mount = ("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", home)
        if os.geteuid() or subprocess.run(mount, capture_output=True, check=False).returncode:
            return False
        self._stack.callback(subprocess.run, ("umount", "--lazy", home), check=False)
        return True

    def mesh(self, *words: str) -> float:
        """Run a command on the submitter, and return its processor seconds."""
        before = _children_seconds()
        command = (str(self.python), "-P", "-m", "mesh.cli", *words)
        environment = self.submitter.environment
        ended = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, check=False)
        if ended.returncode:
            raise RuntimeError(f"mesh {' '.join(words)} failed: {ended.stderr.decode(errors='replace')}")
        return _children_seconds() - before

    def submit(self, frames: int, frame_bytes: int) -> None:
        """Submit a job of incompressible frames, which the submitter's node writes."""
        (self.folder / "shot.sh").write_text(f'head -c {frame_bytes} /dev/urandom >"$1"\n')
        options = (f"--{key}={value}" for key, value in JOB.items())
        self._jobs += 1
        self.mesh(
            "submit", "shot.sh", *options, f"--frames=1-{frames}", f"--output=out{self._jobs}", "--deliver"
        )

    def written(self, frames: int) -> Iterator[int]:
        """Yield the number of the last job's frames on disk a few times a second, until all are there or the job has stopped."""
        out, count, moved = self.folder / f"out{self._jobs}", 0, time.monotonic()
        while count < frames and time.monotonic() - moved < STALL_SECONDS:
            time.sleep(_POLL_SECONDS)
            before, count = count, sum(1 for _ in out.glob("[!.]*.bin"))
            moved = moved if count == before else time.monotonic()
            yield count

    def seconds(self, name: str) -> float:
        """The processor time of a node's own process."""
        return time.clock_gettime(_processor_clock(self.nodes[name].process.pid))

    def helper_seconds(self, name: str) -> float:
        """Return the processor time of the node's renderer and writer processes, excluding the render
        commands.

        A process that has ended counts with the time that it had at the last call.
        """
        known = self._seconds.setdefault(name, {})
        for process in psutil.Process(self.nodes[name].process.pid).children(recursive=True):
            with suppress(psutil.Error, OSError):
                if any(word.startswith("mesh.") for word in process.cmdline()):
                    known[process.pid] = time.clock_gettime(_processor_clock(process.pid))
        return sum(known.values())


def _processor_clock(pid: int) -> int:
    """What clock_getcpuclockid(3) returns on Linux. The ticks in /proc are too coarse for an idle node."""
    return ~pid << 3 | 2


def _children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


@contextmanager
def output_farm(python: Path, parent: Path | None) -> Iterator[OutputFarm]:
    with TemporaryDirectory(dir=parent) as folder, ExitStack() as stack:
        yield OutputFarm(python, Path(folder), stack)
