"""Starts a recorded farm with its project folder and a Blender."""

import time
from contextlib import ExitStack, contextmanager

from tests.journeys.computers import LATE_CLOCK
from tests.support.recorded_farms import UpgradedFarm
from tools.harness.processes import wait_for_members
from tools.releases.studio import NAME, mounted


@contextmanager
def reopened(commit, folder, blender):
    """Its clocks show an hour after the recording, because logins and history expire."""
    with ExitStack() as stack:
        farm = UpgradedFarm(commit, folder, stack)
        stack.enter_context(mounted(folder / NAME))
        late = round(time.time()) - farm.facts["recorded_at"] - 3600
        (folder / "sitecustomize.py").write_text(LATE_CLOCK.format(late=late))
        with (folder / "founder/mesh.toml").open("a") as settings:
            settings.write(f'[engines.blender]\nprograms = ["{blender}"]\n')
        founder = start(farm, "founder")
        for name in ("member1", "member2"):
            start(farm, name, through="founder")
        wait_for_members(founder, 3)
        yield farm


def start(farm, name, **joining):
    return farm.start(name, options=(), environment={"PYTHONPATH": str(farm.folder)}, **joining)
