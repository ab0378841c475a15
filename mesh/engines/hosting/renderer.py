"""One renderer process for a job or series, with its messages and the end of its log. It never outlives its node."""

from __future__ import annotations

import stat
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

import psutil
import trio

from mesh.engines.hosting.processor_use import ProcessorUse
from mesh.engines.hosting.starter_client import Forked, Starter
from mesh.engines.hosting.unit_output import OutputSplitter
from mesh.engines.protocol import Unframer, frame
from mesh.engines.support.exit_status import describe_exit
from mesh.system import files, processes, resources
from mesh.wire.base import Message
from mesh.wire.codec import BadMessage

_LAST_SECONDS = 0.5
"""How long a process gets to exit by itself after its output has ended, so that its own exit status is known."""

Answer = TypeVar("Answer")


class Renderer:
    """All methods belong to the trio thread."""

    def __init__(self, folder: Path, starter: Starter, memory_limit: int = 0) -> None:
        """The process works in `folder`, which is removed with it. It treats a nonzero `memory_limit` as the
        machine's memory.
        """
        self._memory_limit = memory_limit
        self._folder = folder
        self._starter = starter
        self._outgoing: deque[bytes] = deque()
        self._wake = trio.Event()
        self._ending = trio.CancelScope()
        self._memory = resources.machine_memory()
        self.outputs = OutputSplitter()
        self.logged = 0
        """Bytes that it has written to its log."""
        self._process: Forked | None = None
        self.fate = "could not be started"
        """How it ended, as the end of a sentence."""

    @property
    def pid(self) -> int | None:
        """The process id, or None if it is not running."""
        return None if self._process is None else self._process.pid

    def processor_use(self) -> ProcessorUse:
        """It includes the processes that it has started, and its starter, which loads the engine for it."""
        times = self._of_family(psutil.Process.cpu_times)
        # The first two are a process's own, and the next two those of its children that have ended.
        total = self._starter.worked() + sum(sum(process[:4]) for process in times)
        return ProcessorUse(total, own=sum(times[0][:2]) if times else 0.0, runs_program=len(times) > 1)

    def held(self) -> int:
        """Return the bytes of memory that it and its descendants use."""
        return sum(self._of_family(lambda process: process.memory_info().rss))

    def may_have(self, memory: int) -> None:
        """Limit its memory, so that allocations beyond `memory` bytes fail from now on."""
        self._memory = memory
        self._of_family(lambda process: resources.limit_memory(memory, process.pid))

    def family(self) -> list[psutil.Process]:
        """Return its process, and those that it has started."""
        family = []
        if self._process is not None:
            with suppress(psutil.Error, OSError):
                family = [psutil.Process(self._process.pid)]
                family += family[0].children(recursive=True)
        return family

    def _of_family(self, ask: Callable[[psutil.Process], Answer]) -> list[Answer]:
        """Call `ask` for the process and each descendant. One that exits in the meantime is left out."""
        answers = []
        for process in self.family():
            with suppress(psutil.Error, OSError):
                answers.append(ask(process))
        return answers

    def say(self, message: Message) -> None:
        """Queue a message. It is sent as soon as the pipe accepts it, and is lost if the process ends first."""
        self._outgoing.append(frame(message))
        self._wake.set()

    async def run(self, hear: Callable[[Sequence[Message]], None]) -> None:
        """Run the process until it exits, `end` is called, or `hear` raises BadMessage.

        `hear` receives its messages. Those that arrive together come in one call.
        """
        try:
            with self._ending:
                self._folder.mkdir(parents=True, exist_ok=True)
                self._process = await self._starter.start(self._folder)
                if self._memory_limit:
                    self._of_family(lambda process: resources.cap_memory(self._memory_limit, process.pid))
                self.may_have(self._memory)
                await self._serve(self._process, hear)
        except OSError as error:
            self.fate = f"could not be started: {error.strerror or error}"
        finally:
            self._process = None
            with trio.CancelScope(shield=True):
                await trio.to_thread.run_sync(files.remove_tree, self._folder)

    def end(self) -> None:
        """Kill it, and what it started."""
        self._ending.cancel()

    def kill_descendants(self) -> None:
        """Without a sandbox, a program can leave the process group that `end` kills."""
        self._of_family(psutil.Process.kill)

    async def _serve(self, process: Forked, hear: Callable[[Sequence[Message]], None]) -> None:
        async with process.stdin, process.stdout, process.stderr:
            try:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self._keep_log, process.stderr)
                    nursery.start_soon(self._write, process.stdin)
                    await self._read(process.stdout, hear)
                    with trio.move_on_after(_LAST_SECONDS):
                        await process.ended.wait()
                    nursery.cancel_scope.cancel()
            finally:
                with suppress(ProcessLookupError):
                    processes.kill_group(process.pid)
                with trio.CancelScope(shield=True):
                    await process.ended.wait()
                    with trio.move_on_after(1):
                        await self._keep_log(process.stderr)
                self.fate = describe_exit(process.returncode or 0)

    # --- files ----------------------------------------------------------------------------------------
    # The renderer may have put anything at these paths. A link would make the node read or write what the renderer may not.

    def give(self, file: Path) -> str | None:
        """Link a file into the renderer's folder, and return its name there. Return None if that fails, as when the
        name is taken.
        """
        try:
            self._folder.mkdir(parents=True, exist_ok=True)  # its process may not have started yet
            (self._folder / file.name).hardlink_to(file)
        except OSError:
            return None
        return file.name

    def take(self, name: str, target: Path) -> Path | None:
        """Move a file that the renderer wrote out of its reach. Return None if it is missing, or is not a regular file."""
        try:
            files.replace(self._folder / name, target)
            if stat.S_ISREG(target.lstat().st_mode):
                return target
        except OSError:
            return None
        discard(target)
        return None

    def clear_up(self, names: Iterable[str]) -> None:
        """Removes files from its folder."""
        for name in names:
            discard(self._folder / name)

    async def _read(self, stream: trio.abc.ReceiveStream, hear: Callable[[Sequence[Message]], None]) -> None:
        unframer = Unframer()
        try:
            async for data in stream:
                hear(unframer.feed(bytes(data)))
        except (trio.BrokenResourceError, BadMessage):
            return

    async def _write(self, stream: trio.abc.SendStream) -> None:
        while True:
            while not self._outgoing:
                self._wake = trio.Event()
                await self._wake.wait()
            data = b"".join(self._outgoing)
            self._outgoing.clear()
            try:
                await stream.send_all(data)
            except trio.BrokenResourceError:
                return

    async def _keep_log(self, stream: trio.abc.ReceiveStream) -> None:
        try:
            async for data in stream:
                self.logged += len(self.outputs.feed(bytes(data)))
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            return


def discard(path: Path) -> None:
    """Remove a file or folder without following links. If the disk refuses, the next start removes it."""
    try:
        files.remove(path)
    except OSError:  # a folder
        files.remove_tree(path)
