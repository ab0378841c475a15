"""The node's side of `mesh/engines/output/display.py`: runs one sandboxed process for each request."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from itertools import count
from pathlib import Path

import trio

from mesh.engines.hosting.host import IDLE_SECONDS
from mesh.engines.hosting.renderer import Renderer
from mesh.engines.hosting.starter_client import Starter
from mesh.engines.protocol import WriteFailed
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.node.previews.errors import PreviewFailed
from mesh.system import files, resources, sandbox
from mesh.wire.base import Message

AT_ONCE = 2
TIMEOUT_SECONDS = 300.0
_ONE_THREAD = {"OPENBLAS_NUM_THREADS": "1", "OPENIMAGEIO_THREADS": "1"}


class FrameDecoder:
    def __init__(self, folder: Path, *, unconfined: Callable[[], object]) -> None:
        """`unconfined` returns whether the owner allows decoding on a machine that has no sandbox."""
        self._unconfined = unconfined
        self._has_sandbox = sandbox.confinement().whole
        self.turn = trio.CapacityLimiter(AT_ONCE)
        """Hold this while you copy inputs and wait for `ask`."""
        self._folder = folder
        self._numbers = count()
        self._starter: Starter | None = None
        self._used_at = 0.0
        self._tasks = ServiceTasks("previews")

    @property
    def is_usable(self) -> bool:
        return self._has_sandbox or bool(self._unconfined())

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled. The fork server starts with the first request, and ends when there are no more."""
        await trio.to_thread.run_sync(files.remove_tree, self._folder)
        async with self._tasks.running():
            task_status.started()
            try:
                while True:
                    await trio.sleep(IDLE_SECONDS / 4)
                    if not self.turn.borrowed_tokens and trio.current_time() - self._used_at > IDLE_SECONDS:
                        self._end_starter()
            finally:
                self._end_starter()

    @asynccontextmanager
    async def scratch(self) -> AsyncIterator[Path]:
        """Create a folder for the inputs and outputs of one request. The sandboxed process cannot reach it."""
        folder = self._new_folder()
        try:
            folder.mkdir(parents=True)
            yield folder
        except OSError as error:
            raise PreviewFailed(reason=f"{self._folder} cannot be written: {error.strerror}") from error
        finally:
            with trio.CancelScope(shield=True):
                await trio.to_thread.run_sync(files.remove_tree, folder)

    async def ask(self, request: Message, scratch: Path, outputs: Sequence[str]) -> Message:
        """Give a new process the files in `scratch`, and move its `outputs` there. Raises PreviewFailed, ServiceDown."""
        if not self.is_usable:
            raise PreviewFailed(reason="this machine has no sandbox in which images can be decoded")
        self._tasks.check()  # nothing would end a new fork server, which cannot be cancelled
        process = Renderer(self._new_folder(), self._running_starter(), resources.machine_memory() // 2)
        answers: list[Message] = []

        def hear(messages: Sequence[Message]) -> None:
            if messages and not answers:
                is_whole = all(process.take(name, scratch / name) for name in outputs)
                if is_whole or isinstance(messages[0], WriteFailed):
                    answers.append(messages[0])
                process.end()

        for file in await trio.Path(scratch).iterdir():
            process.give(Path(file))
        process.say(request)
        with trio.move_on_after(TIMEOUT_SECONDS) as timeout:
            await process.run(hear)
        self._used_at = trio.current_time()
        if not answers:
            fate = "took too long" if timeout.cancelled_caught else process.fate
            last_line = process.outputs.tail_so_far(None).strip().rpartition("\n")[2][:200]
            raise PreviewFailed(reason=f"the decoder {fate}{last_line and f': {last_line}'}")
        if isinstance(answers[0], WriteFailed):
            raise PreviewFailed(reason=answers[0].reason.rstrip("."))
        return answers[0]

    def _new_folder(self) -> Path:
        return self._folder / str(next(self._numbers))

    def _running_starter(self) -> Starter:
        if self._starter is None or not self._starter.usable:
            self._end_starter()
            self._starter = Starter("", self._new_folder(), _ONE_THREAD, "mesh.engines.output.display")
            self._tasks.start_soon(self._starter.run)
        return self._starter

    def _end_starter(self) -> None:
        if self._starter is not None:
            self._starter.end()
            self._starter = None
