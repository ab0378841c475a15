"""Runs Blender 4.3 or 5 with a window, from a Debian root of its own. `python -m tools.harness.windowed_blender [5]` installs it.

The Blenders on PyPI have no window, and that of Debian 12 is too old for extensions. All of this needs root.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import platformdirs

from tools import wheelhouse

ROOTS = {
    version: platformdirs.user_cache_path("mesh-tests") / suite
    for version, suite in (("4.3", "trixie"), ("5", "sid"))
}
_SCREEN = "1280x1000x24"
# The renderers' sandbox needs user namespaces, which a process cannot create after chroot.
_ENTER = """
set -e
root=$0
mount --bind "$root" "$root"
mkdir -p "$root/project"
mount --bind "$1" "$root/project"
shift
while [ "$1" != -- ]; do mkdir -p "$root$1"; mount --rbind "$1" "$root$1"; shift; done
shift
cd "$root"
pivot_root . mnt
umount -l /mnt
PATH=/usr/bin exec blender "$@"
"""


def is_installed(version: str = "4.3") -> bool:
    return (ROOTS[version] / "complete").exists()


def screen(folder: Path) -> tuple[str, ...]:
    """Return a command prefix that provides a screen, which `folder` has as the XWD image `Xvfb_screen0`."""
    return "xvfb-run", "--auto-servernum", f"--server-args=-screen 0 {_SCREEN} -nocursor -fbdir {folder}"


def command(folder: Path, project: Path, *visible: Path, version: str = "4.3") -> list[str | Path]:
    """Return the command, to which Blender's arguments are appended. It sees only /tmp and the given folders of this machine.

    `project` appears as /project. While it runs, `folder` has its `screen`.
    """
    shared: tuple[str | Path, ...] = ("/proc", "/dev", "/sys", "/tmp", folder, *visible)
    return [*screen(folder), "unshare", "--mount", "sh", "-c", _ENTER, ROOTS[version], project, *shared, "--"]


if __name__ == "__main__":
    wanted = sys.argv[1] if sys.argv[1:] else "4.3"
    if os.geteuid():
        sys.stderr.write(f"Blender {wanted} is left out, because installing it needs root.\n")
    else:
        ROOTS[wanted].parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(("sh", Path(__file__).with_name("blender_root.sh"), ROOTS[wanted]), check=True)
        wheelhouse.prepare()
        wheelhouse.prepare_extension()
