"""The results of `mesh doctor`."""

from __future__ import annotations

from enum import StrEnum

from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass


class Severity(StrEnum):
    OK = "ok"
    WARNING = "warning"
    """The farm works, but not as well as it could, or not for much longer."""
    PROBLEM = "problem"


@dataclass(frozen=True, slots=True)
class CheckResult:
    check: str
    """What was checked, such as `firewall` or `disk`."""
    severity: Severity
    message: str
    fix: str = ""
    """What to do, on that machine unless it names another. Every warning and problem has a fix."""
    machine: str = ""
    kind: str = ""
    """The kind of problem that other views show for it, if any."""
    reported_by: str = ""
    """The other machine that wrote the text or a command in it. Read such a command before you run it."""

    @property
    def marked_fix(self) -> str:
        """The fix, with a warning if it is another machine's text."""
        if not (self.fix and self.reported_by):
            return self.fix
        return f"{self.reported_by} suggests (its own text, read it before you run anything): {self.fix}"


@dataclass(frozen=True, slots=True)
class DoctorRequest:
    machines: tuple[str, ...] = ()
    """The nodes to check, by name or ID. By default, all are checked."""


@dataclass(frozen=True, slots=True)
class DoctorReport:
    results: tuple[CheckResult, ...]
    """Grouped by machine, with this machine first."""


def passed(check: str, message: str) -> CheckResult:
    return CheckResult(check, Severity.OK, message)


def warned(check: str, message: str, fix: str) -> CheckResult:
    return CheckResult(check, Severity.WARNING, message, fix)


def failed(check: str, message: str, fix: str) -> CheckResult:
    return CheckResult(check, Severity.PROBLEM, message, fix)


def from_error(check: str, error: object) -> CheckResult:
    """An error's first sentence states the problem, and the rest is its remedy. Programs may also pass such a text."""
    if isinstance(error, MeshError):
        message, fix = error.statement_and_remedy()
    else:
        message, _, fix = str(error).partition(". ")
    return failed(check, f"{message.rstrip('.')}.", fix or "Correct that, and start the node again.")
