"""The renderer process of one job or series, a fork of its starter. Speaks the session protocol on its pipes.

It waits for its job, and confines itself to that. Only then are there threads: one reads requests, so that
a unit can be stopped while it renders; the main thread renders; a third sends the answers, those of many short units together.
"""

from __future__ import annotations

import errno
import math
import os
import queue
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO, NoReturn

from mesh.engines.contract import Build, CardFull, FailedHere, File, Files, GivenUp, Scene, Session
from mesh.engines.file_map import FilesNotUploaded
from mesh.engines.payloads.finished import pack
from mesh.engines.payloads.inputs import input_frames
from mesh.engines.payloads.pieces import finish
from mesh.engines.protocol import (
    MAX_FRAME_LOG,
    PAYLOAD_MAX,
    SCENE_OPENED,
    Active,
    Compiling,
    CompilingKernels,
    Computing,
    Done,
    Failed,
    Open,
    Opened,
    OpenRefused,
    Progress,
    RenderUnit,
    Shorten,
    Stop,
    Stopped,
    Warned,
    answers_out,
    frame,
    log_mark,
    read_message,
)
from mesh.engines.registry import engine
from mesh.engines.reuse import Earlier, FindEarlier
from mesh.engines.sandbox.launch import confine_to
from mesh.engines.support.memory import SceneTooLarge
from mesh.engines.support.scene_view import NoRoomForView
from mesh.engines.worker.scene import scene_of
from mesh.errors import MeshError
from mesh.model.reuse import is_copy
from mesh.model.units import Unit
from mesh.system import files, processes, resources
from mesh.wire.base import Message

if TYPE_CHECKING:  # these load numpy
    from mesh.engines.worker.sample_worker import SampleWorker
    from mesh.render.pixels import Payload

_WORK = "work"
_FULL_BYTES = 64 << 10

PROGRESS_SECONDS = 0.2
"""The least time between two reports of progress."""

_ACTIVITY_SECONDS = 1.0
"""The minimum time between two reports of activity."""

GATHER_SECONDS = 0.002
"""The least time between two writes of answers."""

LARGE_BYTES = 8 << 20
"""Packing less than this takes a few milliseconds."""


class NotWritten(FailedHere):
    """the result could not be written to {target}: {reason}"""

    kind = "NotWritten"


class Attempt:
    """One unit in this process, waiting or running: the state through which the reader thread controls it."""

    def __init__(self, request: RenderUnit, child: RendererChild) -> None:
        self.request = request
        self._child = child
        self._limit = request.unit.stop
        self._reported = time.monotonic()
        self._earlier: queue.SimpleQueue[Earlier | None] = queue.SimpleQueue()

    def progress(self, fraction: float) -> None:
        now = time.monotonic()
        if now - self._reported >= PROGRESS_SECONDS:
            self._reported = now
            self._child.say(Progress(self.request.attempt, min(1.0, max(0.0, fraction))))

    def limit(self) -> int:
        return self._limit

    def warn(self, sentence: str) -> None:
        self._child.say(Warned(self.request.attempt, sentence))

    def find_earlier(self, key: bytes, parts: bytes, covered: str) -> Earlier:
        self._child.say(FindEarlier(self.request.attempt, key, parts, covered))
        if (answer := self._earlier.get()) is None:
            raise GivenUp
        return answer

    def steer(self, said: Stop | Shorten | Earlier) -> None:
        if isinstance(said, Earlier):
            self._earlier.put(said)
            return
        self._limit = min(self._limit, said.stop if isinstance(said, Shorten) else 0)
        if self._limit <= self.request.unit.start:
            self._earlier.put(None)


