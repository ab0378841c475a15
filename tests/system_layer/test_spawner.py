"""A sandboxed renderer starts its programs through one spawner, and they behave like its own children."""

from __future__ import annotations

import json
import subprocess
import sys
import textwrap

import pytest

from mesh.system import sandbox
from tests.support.real_nodes import PATIENCE

pytestmark = pytest.mark.skipif(
    sys.platform != "linux" or not sandbox.confinement().whole, reason="it needs Landlock and seccomp"
)

RENDERER = """
import json, os, sys
from pathlib import Path
from mesh.engines.sandbox.paths import libraries
from mesh.system import file_access, processes, sandbox

sandbox.confine(libraries(), [Path.cwd()], programs=True)
starts = []
sys.addaudithook(lambda event, _: event in ("os.fork", "subprocess.Popen") and starts.append(event))

def start(line, cwd=Path.cwd(), watcher=None, **variables):
    return processes.start_program(("sh", "-c", line), cwd=cwd, env=os.environ | variables, watcher=watcher)

def shell(line, **options):
    program = start(line, **options)
    with program.stdout:
        return program.stdout.read().decode().split(), program.wait()

def spawner():
    return processes._launchers[-1]._spawner._process
"""


@pytest.fixture
def in_renderer(tmp_path):
    """Returns a function that runs code in a sandboxed process, and returns its `result`."""

    def run(code):
        (work := tmp_path / "work").mkdir()
        command = (sys.executable, "-c", f"{RENDERER}{textwrap.dedent(code)}\nprint(json.dumps(result))")
        done = subprocess.run(command, cwd=work, stdout=subprocess.PIPE, timeout=PATIENCE, check=True)
        return json.loads(done.stdout)

    return run


def test_a_renderer_forks_once_and_keeps_no_descriptor_for_any_number_of_programs(in_renderer):
    code = """
        shell("true")
        before = os.listdir("/proc/self/fd")
        statuses = [shell(f"exit {number}")[1] for number in range(5)]
        result = statuses, starts, os.listdir("/proc/self/fd") == before
    """
    assert in_renderer(code) == [[0, 1, 2, 3, 4], ["os.fork"], True]


def test_a_program_gets_its_folder_and_variables_and_is_a_child_of_the_renderer(in_renderer):
    code = """
        os.mkdir("frame")
        line = 'cat; echo "${PWD##*/}" ${#LONG}; test $PPID = $RENDERER && echo child >&2'
        result = shell(line, cwd=Path("frame").absolute(), LONG="x" * 100_000, RENDERER=str(os.getpid()))
    """
    assert in_renderer(code) == [["frame", "100000", "child"], 0]


def test_a_program_inherits_only_its_streams_and_no_ignored_signal(in_renderer):
    code = """
        links, _ = shell("for file in /proc/self/fd/*; do readlink /proc/$$/fd/${file##*/}; done")
        result = [link.strip("/").partition(":")[0].rpartition("/")[2] for link in links], shell("kill -PIPE $$")[1]
    """
    links, status = in_renderer(code)

    assert sorted(links) == ["null", "pipe", "pipe", "task"]
    assert status == -13


def test_a_program_reads_its_own_process_but_not_the_renderer_the_spawner_or_other_files(
    in_renderer, tmp_path
):
    (tmp_path / "private").write_text("secret\n")
    code = """
        shell("true")
        files = [f"/proc/{process}/status" for process in ("self", os.getpid(), spawner().pid)]
        result = [shell(f"read line < {file}")[1] == 0 for file in (*files, "../private")]
    """
    assert in_renderer(code) == [True, False, False, False]


def test_a_program_that_cannot_be_started_raises_the_reason(in_renderer):
    code = """
        Path("text").write_text("no program")
        result = []
        for command in (["/no/such"], ["no-such"], ["./text"], ["sh", "\\0"]):
            try:
                processes.start_program(command, cwd=Path.cwd(), env=os.environ)
            except OSError as error:
                result.append(error.strerror or str(error))
    """
    missing = "No such file or directory"
    assert in_renderer(code) == [missing, missing, "Permission denied", "embedded null byte"]


def test_a_program_can_be_killed_and_a_dead_spawner_is_replaced(in_renderer):
    code = """
        program = start("exec sleep 1000")
        is_running = program.poll() is None
        processes.kill(program)
        spawner().kill()
        spawner().wait()
        result = is_running, program.wait(), shell("echo again")
    """
    assert in_renderer(code) == [True, -9, [["again"], 0]]


def test_each_watch_hears_of_its_own_program_and_can_serve_it_a_file(in_renderer):
    code = """
        class Observer(list):
            def accessed(self, path, *, named, opens):
                if path.startswith("/film/"):
                    self.append(path)
                    return "uploaded"
            def may_serve(self, real_path):
                return True

        Path("uploaded").write_text("wood")
        result = []
        for name in "ab":
            watch = file_access.watch(observer := Observer())
            with watch.listening() as watcher:
                program = start(f"cat < /film/{name}", watcher=watcher)
            result.append((program.stdout.read().decode(), observer, watch.problem))
    """
    assert in_renderer(code) == [["wood", ["/film/a"], ""], ["wood", ["/film/b"], ""]]
