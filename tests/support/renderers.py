"""Finds and suspends the renderer processes of a real node."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress

import psutil

from mesh.control.client import Client
from tests.journeys.computers import wait_until


def renderers_of(node: int) -> list[psutil.Process]:
    """Wait until the node with this process id has a renderer, and return that together with its fork server."""
    found = []

    def look():
        with suppress(psutil.NoSuchProcess):
            family = psutil.Process(node).children(recursive=True)
            found[:] = [one for one in family if "mesh.engines.worker.starter" in one.cmdline()]
        return len(found) > 1

    wait_until(look, lambda: "no renderer starts")
    return found


@contextmanager
def renderers_suspended(client: Client) -> Iterator[None]:
    """Suspend the processes that this node has started, so that it finishes no frame in the meantime."""
    children = psutil.Process(client.program().pid).children(recursive=True)
    try:
        for child in children:
            with suppress(psutil.NoSuchProcess):
                child.suspend()
        yield
    finally:
        for child in children:
            with suppress(psutil.NoSuchProcess):
                child.resume()


def wait_for_end(processes: list[psutil.Process]) -> None:
    wait_until(lambda: not any(one.is_running() for one in processes), lambda: f"still running: {processes}")