class RendererChild:
    def __init__(self, job: Open, requests: BinaryIO, answers: BinaryIO, log: BinaryIO | None = None) -> None:
        """`log` is the stream to which renderers print."""
        self._job = job
        self._log = log
        self._requests = requests
        self._answers = answers
        self._to_say: deque[bytes] = deque()
        self._news = threading.Event()
        self._writing = threading.Lock()
        self._todo: queue.SimpleQueue[Attempt | Open] = queue.SimpleQueue()
        self._attempts: dict[int, Attempt] = {}
        self._open_early: Callable[[Scene[Any]], Session] | None = None
        self._worker: SampleWorker | None = None
        self._packing: threading.Thread | None = None
        self._is_computing = False
        self._active_at = {False: -math.inf, True: -math.inf}
        """When activity was last reported, by whether it was progress."""

    def say(self, message: Message) -> None:
        self._to_say.append(frame(message))
        self._news.set()

    def _mark_log(self, what: int | str) -> None:
        if self._log is not None:
            sys.stderr.flush()
            self._log.write(log_mark(what))
            self._log.flush()

    def _report_activity(self, is_progress: bool) -> None:
        now = time.monotonic()
        if now - self._active_at[is_progress] >= _ACTIVITY_SECONDS:
            self._active_at[is_progress] = now
            self.say(Active(is_progress))

    def flush(self) -> None:
        """Write the queued messages."""
        with self._writing:
            data = b"".join(self._to_say.popleft() for _ in range(len(self._to_say)))
            self._answers.write(data)
            self._answers.flush()

    def _write(self) -> None:
        try:
            while True:
                self._news.wait()
                self._news.clear()
                self.flush()
                time.sleep(GATHER_SECONDS)
        except BrokenPipeError:
            end_all()

    def guarded(self, work: Callable[[], None]) -> None:
        try:
            work()
        except BaseException:  # noqa: BLE001 - the process ends; an orderly end would wait for the reader
            traceback.print_exc()
            sys.stderr.flush()
            self.flush()
            os._exit(1)

    def run(self) -> None:
        """Serves until the node is gone; returns where the scene cannot be opened."""
        threading.Thread(target=self._read, name="requests", daemon=True).start()
        threading.Thread(target=self._write, name="answers", daemon=True).start()
        if self._job.is_early:
            self._start_early()
        session = self.open()
        while session is not None:
            asked = self._todo.get()
            if isinstance(asked, Open):
                self._await_packing()
                self._job, self._worker = asked, None
                session = self.open(session)
            else:
                self.render(session, asked)
                self._attempts.pop(asked.request.attempt, None)
        self.flush()

    def _start_early(self) -> None:
        """Start the engine, and wait for the real job."""
        job, work = self._job, Path.cwd() / _WORK
        work.mkdir()
        with suppress(MeshError):  # opening the scene reports it
            build = Build(job.manifest.build, job.place)
            self._open_early = engine(job.manifest.engine).start_early(build, job.threads, work)
        real = self._todo.get()
        assert isinstance(real, Open)
        self._job = real

    def _read(self) -> None:
        """Queues units in order, and applies a message about a running unit at once."""
        while (message := read_message(self._requests)) is not None:
            if isinstance(message, RenderUnit):
                attempt = self._attempts[message.attempt] = Attempt(message, self)
                self._todo.put(attempt)
            elif isinstance(message, Open):
                self._todo.put(message)
            elif isinstance(message, Computing):
                self._is_computing = message.is_computing
            elif isinstance(message, Stop | Shorten | Earlier):
                running = self._attempts.get(message.attempt)
                if running is not None:
                    running.steer(message)
        end_all()

    def open(self, session: Session | None = None) -> Session | None:
        """Opens the scene, in the `session` of the job before if there is one, or says why it cannot be."""
        work = Path.cwd() / _WORK
        try:
            work.mkdir(exist_ok=True)
            renderer, scene = scene_of(self._job, work, lambda: self.say(Compiling()))
            scene = replace(
                scene,
                compiling_kernels=lambda is_active: self.say(CompilingKernels(is_active)),
                report_activity=self._report_activity,
                is_computing=lambda: self._is_computing,
            )
            if session is None:
                session = (self._open_early or renderer.open)(scene)
            else:
                session.turn_to(scene)
        except SceneTooLarge as error:
            self.say(OpenRefused(str(error), error.least))
        except NoRoomForView as error:
            self.say(OpenRefused(str(error), retryable=True, no_room=True))
        except MeshError as error:
            self.say(OpenRefused(str(error), retryable=isinstance(error, FailedHere)))
        except MemoryError:
            found = SceneTooLarge.found(self._job.manifest.entry)
            self.say(OpenRefused(str(found), found.least))
        else:
            self._mark_log(SCENE_OPENED)
            self.say(Opened(session.warnings[:256]))
            return session
        return None

    def render(self, session: Session, attempt: Attempt) -> None:
        """Large files are packed on another thread, while the next unit renders. The answers stay in order."""
        request, began = attempt.request, time.perf_counter()
        try:
            if attempt.limit() <= request.unit.start:
                raise GivenUp
            unit, result = self._result(session, attempt)
        except (GivenUp, MeshError, MemoryError) as error:
            self._mark_log(request.attempt)
            if isinstance(error, MeshError):
                self._end_if_disk_is_full(request)
            self._await_packing()
            self.say(self._failure(request, error))
            return
        if isinstance(result, Files):
            if result.log:  # otherwise the mark would wake the node for each of thousands of short units
                self._mark_log(request.attempt)
            self._end_if_disk_is_full(request)
        self._await_packing()
        if isinstance(result, Files) and _is_large(result):
            result, is_aside = _set_aside(result, request.target)
            if is_aside:
                self.say(Progress(request.attempt, 1.0))  # so that the node sends the next unit now
                self._packing = threading.Thread(
                    target=self.guarded,
                    args=(partial(self._answer, request, unit, result, began),),
                    name="packing",
                    daemon=True,
                )
                self._packing.start()
                return
        self._answer(request, unit, result, began)

    def _end_if_disk_is_full(self, request: RenderUnit) -> None:
        """Programs ignore failed writes, so neither this result nor the files of later ones, such as a bake's, can be trusted."""
        with suppress(OSError):
            if resources.disk_usage(os.curdir).free < _FULL_BYTES:
                self._await_packing()
                self.say(
                    self._failure(
                        request, NotWritten(target=request.target, reason=os.strerror(errno.ENOSPC))
                    )
                )
                self.flush()
                end_all()

    def _await_packing(self) -> None:
        if self._packing is not None:
            self._packing.join()

    def _answer(self, request: RenderUnit, unit: Unit, result: bytes | Payload | Files, began: float) -> None:
        try:
            made, payload = _packed(unit, result, request)
        except (MeshError, MemoryError) as error:
            with suppress(OSError):  # no later unit would remove these temporary files
                for aside in Path().glob(f"{request.target}.*"):
                    files.remove(aside)
            self.say(self._failure(request, error))
        else:
            end = made.log.encode(errors="replace")[-MAX_FRAME_LOG:]
            seconds = time.perf_counter() - began
            self.say(
                Done(request.attempt, made.unit, seconds, payload, end, made.phases, made.lineage, made.reuse)
            )

    def _failure(self, request: RenderUnit, error: BaseException) -> Stopped | Failed:
        number = request.attempt
        match error:
            case GivenUp():
                return Stopped(number)
            case FilesNotUploaded():
                return Failed(number, str(error), retryable=False, missing=error.paths)
            case CardFull():
                return Failed(number, str(error), card_full=True)
            case NoRoomForView():
                return Failed(number, str(error), no_room=True)
            case MeshError():
                return Failed(number, str(error), retryable=isinstance(error, FailedHere))
        found = SceneTooLarge.found(f"Frame {request.unit.frame} of {self._job.manifest.entry}")
        return Failed(number, str(found), needs=found.least)

    def _result(self, session: Session, attempt: Attempt) -> tuple[Unit, bytes | Payload | Files]:
        """Raises the session's errors."""
        request, picture = attempt.request, self._job.manifest.picture
        if request.work is not None:
            from mesh.engines.worker.sample_worker import SampleWorker

            self._worker = self._worker or SampleWorker(session, self._job.manifest)
            return self._worker.answer(request.work, request.unit, request.pieces, attempt)
        if (inputs := self._job.manifest.inputs) is not None:
            frames = input_frames(inputs, request.unit.frame, request.pieces)
            return request.unit, session.process(request.unit, frames, attempt)
        if picture.has_last_step and request.unit.start == picture.grid.count:
            return request.unit, finish(session, picture, request.unit, request.pieces, attempt)
        result = session.render(request.unit, attempt)
        return result.unit, result


