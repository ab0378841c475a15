"""`python -m tools.spoil`: real nodes whose data folders were spoilt, by seed.

Two nodes are killed in the middle of a job. For each seed a few files of the one that submitted it are spoilt
(`tools/soak/damage.py`), and it is started again: with the other, or alone. Then: it runs, or says in a sentence which file of
its identity is to be seen to; it has told people what is lost; and every frame of the job, as far as it knows the job,
comes out as it should. Each failure is printed with the command that replays it.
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
"""What jobs that wait for people propose; each is to help at the first attempt."""
_LEFT_ALONE = ("node.out", "mesh.toml", "node.log")
"""What the test itself writes, and what nobody reads."""
_SECRETS = "identity"
"""Nobody but people can mend these: a node says which it is, and ends."""


@dataclass(frozen=True, slots=True)
class Killed:
    """Data folders as kill -9 left them, and the job that was under way."""

    folder: Path
    job: str


def kill_in_the_middle(folder: Path) -> Killed:
    with running_mesh(folder, (SPOILT, OTHER)) as nodes, nodes[SPOILT].connect() as client:
        job = _submit(client, folder)
        _wait(
            client, lambda status: (one := _job(status, job)) is not None and one.frames_done >= FRAMES // 3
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
    """What was spoilt, in words. Raises AssertionError where the node does not bear it."""
    rng = random.Random(seed)
    homes = {name: folder / name for name in (SPOILT, OTHER)}
    for name, home in homes.items():
        shutil.copytree(killed.folder / name, home, ignore=shutil.ignore_patterns("socket"))
    (homes[SPOILT] / "mesh.toml").write_text("[jobs]\naway_minutes = 0.05\n")
    files = sorted(one for one in homes[SPOILT].rglob("*") if one.is_file() and one.name not in _LEFT_ALONE)
    secrets = [file for file in files if file.parent.name == _SECRETS]
    some = secrets if rng.random() < 0.2 else [file for file in files if file not in secrets]
    chosen = rng.sample(some, rng.choice((1, 1, 2, 4)))
    told = [f"{damage.spoil(file, rng)} in {file.parent.relative_to(folder)}" for file in chosen]
    together = rng.random() < 0.5
    what = f"{'; '.join(told)}; started {'with the other' if together else 'alone'}"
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
        said = node.log().splitlines()[-1]
        assert any(one.parts[0].startswith(_SECRETS) for one in spoilt), (
            f"it does not start: {node.log()[-2000:]}"
        )
        assert said.startswith("mesh: ") and "identity" in said and "bug" not in said, said
        return
    with client:
        if not together and _job(client.status(), killed.job) is None:
            lost = [one for one in spoilt if one.name.startswith("records.sqlite")]
            assert lost, "it has forgotten a job of which nothing was spoilt"
            return
        _bring_to_its_end(client, killed, together)
        _check_pixels(client, killed.job)


def _bring_to_its_end(client: Client, killed: Killed, together: bool) -> None:
    """Waits until the job is done. Where a node is alone and has lost what only people can bring back, does as it says."""
    proposed = [] if together else [_SUBMIT, _RETRY]
    while True:
        _wait(client, lambda status: _is_done(status, killed.job) or _says(status, killed.job, proposed))
        status = client.status()
        if _is_done(status, killed.job):
            return
        if _says(status, killed.job, [_SUBMIT]) and _SUBMIT in proposed:
            proposed.remove(_SUBMIT)
            _submit(client, killed.folder)
        elif _says(status, killed.job, [_RETRY]) and _RETRY in proposed:
            proposed.remove(_RETRY)
            client.act(killed.job, JobAction.RETRY)


def _check_pixels(client: Client, job: str) -> None:
    """All buckets of all frames can be had here, soon at least, and are what the sleeping engine makes."""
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
    return next((one for one in status.jobs if one.job == job), None)


def _is_done(status: MeshStatus, job: str) -> bool:
    found = _job(status, job)
    return found is not None and found.state is JobState.DONE


def _says(status: MeshStatus, job: str, proposed: list[str]) -> bool:
    """Whether the job waits for people to do one of these."""
    found = _job(status, job)
    return found is not None and any(one in found.waiting for one in proposed)


def _wait(client: Client, wanted: Callable[[MeshStatus], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not wanted(status := client.status()):
        assert time.monotonic() < deadline, f"it does not come to an end: {status.jobs} {status.events}"
        client.wait_status(status.revision, 1.0)


def try_all(seeds: Iterable[int], say: Callable[[str], object] = print) -> int:
    """How many failed."""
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
