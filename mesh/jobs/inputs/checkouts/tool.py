"""Runs `git` and `svn`, and defines what the modules for these two systems provide."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Protocol

from mesh.errors import MeshError
from mesh.jobs.inputs.checkouts.repository import Repository
from mesh.lazy.dataclasses import dataclass
from mesh.model.words import harmless
from mesh.system import processes

_HOLD_LOCK = "import subprocess, sys; sys.exit(subprocess.call(sys.argv[1:]))"
"""A parent for the tool. It keeps the working copy locked until the tool exits, even if our own process is killed. The tool
must not inherit the lock itself, because it may leave daemons behind, such as a credential cache."""
_SHOWN_LINES = 6


class ToolMissing(MeshError):
    """{program} is not installed on this machine. Install it; only the machine that submits needs it."""

    kind = "ToolMissing"


class CheckoutFailed(MeshError):
    """{program} failed for {where}: {reason}"""

    kind = "CheckoutFailed"


class UnknownRevision(MeshError):
    """{url} has no revision {revision}. Check --rev. If that revision exists only in your working copy, push it first."""

    kind = "UnknownRevision"


@dataclass(frozen=True, slots=True)
class UserCopy:
    """The user's own working copy. We only ever read it."""

    root: Path
    repository: Repository
    revision: str
    """The exact revision that was asked for, if this copy knows it, and otherwise the text that was given."""
    changes: tuple[str, ...]
    """The files with uncommitted changes, relative to `root`."""
    commit_dates: tuple[tuple[str, str], ...] = ()
    """Each path with the date of its version. Only Subversion can mix versions in one copy."""


class VersionControl(Protocol):
    """Implemented by a module. `lock` is the descriptor that locks the kept working copy in `folder`."""

    def find_copy(self, folder: Path, revision: str | None) -> UserCopy | None:
        """Describe the working copy that contains `folder`, if there is one."""

    def resolve(self, repository: Repository, revision: str, folder: Path, lock: int) -> str:
        """Return the exact revision that `revision` names in the repository."""

    def update(self, repository: Repository, exact: str, folder: Path, lock: int) -> None:
        """Make `folder` hold that revision and nothing else."""

    def remove_locks(self, folder: Path) -> None:
        """Remove the lock files that an interrupted command has left behind."""


def can_prompt() -> bool:
    """Whether a tool may ask the user for a password."""
    return sys.stdin.isatty()


def run_tool(
    command: Sequence[str],
    folder: Path,
    repository: Repository | None = None,
    *,
    lock: int | None = None,
    environment: Mapping[str, str] | None = None,
    stdin: bytes = b"",
) -> str:
    """Run a command without a shell, and return its output. Raises ToolMissing and CheckoutFailed."""
    program = shutil.which(command[0])
    if program is None:
        raise ToolMissing(program=command[0])
    parent = () if lock is None else (sys.executable, "-I", "-S", "-c", _HOLD_LOCK)
    # A daemon that the tool leaves behind would keep a pipe open.
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as log:
        process = processes.start(
            (*parent, program, *command[1:]),
            stdin=subprocess.PIPE,
            stdout=output,
            stderr=log,
            env=environment,
            cwd=folder,
            inherit=() if lock is None else (lock,),
        )
        process.communicate(stdin)
        if process.returncode == 0:
            output.seek(0)
            return os.fsdecode(output.read()).rstrip("\n")
        log.seek(0)
        text = log.read().decode("utf-8", "replace")
    lines = [line.strip() for line in (repository.redact(text) if repository else text).splitlines()]
    reason = " ".join([line for line in lines if line][-_SHOWN_LINES:]) or f"exit status {process.returncode}"
    where = repository.url if repository else folder
    raise CheckoutFailed(program=command[0], where=where, reason=f"{harmless(reason).rstrip('.')}.")
