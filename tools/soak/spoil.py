"""Checks that real nodes recover from damaged data folders (`python -m tools.spoil`).

Two nodes are killed during a job. For each seed, a few of the submitter's files are damaged (`tools/soak/damage.py`),
and it is restarted, alone or with the other node. It must either run, or exit with a message about the damaged file
of its identity. If it runs, it must report what it has lost, and if it still knows the job, every frame must come out
correct. Each failure is printed with the command that replays it.
"""

from __future__ import annotations

import argparse
import random
import shutil
import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from mesh.control.bodies import JobAction, SceneFile, SubmitRequest
from mesh.control.client import Client
from mesh.engines.sleep import Options, Sleep
from mesh.model.status import JobState, JobStatus, MeshStatus
from mesh.model.traits import Picture
from tools.harness.jobs import engine_parts, nap_pixels
from tools.harness.processes import LOOPBACK, NodeProcess, running_mesh, start_node
from tools.soak import damage

FRAMES, BUCKETS = 24, 16
PATIENCE = 120.0
SPOILT, OTHER = "ada", "grace"

_SUBMIT, _RETRY = "submit the same scene again", "mesh retry"
"""The remedies that a waiting job may propose. Each must work at the first attempt."""
_LEFT_ALONE = ("node.out", "mesh.toml", "node.log")
"""Files that are not damaged, because this tool writes them or the node never reads them."""
_SECRETS = "identity"
"""Only a user can repair the files in this folder. The node names the damaged one, and exits."""


@dataclass(frozen=True, slots=True)
class Killed:
    """The data folders as SIGKILL left them, and the job that was running."""

    folder: Path
    job: str


def kill_in_the_middle(folder: Path) -> Killed:
    with running_mesh(folder, (SPOILT, OTHER)) as nodes, nodes[SPOILT].connect() as client:
        job = _submit(client, folder)
        _wait(
            client,
            lambda status: (
                (found_job := _job(status, job)) is not None and found_job.frames_done >= FRAMES // 3
            ),
        )
        for node in nodes.values():
            node.kill()
    return Killed(folder, job)


def _submit(client: Client, folder: Path) -> str:
    scene = folder / "scene"
    scene.write_bytes(random.Random(0).randbytes(1_200_000))
    stored = client.put_blob(scene, scene.name)
    request = SubmitRequest(
        name="naps",
        submitter="tester@here",
        files=(SceneFile(scene.name, stored.blob, stored.size),),
        entry=scene.name,
        frames=tuple(range(1, FRAMES + 1)),
        **engine_parts(Sleep(), Picture(64, 64, 16), Options(40)),
    )
    return client.submit(request).job.hex()


def play(killed: Killed, seed: int, folder: Path) -> str:
    """Damage files, restart the node, and return a description of the damage. Raises AssertionError if it cannot cope."""
    rng = random.Random(seed)
    homes = {name: folder / name for name in (SPOILT, OTHER)}
    for name, home in homes.items():
        shutil.copytree(killed.folder / name, home, ignore=shutil.ignore_patterns("socket"))
    (homes[SPOILT] / "mesh.toml").write_text("[jobs]\naway_minutes = 0.05\n")
    files = sorted(
        path for path in homes[SPOILT].rglob("*") if path.is_file() and path.name not in _LEFT_ALONE
    )
    secrets = [file for file in files if file.parent.name == _SECRETS]
    some = secrets if rng.random() < 0.2 else [file for file in files if file not in secrets]
    chosen = rng.sample(some, rng.choice((1, 1, 2, 4)))
    damages = [f"{damage.spoil(file, rng)} in {file.parent.relative_to(folder)}" for file in chosen]
    together = rng.random() < 0.5
    what = f"{'; '.join(damages)}; started {'with the other' if together else 'alone'}"
    with ExitStack() as stack:
        nodes = {}
        for name in (SPOILT, OTHER) if together else (SPOILT,):
            nodes[name] = start_node(name, homes[name], *LOOPBACK)
            stack.callback(nodes[name].end)
        try:
            _check(killed, nodes[SPOILT], [file.relative_to(homes[SPOILT]) for file in chosen], together)
        except (AssertionError, RuntimeError) as error:
            raise AssertionError(f"{error}\n  spoilt: {what}") from error
    return what


