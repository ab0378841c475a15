"""Run on Windows: checks the parts of `mesh.system` that no command shows within seconds."""

import sys
import time
from pathlib import Path

import trio

from mesh.system import commands, power, services, user_input
from mesh.system.service_types import ServiceDefinition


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
services.remove(services.state("crash"))
assert services.state("crash") is None
