"""Three sites of 1, 4 and 8 nodes, each behind its own router, with 100 Mbit/s and 40 ms between them.

A scene is submitted at one site and rendered by all, with the sleep engine. The benchmark measures how many
of its bytes enter each site, how soon a remote site starts work, and how close the total time is to the
ideal. Then a scene is sent through a relay between two sites that accept no connections, compared with iperf3
over the same line, and once more while that relay is killed. Needs root, and Debian's nftables and iperf3.

One machine simulates all thirteen, and only the links should be measured. So the nodes keep their folders in
memory and do not preempt each other (SCHED_BATCH). They also run a job of half the size first, which loads
their engine and connects them. As root they get BBR (`mesh/net/transport/tuning.py`), while iperf3 uses
CUBIC. MESH_BENCH_FRAME_SECONDS sets how long a frame takes.

`--case` selects cases. Those with two machines on uneven links are in `_uneven_links.py`, and take less than
a minute each.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path

from mesh.control.client import Client
from mesh.control.submission import JobWish, prepare, submit
from mesh.control.terms import JobTerms
from mesh.engines.contract import Wish
from mesh.engines.sleep import Options, Sleep
from mesh.model.status import JobState
from tools.bench import _uneven_links
from tools.bench.report import Case, cost, rate
from tools.harness import witness
from tools.harness.processes import NodeProcess
from tools.harness.witness import Step, What
from tools.sites.network import Inbound, Site, Sites
from tools.sites.nodes import joined, unseen

RATE, RTT, LONG_RTT = 100, 0.04, 0.2
"""The rate in Mbit/s, and two round-trip times in seconds."""
SITES = (Site("paris", 8, Inbound.FORWARDED, f"{2 * RATE}mbit"), Site("berlin", 4), Site("home", 1))
"""Paris has the scene. Its line has twice the rate, because it carries the links to both other sites."""
NODES = sum(site.nodes for site in SITES)
SCENE = 16_000_000
FRAMES, FRAME_SECONDS = 240, float(os.environ.get("MESH_BENCH_FRAME_SECONDS", "2"))
PATIENCE = 90.0
_LOOK_SECONDS = 0.25
_APART = (Site("paris", 2, Inbound.FORWARDED), Site("far/berlin", 1), Site("far/home", 1))
"""A job that is kept to `far` gives Paris no copy, so that all of its scene goes through a relay there."""
STREAM = 64_000_000


def _cases() -> dict[str, Callable[[Path], list[Case]]]:
    return {
        "sites": _farm,
        "relay": lambda folder: [*_relayed(folder / "near", RTT), *_relayed(folder / "far", LONG_RTT)],
        "large-frames": _uneven_links.large_frames,
        "small-frames": _uneven_links.small_frames,
        "cable": _uneven_links.cable_beside_wifi,
    }


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--case", nargs="+", action="extend", choices=list(_cases()), help="run only these cases"
    )


def run(options: argparse.Namespace) -> list[Case]:
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    results = []
    for name in options.case or _cases():
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
            results += _cases()[name](Path(folder) / name)
    return results


def _farm(folder: Path) -> list[Case]:
    with Sites(SITES, f"{RATE}mbit", RTT) as sites, joined(sites, folder, program=witness.__name__) as nodes:
        _all_here(nodes)
        with nodes["paris/1"].connect() as client:
            site_of = {node.node: node.site for node in client.nodes()}
            _done(client, _submit(client, folder / "scene", SCENE // 2, 2 * NODES, FRAME_SECONDS))
            _done(client, _submit(client, folder / "scene", SCENE, FRAMES, FRAME_SECONDS))
    own = _steps(folder, "paris/1")
    began, ended = (
        max(step.at for step in own if step.what is what) for what in (What.HEARD, What.PUBLISHED)
    )
    far = {
        site.path: [step for step in _steps(folder, f"{site.path}/*") if step.at > began]
        for site in SITES[1:]
    }
    first = max(map(_first_bucket, far.values()))
    came = max(
        sum(step.size for step in steps if step.what is What.GOT_BLOCK and site_of[step.other] != site)
        for site, steps in far.items()
    )
    line = SCENE * 8 / (RATE * 1e6)  # seconds in which nodes of far sites can do nothing
    ideal = (FRAMES * FRAME_SECONDS + line * sum(site.nodes for site in SITES[1:])) / NODES
    return [
        cost("payload of blocks into a site", came / SCENE, 1.05, "target", "of the scene"),
        cost("first bucket of a far site", first - began, line + 2.0, "its own blocks + 2 s", "s"),
        rate(f"{FRAMES} frames on {NODES} nodes", ideal / (ended - began), 0.9, "target", "of ideal"),
    ]


def _first_bucket(steps: Sequence[Step]) -> float:
    """Return when the first bucket was started. Work that starts before any node has the scene belongs to
    the previous job."""
    has_scene = min(step.at for step in steps if step.what is What.HAS_SCENE)
    return min(step.at for step in steps if step.what is What.STARTED and step.at >= has_scene)


def _steps(folder: Path, machines: str) -> list[Step]:
    """Return the steps that were recorded by the nodes whose names match the glob `machines`."""
    files = folder.glob(f"{machines}/{witness.FILE}")
    return [step for file in files for step in witness.read(machines, file.read_bytes().splitlines())]


def _relayed(folder: Path, rtt: float) -> Iterator[Case]:
    with Sites(_APART, f"{RATE}mbit", rtt) as sites:
        theirs = _iperf(sites)
        with joined(sites, folder) as nodes:
            _all_here(nodes)
            with nodes["far/home/1"].connect() as client:
                terms = JobTerms(on=("far-berlin-1",), site="far")
                send = partial(_submit, client, folder / "scene", STREAM, 1, 0.0, terms)
                came = _counter(sites, "far/berlin")
                job = send()
                ours = _megabits(came)
                _done(client, job)
                yield rate(
                    f"through a relay, {rtt * 1000:.0f} ms", ours, 0.8 * theirs, "0.8 of iperf3", "Mbit/s"
                )
                if rtt == RTT:
                    undisturbed = came()
                    _when(partial(_has_spare_relay, client))
                    came = _counter(sites, "far/berlin")
                    job = send()
                    yield cost(
                        "relay killed: until blocks flow again", _stall(nodes, came), 3.0, "target", "s"
                    )
                    _done(client, job)
                    yield cost(
                        "relay killed: bytes", came() / undisturbed, 1.05, "target", "of those without"
                    )


def _has_spare_relay(client: Client) -> bool:
    """A node takes up to half a minute to find out that its router forwards a port to it, and is no relay before."""
    return all(node.outside or len(node.via) > 1 for site in client.sites().sites for node in site.nodes)


def _counter(sites: Sites, site: str) -> Callable[[], int]:
    """Return a function that gives the bytes that a site has received since this call."""
    before = sites.received(site)
    return lambda: sites.received(site) - before


def _megabits(came: Callable[[], int]) -> float:
    """Return a stream's rate in Mbit/s, measured after it has reached full speed."""
    began, first = _when(lambda: came() > 0.25 * STREAM), came()
    ended, last = _when(lambda: came() > 0.95 * STREAM), came()
    return 8e-6 * (last - first) / (ended - began)


