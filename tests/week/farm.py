"""The two nodes that the weeks share. They are forked processes, or run in this one on a virtual clock."""

from __future__ import annotations

import json
import shutil
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from itertools import count
from pathlib import Path
from unittest import mock

from trio.lowlevel import current_clock

from mesh.api.bodies.machines import MachineRequest
from mesh.control.client import Client
from mesh.model.status import ENDED
from mesh.services.shots import follower, updates
from mesh.services.shots.following_worker import follow_shots
from mesh.services.shots.updating_worker import update_shots
from tests.support.one_process import one_process
from tests.support.one_process.disks import evicting_at_once
from tests.support.real_nodes import wait_for
from tests.week import painter, passes_engine
from tests.week.model import DESK, RACK
from tools.harness import fork_server
from tools.harness.ports import free_port
from tools.harness.processes import LOOPBACK, NodeProcess, running_mesh, start_node, wait_for_members

DISKS = ("local", "shared", "direct")
"""Where a week's folder can be: on the artist's own disk, on a shared volume, or on one that rendering nodes write to."""
_NIGHT_SECONDS = 60.0
_KEEP_DAYS = 0.01
_POLL_SECONDS = 0.1
"""Files and processes change without a new status, so a wait for one ends after this long."""


class Farm:
    command = "python -m tests.week --real"
    """Runs weeks on such a farm."""
    makes_packages = True

    def __init__(self, root: Path, nodes: dict[str, NodeProcess], stack: ExitStack) -> None:
        self.root, self.nodes, self._stack = root, nodes, stack
        self.clients: dict[str, Client] = {name: node.connect() for name, node in nodes.items()}
        stack.callback(lambda: [client.close() for client in self.clients.values()])
        self._weeks = 0
        self._is_rendering = True

    def new_folder(self, disk: str) -> Path:
        self._weeks += 1
        folder = self.root / disk / f"week{self._weeks}"
        folder.mkdir()
        return folder

    def set_conditions(self, take: int, broken: Iterable[int]) -> None:
        """The file keeps its inode, which is what the renderers' sandbox allows them to read."""
        with (self.root / "conditions").open("r+") as file:
            file.write(" ".join(map(str, (take, *broken))).ljust(64))

    def set_rendering(self, is_on: bool) -> None:
        if is_on != self._is_rendering:
            rack = self.clients[RACK]
            (rack.resume_machines if is_on else rack.drain_machines)(MachineRequest((RACK,)))
            self._is_rendering = is_on

    def moments(self) -> Iterator[None]:
        """Yield now, and then whenever something may have changed."""
        client = self.clients[DESK]
        revision = client.status().revision
        while True:
            yield
            revision = client.wait_status(revision, _POLL_SECONDS).revision

    def environment(self, machine: str) -> dict[str, str]:
        return dict(self.nodes[machine].environment)

    def restart(self, machine: str, *, kill: bool, meanwhile: Callable[[], None]) -> None:
        old = self.nodes[machine]
        self.clients[machine].close()
        if kill:
            old.kill()
        old.end()
        meanwhile()
        new = self.nodes[machine] = start_node(machine, old.home, *LOOPBACK, environment=old.environment)
        self._stack.callback(new.end)
        self.clients[machine] = new.connect()
        for node in self.nodes.values():
            wait_for_members(node, len(self.nodes))
        self.wait_for_renderer()

    def pass_night(self) -> None:
        """Let the nodes become idle, or let time pass while one is off. Real nodes and commands take long enough by themselves."""

    def expire_jobs(self) -> None:
        """Make both nodes forget the jobs that have ended. The real clock is too slow for that, so they are deleted."""
        client = self.clients[DESK]
        if ended := [job.job for job in client.jobs() if job.submitter_node and job.state in ENDED]:
            client.delete_jobs(*ended)

    def wait_for_renderer(self) -> None:
        for client in self.clients.values():
            wait_for(client, lambda mesh: not any(node.exploring for node in mesh.nodes))

    def clear(self) -> None:
        """Delete all jobs. The artist's node goes first, because only it knows those that wait for their files."""
        for machine in (DESK, RACK):
            client = self.clients[machine]
            jobs = [job.job for job in client.jobs() if machine == RACK or not job.submitter_node]
            if jobs:
                client.delete_jobs(*jobs)
        for client in self.clients.values():
            wait_for(client, lambda mesh: not mesh.jobs)
        self.set_rendering(True)

    def forget_shots(self) -> None:
        """Remove the recipes of a week whose jobs are deleted. Otherwise each week would list the shots of all earlier ones."""
        for recipe in self.clients[DESK].paths.recipes.glob("*.recipe"):
            recipe.unlink(missing_ok=True)
        for folder in self.clients[DESK].paths.owners.glob("*/"):
            shutil.rmtree(folder, ignore_errors=True)


