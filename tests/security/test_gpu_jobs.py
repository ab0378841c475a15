"""What a GPU job can reach. Any submitter can ask for a GPU, so the extra access must not lead out of the sandbox."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
import trio

from mesh.config.paths import Paths
from mesh.engines.command import Command
from mesh.engines.hosting.events import EngineDone
from mesh.engines.hosting.hosts import EngineHosts
from mesh.engines.sandbox.launch import node_environment
from mesh.identity.identity import key_file
from mesh.model.ids import NodeId
from mesh.model.units import Unit
from mesh.system import sandbox
from mesh.wire.effects import Attempt
from tests.engines.test_reach import job_of
from tests.security.people import address_of, does
from tests.security.test_scenes import PYTHON, rendered, succeeding
from tests.support.engine_lab import Listener
from tools.harness.processes import NodeProcess, running_mesh

pytestmark = pytest.mark.skipif(not sandbox.confinement().whole, reason="this system has no sandbox")
needs_namespaces = pytest.mark.skipif(
    not sandbox.has_private_shared_memory(), reason="namespaces are forbidden"
)

NEEDS = (
    "open(f'/proc/self/task/{os.getpid()}/comm', 'w').write('cuda')",
    "[(line := socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)).bind(f'\\0cuda-{os.getpid()}'), line.listen()]",
    "open('/proc/devices').read()",
    *(f"open('{file}').read()" for file in sorted(Path("/sys/bus/pci/devices").glob("*/vendor"))[:1]),
)


def node_with(folder: Path, settings: str) -> Iterator[NodeProcess]:
    (folder / "ada").mkdir()
    (folder / "ada" / "mesh.toml").write_text(f"[jobs]\nattempts = 1\n{settings}")
    with running_mesh(folder, ("ada",), environment={"HSA_OVERRIDE_GFX_VERSION": "11.0.0"}) as nodes:
        yield nodes["ada"]


@pytest.fixture(scope="module")
def ada(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    yield from node_with(tmp_path_factory.mktemp("gpu"), f"{PYTHON}gpu = true\n")


@pytest.fixture
def trusting(tmp_path: Path) -> Iterator[NodeProcess]:
    yield from node_with(tmp_path, f"[engines.command]\nsandbox = false\n{PYTHON}")


def test_a_gpu_job_gets_what_drivers_need(ada: NodeProcess) -> None:
    assert succeeding(ada, *NEEDS) == list(NEEDS)
    variable = "import os, sys; open(sys.argv[1], 'w').write(os.environ['HSA_OVERRIDE_GFX_VERSION'])"
    assert rendered(ada, variable) == "11.0.0"


def test_a_gpu_job_reaches_neither_the_control_socket_nor_other_processes(
    ada: NodeProcess, tmp_path: Path
) -> None:
    node, name = ada.process.pid, f"\0mesh-test-{os.getpid()}"
    with (
        socket.socket(socket.AF_UNIX) as abstract,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as datagrams,
    ):
        abstract.bind(name)
        abstract.listen()
        datagrams.bind(str(tmp_path / "log"))
        assert not succeeding(
            ada,
            f"socket.socket(socket.AF_UNIX).connect('{ada.paths.control}/socket')",
            f"socket.socket(socket.AF_UNIX).connect({name!r})",
            f"socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b'x', '{tmp_path}/log')",
            f"socket.socket().connect({address_of(ada)})",
            "socket.socket(socket.AF_INET, socket.SOCK_DGRAM)",
            f"open('{key_file(ada.paths.identity)}')",
            *(f"open('/proc/{node}/{file}')" for file in ("environ", "mem", "maps", "cmdline")),
            f"open('/proc/{node}/task/{node}/comm', 'w')",
            "open(f'/proc/{os.getppid()}/task/{os.getppid()}/mem', 'r+b')",
        )


def test_a_gpu_job_keeps_its_cache_for_the_submitter_s_next_job(ada: NodeProcess) -> None:
    counts = (
        "import os, sys\nwith open(os.environ['CUDA_CACHE_PATH'] + '/kernel', 'a') as kernel:\n"
        "    kernel.write('x'); open(sys.argv[1], 'w').write(str(kernel.tell()))"
    )
    assert [rendered(ada, counts), rendered(ada, counts)] == ["1", "2"]


def test_no_submitter_reaches_the_cache_of_another(tmp_path: Path) -> None:
    (tmp_path / "scene").write_text(
        "import glob, os, sys\ncache = os.environ['MESH_JOB_CACHE']\n"
        "seen = glob.glob(f'{cache}/*.kernel') + glob.glob(f'{cache}/../*/*.kernel')\n"
        "open(f'{cache}/{os.getpid()}.kernel', 'w')\nopen(sys.argv[1], 'w').write(f'saw {len(seen)}')"
    )
    table = {"run": [sys.executable, "{scene}", "{output}"], "output": ".txt", "gpu": True}
    (build,) = Command().builds({"python": table})
    seen = []

    async def main() -> None:
        listener, environment = Listener(), node_environment(Paths(tmp_path, tmp_path / "home"), {})
        hosts = EngineHosts(tmp_path / "spool", 1, listener, environment, {("command", build.name): build})
        async with trio.open_nursery() as nursery:
            nursery.start_soon(hosts.run)
            for number, node in enumerate((b"a", b"e", b"a")):  # all claim the same user name
                job, folder = (
                    replace(job_of(build, "python"), submitted_ms=number),
                    tmp_path / f"scene{number}",
                )
                folder.mkdir()
                (folder / "scene").hardlink_to(tmp_path / "scene")
                hosts.render(Attempt(number), job, Unit(1, 0, 1), folder, submitter=NodeId(node * 32))
                done = await listener.outcome()
                assert isinstance(done, EngineDone), done
                seen.append(done.payload[-5:])
            nursery.cancel_scope.cancel()

    trio.run(main)

    assert seen == [b"saw 0", b"saw 0", b"saw 1"]


CONFINED = """
import ctypes, json, os, socket, sys
from mesh.engines.sandbox.paths import libraries
from mesh.system import sandbox
mode, user, *attempts = sys.argv[1:]
read, confine = libraries(), sandbox.confine
os.setresuid(*[int(user)] * 3)
ctypes.CDLL(None).prctl(4, 1)  # PR_SET_DUMPABLE, as for a process that this user started
if mode == "no namespaces":
    from mesh.system.linux.seccomp import refuse_calls
    refuse_calls(signals_kept=True, gpu=True)
