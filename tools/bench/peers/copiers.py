"""Copies a folder with rsync or restic, and measures how long that takes."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tools.harness.netns_mesh import wait_until


@contextmanager
def rsync_daemon(folder: Path, address: str = "127.0.0.1", within: Sequence[str] = ()) -> Iterator[str]:
    """Yield the URL of a daemon that writes below `folder`. `within` is a prefix for its command."""
    (folder / "copy").mkdir(parents=True)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    owner = "uid = 0\ngid = 0\n" if os.geteuid() == 0 else ""
    (folder / "config").write_text(
        f"[copy]\npath = {folder / 'copy'}\nread only = no\nuse chroot = no\n{owner}"
    )
    url = f"rsync://{address}:{port}/copy/"
    options = [
        f"--config={folder / 'config'}",
        f"--address={address}",
        f"--port={port}",
        f"--log-file={os.devnull}",
    ]
    with subprocess.Popen(
        [*within, "rsync", "--daemon", "--no-detach", *options], stdin=subprocess.DEVNULL
    ) as daemon:
        try:
            wait_until(
                lambda: (
                    subprocess.run([*within, "rsync", url], capture_output=True, check=False).returncode == 0
                ),
                30.0,
                0.05,
                lambda: "the rsync daemon does not answer",
            )
            yield url
        finally:
            daemon.terminate()


def rsync(project: Path, urls: Sequence[str], within: Sequence[str] = ()) -> float:
    """Return the seconds that it takes to copy the project to all daemons in parallel, and to sync the disk."""
    began = time.perf_counter()
    copies = [subprocess.Popen([*within, "rsync", "--archive", f"{project}/", url]) for url in urls]
    if any([copy.wait() for copy in copies]):  # noqa: C419 - each must end
        raise RuntimeError("rsync failed")
    os.sync()
    return time.perf_counter() - began


def restic(project: Path, folder: Path) -> float:
    """Return the seconds for a backup into a new repository and a restore from it."""

    def run(*words: str | Path) -> None:
        command = ["restic", "--quiet", "--no-cache", "--repo", folder / "repository", *words]
        subprocess.run(
            command, check=True, stdout=subprocess.DEVNULL, env={**os.environ, "RESTIC_PASSWORD": "none"}
        )

    run("init")
    began = time.perf_counter()
    run("backup", project)
    run("restore", "latest", "--target", folder / "restored")
    seconds = time.perf_counter() - began
    shutil.rmtree(folder)
    return seconds
