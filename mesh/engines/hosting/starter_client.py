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
"""Renderers run at low priority, so that they delay neither the machine's user nor the node's probes."""


class Forked:
    """The pipes and the state of a renderer process."""

    def __init__(self, stdin: int, stdout: int, stderr: int) -> None:
        self.stdin, self.stdout, self.stderr = map(pipes.stream, (stdin, stdout, stderr))
        self.pid = 0
        self.process: RendererProcess | None = None
        """Set if it was started directly. Holding it keeps its process id from being reused."""
        self.returncode: int | None = None
        """None while it runs, or if its exit status is unknown."""
        self.begun, self.ended = trio.Event(), trio.Event()

    def close(self) -> None:
        """Close the pipes, so that the process exits without having received a job."""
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
        self._cancel_scope = trio.CancelScope(shield=True)
        self._wanted, self._ready = trio.Event(), trio.Event()
        self._control: socket.socket | None = None
        self._process: trio.Process | None = None
        self._asked: deque[Forked] = deque()
        self._running: dict[int, Forked] = {}
        self._is_ending = False
        self._wrapping = wrapping(engine, folder.parent, environment)
        self.fate = ""
        """How the starter ended, as the end of a sentence. Once this is set, it starts no more renderers."""

    @property
    def usable(self) -> bool:
        """False once it has ended, or if the only folder that bubblewrap lets it write to was removed."""
        return not self.fate and (self._process is None or self._folder.exists())

    async def start(self, folder: Path) -> Forked:
        """A new renderer, which works in `folder`. Raises OSError."""
        if forking is not None:
            self._wanted.set()
            await self._ready.wait()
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
        """Return the processor seconds that the starter itself has used."""
        if self._process is not None:
            with suppress(psutil.Error):
                started = psutil.Process(self._process.pid)
                return sum(
                    sum(child.cpu_times()[:2])
                    for child in (started.children() if self._wrapping else [started])
                )
        return 0.0

    def end(self) -> None:
        """End the starter as soon as its last renderer has ended."""
        self._is_ending = True
        if not self._running:
            self._cancel_scope.cancel()

    async def run(self) -> None:
        """Run the starter from the first request for a renderer until `end`.

        Cancelling the caller does not stop it, because only the starter can report how its renderers exited.
        """
        with self._cancel_scope:
            await self._wanted.wait()
            with ExitStack() as resources:
                try:
                    ours, theirs = socket.socketpair()
                    control = resources.enter_context(trio.socket.from_stdlib_socket(ours))
                    self._process = await self._launched(theirs)
                    self._control = ours
                    self._ready.set()
                    await self._listen(control)
                except OSError as error:
                    self.fate = f"could not be started: {error.strerror}"
                finally:
                    self._control = None
                    self.fate = self.fate or "is gone"
                    await self._clean_up()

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
            if self._is_ending:
                self.end()

    async def _clean_up(self) -> None:
        with trio.CancelScope(shield=True):
            if self._process is not None:
                with suppress(ProcessLookupError):
                    processes.kill_group(self._process.pid)
                status = await self._process.wait()
                # bubblewrap reports a signal as 128 plus its number, as shells do.
                self.fate = describe_exit(128 - status if self._wrapping and status > 128 else status)
            await trio.to_thread.run_sync(files.remove_tree, self._folder)
        self._ready.set()
        for forked in (*self._asked, *self._running.values()):
            forked.begun.set()
            forked.ended.set()
