"""Every key of `mesh status` (mesh.ui), typed into tmux in front of two real nodes."""

import os
import shlex
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress

import psutil
import pytest

from mesh.errors import MeshError
from mesh.model.status import JobState, NodeState
from mesh.ui.status.keys import ALL_BINDINGS
from tests.journeys.computers import wait_until
from tests.support.real_nodes import wait_for
from tools.harness.fork_server import run_mesh
from tools.harness.processes import LOOPBACK, running_mesh, start_node

pytestmark = pytest.mark.needs("tmux")

TEMPLATE = '[engines.command.sh]\nrun = ["sh", "{scene}", "{output}", "{frame}"]\noutput = ".txt"\n'
BROKEN = r"""seq -f 'Loading object %g' 60
[ $2 = 1 ] || { printf 'Error: \033[2J[red]no wood.png\n' >&2; exit 1; }
echo done >"$1"
"""
TMUX_NAMES = {
    "up": "Up",
    "down": "Down",
    "left": "Left",
    "right": "Right",
    "home": "Home",
    "end": "End",
    "page-up": "PPage",
    "page-down": "NPage",
    "escape": "Escape",
    "\n": "Enter",
    "\t": "Tab",
    "\f": "C-l",
    " ": "Space",
    "\b": "BSpace",
}


class Tmux:
    def __init__(self, socket, environment):
        self._command = "tmux", "-u", "-f", os.devnull, "-S", str(socket)
        self._environment = {
            name: value for name, value in environment.items() if name not in ("COLUMNS", "LINES")
        }
        self.pressed = set()

    def __call__(self, *words):
        done = subprocess.run(
            (*self._command, *words), env=self._environment, capture_output=True, check=True
        )
        return done.stdout.decode()

    @property
    def screen(self):
        return self("capture-pane", "-p")

    def until(self, condition):
        wait_until(lambda: condition(self.screen), lambda: self.screen)

    def shows(self, words):
        self.until(lambda screen: words in " ".join(screen.split()))

    def press(self, keys, then=""):
        """`keys` is the name of one key, or some characters. Wait for the words `then`."""
        typed = [keys] if keys in TMUX_NAMES else list(keys)
        self.pressed.update(typed)
        self("send-keys", "--", *(TMUX_NAMES.get(key, key) for key in typed))
        self.shows(then)

    def selects(self, keys, name):
        self.press(keys)
        self.until(lambda screen: any(line[:1] == "›" and name in line for line in screen.splitlines()))

    def erase(self):
        self("send-keys", "-R")
        assert "Machines" not in self.screen

    def find(self, name):
        """Filter for one row, and select it."""
        self.press("/" + "\b" * 12)
        self.selects(f"{name}\n", name)


def submit(node, folder, name, script, *options):
    (folder / f"{name}.sh").write_text(script)
    words = ("--engine", "command", "--template", "sh", "--resolution", "8x8", "--detach", *options)
    done = run_mesh(node.environment, "submit", folder / f"{name}.sh", "-o", folder / name, *words)
    assert done.returncode == 0, done.stderr


def test_every_key(tmp_path):
    for name in ("ada", "grace"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "mesh.toml").write_text(TEMPLATE)
    options = {"ada": ("--site", "paris", "--threads", "1"), "grace": ("--site", "berlin", "--threads", "1")}
    with running_mesh(tmp_path, ("ada", "grace"), options) as nodes, ExitStack() as stack:
        ada = nodes["ada"]
        client = stack.enter_context(ada.connect())
        submit(ada, tmp_path, "broken", BROKEN, "--frames", "1-3")
        wait_for(client, lambda status: status.jobs[0].state is JobState.FAILED)
        submit(ada, tmp_path, "later", "", "--frames", "1", "--after", "broken", "--wait-for-files")
        view = Tmux(tmp_path / "tmux", {**ada.environment, "LC_ALL": "C.UTF-8"})
        status = shlex.join((sys.executable, "-m", "mesh.cli", "status"))
        view("new", "-d", "-x", "80", "-y", "24", f"{status}; echo exit code $?; exec cat")
        stack.callback(view, "kill-server")
        view.shows("broken: 2 frames failed")

        move_through_the_lists(view)
        read_why_a_job_failed(view)
        look_at_the_farm(view)
        manage_jobs(view, client)
        manage_machines(view, client)
        outlive_the_node(view, ada, stack)
    assert {key for binding in ALL_BINDINGS for key in binding.keys} - view.pressed == set()


def move_through_the_lists(view):
    for key, name in (("down", "ada"), ("j", "grace"), ("up", "ada"), ("\t", "broken"), ("k", "grace")):
        view.selects(key, name)
    view.press("escape", "↑↓ select")
    view.press("?", "lines 1–")
    for down, up in (("page-down", "page-up"), (" ", "g")):
        view.press(down, "lines 22–")
        view.press(up, "lines 1–")
    for down, up in (("end", "home"), ("G", "g")):
        view.press(down, "Quit. Rendering continues.")
        view.press(up, "lines 1–")
    view("resize-window", "-x", "200", "-y", "50")
    view.until(lambda screen: "Quit." in screen and "q quit" in screen.splitlines()[49])
    view("resize-window", "-x", "80", "-y", "24")
    view.shows("lines 1–21")
    view.press("?", "Machines")

    view.erase()
    view.press("\f", "Machines")
    (process,) = psutil.Process(int(view("display", "-p", "#{pane_pid}"))).children()
    view.erase()
    process.send_signal(signal.SIGCONT)  # as after SIGSTOP
    view.shows("Machines")


