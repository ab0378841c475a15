"""Runs real nodes and `mesh` commands in the test's own process, on a virtual clock.

Inside `with one_process():`, the harness's `start_node`, `running_mesh` and `run_mesh` start no process, and no wait takes real
time. The planner, the services, the state machines, the connections between nodes and all files are real.

fibers.py     the event loop, its clock, and blocking code that runs on it
commands.py   a `mesh` command in place of a process
control.py    the connection from a client to its node
disks.py      small disks and caches, for the tests that want them
children.py   what nodes and commands would run in child processes

It cannot show what depends on a process: sandboxes, signals, crashes, memory limits, thumbnails, and races between threads.
Only the command engine, the movie engine and the engines for tests are installed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from mesh.engines.contract import Engine
from tests.support.one_process import children, commands, control, fibers


@contextmanager
def one_process(*engines: type[Engine], scripts: Mapping[str, Callable[..., None]] = {}) -> Iterator[None]:
    """`engines` replace those of the same name. `scripts` has the function to call for each Python file that a template runs."""
    with children.replaced(engines, scripts), fibers.virtual_time(), control.replaced(), commands.replaced():
        yield