def _iperf(sites: Sites) -> float:
    port = ("--port", str(sites.port("paris/1")))
    take = [*sites.within("paris/1"), "iperf3", "--server", "--one-off", "--forceflush", *port]
    give = [*sites.within("far/home/1"), "iperf3", "--client", sites.outside("paris/1"), *port]
    with subprocess.Popen(take, stdout=subprocess.PIPE) as server:
        assert server.stdout is not None
        server.stdout.readline()  # wait until it listens
        came = _counter(sites, "paris")
        with subprocess.Popen([*give, "--bytes", str(STREAM * 5 // 4)], stdout=subprocess.DEVNULL):
            return _megabits(came)


def _stall(nodes: Mapping[str, NodeProcess], came: Callable[[], int]) -> float:
    """Kills the relay that carries the stream, half-way. Seconds until more has come than can have been on its way by then."""

    def passed(node: NodeProcess) -> int:
        with node.connect() as client:
            return sum(flow.passed for flow in client.sites().flows)

    _when(lambda: came() > STREAM / 2)
    max((nodes["paris/1"], nodes["paris/2"]), key=passed).kill()
    killed, until_then = time.perf_counter(), came()
    return _when(lambda: came() > until_then + (6 << 20)) - killed


def _all_here(nodes: Mapping[str, NodeProcess]) -> None:
    missing = unseen(nodes, PATIENCE)
    if missing:
        raise RuntimeError(f"these do not see all others: {json.dumps(missing)}")


def _submit(
    client: Client, scene: Path, size: int, frames: int, seconds: float, terms: JobTerms | None = None
) -> str:
    scene.write_bytes(random.Random(time.time_ns()).randbytes(size))
    wish = Wish(scene, Options(int(seconds * 1000)), tuple(range(1, frames + 1)), (64, 64))
    return submit(client, prepare(JobWish(Sleep(), wish, terms=terms or JobTerms()))).job.hex()


def _done(client: Client, job: str) -> float:
    return _when(lambda: client.job(job).status.state is JobState.DONE)


def _when(true: Callable[[], bool]) -> float:
    """Wait until `true()` holds, and return that time by `perf_counter`."""
    deadline = time.monotonic() + PATIENCE
    while not true():
        if time.monotonic() > deadline:
            raise RuntimeError(f"this did not come within {PATIENCE:g} s")
        time.sleep(_LOOK_SECONDS)
    return time.perf_counter()
