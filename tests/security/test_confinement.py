"""What a confined renderer reaches: its scene and its work, and nothing else of the machine."""

from __future__ import annotations

import ctypes
import json
import os
import socket
import stat
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest

from mesh.engines.sandbox.paths import libraries
from mesh.system.linux.sandbox import confinement

ALLOWED = {"reads its scene", "writes its work", "knows itself", "talks to itself", "starts a program"}
NOBODY = 65534

pytestmark = pytest.mark.skipif(
    not confinement().whole, reason=f"renderers are {confinement()}, so there is nothing to try"
)


@dataclass(frozen=True)
class Machine:
    """Somebody's, with a scene, a work folder, a home, another process, a server and a control socket."""

    user: int
    root: Path
    process: subprocess.Popen[bytes]
    port: int
    shared: int
    """Memory that programs of this machine share."""

    @property
    def secret(self) -> Path:
        return self.root / "home" / "secret"

    def probe(self) -> dict[str, bool]:
        """What a renderer gets there that tries everything."""
        folders = [self.root / name for name in ("scene", "work", "home")]
        control = self.root / "home" / "control"
        ran = subprocess.run(
            [
                *(sys.executable, "-m", "tests.security.confined_probe"),
                *map(str, (*folders, self.process.pid, self.port, control, self.user, self.shared)),
            ],
            cwd=Path(__file__).parents[2],
            capture_output=True,
            check=False,
            timeout=60,
        )
        assert ran.returncode == 0, ran.stderr.decode()
        got = json.loads(ran.stdout)
        assert isinstance(got, dict)
        return got


@pytest.fixture(params=["root", "an ordinary user"])
def machine(request: pytest.FixtureRequest) -> Iterator[Machine]:
    is_root = os.geteuid() == 0
    if request.param == "root" and not is_root:
        pytest.skip("these tests do not run as root")
    user = NOBODY if is_root and request.param != "root" else os.geteuid()
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for name in ("scene", "work", "home"):
            (root / name).mkdir()
        (root / "scene" / "scene").write_bytes(b"a scene")
        (root / "home" / "secret").write_bytes(b"a private key")
        (root / "home" / "secret").chmod(0o600)
        control = stack.enter_context(socket.socket(socket.AF_UNIX))
        control.bind(str(root / "home" / "control"))
        control.listen()
        for path in (root, *root.rglob("*")):
            os.chown(path, user, -1)
        process = stack.enter_context(
            subprocess.Popen(["/bin/sleep", "60"], env={"TOKEN": "secret"}, user=user)
        )
        stack.callback(process.kill)
        server = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        library = ctypes.CDLL(None)
        shared = library.shmget(0, 4096, 0o1666)  # IPC_CREAT, for everybody
        stack.callback(library.shmctl, shared, 0, None)  # IPC_RMID
        yield Machine(user, root, process, server.getsockname()[1], shared)


def test_a_renderer_that_turned_bad_gets_nothing_but_its_scene_and_its_work(machine: Machine) -> None:
    got = machine.probe()

    assert {what for what, reached in got.items() if reached} == ALLOWED
    assert len(got) >= 25
    assert machine.process.poll() is None
    assert os.sched_getaffinity(machine.process.pid) == os.sched_getaffinity(0), "it is as fast as before"


def test_it_changes_neither_modes_nor_dates_though_it_is_told_that_it_did(machine: Machine) -> None:
    before = machine.secret.stat()

    machine.probe()

    after = machine.secret.stat()
    assert (stat.S_IMODE(after.st_mode), after.st_mtime) == (0o600, before.st_mtime)
    assert machine.secret.read_bytes() == b"a private key"
    assert not (machine.root / "scene" / "scene").stat().st_mode & stat.S_ISUID, "nor of what it may read"
    assert (machine.root / "work" / "work").stat().st_mtime == 5, (
        "the dates of its own files are its own affair"
    )


def test_what_lies_beside_packages_is_nobody_s_library(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Such as the data folder of a node that is tried out in a checkout."""
    (tmp_path / "package").mkdir()
    (tmp_path / "package" / "__init__.py").touch()
    (tmp_path / "module.py").touch()
    (tmp_path / "identity").mkdir()
    monkeypatch.setattr(sys, "path", [str(tmp_path)])
    mine = {path.name for path in libraries() if path.is_relative_to(tmp_path)}
    assert mine == {"package", "module.py"}


def test_a_process_with_a_second_thread_is_not_taken_to_be_confined() -> None:
    program = (
        "import threading\nfrom mesh.system.linux.sandbox import confine\n"
        "threading.Thread(target=threading.Event().wait, daemon=True).start()\nconfine([], [])"
    )
    ran = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert "several threads" in ran.stderr


def _refused(then: str) -> str:
    """How a program ends that may not do certain things though Landlock, which would keep it from them, is left out."""
    program = f"import os\nfrom mesh.system.linux.seccomp import refuse_calls\nrefuse_calls(signals_kept=False)\n{then}"
    ran = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=False, process_group=0
    )
    return ran.stderr.splitlines()[-1] if ran.stderr else "done"


@pytest.mark.parametrize("way", ["os.kill({}, 0)", "os.kill(-os.getpgid({}), 0)", "thread({}, {})"])
@pytest.mark.parametrize("whom", ["os.getppid()", str(os.getppid())])
def test_it_cannot_end_the_node_however_old_the_system_is(whom: str, way: str) -> None:
    """Signal 0 ends nobody, and is refused like any other. The node is not its parent, but that one's."""
    thread = "from mesh.system.linux.seccomp import checked, libc\nthread = lambda *of: checked(libc().syscall(234, *of, 0), '')"
    assert (
        _refused(f"os.kill(os.getpid(), 0)\nos.kill(0, 0)\n{thread}\nthread(os.getpid(), os.getpid())")
        == "done"
    )
    assert _refused(f"{thread}\n{way.format(whom, whom)}").startswith("PermissionError")


def test_nor_by_one_of_its_threads_or_by_joining_its_group() -> None:
    """Linux takes the number of any thread for its process."""
    over = threading.Event()
    thread = threading.Thread(target=over.wait)
    thread.start()
    try:
        said = _refused(f"os.kill({thread.native_id}, 0)")
    finally:
        over.set()
    assert said.startswith("PermissionError")
    group = f"group = os.getpgrp()\nos.setpgid(0, {os.getpgrp()})\nassert os.getpgrp() == group"
    assert _refused(group) == "done"


def test_what_it_started_it_can_end_all_the_same() -> None:
    ends = "import subprocess\nfrom mesh.system.linux.seccomp import end\nit = subprocess.Popen(['/bin/sleep', '60'])\nend(it.pid)\nassert it.wait() == -9"
    assert _refused(ends) == "done"


def test_it_empties_no_file_that_it_may_only_read(tmp_path: Path) -> None:
    """Before Linux 6.2 Landlock let through who opened one so: the libraries that the node runs by, for one."""
    (tmp_path / "library").write_bytes(b"code")
    emptied = f"os.open({str(tmp_path / 'library')!r}, os.O_RDONLY | os.O_TRUNC)"
    assert _refused(emptied).startswith("PermissionError")
    assert (tmp_path / "library").read_bytes() == b"code"
