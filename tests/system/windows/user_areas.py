"""Run on Windows: checks the parts of `mesh.system` that no command shows within seconds."""

import os
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path
from unittest import mock

import trio

from mesh.system import commands, power, services, user_input
from mesh.system.service_types import ServiceDefinition
from mesh.system.windows import registry


async def stay_awake() -> None:
    refusals = []
    async with power.awake("Rendering", refusals.append):
        assert user_input.open_monitor().idle_seconds() >= 0
    assert refusals == []


trio.run(stay_awake)

assert commands.runnable(["notify", "a b"])[0].lower().endswith("notify.cmd")
try:
    commands.runnable(["notify", "a&calc"])
except OSError as error:
    refusal = error.strerror
assert "batch file" in refusal

# A service that crashes once, and then exits with its final code.
runs = Path("runs").absolute()
crash = "import os, sys; f = open(os.environ['RUNS'], 'a'); f.write('x'); f.close(); sys.exit(os.path.getsize(f.name))"
definition = ServiceDefinition("crash", "", (sys.executable, "-c", crash), {"RUNS": str(runs)}, 2)
services.install(definition, system=False)
services.start(services.state("crash"))
while services.state("crash").state in ("running", "starting"):
    time.sleep(0.1)
assert (services.state("crash").state, runs.read_text()) == ("failed", "xx")

# Blender's Python has no pythonw.exe. Its login entry must exit, so that its window closes, and still run the service.
with mock.patch.object(sys, "base_prefix", os.getcwd()):
    services.install(replace(definition, final_exit_code=3), system=False)
at_login = registry.text(registry.USER, r"Software\Microsoft\Windows\CurrentVersion\Run", "crash")
assert "pythonw" not in at_login and at_login.endswith("--hide")
subprocess.run(at_login, check=True)
while runs.read_text() != "xxx" or services.state("crash").state != "failed":
    time.sleep(0.1)
services.remove(services.state("crash"))
assert services.state("crash") is None