def read_why_a_job_failed(view):
    view.find("broken")
    view.press("\n", "frame 2: failed")
    view.shows("■✗✗")
    view.press("left", "frame 1: done")
    view.press("n", "frame 2: failed")
    view.press("right", "frame 3: failed")
    view.press("#2\n", "frame 2: failed")
    view.press("l", "Loading object 60 Error: [red]no wood.png")
    view.press("escape", "Frames")
    view.press("escape", "Machines")


def look_at_the_farm(view):
    view.press("P", "─ Problems")
    view.shows("mesh retry")
    view.press("escape", "Machines")
    view.press("F", "─ Shots")
    view.shows("C compare")
    view.press("C", "─ Shots")
    view.press("escape", "Machines")
    view.press("E", "broken has ended; 2 frames failed")
    view.press("S", "with this machine")
    view.shows("grace relay")
    view.find("grace")
    view.press("\n", "free on the disk of")
    view.shows("grace could not render")
    view.press("escape", "─ Sites")
    view.press("escape", "paris")
    view.press("escape", "─ Events")
    view.press("escape", "Machines")


def manage_jobs(view, client):
    view.find("later")
    assert client.job("later").status.is_request
    view.press("++", "later has priority 3.")
    view.press("-", "later has priority 2.")
    view.press("m", "later will go first")
    view.press("p", "r resume")
    view.press("r", "has resumed.")
    view.press("c", "Cancel later?")
    view.press("y", "is cancelled.")
    assert client.job("later").status.state is JobState.CANCELLED
    assert client.job("broken").frames and client.job_without_frames("broken").frames is None
    view.find("broken")
    view.press("x", "Run `mesh retry")
    view.press("n", "r retry")
    view.press("r", "is retrying 2 failed frames")


def manage_machines(view, client):
    def wait_for_node(name, wanted):
        wait_for(client, lambda status: any(node.name == name and wanted(node) for node in status.nodes))

    for key, hold in (("b", "busy"), ("f", "")):
        view.press(key)
        wait_for_node("ada", lambda node, hold=hold: node.hold == hold)
    view.find("grace")
    view.press("d", "grace is drained")
    view.press("r", "grace is resumed.")
    view.press("t", "Restart grace?")
    view.press("n", "t restart")
    view.press("s", "Stop grace?")
    view.press("y", "w wake")
    wait_for_node("grace", lambda node: node.state is NodeState.LEFT)
    with pytest.raises(MeshError, match="grace were not checked, because it is offline"):
        client.node_disks("grace")
    assert [(disk.check, disk.machine) for disk in client.node_disks("ada").results] == [("disk", "ada")]
    view.press("w", "network card")  # a node on loopback has none, so no packet is sent


def outlive_the_node(view, ada, stack):
    ada.kill()
    view.shows("Not updated since")
    view.press("escape", "broken")
    again = start_node("ada", ada.home, *LOOPBACK, "--site", "paris")
    stack.callback(again.end)
    view.until(lambda screen: "Not updated" not in screen and "broken" in screen)
    again.end()
    view.shows("Not updated since")
    view.press("q", "exit code 3")
    view.shows("mesh join")


def test_the_terminal_is_restored_when_the_view_is_suspended_or_ended(tmp_path):
    termios = pytest.importorskip("termios")
    with running_mesh(tmp_path, ("ada",)) as nodes, ExitStack() as stack:
        view = Tmux(tmp_path / "tmux", {**nodes["ada"].environment, "LC_ALL": "C.UTF-8"})
        view("new", "-d", "-x", "80", "-y", "24", "exec dash -i")  # unlike bash, it does not repair the modes
        stack.callback(view, "kill-server")
        shell = psutil.Process(int(view("display", "-p", "#{pane_pid}")))
        terminal = os.open(view("display", "-p", "#{pane_tty}").strip(), os.O_RDONLY | os.O_NOCTTY)
        stack.callback(os.close, terminal)

        def screen_cursor_and_modes():
            return view("display", "-p", "#{alternate_on} #{cursor_flag}"), termios.tcgetattr(terminal)

        def run(command):
            view("send-keys", command, "Enter")

        def start():
            run(shlex.join((sys.executable, "-m", "mesh.cli", "status")))
            view.shows("Machines")
            return max(shell.children(), key=psutil.Process.create_time)

        def is_restored_once(condition):
            wait_until(condition, lambda: view.screen)
            view.until(lambda _screen: screen_cursor_and_modes() == normal)

        def suspend():
            view("send-keys", "C-z")
            is_restored_once(lambda: process.status() == psutil.STATUS_STOPPED)

        def has_ended():
            with suppress(psutil.NoSuchProcess):
                return process.status() == psutil.STATUS_ZOMBIE
            return True

        normal, process = screen_cursor_and_modes(), start()
        for command in ("fg", "bg; fg"):
            suspend()
            run(command)
            view.shows("Machines")
            view.press("?", "─ Keys")
            view.press("?", "Machines")
        suspend()
        run("kill %1; bg")  # bash's `kill` continues the job by itself
        is_restored_once(has_ended)
        for number in (signal.SIGTERM, signal.SIGHUP):
            process = start()
            process.send_signal(number)
            is_restored_once(has_ended)
