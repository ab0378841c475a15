"""Real nodes, the people before them, and those who have stolen one."""

from __future__ import annotations

import shutil
import subprocess
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import trio

from mesh.api.bodies.core import SceneFile, SubmitRequest
from mesh.api.terms import JobTerms
from mesh.identity.folder import load
from mesh.identity.identity import Identity, key_file
from mesh.model.status import ENDED, JobStatus
from mesh.net.links.connection import ConnectionKind
from mesh.net.transport.frames import Frames
from mesh.net.transport.tls import connected
from mesh.net.transport.websocket import dialled
from mesh.wire.effects import Address
from tests.support.real_nodes import PATIENCE, job_in, wait_for
from tools.harness.fork_server import run_mesh
from tools.harness.processes import NodeProcess


def types(node: NodeProcess, *words: str, answer: str = "") -> subprocess.CompletedProcess[str]:
    """A `mesh` command on the machine of `node`, to its end; `answer` comes by its standard input."""
    return run_mesh(node.environment, *words, typed=answer, timeout=PATIENCE)


def does(node: NodeProcess, *words: str, answer: str = "") -> str:
    """A command that works; what it prints."""
    done = types(node, *words, answer=answer)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def make_admin(admin: NodeProcess, node: NodeProcess, name: str) -> None:
    """`admin` makes one of `node`, which is called that, and knows of it then."""
    does(admin, "grant", name, "admin")
    with node.connect() as client:
        wait_for(client, lambda status: any(event.kind == "admin" for event in status.events))


def steal(node: NodeProcess, folder: Path) -> Identity:
    """A copy of all that makes a machine a member."""
    shutil.copytree(node.paths.identity, folder / "identity")
    shutil.copy(key_file(node.paths.identity), key_file(folder / "identity"))
    return load(folder / "identity")


def address_of(node: NodeProcess) -> Address:
    with node.connect() as client:
        host, port = next(one.address for one in client.nodes() if one.is_me).rsplit(":", 1)
    return host, int(port)


CONTROL = ConnectionKind.CONTROL.protocol


def knocks(thief: Identity, address: Address, path: str) -> None:
    """Connects as `thief`, with a program of its own: for the path, or as members do (`CONTROL`). Raises what comes of that."""

    async def knock() -> None:
        context = thief.client_context()
        if path == CONTROL:
            context.set_alpn_protocols([CONTROL])
        async with connected(address, context) as (stream, _):
            if path == CONTROL:
                with trio.fail_after(PATIENCE):
                    await (await Frames.dialled(stream)).receive()
                return
            async with dialled(stream, path):
                return

    trio.run(knock)


def ended(node: NodeProcess) -> str:
    """What a node has said, once it has ended by itself."""
    deadline = time.monotonic() + PATIENCE
    while node.process.poll() is None:
        assert time.monotonic() < deadline, node.log()
        time.sleep(0.05)
    node.end()
    return node.log()


def submit(
    node: NodeProcess,
    scene: bytes,
    parts: Mapping[str, Any],
    frames: int = 1,
    **terms: Any,
) -> str:
    """A job whose one file is called `scene`; its id. `parts` are the engine's (`tools/harness/jobs.py`)."""
    file = node.home.parent / "scene"
    file.write_bytes(scene)
    with node.connect() as client:
        stored = client.put_blob(file, "scene")
        files, numbers = (SceneFile("scene", stored.blob, stored.size),), tuple(range(1, frames + 1))
        request = SubmitRequest(
            "shot", "tester@here", files, "scene", numbers, **parts, terms=JobTerms(**terms)
        )
        return client.submit(request).job.hex()


def job_once(
    node: NodeProcess, job: str, wanted: Callable[[JobStatus], object] = lambda _: True
) -> JobStatus:
    """The job as `node` knows it, as soon as that is as wanted."""
    with node.connect() as client:
        status = wait_for(client, lambda status: bool((one := job_in(status, job)) and wanted(one)))
    return next(one for one in status.jobs if one.job == job)


def is_over(job: JobStatus) -> bool:
    return job.state in ENDED


def told(node: NodeProcess, words: str) -> None:
    """Returns once the node has told its people something with these words."""
    with node.connect() as client:
        wait_for(client, lambda status: any(words in event.text for event in status.events))


def log_of(node: NodeProcess) -> str:
    """What `mesh log` tells."""
    with node.connect() as client:
        return "\n".join(entry.what for entry in client.log())
