"""The node's side of a starter (`mesh/engines/worker/starter.py`), and the renderer processes that it has forked.

On a system that cannot fork there is no starter process, and each renderer is started directly.
"""

from __future__ import annotations

import os
import socket
from collections import deque
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import psutil
import trio

from mesh.engines.protocol import Begun, Ended, Unframer
from mesh.engines.sandbox.launch import launch, wrapping
from mesh.engines.support.exit_status import describe_exit
from mesh.system import files, forking, pipes, processes

if TYPE_CHECKING:
    from mesh.system.interface import RendererProcess

_NICENESS = 10
"""Of a machine that is in use people are to notice nothing; nor do the node's probes wait."""


class Forked:
    """A renderer process, for whoever talks to it."""

    def __init__(self, stdin: int, stdout: int, stderr: int) -> None:
        self.stdin, self.stdout, self.stderr = map(pipes.stream, (stdin, stdout, stderr))
        self.pid = 0
        self.process: RendererProcess | None = None
        """Set if it was started directly. Holding it keeps its process id from being reused."""
        self.returncode: int | None = None
        """None while it runs, and where nobody can tell."""
        self.begun, self.ended = trio.Event(), trio.Event()

    def close(self) -> None:
        """It ends, having heard of no job."""
        for stream in (self.stdin, self.stdout, self.stderr):
            pipes.close(stream)


class Starter:
    """All methods belong to the trio thread."""

    def __init__(
        self,
        engine: str,
        folder: Path,
        environment: Mapping[str, str],
        module: str = "mesh.engines.worker.starter",
    ) -> None:
        """The fork server `module` works in `folder`, which is removed with it. Its children work in folders beside that."""
        self._module = module
        self._engine = engine
        self._folder = folder
        self._environment = environment
        self._life = trio.CancelScope(shield=True)
        self._wanted, self._there = trio.Event(), trio.Event()
        self._control: socket.socket | None = None
        self._process: trio.Process | None = None
        self._asked: deque[Forked] = deque()
        self._running: dict[int, Forked] = {}
        self._needless = False
        self._wrapping = wrapping(engine, folder.parent, environment)
        self.fate = ""
        """How it ended, as the end of a sentence. There are no more renderers then."""

    @property
    def usable(self) -> bool:
        """Not once it has ended, or somebody has removed the only folder that bubblewrap lets it write to."""
        return not self.fate and (self._process is None or self._folder.exists())

    async def start(self, folder: Path) -> Forked:
        """A new renderer, which works in `folder`. Raises OSError."""
        if forking is not None:
            self._wanted.set()
            await self._there.wait()
        read, write = zip(os.pipe(), os.pipe(), os.pipe(), strict=True)
        forked = Forked(write[0], read[1], read[2])
        theirs = [read[0], write[1], write[2]]
        try:
            if forking is None:
                self._start_directly(forked, folder, theirs)
            elif self._control is not None:
                forking.request_child(self._control, folder, theirs)
                self._asked.append(forked)
                await forked.begun.wait()
            if not forked.pid:
                raise OSError(f"its starter {self.fate}")
        except BaseException:
            forked.close()
            raise
        finally:
            for each in theirs:
                os.close(each)
        return forked

    def _start_directly(self, forked: Forked, folder: Path, streams: Sequence[int]) -> None:
        """Start a renderer that loads its engine itself. Raises OSError."""
        how = launch(self._module, folder, self._environment, self._engine)
        command = (*self._wrapping, *how.command)
        process = forked.process = processes.start_renderer(
            command, streams, how.environment, folder, _NICENESS
        )
        forked.pid = process.pid

        async def wait() -> None:
            # The default limiter is shared with disk work, which a long wait must not hold up.
            forked.returncode = await trio.to_thread.run_sync(
                process.wait, abandon_on_cancel=True, limiter=trio.CapacityLimiter(1)
            )
            forked.ended.set()

        trio.lowlevel.spawn_system_task(wait)

    def worked(self) -> float:
        """Seconds of processors that it has used itself."""
        if self._process is not None:
            with suppress(psutil.Error):
                started = psutil.Process(self._process.pid)
                return sum(
                    sum(one.cpu_times()[:2]) for one in (started.children() if self._wrapping else [started])
                )
        return 0.0

    def end(self) -> None:
        """As soon as the last of its renderers has ended."""
        self._needless = True
        if not self._running:
            self._life.cancel()

    async def run(self) -> None:
        """From when the first renderer is wanted until `end`, whoever cancels this: somebody has to tell how renderers ended."""
        with self._life:
            await self._wanted.wait()
            with ExitStack() as resources:
                try:
                    ours, theirs = socket.socketpair()
                    control = resources.enter_context(trio.socket.from_stdlib_socket(ours))
                    self._process = await self._launched(theirs)
                    self._control = ours
                    self._there.set()
                    await self._listen(control)
                except OSError as error:
                    self.fate = f"could not be started: {error.strerror}"
                finally:
                    self._control = None
                    self.fate = self.fate or "is gone"
                    await self._bury()

    async def _launched(self, control: socket.socket) -> trio.Process:
        """Raises OSError."""
        assert forking is not None
        with control:
            how = launch(self._module, self._folder, self._environment, self._engine)
            command = (*self._wrapping, *how.command)
            return await forking.start_server(command, control, how.environment, how.folder, _NICENESS)

    async def _listen(self, control: trio.socket.SocketType) -> None:
        unframer = Unframer()
        while data := await control.recv(4096):
            for message in unframer.feed(data):
                match message:
                    case Begun(pid):
                        forked = self._running[pid] = self._asked.popleft()
                        forked.pid = pid
                        forked.begun.set()
                    case Ended(pid, status):
                        forked = self._running.pop(pid)
                        forked.returncode = status
                        forked.ended.set()
            if self._needless:
                self.end()

    async def _bury(self) -> None:
        with trio.CancelScope(shield=True):
            if self._process is not None:
                with suppress(ProcessLookupError):
                    processes.kill_group(self._process.pid)
                status = await self._process.wait()
                # bubblewrap tells of a signal as shells do.
                self.fate = describe_exit(128 - status if self._wrapping and status > 128 else status)
            await trio.to_thread.run_sync(files.remove_tree, self._folder)
        self._there.set()
        for forked in (*self._asked, *self._running.values()):
            forked.begun.set()
            forked.ended.set()