class VirtualFarm(Farm):
    command = "python -m tests.week"
    makes_packages = False
    """Their encoders and writers are processes."""
    looks_at_every_change = False
    """That also finds a success that is reported a moment too early, but doubles the cost."""

    def pass_night(self) -> None:
        """Files get their times from the real clock, which must not catch up with the node's next start."""
        time.sleep(_NIGHT_SECONDS)

    def expire_jobs(self) -> None:
        """A week of gossip would take too long, so the nodes run for a while with the shortest `keep_days`."""
        files = {machine: node.paths.config_file for machine, node in self.nodes.items()}
        usual = {machine: file.read_text() for machine, file in files.items()}
        for machine, file in files.items():
            file.write_text(usual[machine].replace("[jobs]\n", f"[jobs]\nkeep_days = {_KEEP_DAYS}\n"))
        self.restart(RACK, kill=False, meanwhile=lambda: None)
        self.restart(DESK, kill=False, meanwhile=lambda: current_clock().jump(_KEEP_DAYS * 86_400))
        time.sleep(_NIGHT_SECONDS)  # a node that has just started forgets nothing
        for machine, file in files.items():
            file.write_text(usual[machine])
            self.restart(machine, kill=False, meanwhile=lambda: None)

    def moments(self) -> Iterator[None]:
        """Time passes only once both nodes are idle, so one look after a pause usually finds the end of the step."""
        if self.looks_at_every_change:
            yield from super().moments()
        for attempt in count():
            yield
            time.sleep(0.5 * 2**attempt)


@contextmanager
def virtual_farm(root: Path) -> Iterator[Farm]:
    with (
        one_process(passes_engine.WithPasses, scripts={painter.__file__: painter.main}),
        evicting_at_once(),
        mock.patch.object(updates, "update_in_child", update_shots),
        mock.patch.object(follower, "follow_in_child", follow_shots),
        running_farm(root, VirtualFarm) as farm,
    ):
        yield farm


@contextmanager
def running_farm(root: Path, kind: type[Farm] = Farm) -> Iterator[Farm]:
    fork_server.enable()
    (root / "conditions").write_text("0")
    run = [
        sys.executable,
        "-IS",
        painter.__file__,
        str(root / "conditions"),
        "{scene}",
        "{frame}",
        "{output}",
    ]
    for disk in DISKS:
        (root / disk).mkdir()
    (root / "linked").symlink_to(root / "shared")
    for machine in (RACK, DESK):
        (root / machine).mkdir()
        shared = root / ("linked" if machine == DESK else "shared")
        (root / machine / "mesh.toml").write_text(
            f"slots = {int(machine == RACK)}\nthreads = 1\n"
            "[jobs]\nattempts = 1\nnode_failures = 1000\naudit_percent = 0\n"
            f'[web]\nlisten = "{free_port()}"\nallow = ["commands"]\n'
            f'[engines.command.paint]\nrun = {json.dumps(run)}\noutput = ".png"\n'
            f'[engines.command.paint-or-hang]\nrun = {json.dumps([*run, "hang"])}\noutput = ".png"\n'
            f'[engines.command.paint-draft]\nrun = {json.dumps(run)}\noutput = ".jpg"\n'
            f'[[paths]]\nname = "shared"\nlinux = "{shared}"\nmacos = "{shared}"\n'
            f'[[paths]]\nname = "direct"\nlinux = "{root / "direct"}"\nmacos = "{root / "direct"}"\nwrite = true\n'
        )
    environments = {RACK: passes_engine.install(root / "installed")}
    with running_mesh(root, (RACK, DESK), environments=environments) as nodes, ExitStack() as stack:
        farm = kind(root, nodes, stack)
        farm.wait_for_renderer()
        yield farm
