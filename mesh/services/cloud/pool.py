"""Runs the autoscaler on a real node: surveys the farm, and runs the owner's start and stop commands."""

from __future__ import annotations

import os
import subprocess
import tempfile

import trio

from mesh.cloud import billing
from mesh.cloud.autoscaler import (
    Autoscaler,
    JobsPassedOver,
    PoolCommandEnded,
    PoolSurvey,
    StartMachine,
    StopMachine,
)
from mesh.errors import MeshError
from mesh.identity.roles import Role
from mesh.model.words import harmless, listed
from mesh.node.journal.service import JournalService
from mesh.node.runtime import Node
from mesh.services.administration import Administration
from mesh.services.cloud.runs import RunLog
from mesh.services.cloud.survey import survey
from mesh.system import commands
from mesh.wire.roster import MAX_STATEMENTS

MAX_SURVEY_SECONDS = 10.0
COMMANDS_AT_ONCE = 8
COMMAND_SECONDS = 600.0
_OUTPUT_SHOWN = 300


class CloudPool:
    def __init__(self, node: Node, journal: JournalService, administration: Administration) -> None:
        self._node = node
        self._config = node.config.site.cloud
        self._journal = journal
        self._administration = administration
        self._runs = RunLog(journal)
        self._period = self._config.billing_minutes * 60
        self._scaler: Autoscaler
        self._limiter = trio.CapacityLimiter(COMMANDS_AT_ONCE)
        self._nursery: trio.Nursery

    async def run(self) -> None:
        """Serve until cancelled."""
        if not self._config.pool:
            self._warn("[site.cloud] needs both `start` and `stop`, so no machines are started")
            return
        if not self._node.identity.can_issue:
            self._warn("only an admin can start the machines of [site.cloud]; use `mesh grant NODE admin`")
        await self._journal.loaded.wait()
        # A failed run has interrupted its commands, so the machines' states are found out again.
        self._scaler = Autoscaler(
            self._config.names, period=self._period, patience=self._config.boot_minutes * 60
        )
        async with trio.open_nursery() as self._nursery:
            while True:
                self._feed(survey(self._node, self._runs.running()))
                await trio.sleep(min(MAX_SURVEY_SECONDS, billing.margin(self._period) / 4))

    def _feed(self, event: PoolSurvey | PoolCommandEnded) -> None:
        for effect in self._scaler.handle(event, trio.current_time()):
            match effect:
                case StartMachine(name=name):
                    self._nursery.start_soon(self._start, name)
                case StopMachine(name=name, problem=problem):
                    self._nursery.start_soon(self._stop, name, problem)
                case JobsPassedOver(name=name, jobs=jobs):
                    names = listed(map(self._node.directory.job_name, jobs))
                    self._warn(
                        f"{name} rendered nothing of {names}, so no more machines are started for that. "
                        "Check that the machines have the job's renderer and enough memory"
                    )

    async def _start(self, name: str) -> None:
        async with self._limiter:
            error = await self._run_start(name)
        if error:
            self._warn(f"{name} could not be started: {error}")
        self._feed(PoolCommandEnded(name, not error))

    async def _run_start(self, name: str) -> str:
        if len(self._node.roster.statements) > MAX_STATEMENTS // 2:
            return "half of the mesh's room for members is used, and the rest is kept for your own machines"
        try:
            code = self._administration.invite(Role.WORKER, 1, self._config.boot_minutes / 60)
        except MeshError as error:
            return str(error)
        self._runs.started(name, self._period)  # before the command, so that a successor knows of the machine
        self._say("cloud-started", f"starting the cloud machine {name}")
        variables = {
            "MESH_MACHINE": name,
            "MESH_INVITE": code,
            "MESH_SETTINGS": self._config.settings_for(name),
        }
        return (await _run(self._config.start, variables)).replace(code, "***")

    async def _stop(self, name: str, problem: str) -> None:
        if problem:
            self._warn(f"stopping {name}, because {problem}")
        async with self._limiter:
            error = await _run(self._config.stop, {"MESH_MACHINE": name})
        if error:
            self._warn(f"{name} could not be stopped, and may still be billed: {error}")
        elif self._runs.stopped(name):
            self._say("cloud-stopped", f"stopped the cloud machine {name}")
        self._feed(PoolCommandEnded(name, not error))

    def _say(self, kind: str, text: str) -> None:
        self._node.event_log.say(kind, text)
        self._node.revision.bump()

    def _warn(self, text: str) -> None:
        self._node.event_log.warn("cloud-problem", text)
        self._node.revision.bump()


async def _run(command: str | tuple[str, ...], variables: dict[str, str]) -> str:
    """Run one of the owner's commands. Returns an error message, or an empty string."""
    words = commands.in_shell(command) if isinstance(command, str) else command
    try:
        # A file, because a pipe would stay open if the command leaves a process in the background.
        with tempfile.TemporaryFile() as output, trio.fail_after(COMMAND_SECONDS):
            done = await trio.run_process(
                commands.runnable(words),
                stdout=output,
                stderr=subprocess.STDOUT,
                env=os.environ | variables,
                check=False,
            )
            output.seek(max(0, output.seek(0, os.SEEK_END) - _OUTPUT_SHOWN))
            end = harmless(" ".join(output.read(_OUTPUT_SHOWN).decode("utf-8", "replace").split()))
    except OSError as error:
        return f"{words[0]}: {error.strerror}"
    except trio.TooSlowError:
        return f"the command did not end within {COMMAND_SECONDS / 60:.0f} minutes"
    return f"the command exited with code {done.returncode}: {end}".rstrip(": ") if done.returncode else ""
