"""The helper that runs child processes."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest
import trio
import trio.testing

from mesh.system.child import Child


def python(program):
    return sys.executable, "-S", "-c", program


def test_lines_are_read_with_either_line_end_and_a_torn_one_is_dropped():
    async def main():
        with Child(python(r"import os; os.write(1, b'one\r\n\r\n\ntwo\nthr'); os._exit(3)")) as child:
            return [line async for line in child.lines()], await child.exited()

    assert trio.run(main) == ([b"one", b"two"], 3)


def test_more_input_than_a_pipe_holds_does_not_block_the_caller():
    data = bytes(range(256)) * 4096

    async def main():
        with Child(
            python("import os\nwhile data := os.read(0, 4096): os.write(1, data)"), send=data
        ) as child:
            return await child.output()

    assert trio.run(main) == data
    with Child(python("import time; time.sleep(600)"), send=data) as child:
        assert child.wait(0) is None
    assert child.wait() != 0


def test_a_silent_child_is_noticed_and_killed():
    clock = trio.testing.MockClock()

    async def main():
        with Child(
            python("import time; print('ready', flush=True); time.sleep(600)"), keep_input_open=True
        ) as child:
            lines = child.lines(silent_seconds=60)
            assert await anext(lines) == b"ready"
            clock.autojump_threshold = 0
            with pytest.raises(trio.TooSlowError):
                await anext(lines)
        return await child.exited()

    assert trio.run(main, clock=clock) != 0


@pytest.mark.parametrize(("may_leave", "output"), [(False, b""), (True, b"hello")])
def test_what_a_child_leaves_running_is_killed_unless_that_is_allowed(may_leave, output):
    """The leftover process copies from one pipe to another, which shows whether it is alive."""
    copy = python("import os; os.write(1, os.read(2, 5))")
    (source, feed), (result, sink) = os.pipe(), os.pipe()
    starter = python(f"import subprocess; subprocess.Popen({copy!r})")
    with Child(starter, stdout=sink, stderr=source, may_leave_processes=may_leave) as child:
        assert child.wait() == 0
    os.write(feed, b"hello")
    os.close(sink)
    assert os.read(result, 5) == output
    for pipe in (source, feed, result):
        os.close(pipe)


def test_a_child_can_end_with_a_parent_that_is_killed():
    inner = "from mesh.system.child import *; end_with_parent(); print(flush=True); threading.Event().wait()"
    outer = (
        "import sys; from mesh.system.child import *\n"
        f"Child((sys.executable, '-c', {inner!r}), keep_input_open=True, stdout=None).wait()"
    )
    with subprocess.Popen((sys.executable, "-c", outer), stdout=subprocess.PIPE) as parent:
        assert parent.stdout.readline()
        parent.kill()
        assert parent.stdout.read() == b"", "the child holds this pipe for as long as it lives"
