"""A real shell whose `mesh` commands are forked from a process that has already imported them (`tools/harness/fork_server.py`).

`mesh` is a shell function that writes down its arguments and its environment, and waits for an exit status. Meanwhile the command
uses the shell's working directory and streams through /proc. Commands run one at a time, and have no terminal.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import socket
import subprocess
import tempfile
from collections.abc import Mapping
from multiprocessing import forkserver
from pathlib import Path

from tools.harness.fork_server import ForkedCommand, can_fork

# The subshell reports the process id, because a redirection in the shell itself would briefly replace the command's output.
_FUNCTION = r"""
mesh() {{
    local shell=$BASHPID status
    printf '%s\0' mesh "$@" > {scratch}/arguments
    env -0 > {scratch}/environment
    (echo $shell >&{channel})
    read -r -u {channel} status
    if [[ $status ]]; then return $status; else command mesh "$@"; fi
}}
"""


def run_line(line: str, folder: Path, environment: Mapping[str, str]) -> tuple[int, str]:
    """Run a command line without input. Return its exit status, and its output and errors as they came."""
    ours, theirs = socket.socketpair()
    with ours, theirs, ours.makefile("rb") as requests, tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        with (scratch / "output").open("ab") as output:
            shell = subprocess.Popen(
                ["bash", "-c", _FUNCTION.format(scratch=shlex.quote(name), channel=theirs.fileno()) + line],
                cwd=folder,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                pass_fds=[theirs.fileno()],
            )
        theirs.close()
        try:
            for pid in requests:
                ours.sendall(f"{_fork(Path(f'/proc/{int(pid)}'), scratch)}\n".encode())
            return shell.wait(), (scratch / "output").read_text()
        finally:
            shell.kill()
            shell.wait()


def _fork(shell: Path, scratch: Path) -> str:
    """Run the command that the shell waits for. Return its exit status, or nothing if the shell must start the real program."""
    (_, *arguments), variables = (
        os.fsdecode((scratch / name).read_bytes()).split("\0")[:-1] for name in ("arguments", "environment")
    )
    environment = dict(variable.split("=", 1) for variable in variables)
    stdin, stdout, stderr = (shell / "fd" / number for number in "012")
    if not can_fork(environment) or not stdin.samefile(os.devnull) or stdout.is_fifo() or stderr.is_fifo():
        return ""
    forkserver.ensure_running()  # before the directory changes, or the server would import the `mesh.py` there
    with contextlib.chdir(shell / "cwd"):
        command = ForkedCommand(arguments, environment, stdout, stderr)
    try:
        command.stdin.close()
        status = command.wait()
    finally:
        command.kill()
    return str(status if status >= 0 else 128 - status)
