"""Injects internal errors: random methods of the state machines raise, either before or after they run.

This shows that a node survives unforeseen exceptions, and continues with correct state.
"""

from __future__ import annotations

import functools
import inspect
import random
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any


class InjectedError(Exception):
    """An injected exception, as opposed to a real bug."""


class ErrorInjector:
    """Once armed, it raises in one of `one_in` method calls that a machine makes while it handles an
    event."""

    def __init__(self, rng: random.Random, one_in: int) -> None:
        self._rng = rng
        self._one_in = one_in
        self._handling = False
        self.armed = False
        self.raised: dict[str, int] = {}
        """The number of injected exceptions, by method name."""

    @contextmanager
    def at_work(self, *packages: str) -> Iterator[None]:
        """Patch the methods of all classes in these packages, for the duration of the context."""
        methods = list(_methods(packages))
        for cls, name, function in methods:
            if name in ("handle", "restart_after_error"):
                setattr(cls, name, self._watched(function, handling=name == "handle"))
            else:
                setattr(cls, name, self._sabotaged(function))
        try:
            yield
        finally:
            for cls, name, function in methods:
                setattr(cls, name, function)

    def _watched(self, function: Callable[..., Any], *, handling: bool) -> Callable[..., Any]:
        """Wrap an entry point. Injection is on inside it if `handling`, and off otherwise, as during
        recovery."""

        @functools.wraps(function)
        def entry(*args: Any) -> Any:
            before, self._handling = self._handling, handling
            try:
                return function(*args)
            finally:
                self._handling = before

        return entry

    def _sabotaged(self, function: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(function)
        def method(*args: Any, **named: Any) -> Any:
            if not self.armed or not self._handling or self._rng.randrange(self._one_in):
                return function(*args, **named)
            self.raised[function.__qualname__] = self.raised.get(function.__qualname__, 0) + 1
            if self._rng.random() < 0.5:
                function(*args, **named)
            raise InjectedError(function.__qualname__)

        return method


def _methods(packages: tuple[str, ...]) -> Iterator[tuple[type, str, Callable[..., Any]]]:
    """Yield (class, name, function) for all but the special methods in the imported modules of `packages`."""
    for module_name, module in list(sys.modules.items()):
        if not module_name.startswith(packages):
            continue
        for cls in vars(module).values():
            if not inspect.isclass(cls) or cls.__module__ != module_name:
                continue
            for name, function in list(vars(cls).items()):
                if inspect.isfunction(function) and not name.startswith("__"):
                    yield cls, name, function
