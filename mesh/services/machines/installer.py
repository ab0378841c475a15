"""Installs Blender on this machine when an order asks for it or, if the owner allows that, when a job needs it."""

from __future__ import annotations

import json
import logging
import sys
from collections.abc import Iterator
from dataclasses import asdict, replace
from functools import partial

import trio

from mesh.api.bodies.machines import AutoInstallStatus
from mesh.config.installs import PYPI, auto_install, save_auto_install
from mesh.engines.installer import blender_installer
from mesh.model.blender_releases import FLUIDS, matches, own_processor, release_of
from mesh.model.bounds import cut_to_bytes
from mesh.model.builds import BLENDER, accepts
from mesh.model.installs import MAX_REASON, InstallReport, InstallState
from mesh.model.status import JobState
from mesh.node.runtime import Node
from mesh.orders.events import AutoInstallChanged
from mesh.system.child import Child
from mesh.wire.gossip import EngineBuild

logger = logging.getLogger(__name__)

_POLL_SECONDS = 1.0
_RETRY_SECONDS = 300.0
"""The wait before a release is tried again for a job. It doubles each time, up to a day."""
_SILENT_SECONDS = 3600.0


class InstallService:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._answer = auto_install(node.paths.home, node.config.installs)
        self._settings = dict(node.config.engines.get(BLENDER, {}))
        self._saving = trio.Lock()
        self._retries: dict[tuple[str, bool], tuple[float, float]] = {}
        """By release and need for fluids: the time of the next attempt, and the wait that follows it."""
        self._automatic = trio.CancelScope()
        self._announced: AutoInstallChanged | None = None

    def setting(self) -> AutoInstallStatus:
        return AutoInstallStatus(self._answer, self._node.config.installs.question)

    async def decide(self, *, allow: bool) -> None:
        """Raises AnswerNotSaved."""
        async with self._saving:
            await trio.to_thread.run_sync(partial(save_auto_install, self._node.paths.home, allow=allow))
        self._answer = auto_install(self._node.paths.home, self._node.config.installs)
        self._retries.clear()
        self._announce()
        if not self._answer:
            self._automatic.cancel()

    async def run(self) -> None:
        async with trio.open_nursery() as nursery:
            while True:
                self._announce()
                if not nursery.child_tasks and (report := self._next()):
                    nursery.start_soon(self._install, report)
                if self._downloads_for_jobs and (used := self._releases_in_use()):
                    await trio.to_thread.run_sync(blender_installer().mark_used, used, abandon_on_cancel=True)
                await trio.sleep(_POLL_SECONDS)

    @property
    def _downloads_for_jobs(self) -> bool:
        """A machine that may not render with Blender downloads nothing for jobs."""
        node = self._node
        return bool(self._answer and node.config.slots and BLENDER not in node.permission.withheld)

    def _announce(self) -> None:
        news = (
            AutoInstallChanged(True, own_processor(one.build for one in self._present()))
            if self._downloads_for_jobs
            else AutoInstallChanged()
        )
        if news != self._announced:
            self._announced = news
            self._node.feed(news)

    # --- what to install ------------------------------------------------------------------------------

    def _next(self) -> InstallReport | None:
        profile = self._node.order_book.profile(self._node.me)
        for report in profile.installs if profile else ():
            if report.ordered and not report.has_ended:
                return report
        if not (self._downloads_for_jobs and self._node.engine_discovery.done):
            return None
        for release in self._wanted_by_jobs():
            if self._retries.get((release, self._needs_fluids(release)), (0, 0))[0] <= trio.current_time():
                return InstallReport(release)
        return None

    def _present(self) -> tuple[EngineBuild, ...]:
        return tuple(one for one in self._node.jobs.myself().engines if one.name == BLENDER)

    def _wanted_by_jobs(self) -> Iterator[str]:
        """Yield the releases that alone keep this machine from rendering a job now."""
        jobs, present = self._node.jobs, self._present()
        for job, manifest in jobs.open_manifests(BLENDER).items():
            release = release_of(manifest.build.partition("-")[0])
            if not release or jobs.obstacle_with(job, present) is None:
                continue
            needs = [need for need in manifest.needs if need != FLUIDS or self._needs_fluids(release)]
            expected = blender_installer().expected_build(release, needs, present, self._settings)
            if jobs.obstacle_with(job, (expected,)) is None:
                view = jobs.job(job, shares=False)
                if view is not None and view.state is not JobState.PAUSED:
                    yield release

    def _needs_fluids(self, version: str) -> bool:
        manifests = self._node.jobs.open_manifests(BLENDER).values()
        is_needed = any(FLUIDS in one.needs and matches(one.build, version) for one in manifests)
        return is_needed and self._node.config.installs.source != PYPI

    def _releases_in_use(self) -> set[str]:
        manifests = self._node.jobs.open_manifests(BLENDER).values()
        return {
            release_of(one.build)
            for one in self._present()
            if self._node.rendering.is_lent or any(accepts(manifest, one.build) for manifest in manifests)
        }

    # --- installing -----------------------------------------------------------------------------------

    async def _install(self, report: InstallReport) -> None:
        key = (report.version, self._needs_fluids(report.version))
        result = _failed(report, "automatic downloads were turned off")
        with trio.CancelScope() as scope:
            if not report.ordered:
                self._automatic = scope
            try:
                result = await self._run_worker(report, fluids=key[1])
            except (OSError, trio.TooSlowError) as error:
                result = _failed(report, str(error) or "it made no progress for an hour")
            wait = self._retries.get(key, (0, _RETRY_SECONDS))[1]
            self._retries[key] = (trio.current_time() + wait, min(2 * wait, 86400))
        if result.state is InstallState.DONE:
            await self._node.engine_discovery.scan()  # a job that is submitted next must find it
            self._node.event_log.say("blender-installed", str(result))
        else:
            self._node.event_log.warn("install-failed", str(result))
        self._node.feed(replace(result, reason=cut_to_bytes(result.reason, MAX_REASON)))

    async def _run_worker(self, report: InstallReport, *, fluids: bool) -> InstallReport:
        node, report_at = self._node, 0.0
        task = {
            "version": report.version,
            "config": asdict(node.config.installs),
            "settings": self._settings,
            "fluids": fluids,
            "automatic": not report.ordered,
        }
        command = (sys.executable, "-P", "-m", blender_installer().worker)
        with Child(command, send=f"{json.dumps(task)}\n".encode(), keep_input_open=True) as child:
            async for line in child.lines(_SILENT_SECONDS):
                if isinstance(news := json.loads(line), str):
                    logger.info("%s", news)
                    continue
                before = report
                report = replace(report, state=InstallState(news[0]), percent=news[1], reason=news[2])
                if report.has_ended:
                    return report
                if report.state is not before.state or trio.current_time() >= report_at:
                    # Every node receives each report, so they are rarer in a large farm.
                    report_at = trio.current_time() + max(1, len(node.jobs.peers()) / 10)
                    node.feed(report)
        return _failed(report, "the installer ended unexpectedly")


def _failed(report: InstallReport, reason: str) -> InstallReport:
    return replace(report, state=InstallState.FAILED, reason=reason)
