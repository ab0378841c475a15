"""One week: its folder, its waiting commands and its watched folder, together with its model."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Sequence
from concurrent.futures import Executor, Future
from contextlib import suppress
from functools import lru_cache
from io import BytesIO
from itertools import count
from pathlib import Path

import av

from mesh.config.watch import WatchConfig
from mesh.control.client import Client
from mesh.model.kinds import Kind
from mesh.services.watching.scanner import FolderScanner
from mesh.services.watching.submission import submit_watched
from tests.support.real_nodes import PATIENCE
from tests.week.farm import Farm
from tests.week.model import DESK, PLATE, Command, Job, Model, Request, Stamp
from tests.week.painter import values_in, values_in_png
from tools.harness.fork_server import fork

_MOMENTS = count(1_700_000_000)


class Violation(AssertionError):
    """The farm and the model disagree."""


class RunningCommand:
    def __init__(self, farm: Farm, machine: str, log: Path, *words: object) -> None:
        self._log = log
        log.touch()
        self.process = fork(list(map(str, words)), farm.environment(machine), log, log)
        self.process.stdin.close()

    def output(self) -> str:
        return self._log.read_text()


class _AtOnce(Executor):
    def submit(self, function, /, *arguments):
        future = Future()
        future.set_result(function(*arguments))
        return future


class Studio:
    def __init__(self, farm: Farm, disk: str) -> None:
        self.farm, self.disk, self.model = farm, disk, Model()
        self.folder = farm.new_folder(disk)
        self.ids: dict[Job, str] = {}
        self.commands: dict[Command, RunningCommand] = {}
        self.actor = DESK
        """The machine on which the last step was taken. Its views must be true at once, and the other's when it is idle."""
        self.job_files: dict[str, Sequence[Request]] = {}
        """What each job file asks for now, by its absolute path."""
        self.version_numbers: dict[tuple[str, str], int | None] = {}
        """The number that `mesh shots` has given to each job and each written file, by the shot's ID."""
        self.compared_rows: dict[str, object] = {}
        """Each shot's row as it was when it was last compared with a dry run."""
        self._started: list[RunningCommand] = []
        self.model.shots.append("010")
        for scene in ("bg", "comp"):
            self.save_scene("010", scene)

    def close(self) -> None:
        for command in self._started:
            command.process.kill()
            command.process.wait()
        self.farm.clear()
        shutil.rmtree(self.folder, ignore_errors=True)  # a node may still be removing its own hidden folders

    def client(self, machine: str) -> Client:
        self.actor = machine
        return self.farm.clients[machine]

    def start(self, machine: str, *words: object) -> RunningCommand:
        self.actor = machine
        log = self.folder / f"command{len(self._started)}.log"
        self._started.append(RunningCommand(self.farm, machine, log, *words))
        return self._started[-1]

    def restart(self, machine: str, *, kill: bool, meanwhile: Callable[[], None] = lambda: None) -> None:
        """The node stays off until its commands have noticed. Otherwise some would continue with the new one."""

        def while_off() -> None:
            for command, running in self.commands.items():
                if command.machine == machine:
                    running.process.wait(PATIENCE)
            meanwhile()

        self.farm.restart(machine, kill=kill, meanwhile=while_off)
        self.model.stop(machine)

    def back_up(self, machine: str) -> Path:
        """Copy a node's data folder as a backup program does, whether or not the node is running."""

        def copy(source: str, target: str) -> None:
            with suppress(FileNotFoundError):
                if os.path.isfile(source):  # not its socket
                    shutil.copy2(source, target)

        backup = self.folder / f".backup{self.model.take}"
        return shutil.copytree(self.farm.nodes[machine].home, backup, symlinks=True, copy_function=copy)

    def restore_backup(self, machine: str, backup: Path, *, kill: bool = False) -> None:
        def put_back() -> None:
            shutil.rmtree(home := self.farm.nodes[machine].home)
            shutil.copytree(backup, home, symlinks=True)
            self.farm.pass_night()

        self.restart(machine, kill=kill, meanwhile=put_back)

    def save(self, path: str, content: str | bytes) -> Path:
        """Each file gets a later time, as it would if people worked at their own pace."""
        file = self.folder / path
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(content.encode() if isinstance(content, str) else content)
        os.utime(file, (next(_MOMENTS),) * 2)
        return file

    def save_scene(self, shot: str, scene: str) -> None:
        self.save(f"{shot}/{scene}.txt", f"{self.model.edit(shot, scene)} {PLATE if scene == 'comp' else ''}")

    def scan(self) -> None:
        """Do what the watcher of the week's folder does every few seconds."""
        config = WatchConfig(str(self.folder), settle_seconds=0, allow_templates=("paint",))
        client = self.farm.clients[DESK]
        FolderScanner(
            config,
            client,
            _AtOnce(),
            lambda *_: None,
            lambda request, _: submit_watched(request, client.paths),
        ).scan(0.0)

    def identify(self, jobs: list[Job]) -> None:
        """Find the IDs of the jobs that were just submitted, and of their movies."""
        known = set(self.ids.values())
        found = [one for one in self.farm.clients[self.actor].jobs() if one.job not in known]
        for job in jobs:
            name = name_of(job.request)
            ids = [one.job for one in found if (one.kind, one.name) == (Kind.RENDER, name)]
            movies = [one.job for one in found if one.kind is Kind.MOVIE and one.part_of in ids]
            if (len(ids), len(movies)) != (1, len(job.with_movie()) - 1):
                raise Violation(f"{job} has become {len(ids)} jobs and {len(movies)} movies on the farm")
            self.ids |= zip(job.with_movie(), ids + movies, strict=True)

    def files(self) -> dict[str, object]:
        """The content of every frame and movie in the week's folder."""
        patterns = ("*/[!.]*/[!.]*.png", "*/out/v*/[!.]*.png", "*/[!.]*.mp4", "*/v*/[!.]*.mp4")
        found = (file for pattern in patterns for file in self.folder.glob(pattern))
        return {file.relative_to(self.folder).as_posix(): content_of(file.read_bytes()) for file in found}


def name_of(request) -> str:
    return f"{request.scene}-{request.folder}"


@lru_cache(maxsize=1000)
def content_of(data: bytes) -> object:
    if data.startswith(b"\x89PNG"):
        return Stamp(*values_in_png(data))
    with av.open(BytesIO(data)) as movie:
        return tuple(Stamp(*values_in(frame.to_ndarray(format="gray"))) for frame in movie.decode(video=0))
