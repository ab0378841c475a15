"""Blender's side of the request protocol. Each request and each response is one line of JSON on a pipe.

    {"do": "render", "with": {"frame": 12}}     a function of the module (or `other.function`), and its arguments
    {"tell": "progress", "what": 0.5}           any number of notifications while it runs (`tell`)
    {"done": {"files": [...]}}                  its result
    {"failed": "Error: ..."}                    or its exception; the traceback goes to standard error

Before a response, `END_OF_LOG` is printed to the log, which is a separate pipe. The response says so (`"marked"`), and the
caller can then wait until it has read everything that the function printed.

A function may respond before it returns (`answer`) and handle the next requests itself (`follow`). This
keeps state alive that exists only inside one Blender call.

The process exits when the request pipe closes, whatever it is doing. A scene's busy script can delay that by a few seconds.
"""

from __future__ import annotations

import ctypes
import json
import os
import queue
import sys
import threading
import traceback
from contextlib import suppress
from importlib import import_module
from typing import Any, NoReturn, TextIO

from .startup import loading_quickly

END_OF_LOG = "<end of the request's log>"
STARTED = "<Blender has started>"
ABORTED = "The render was ended before its output, as intended."
"""The error with which `open_render.py` aborts a render. It is left out of the log."""

_answers: TextIO
_saying = threading.Lock()
_todo: queue.SimpleQueue[dict[str, Any]] = queue.SimpleQueue()
_next: dict[str, Any] | None = None
"""A request that `follow` has read but that belongs to another function."""
_answered = False
"""Whether the latest request has been answered."""


def tell(about: str, what: object = None) -> None:
    """Send a notification during a request. Safe to call from any thread."""
    _say({"tell": about, "what": what})


def answer(result: object) -> None:
    """Respond to the current request now. The function's later return value is discarded."""
    global _answered  # noqa: PLW0603 - one process has one pipe
    _answered = True
    _say({"done": result})


def follow(function: str, **same: object) -> dict[str, Any] | None:
    """Wait for the next request, and return its arguments if it calls `function` with the arguments
    `same`. Otherwise return None, and leave the request to be handled after the caller returns."""
    global _next, _answered  # noqa: PLW0603 - as above
    _next = _take()
    given: dict[str, Any] = _next["with"]
    if _next["do"] != function or any(given.get(name) != value for name, value in same.items()):
        return None
    _next, _answered = None, False
    return given


def serve(requests: str, answers: str, module: str) -> NoReturn:
    """Serve requests, then exit the process directly. Blender's normal shutdown can hang in its handlers."""
    global _answers, _answered  # noqa: PLW0603 - as above
    try:
        sys.stdout = os.fdopen(1, "w", buffering=1, encoding="utf-8", errors="replace", closefd=False)
        _answers = os.fdopen(_descriptor(answers), "w", encoding="utf-8")
        with loading_quickly():
            functions = import_module(f"inside.{module}")
        _mark_log(STARTED)
        threading.Thread(target=_read, args=(_descriptor(requests),), daemon=True).start()
        while True:
            request, _answered = _take(), False
            try:
                other, _, name = request["do"].rpartition(".")
                holder = import_module(f"inside.{other}") if other else functions
                result = {"done": getattr(holder, name)(**request["with"])}
            except RuntimeError as error:  # Blender's operators raise this
                result = {"failed": str(error).strip()}
            except Exception as error:  # noqa: BLE001 - told to who asked
                traceback.print_exc()
                result = {"failed": f"{type(error).__name__}: {error}"}
            if not _answered:
                _say({**result, "marked": _mark_log(END_OF_LOG)})
    except BaseException:  # noqa: BLE001 - the process ends here
        traceback.print_exc()
    _end(1)


def _descriptor(number: str) -> int:
    """Return the descriptor of an inherited pipe. Windows passes handles, not descriptors."""
    descriptor = int(number)
    if sys.platform == "win32":
        import msvcrt

        descriptor = msvcrt.open_osfhandle(descriptor, os.O_NOINHERIT)
    return descriptor


def _mark_log(mark: str) -> bool:
    """Flush what Blender and Python have printed, and mark its end. Returns False if a script has closed the log."""
    with suppress(OSError, ValueError):
        sys.stdout.flush()
        ctypes.CDLL("ucrtbase" if sys.platform == "win32" else None).fflush(None)
        return os.write(1, f"{mark}\n".encode()) > 0
    return False


def _take() -> dict[str, Any]:
    """Wait for the next request and return it."""
    global _next
    request, _next = _next or _todo.get(), None
    return request


def _read(requests: int) -> None:
    with os.fdopen(requests, encoding="utf-8") as lines:
        for line in lines:
            _todo.put(json.loads(line))
    _end(0)


def _end(status: int) -> NoReturn:
    sys.stdout.flush()
    sys.stderr.flush()
    if sys.platform == "win32":  # `_exit` still runs each library's cleanup there, which can hang
        import _winapi

        _winapi.TerminateProcess(_winapi.GetCurrentProcess(), status)
    os._exit(status)


def _say(message: dict[str, object]) -> None:
    with _saying:
        _answers.write(json.dumps(message) + "\n")
        _answers.flush()
