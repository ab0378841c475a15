"""Uses an installation through its commands, on two nodes that listen only on loopback.

Most jobs use a command template that paints one shade of grey. The shade depends on the frame and on every file of the
project, so a missing or stale file shows in each picture.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any
from urllib.parse import urljoin

from tools.smoke.installing import SmokeFailure, run
from tools.smoke.scene import write_scene

_WAIT_SECONDS = 180
_TEXTURES = 40
"""Projects of more than 32 files are stored in another way than small ones."""
_SCENE = """
import pathlib, sys
from PIL import Image
output, frame = sys.argv[1:]
textures = sum(int(file.read_text()) for file in pathlib.Path(__file__).with_name("textures").iterdir())
Image.new("RGB", (96, 54), (textures + 20 * int(frame),) * 3).save(output)
"""
_SHADES = """
import av, sys
for file in sys.argv[1:]:
    with av.open(file) as opened:
        print(*(round(frame.to_ndarray(format="rgb24").mean()) for frame in opened.decode(video=0)))
"""
_JOB_FILE = """
file = "shot.py"
engine = "command"
template = "paint"
with = ["textures"]
resolution = "96x54"
frames = "1-4"
"""


class Machine:
    def __init__(self, name: str, python: Path, folder: Path) -> None:
        self.name, self._python, self._project = name, python, folder / "project"
        self._home, self.log = folder / name, folder / f"{name}.log"
        inherited = {
            key: value for key, value in os.environ.items() if not key.startswith(("MESH_", "PYTHON"))
        }
        self._environment = {**inherited, "MESH_HOME": str(self._home)}

    def mesh(self, line: str) -> str:
        return run(self._python.with_stem("mesh"), *line.split(), cwd=self._project, env=self._environment)

    def ask(self, line: str) -> Any:
        return json.loads(self.mesh(f"{line} --json"))

    def check_renderer(self) -> None:
        """Run the built-in renderer's self-check, if these libraries need one. Otherwise each node would run it."""
        script = "from mesh.engines.builtin.build import this_installation; this_installation().check(500)"
        run(self._python, "-I", "-c", script, env=self._environment)

    def join(self, stack: ExitStack, options: str, settings: str = "", code: str = "") -> None:
        """Start a node. It ends with `stack` or with this process, when its standard input closes."""
        template = json.dumps([str(self._python), "{scene}", "{output}", "{frame}"], ensure_ascii=False)
        self._home.mkdir()
        settings += f'[engines.command.paint]\nrun = {template}\noutput = ".png"\n'
        # An audit of a built-in frame would hold a node's only slot while it compiles the renderer.
        settings += "[jobs]\naudit_percent = 0\n"
        (self._home / "mesh.toml").write_text(settings, "utf-8")
        options += " --loopback --no-discovery --port 0 --threads 1 --headless --ephemeral --allow-unconfined"
        command = (str(self._python.with_stem("mesh")), "join", "--name", self.name, *options.split())
        log = stack.enter_context(self.log.open("wb"))
        node = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=log, stderr=log, env=self._environment, text=True
        )
        stack.callback(_stop, node)
        if code:
            print(code, file=node.stdin, flush=True)
        _wait(
            f"{self.name} to start",
            lambda: b"This node is" in self.log.read_bytes() or node.poll() is not None,
        )
        _check(node.poll() is None, f"{self.name} did not start:\n{self.log.read_text('utf-8', 'replace')}")

    def kill(self) -> None:
        """On Windows, the process that `join` started is only a launcher, so the node is asked for its own id."""
        script = "import mesh, psutil; psutil.Process(mesh.Client.connect().program().pid).kill()"
        run(self._python, "-I", "-c", script, env=self._environment)


