"""Checks that the failure detector does not mistake a busy machine for a dead one (`python -m tools.soak`).

Real nodes on loopback render continuously, with far more processes than cores, while their event logs are polled. The
exit status is 0 if frames were rendered and no node was declared dead. Quarantines and processor load are reported
too.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import psutil

from mesh.control.client import Client
from mesh.control.submission import prepare, submit
from mesh.model.status import JobState
from mesh.scenes.still_life import FRAMES, write_still_life
from tools.harness.jobs import job_wish
from tools.harness.processes import running_mesh

NODES = ("ada", "grace", "linus", "mary", "alan", "edsger")
SIZE = 960, 540
POLL_SECONDS = 2.0
REPORT_SECONDS = 60.0


@dataclass(slots=True)
class Seen:
    """A tally of the nodes' event logs."""

    newest: dict[str, int] = field(default_factory=dict)
    kinds: Counter[str] = field(default_factory=Counter)
    deaths: list[str] = field(default_factory=list)

    def read(self, name: str, client: Client) -> None:
        """Count a node's events since the last poll. Raises RuntimeError if some were missed."""
        events = client.status().events
        known = self.newest.get(name, 0)
        if events and events[0].number > known + 1 and len(events) == 50:
            raise RuntimeError(f"{name} said more in {POLL_SECONDS} s than its status shows")
        for event in events:
            if event.number > known:
                self.kinds[event.kind] += 1
                if event.kind == "node-down":
                    self.deaths.append(f"{name} says: {event.text}")
        if events:
            self.newest[name] = events[-1].number


def soak(minutes: float, folder: Path) -> int:
    scene = folder / "still-life.glb"
    write_still_life(scene)
    seen = Seen()
    with ExitStack() as stack:
        nodes = stack.enter_context(running_mesh(folder, NODES))
        clients = {name: stack.enter_context(node.connect()) for name, node in nodes.items()}
        wish = job_wish(scene, range(1, FRAMES + 1), SIZE, samples=4, environment="sky")
        began = reported_at = time.monotonic()
        job, jobs, busy = "", 0, []
        psutil.cpu_percent()
        while time.monotonic() < began + 60.0 * minutes:
            if not job or not _is_running(clients[NODES[0]], job):
                jobs += 1
                job = submit(clients[NODES[0]], prepare(wish)).job.hex()
            for name, client in clients.items():
                seen.read(name, client)
            if time.monotonic() > reported_at + REPORT_SECONDS:
                reported_at = time.monotonic()
                busy.append(psutil.cpu_percent())
                _print_progress((reported_at - began) / 60.0, busy[-1], clients, seen)
            time.sleep(POLL_SECONDS)
        rendered = sum(node.buckets_done for node in clients[NODES[0]].status().nodes)
    for sentence in seen.deaths:
        print(sentence)
    print(
        f"{len(NODES)} nodes, {minutes:.0f} min, {jobs} jobs, {rendered} buckets rendered; "
        f"processor {min(busy, default=0.0):.0f} % busy at least; "
        f"{len(seen.deaths)} false deaths, {seen.kinds['node-quarantined']} quarantines"
    )
    return 0 if rendered and not seen.deaths else 1


def _is_running(client: Client, job: str) -> bool:
    return any(
        listed.job == job and listed.state in (JobState.RUNNING, JobState.WAITING) for listed in client.jobs()
    )


def _print_progress(minute: float, busy: float, clients: Mapping[str, Client], seen: Seen) -> None:
    done = sum(node.buckets_done for node in clients[NODES[0]].status().nodes)
    print(
        f"{minute:5.1f} min  {busy:3.0f} % busy  {done} buckets  {len(seen.deaths)} deaths  "
        f"{seen.kinds['node-quarantined']} quarantines",
        flush=True,
    )


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.soak", description=__doc__)
    parser.add_argument("--minutes", type=float, default=30.0)
    with tempfile.TemporaryDirectory(prefix="mesh-soak-") as folder:
        return soak(parser.parse_args().minutes, Path(folder))
