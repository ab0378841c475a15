"""Writes packages on the virtual clock, in place of the process that exports."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from unittest.mock import patch

import trio

from mesh.api.client import ApiClient
from mesh.services.exports.messages import ExportReport
from mesh.services.exports.package_tasks import submit_package, write_package
from mesh.services.exports.worker import _owners
from tests.problems.job_steps import for_good
from tests.problems.lab import Lab
from tests.support.one_process import fibers
from tests.support.one_process.commands import run_in_folder


def write_packages_here(lab: Lab, after_report: Callable[[], Awaitable] = trio.lowlevel.checkpoint) -> None:
    async def run_worker(node, task, folder, take) -> None:
        def report(news) -> None:
            fibers.wait(take, news)
            if news.message:
                fibers.wait(after_report)

        def work() -> None:
            with ApiClient.connect(node.paths) as client:
                if task.new_package:
                    report(ExportReport(record=submit_package(client, _owners(node.paths), task.new_package)))
                else:
                    write_package(client, task.shot_package, report)

        await run_in_folder(folder, work)

    for_good(lab, patch("mesh.services.exports.packages.run_worker", run_worker))
