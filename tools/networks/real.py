"""A farm of real nodes on a generated network. Its advice is what `mesh doctor` prints."""

from __future__ import annotations

import subprocess
import sys
import tempfile
import time
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import count, product
from pathlib import Path

from mesh.model.problems.kinds import network
from mesh.model.status import NodeState
from mesh.sites.diagnosis import Diagnosis, FailureCause
from tools.harness.processes import NodeProcess, start_node
from tools.networks.generator import Join, Story
from tools.networks.model import Address, Topology
from tools.networks.namespaces import Namespaces
from tools.networks.trial import Advice, Report
from tools.releases.install import install_previous
from tools.sites.nodes import unseen

_MEET_SECONDS, _ADVICE_SECONDS, _JOB_SECONDS = 240.0, 60.0, 240.0
_SETTINGS = """threads = 1
[engines.command.copy]
run = ["cp", "{scene}", "{output}"]
output = ".bin"
"""


class RealFarm:
    def __init__(self, topology: Topology, folder: Path, stack: ExitStack, previous: Collection[str]) -> None:
        """The machines in `previous` run the previous release."""
        self._topology, self._folder, self._previous = topology, folder, previous
        self._network = Namespaces(topology, stack)
        self._nodes: dict[str, NodeProcess] = {}
        self._code = ""
        self._jobs = count(1)
        self._seen_addresses: set[Address] = set()
        self.rewire()
        stack.callback(self._stop_all)

    def _python(self, name: str) -> Path:
        return install_previous() if name in self._previous else Path(sys.executable)

    def _start(self, name: str, typed: Address | None, *options: str, code: str | None = None) -> NodeProcess:
        home, site = self._folder / name, self._topology.computers[name].site
        home.mkdir(mode=0o700, exist_ok=True)
        (home / "mesh.toml").write_text(_SETTINGS)
        if site:
            options += ("--site", site)
        if typed:
            options += ("--at", f"{typed[0]}:{typed[1]}")
        within = self._network.machines[name].within
        self._nodes[name] = start_node(
            name, home, *options, code=code, within=within, python=self._python(name)
        )
        return self._nodes[name]

    def found(self, name: str) -> None:
        with self._start(name, None, "--create").connect() as client:
            self._code = client.invite(len(self._topology.computers), 1.0)

    def join(self, join: Join) -> None:
        assert self.meets(is_expected=True), f"the members do not meet before {join.computer} joins"
        node = self._start(join.computer, join.address if join.is_typed else None, code=self._code)
        try:
            node.connect().close()
        except RuntimeError as error:
            raise AssertionError(str(error)) from None

    def start(self, name: str, typed: Address | None = None) -> None:
        self._start(name, typed).connect().close()

    def stop(self, name: str) -> None:
        self._nodes.pop(name).end()

    def _stop_all(self) -> None:
        for name in list(self._nodes):
            self.stop(name)

    def rewire(self) -> None:
        self._network.update()
        for name in self._topology.computers:
            self._seen_addresses.update(self._topology.addresses_of(name))

    def meets(self, *, is_expected: bool) -> bool:
        if not is_expected:
            time.sleep(_ADVICE_SECONDS)  # the members seem alive until gossip has noticed the change
        return not unseen(self._nodes, _MEET_SECONDS if is_expected else 1.0)

    def idle_machines(self, submitter: str) -> set[str]:
        """Each machine gets a job of its own, so that quick machines cannot leave it without work."""
        number, deadline = next(self._jobs), time.monotonic() + _JOB_SECONDS
        idle = set()
        for name in self._nodes:
            scene = self._folder / f"scene-{number}-{name}"
            scene.write_text(scene.name)
            output = self._folder / f"frames-{number}-{name}"
            template = ("--engine", "command", "--template", "copy", "--resolution", "96x54", "--frames", "1")
            command = (
                self._python(submitter),
                "-m",
                "mesh.cli",
                "submit",
                scene,
                *template,
                "--on",
                name,
                "-o",
                output,
            )
            with suppress(subprocess.TimeoutExpired):
                subprocess.run(
                    (*self._network.machines[submitter].within, *command),
                    env=self._nodes[submitter].environment,
                    stdin=subprocess.DEVNULL,
                    capture_output=True,
                    timeout=max(deadline - time.monotonic(), 10.0),
                    check=False,
                )
            if [frame.read_text() for frame in output.glob("*.bin")] != [scene.name]:
                idle.add(name)
        return idle

    def advice(self) -> Iterator[Advice]:
        for name, node in self._nodes.items():
            with node.connect() as client:
                results = client.doctor().results
            findings = product(FailureCause, sorted(self._seen_addresses))
            possible = [Diagnosis(cause, address, here=name) for cause, address in findings]
            for result, diagnosis in product(results, possible):
                if (
                    result.machine != name
                    and diagnosis.finding in result.message
                    and diagnosis.advice in result.fix
                ):
                    yield Advice(name, result.machine, diagnosis)

    def reports(self) -> Iterator[Report]:
        for name in self._nodes.keys() - set(self._previous):
            with self._nodes[name].connect() as client:
                status = client.status()
            blocked = {
                problem.subject.name for problem in status.problems if problem.kind == network.blocked.name
            }
            # A member that has said goodbye is expected only if its beacons are back.
            known = [
                node for node in status.nodes if node.state is not NodeState.LEFT or node.name in blocked
            ]
            up = (node for node in known if node.state in (NodeState.ALIVE, NodeState.SUSPECT))
            online = frozenset(node.name for node in up if not node.out_of_reach)
            yield Report(name, status.problems, frozenset(node.name for node in known), online, status.alone)

    def logs(self) -> str:
        return "\n".join(f"--- {name}\n{node.log()[-1500:]}" for name, node in self._nodes.items())


def machines_for_previous_release(story: Story) -> list[str]:
    """Return up to two machines whose place the previous release can handle: one routed address, and nobody's way in."""
    computers, entrances = story.topology.computers, {join.through for join in story.joins}
    is_plain = {
        name: len(computer.hosts) == 1 and story.topology.router_of(name)
        for name, computer in computers.items()
    }
    return [name for name in computers if is_plain[name] and name not in entrances][:2]


@contextmanager
def real_farm(topology: Topology, previous: Collection[str] = ()) -> Iterator[RealFarm]:
    with tempfile.TemporaryDirectory(prefix="mesh-network-") as folder, ExitStack() as stack:
        farm = RealFarm(topology, Path(folder), stack, previous)
        try:
            yield farm
        except AssertionError as error:
            raise AssertionError(f"{error}\n{farm.logs()}") from error
