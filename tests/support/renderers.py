"""Finds the renderer processes of a real node."""

from contextlib import suppress

import psutil

from tests.journeys.computers import wait_until


def renderers_of(node: int) -> list[psutil.Process]:
    """Wait until the node with this process id has a renderer, and return that together with its fork server."""
    found = []

    def look():
        with suppress(psutil.NoSuchProcess):
            family = psutil.Process(node).children(recursive=True)
            found[:] = [one for one in family if "mesh.engines.starter" in one.cmdline()]
        return len(found) > 1

    wait_until(look, lambda: "no renderer starts")
    return found


def wait_for_end(processes: list[psutil.Process]) -> None:
    wait_until(lambda: not any(one.is_running() for one in processes), lambda: f"still running: {processes}")
