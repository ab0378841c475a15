"""Measures how long eight nodes take to fetch a scene from one node, over links of 25 to 50 Mbit/s.

A job is submitted to real nodes, each in its own network namespace (`tools/harness/namespaces.py`). The time
is compared with libtorrent on the same machines in the same run, and with the minimum that the links allow:
F/B * (1 + floor(log2 N) / M) for F bytes in M blocks, N nodes and the slowest link B.

There are three cases: undisturbed, with one node killed halfway, and with one node's link at a tenth of its
rate. In the last two, only the other nodes are timed. Needs root. MESH_BENCH_FANOUT_MB makes the scene
smaller.
"""

from __future__ import annotations

import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from math import floor, log2
from pathlib import Path

from mesh.control.submission import JobWish, prepare, submit
from mesh.control.terms import JobTerms
from mesh.engines.contract import Wish
from mesh.engines.sleep import Options, Sleep
from tools.bench.peers import fanout_libtorrent
from tools.bench.report import Case, cost
from tools.harness.namespaces import Network
from tools.harness.netns_mesh import NetnsMesh, wait_until
from tools.harness.witness import What

NODES = 8
SLOWEST, FASTEST = 25.0, 50.0
"""Mbit/s."""
NEAR_OPTIMUM = 1.25
_BLOCK = 256 << 10
_SOURCE = "source"
_OTHERS = tuple(f"node{number}" for number in range(1, NODES + 1))
_ODD = _OTHERS[3]
"""The node that is killed or slowed down."""
_PATIENCE = 120.0
_LOOK_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class Trial:
    name: str
    kills: bool = False
    slows: bool = False

    @property
    def counted(self) -> tuple[str, ...]:
        return tuple(name for name in _OTHERS if name != _ODD or not (self.kills or self.slows))

    def rate(self, name: str) -> float:
        if name == _SOURCE:
            return SLOWEST
        rate = SLOWEST + (FASTEST - SLOWEST) * _OTHERS.index(name) / (NODES - 1)
        return rate / 10 if self.slows and name == _ODD else rate


TRIALS = (
    Trial("all well"),
    Trial("one killed", kills=True),
    Trial("one at a tenth of its rate", slows=True),
)


def run() -> list[Case]:
    size = int(os.environ.get("MESH_BENCH_FANOUT_MB", "64")) * 1_000_000
    optimum = size * 8 / (SLOWEST * 1e6) * (1 + floor(log2(NODES)) / (size / _BLOCK))
    cases = []
    with tempfile.TemporaryDirectory() as name:
        scene = Path(name, "scene.bin")
        scene.write_bytes(random.Random(1).randbytes(size))
        for trial in TRIALS:
            folder = Path(name, trial.name)
            with Network((_SOURCE, *_OTHERS)) as network:
                for machine in (_SOURCE, *_OTHERS):
                    network.slow_down(machine, f"{trial.rate(machine):.2f}mbit")
                ours = _ours(trial, network, folder / "ours", scene, optimum / 2)
                theirs = _theirs(trial, network, folder / "theirs", scene, optimum / 2)
            cases += [
                cost(trial.name, ours, NEAR_OPTIMUM * optimum, f"{NEAR_OPTIMUM} x the least time", "s"),
                cost(trial.name, ours, theirs, "libtorrent", "s"),
            ]
    return cases


def _ours(trial: Trial, network: Network, folder: Path, scene: Path, half: float) -> float:
    """Return the seconds from when the submitter knows the job until the last node has the scene. Raises
    NeverCame."""
    folder.mkdir(parents=True)
    with NetnsMesh(folder, network, (_SOURCE, *_OTHERS), _PATIENCE) as mesh:
        # The job is paused, because no node fetches the scene of a finished job.
        prepared = prepare(
            JobWish(Sleep(), Wish(scene, Options(), (1,), (64, 64)), terms=JobTerms(paused=True))
        )
        mesh.ask(_SOURCE, lambda client: submit(client, prepared))

        def times(what: What) -> dict[str, float]:
            mesh.look()
            return {step.node: step.at for step in reversed(mesh.steps) if step.what is what}

        began = times(What.HEARD)[_SOURCE]
        _wait_for_last(trial, lambda: times(What.HAS_SCENE), lambda: mesh.kill(_ODD), began + half)
        return max(times(What.HAS_SCENE)[name] for name in trial.counted) - began


def _theirs(trial: Trial, network: Network, folder: Path, scene: Path, half: float) -> float:
    """Seconds from when all begin until the last one has the file. Raises NeverCame."""
    folder.mkdir(parents=True)
    torrent = folder / "torrent"
    fanout_libtorrent.make_torrent(scene, torrent)
    peers: dict[str, subprocess.Popen[bytes]] = {}

    def look() -> dict[str, float]:
        said = {name: (folder / f"{name}.out").read_text().split() for name in _OTHERS}
        return {name: float(words[1]) for name, words in said.items() if len(words) > 1}

    try:
        for name in (_SOURCE, *_OTHERS):
            place = scene.parent if name == _SOURCE else folder / name
            place.mkdir(exist_ok=True)
            addresses = [network.address(each) for each in (name, *({_SOURCE, *_OTHERS} - {name}))]
            command = [sys.executable, "-m", fanout_libtorrent.__name__, str(place), str(torrent), *addresses]
            with (folder / f"{name}.out").open("wb") as output:
                peers[name] = subprocess.Popen(
                    [*network.within(name), *command], stdin=subprocess.PIPE, stdout=output
                )
        wait_until(
            lambda: all((folder / f"{name}.out").stat().st_size for name in peers),
            _PATIENCE,
            _LOOK_SECONDS,
            lambda: "libtorrent does not start",
        )
        began = time.time()
        for peer in peers.values():
            assert peer.stdin is not None
            peer.stdin.write(b"\n")
            peer.stdin.flush()
        _wait_for_last(trial, look, peers[_ODD].kill, began + half)
        return max(look()[name] for name in trial.counted) - began
    finally:
        for peer in peers.values():
            peer.kill()
            peer.communicate()


def _wait_for_last(
    trial: Trial, ready: Callable[[], dict[str, float]], kill: Callable[[], None], kill_at: float
) -> None:
    """Raises NeverCame."""
    if trial.kills:
        time.sleep(max(0.0, kill_at - time.time()))
        kill()
    wait_until(
        lambda: set(trial.counted) <= ready().keys(),
        _PATIENCE,
        _LOOK_SECONDS,
        lambda: f"these have it: {', '.join(ready())}",
    )
