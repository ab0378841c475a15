"""Three machines of a user who is not root. Each has a small ext4 disk for its data folder."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

import psutil

from mesh.model.status import JobStatus
from tools import wheelhouse
from tools.harness.processes import NodeProcess, start_node, wait_for_members
from tools.harness.system_blender import USUAL
from tools.releases.install import PREVIOUS, ROOT

MACHINES = SUBMITTER, *WORKERS = "ada", "grace", "linus"
OLD, NEW = "previous", "current"
_USER = 65534
_AS_USER = ("setpriv", f"--reuid={_USER}", f"--regid={_USER}", "--clear-groups")
_STALL_SECONDS = 900.0


def give_to_user(folder: Path) -> None:
    """Files that the user owns already keep their change times."""
    for path in (folder, *folder.rglob("*")):
        if path.lstat().st_uid != _USER:
            os.lchown(path, _USER, _USER)


def install(home: Path) -> None:
    """Build the wheels of the previous release and of HEAD. The user then installs them and Blender, with Debian's Python."""
    wheels = shutil.copytree(wheelhouse.prepare(), home / "wheels")
    variables = {"PATH": os.defpath, "HOME": str(home), "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(wheels)}

    def run(*command: str | Path) -> None:
        subprocess.run((*_AS_USER, *command), cwd=home, env=variables, check=True)

    for release, commit in ((OLD, PREVIOUS), (NEW, "HEAD")):
        source, built = wheels / f"{release}.zip", wheels / release
        subprocess.run(("git", "-C", ROOT, "archive", "--output", source, commit), check=True)
        build = (
            sys.executable,
            "-m",
            "pip",
            "wheel",
            "-q",
            "--no-deps",
            "--no-cache-dir",
            "-w",
            built,
            source,
        )
        subprocess.run(build, env=variables, check=True)
        give_to_user(home)
        run("python3", "-m", "venv", release)
        run(f"{release}/bin/pip", "install", "--quiet", f"{next(built.iterdir())}[movie]")
    variables["MESH_HOME"] = str(home)
    run(f"{NEW}/bin/mesh", "engines", "install", "blender", USUAL, "--source=pypi")
    shutil.rmtree(wheels)


class Studio:
    def __init__(self, home: Path, project: Path, stack: ExitStack) -> None:
        """`home` has the installations. The disks are put beside the project."""
        self._home, self._project, self._stack = home, project, stack
        self._nodes: dict[str, NodeProcess] = {}
        self._releases = dict.fromkeys(MACHINES, OLD)
        self.peak_bytes = 0
        """The most that was seen on one disk."""

    def open(self, disk_bytes: int) -> None:
        """Create the farm, with the previous release and the default settings."""
        blender = self._home / "engines" / "blender" / USUAL / "bin" / "python"
        for name in MACHINES:
            disk = self._disk(name)
            image = disk.with_suffix(".img")
            disk.mkdir()
            with image.open("wb") as file:
                file.truncate(disk_bytes)
            subprocess.run(("mkfs.ext4", "-q", "-m0", "-Tdefault", image), check=True)
            subprocess.run(("mount", "-o", "loop", image, disk), check=True)
            self._stack.callback(subprocess.run, ("umount", "--lazy", disk), check=True)
            (disk / "mesh").mkdir(mode=0o700)
            (disk / "mesh/mesh.toml").write_text(f'[engines.blender]\nprograms = ["{blender}"]\n')
            (disk / "mesh/node.out").symlink_to(disk.with_suffix(".log"))
            give_to_user(disk)
        self.start(SUBMITTER, "--create")
        with self._nodes[SUBMITTER].connect() as client:
            code = client.invite(len(WORKERS), 1.0)
        for name in WORKERS:
            self.start(name, code=code)
        wait_for_members(self._nodes[SUBMITTER], len(MACHINES))

    def start(self, name: str, *options: str, code: str | None = None) -> None:
        node = self._nodes[name] = start_node(
            name,
            self._disk(name) / "mesh",
            *("--loopback", "--port", "0", "--threads", "1", *options),
            code=code,
            environment={"HOME": str(self._home), "PATH": os.defpath, "LOGNAME": "artist"},
            within=(*_AS_USER, "env", "--chdir=/"),
            python=self._home / self._releases[name] / "bin" / "python",
        )
        self._stack.callback(node.end)
        node.connect().close()

    def switch_off(self, name: str) -> None:
        self._nodes[name].end()

    def kill(self, name: str) -> None:
        """End the node and its children at once. Unlike in a power cut, what they have written reaches the disk."""
        children = psutil.Process(self._nodes[name].process.pid).children(recursive=True)
        self._nodes[name].kill()
        for child in children:
            with suppress(psutil.NoSuchProcess):
                child.kill()

    def upgrade(self, name: str) -> None:
        self.switch_off(name)
        self._releases[name] = NEW
        log = self._disk(name).with_suffix(".log")
        log.rename(log.with_suffix(f".{OLD}.log"))  # its bugs cannot be fixed any more
        self.start(name)

    def mesh(self, *words: str, on: str = SUBMITTER) -> str:
        """Return a command's output. Raises CalledProcessError if it fails."""
        command = (*_AS_USER, str(self._home / self._releases[on] / "bin" / "mesh"), *words)
        variables = self._nodes[on].environment
        return subprocess.check_output(
            command, cwd=self._project, env=variables, stdin=subprocess.DEVNULL, text=True
        )

    def wait(self, what: str, happened: Callable[[Sequence[JobStatus]], bool], on: str = SUBMITTER) -> None:
        """Raises RuntimeError if a job fails, or if none makes progress for a long time."""
        seen, deadline = set[tuple[str, int, int]](), time.monotonic() + _STALL_SECONDS
        with self._nodes[on].connect() as client:
            while not happened(jobs := client.jobs()):
                used = (shutil.disk_usage(self._disk(name)).used for name in MACHINES)
                self.peak_bytes = max(self.peak_bytes, *used)
                progress = {(job.job, job.frames_done, job.frames_delivered) for job in jobs}
                if not progress <= seen:
                    seen, deadline = seen | progress, time.monotonic() + _STALL_SECONDS
                if time.monotonic() > deadline or any(job.state == "failed" for job in jobs):
                    views = "".join(self.mesh(view, on=on) for view in ("jobs", "nodes"))
                    raise RuntimeError(f"The farm has stopped before {what}:\n{views}")
                time.sleep(1)

    def tracebacks(self) -> list[str]:
        return [f"{name} has logged a bug" for name, node in self._nodes.items() if "Traceback" in node.log()]

    def _disk(self, name: str) -> Path:
        return self._project.with_name(name)
