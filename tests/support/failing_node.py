"""`python -m tests.support.failing_node ...`: the `mesh` command, with a node whose services fail on request.

The file `broken` in its data folder lists services, one a line. Each of them fails in the middle of its work, and stays
down for as long as it is listed. The file `services` lists all of them. While the file `slow` exists, `fsync` blocks.
"""

from __future__ import annotations

import inspect
import os
import time
from dataclasses import replace
from functools import partial
from unittest.mock import patch

import trio

from mesh.cli import main
from mesh.config.paths import Paths
from mesh.daemon import main as daemon
from mesh.daemon import supervisor
from mesh.daemon.service_list import services_of

HOME = Paths.locate().home


def slow_sync(descriptor, sync=os.fsync):
    while (HOME / "slow").exists():
        time.sleep(0.02)
    sync(descriptor)


def is_broken(service):
    return service.name in (HOME / "broken").read_text().splitlines()


async def run_until_broken(service, task_status):
    while is_broken(service):  # noqa: ASYNC110 - another process writes the file
        await trio.sleep(0.05)
    async with trio.open_nursery() as nursery:
        if "task_status" in inspect.signature(service.run).parameters:
            await nursery.start(service.run)
        else:
            nursery.start_soon(service.run)
        task_status.started()
        while not is_broken(service):  # noqa: ASYNC110
            await trio.sleep(0.05)
        raise ZeroDivisionError("a secret")


def failing_services(*arguments, **options):
    services = list(services_of(*arguments, **{**options, "stays": True}))
    (HOME / "services").write_text("\n".join(one.name for one in services))
    return [replace(one, run=partial(run_until_broken, one)) for one in services]


if __name__ == "__main__":
    with (
        patch.object(os, "fsync", slow_sync),
        patch.object(daemon, "services_of", failing_services),
        patch.object(supervisor, "FIRST_PAUSE_SECONDS", 0.01),
    ):
        main()