def _is_large(result: Files) -> bool:
    """A result with a link does not count, because moving the files would break it."""
    paths = [one.content for one in result.files if isinstance(one.content, Path)]
    return not any(map(Path.is_symlink, paths)) and sum(path.stat().st_size for path in paths) >= LARGE_BYTES


def _set_aside(result: Files, prefix: str) -> tuple[Files, bool]:
    """Move the files to where the next unit does not delete them. Also returns whether all could be moved."""
    moved: list[File] = []
    with suppress(OSError):
        for file in result.files:
            if isinstance(file.content, Path):
                target = Path(f"{prefix}.{len(moved)}").absolute()
                files.replace(file.content, target)
                moved.append(File(file.name, target))
            else:
                moved.append(file)
    rest = result.files[len(moved) :]
    return replace(result, files=(*moved, *rest)), not rest


def _packed(unit: Unit, result: bytes | Payload | Files, request: RenderUnit) -> tuple[Files, bytes | None]:
    if isinstance(result, Files):
        copied_to = unit.frame if is_copy(result.reuse) else None
        return replace(result, unit=unit), _kept(pack(result.files, copied_to), request)
    from mesh.render.pixels import encode  # already loaded by the engine

    return Files(unit, ()), _kept([result if isinstance(result, bytes) else encode(result)], request)


def end_all() -> None:
    """Kill this process and its group, once the node is gone. The pixels are no longer needed, a running
    kernel cannot be interrupted, and programs that an engine started would not notice."""
    processes.kill_own_group()


def _kept(payload: Iterable[bytes], request: RenderUnit) -> bytes | None:
    """Writes a payload to where it was asked for, unless it is short. Raises NotWritten."""
    chunks = iter(payload)
    begin = b""
    while len(begin) <= PAYLOAD_MAX:
        chunk = next(chunks, None)
        if chunk is None:
            return begin
        begin += chunk
    try:
        with open(request.target, "wb") as target:
            target.write(begin)
            target.writelines(chunks)
    except OSError as error:
        raise NotWritten(target=request.target, reason=error.strerror or error) from error
    return None


def render() -> NoReturn:
    """Run the renderer process from start to exit."""
    resources.die_first()
    answers = answers_out()
    job = read_message(sys.stdin.buffer)
    if not isinstance(job, Open):
        os._exit(0)  # the node has ended, or had no need of this process
    confine_to(job)
    child = RendererChild(job, sys.stdin.buffer, answers, sys.stderr.buffer)
    child.guarded(child.run)
    os._exit(0)
