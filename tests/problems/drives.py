"""Gives a case a simulated drive or a small disk, for as long as its farm lives."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack, closing, suppress
from pathlib import Path

from tests.problems.lab import Lab
from tests.support.one_process.disks import small_disks
from tests.week.drive import SimulatedDrive
from tests.week.model import DESK


def new_drive(lab: Lab) -> SimulatedDrive:
    """The lab's shots are written to it."""
    lab.is_spent = True
    return lab.keep(closing(SimulatedDrive(lab.folder / "out")))


def begin(lab: Lab, trouble: AbstractContextManager[object]) -> Callable[[], None]:
    """Return a function that ends the trouble, and checks that nothing was written below the mount point.

    If it is never called, a fix has allowed such files.
    """
    stack = ExitStack()
    stack.enter_context(trouble)

    def end_unchecked() -> None:
        with suppress(AssertionError):
            stack.close()

    lab.keep(ExitStack()).callback(end_unchecked)
    return stack.close


def shrink_disk(lab: Lab, size: int) -> dict[Path, int]:
    """Clear the result to make the submitter's disk large again."""
    lab.is_spent = True
    sizes = {lab.farm.nodes[DESK].home: size}
    lab.keep(small_disks(sizes))
    return sizes