confine(read, [], gpu=mode != "cpu")
def works(attempt):
    try:
        eval(attempt)
    except OSError:
        return False
    return True
print(json.dumps(list(filter(works, attempts))))
"""


def working(mode: str, *attempts: str, user: int = os.geteuid()) -> list[str]:
    done = subprocess.run(
        [sys.executable, "-c", CONFINED, mode, str(user), *attempts],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_other_jobs_get_none_of_the_extra_access() -> None:
    assert working("cpu", *NEEDS, "os.listdir('/dev/shm')") == []


@needs_namespaces
@pytest.mark.parametrize(
    ("mode", "user"), [("gpu", os.geteuid()), ("gpu", os.geteuid() or 65534), ("no namespaces", os.geteuid())]
)
def test_shared_memory_is_private_or_refused(mode: str, user: int) -> None:
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as theirs:
        os.chmod(theirs.name, 0o666)
        own = f"open('{theirs.name}.own', 'w')"

        got = working(mode, *NEEDS, own, f"open('{theirs.name}')", user=user)

        assert got == [*NEEDS, *([own] if mode == "gpu" else [])]
        assert not Path(f"{theirs.name}.own").exists()


def test_the_owner_can_turn_the_sandbox_off_for_one_engine(trusting: NodeProcess, tmp_path: Path) -> None:
    attempts = (f"open('{tmp_path}/outside', 'w')", f"socket.socket().connect({address_of(trusting)})")

    assert succeeding(trusting, *attempts) == list(attempts)
    with trusting.connect() as client:
        marked = {name for name, _, offers in client.nodes()[0].builds if "unsandboxed" in offers}
    assert marked == {"command"}
    assert "unsandboxed" in does(trusting, "nodes", "ada")