def run_journey(python: Path, folder: Path) -> None:
    """Check the installation that has this Python, working in `folder`. Raises SmokeFailure."""
    project = _make_project(folder / "project")
    desk, farm = Machine("desk", python, folder), Machine("farm", python, folder)

    def check_shades(pattern: str, textures: int, tolerance: int = 0) -> None:
        found = list(map(int, run(python, "-I", "-c", _SHADES, *sorted(project.glob(pattern))).split()))
        wanted = [textures + 20 * frame for frame in range(1, 5)]
        is_close = len(found) == len(wanted) and all(
            abs(a - b) <= tolerance for a, b in zip(found, wanted, strict=True)
        )
        _check(is_close, f"{pattern} has the shades {found} instead of {wanted}")

    with ExitStack() as stack:
        _step("checking the built-in renderer, which can take a minute to compile")
        desk.check_renderer()

        _step("joining two nodes")
        watched = json.dumps(str(project), ensure_ascii=False)
        desk.join(
            stack,
            "--create",
            f'[[watch]]\nfolder = {watched}\ndepth = 0\nallow_templates = ["paint"]\nsettle_seconds = 1\n',
        )
        farm.join(stack, f"--code --at {desk.ask('nodes desk')['address']}", code=desk.ask("invite")["code"])
        _wait("the nodes to meet", lambda: len(desk.ask("nodes")) == 2)

        _step(f"rendering a project of {_TEXTURES + 1} files on the other node")
        submit = (
            "submit shot.py --engine command --template paint --with textures --resolution 96x54 --frames 1-4"
        )
        desk.mesh(f"{submit} --name first --on farm -o first")
        check_shades("first/*.png", _TEXTURES)

        _step("rendering a changed version from a watched folder")
        (project / "textures" / "7.txt").write_text("11")
        (project / "second.toml").write_text(f'{_JOB_FILE}name = "second"\noutput = "second"\n')
        _wait("the watched job", lambda: _is_delivered(project / "second.toml.status.json"))
        check_shades("second/*.png", _TEXTURES + 10)

        _step("making a movie")
        desk.mesh("encode first --fps 24 -o first.mp4")
        check_shades("first.mp4", _TEXTURES, tolerance=3)

        _step("loading the web page")
        _check_page(desk.ask("web"), ("first", "second"))

        _step("rendering with the built-in renderer")
        write_scene(project)
        desk.mesh("submit scene.glb --resolution 32x32 --samples 4 --environment sky -o traced")
        shade = int(run(python, "-I", "-c", _SHADES, project / "traced/scene.0001.png"))
        _check(0 < shade < 255, "the built-in renderer's picture is blank")

        _step("killing the submitter halfway through a job, and collecting on the other node")
        farm.mesh("busy")
        desk.mesh(f"{submit} --name third --paused --detach")
        desk.mesh("edit third --frames 1-2")
        desk.mesh("resume third")
        _wait("two frames", lambda: desk.ask("show third")["status"]["frames_done"] == 2)
        desk.mesh("busy")
        desk.mesh("edit third --frames 1-4 --priority 2")
        _wait("a copy of the job", lambda: _has_copy(farm.ask("show third")["status"]))
        desk.kill()
        farm.mesh("free")
        farm.mesh("collect third -o third")
        check_shades("third/*.png", _TEXTURES + 10)
    for machine in (desk, farm):
        _check(b"Traceback" not in machine.log.read_bytes(), f"{machine.log} has a traceback")


def _make_project(project: Path) -> Path:
    (project / "textures").mkdir(parents=True)
    (project / "shot.py").write_text(_SCENE)
    for number in range(_TEXTURES):
        (project / "textures" / f"{number}.txt").write_text("1" + " " * number)
    return project


def _is_delivered(status_file: Path) -> bool:
    with suppress(FileNotFoundError, PermissionError):  # Windows refuses to read a file while it is replaced
        status = json.loads(status_file.read_bytes())
        _check(
            status["state"] not in ("refused", "failed", "cancelled"), f"the watched job has ended: {status}"
        )
        return bool(status["state"] == "done")
    return False


def _has_copy(job: dict[str, Any]) -> bool:
    return bool(job["durable"] and job["priority"] == 2 and job["frames_done"] == 2)


def _check_page(link: dict[str, Any], jobs: Iterable[str]) -> None:
    """Fetch the page with every script and style sheet that it leads to, and the list of jobs."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    opener.addheaders = [("Authorization", f"Bearer {link['token']}")]

    def get(url: str) -> str:
        try:
            with opener.open(url, timeout=_WAIT_SECONDS) as response:
                return str(response.read().decode())
        except OSError as error:
            raise SmokeFailure(f"{url} cannot be loaded: {error}") from error

    urls = [urljoin(link["url"], "/")]
    for url in urls:  # the list grows
        names = re.findall(r'(?m)(?:href=|src=|^import |^[^*/\n]* from )"([\w./-]+\.(?:js|css))"', get(url))
        urls += {urljoin(url, name) for name in names}.difference(urls)
    _check(any(url.endswith(".js") for url in urls), "the page has no script")
    listed = {job["name"] for job in json.loads(get(urljoin(urls[0], "v1/jobs")))["jobs"]}
    _check(listed.issuperset(jobs), f"the page lists only the jobs {listed}")


def _stop(node: subprocess.Popen[str]) -> None:
    try:
        node.communicate(timeout=30)
    except subprocess.TimeoutExpired as error:
        node.kill()
        raise SmokeFailure("a node did not stop") from error


def _step(what: str) -> None:
    print(f"smoke: {what}", flush=True)


def _check(holds: bool, problem: str) -> None:
    if not holds:
        raise SmokeFailure(problem)


def _wait(what: str, has_happened: Callable[[], bool]) -> None:
    deadline = time.monotonic() + _WAIT_SECONDS
    while not has_happened():
        _check(time.monotonic() < deadline, f"timed out waiting for {what}")
        time.sleep(0.2)
