"""Runs blocking code on one trio loop, whose clock jumps ahead whenever everything waits.

trio's MockClock cannot tell whether a thread is still working. So whatever would be a thread is a fiber here: a greenlet that a
trio task runs, and that hands each of its waits to that task. The test itself is such a fiber.
"""

from __future__ import annotations

import contextvars
import math
import pkgutil
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import partial
from unittest.mock import patch

import greenlet
import outcome
import trio
from trio.testing import MockClock

_run_in_thread = trio.to_thread.run_sync
_clock_gettime = getattr(time, "clock_gettime", None)
_UPTIME_SECONDS = 1000.0
_LEAD_SECONDS = 3600.0
"""Files get their times from the real clock. With this lead they all lie in the virtual past, however slowly a test runs."""


class _Loop:
    greenlet: greenlet.greenlet | None = None
    nursery: trio.Nursery


def wait(function: Callable[..., Awaitable], *arguments: object):
    """Block this fiber until the async function has returned."""
    assert greenlet.getcurrent() is not _Loop.greenlet, "a blocking call on the event loop"
    return _Loop.greenlet.switch(partial(function, *arguments)).unwrap()


async def run(function: Callable, *arguments: object):
    """Run a blocking function in a new fiber. If this is cancelled, the fiber's next wait raises `trio.Cancelled`."""
    fiber = greenlet.greenlet(outcome.capture)
    fiber.gr_context = contextvars.copy_context()
    return await _serve(fiber, fiber.switch(function, *arguments))


async def _serve(fiber: greenlet.greenlet, request):
    while not isinstance(request, outcome.Outcome):
        request = fiber.switch(await outcome.acapture(request))
    return request.unwrap()


def start(function: Callable[[], Awaitable]) -> None:
    """Start a task that is cancelled with the loop."""
    _Loop.nursery.start_soon(function)


def blocking(function: Callable):
    """Call a function that blocks on a real socket. A virtual clock runs at the normal rate meanwhile."""
    if not _Loop.greenlet:
        return function()
    clock = trio.lowlevel.current_clock()
    clock.rate, clock.autojump_threshold = 1, math.inf
    try:
        return wait(_run_in_thread, function)
    finally:
        clock.rate, clock.autojump_threshold = 0, 0


async def _instead_of_thread(function, *arguments, limiter=None, **_options):
    await trio.lowlevel.checkpoint_if_cancelled()
    async with limiter or nullcontext():
        await trio.lowlevel.cancel_shielded_checkpoint()  # other tasks run before a thread has done anything
        return await run(function, *arguments)


def _on_loop(target: str, virtual: Callable) -> AbstractContextManager:
    """Replace a function for the loop's thread. A module that is first imported meanwhile may keep it for later tests."""
    real, thread = pkgutil.resolve_name(target), threading.get_ident()

    def either(*arguments, **options):
        return (virtual if _Loop.greenlet and threading.get_ident() == thread else real)(
            *arguments, **options
        )

    return patch(target, either)


@contextmanager
def virtual_time() -> Iterator[None]:
    """In the block, `time`, `trio.run` and trio's threads all use the one loop."""
    clock, test = MockClock(autojump_threshold=0), greenlet.getcurrent()
    clock.jump(_UPTIME_SECONDS)
    booted = time.time() + _LEAD_SECONDS - _UPTIME_SECONDS

    async def main() -> None:
        async with trio.open_nursery() as _Loop.nursery:
            await _serve(test, test.switch())
            _Loop.nursery.cancel_scope.cancel()

    _Loop.greenlet = greenlet.greenlet(partial(trio.run, main, clock=clock))
    _Loop.greenlet.switch()
    with ExitStack() as stack:
        for target, replacement in {
            "time.monotonic": clock.current_time,
            "time.time": lambda: booted + clock.current_time(),
            "time.time_ns": lambda: int((booted + clock.current_time()) * 1e9),
            # Otherwise a node on a busy machine believes that it has been suspended.
            "time.clock_gettime": lambda kind: (
                clock.current_time() if kind == time.CLOCK_BOOTTIME else _clock_gettime(kind)
            ),
            "time.sleep": partial(wait, trio.sleep),
            "trio.run": wait,
            "trio.to_thread.run_sync": _instead_of_thread,
            "trio.from_thread.run": wait,
            "trio.from_thread.run_sync": lambda function, *arguments: function(*arguments),
            "trio.from_thread.check_cancelled": partial(wait, trio.lowlevel.checkpoint_if_cancelled),
        }.items():
            stack.enter_context(_on_loop(target, replacement))
        try:
            yield
        finally:
            _Loop.greenlet.switch(outcome.Value(None))