def _check(killed: Killed, node: NodeProcess, spoilt: list[Path], together: bool) -> None:
    try:
        client = node.connect()
    except RuntimeError:
        last_line = node.log().splitlines()[-1]
        assert any(path.parts[0].startswith(_SECRETS) for path in spoilt), (
            f"it does not start: {node.log()[-2000:]}"
        )
        assert last_line.startswith("mesh: ") and "identity" in last_line and "bug" not in last_line, (
            last_line
        )
        return
    with client:
        if not together and _job(client.status(), killed.job) is None:
            lost = [path for path in spoilt if path.name.startswith("records.sqlite")]
            assert lost, "it has forgotten a job of which nothing was spoilt"
            return
        _finish_job(client, killed, together)
        _check_pixels(client, killed.job)


def _finish_job(client: Client, killed: Killed, together: bool) -> None:
    """Wait until the job is done. If a lone node needs a user to restore what it lost, apply the remedy that it proposes."""
    proposed = [] if together else [_SUBMIT, _RETRY]
    while True:
        _wait(client, lambda status: _is_done(status, killed.job) or _proposes(status, killed.job, proposed))
        status = client.status()
        if _is_done(status, killed.job):
            return
        if _proposes(status, killed.job, [_SUBMIT]) and _SUBMIT in proposed:
            proposed.remove(_SUBMIT)
            _submit(client, killed.folder)
        elif _proposes(status, killed.job, [_RETRY]) and _RETRY in proposed:
            proposed.remove(_RETRY)
            client.act(killed.job, JobAction.RETRY)


def _check_pixels(client: Client, job: str) -> None:
    """Assert that every bucket can be fetched within `PATIENCE`, and has the pixels of the sleep engine."""
    covered: set[tuple[int, int]] = set()
    cursor, deadline = 0, time.monotonic() + PATIENCE
    while len(covered) < FRAMES * BUCKETS:
        assert time.monotonic() < deadline, f"{len(covered)} buckets of {FRAMES * BUCKETS} can be had"
        page = client.results(job, cursor)
        cursor = page.cursor
        for entry in page.entries:
            pixels = b"".join(client.get_blob(entry.pixels, job))
            assert pixels == nap_pixels(entry.frame, entry.start, entry.stop), f"false pixels: {entry}"
            covered |= {(entry.frame, bucket) for bucket in range(entry.start, entry.stop)}
        if not page.entries:
            time.sleep(0.1)


def _job(status: MeshStatus, job: str) -> JobStatus | None:
    return next((listed for listed in status.jobs if listed.job == job), None)


def _is_done(status: MeshStatus, job: str) -> bool:
    found = _job(status, job)
    return found is not None and found.state is JobState.DONE


def _proposes(status: MeshStatus, job: str, proposed: list[str]) -> bool:
    """Return whether the job's reason for waiting mentions one of the `proposed` remedies."""
    found = _job(status, job)
    return found is not None and any(remedy in found.waiting for remedy in proposed)


def _wait(client: Client, wanted: Callable[[MeshStatus], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not wanted(status := client.status()):
        assert time.monotonic() < deadline, f"it does not come to an end: {status.jobs} {status.events}"
        client.wait_status(status.revision, 1.0)


def try_all(seeds: Iterable[int], say: Callable[[str], object] = print) -> int:
    """Run all seeds, and return how many failed."""
    failed = 0
    with tempfile.TemporaryDirectory(prefix="mesh-spoil-") as place:
        killed = kill_in_the_middle(Path(place, "killed"))
        for seed in seeds:
            folder = Path(place, str(seed))
            try:
                say(f"seed {seed}: {play(killed, seed, folder)}")
            except AssertionError as error:
                failed += 1
                say(f"seed {seed} failed: {error}\n  replay: python -m tools.spoil --seeds {seed}")
            shutil.rmtree(folder)
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.spoil", description=__doc__)
    parser.add_argument("--seeds", metavar="A-B", default="1-100")
    first, _, last = parser.parse_args().seeds.partition("-")
    return 1 if try_all(range(int(first), int(last or first) + 1)) else 0
