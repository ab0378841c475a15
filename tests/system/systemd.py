"""A real systemd with logind and polkit, as process 1 of namespaces that it cannot affect the machine from.

The root file system is read-only there, and writes to /etc, /tmp, /var and root's home go to memory. Only the units that the tests need
exist, so none of the usual boot services run.
"""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import psutil
import pytest

from tests.support.real_nodes import PATIENCE

_BOOT = r"""
set -eu
folder=$1
ip link set lo up
mount -t tmpfs tmpfs /run
mkdir /run/folder && mount --bind "$folder" /run/folder
for path in /etc /tmp /var ~root; do
    mkdir -p "/run/layers$path/upper" "/run/layers$path/work"
    mount -t overlay overlay -o "lowerdir=$path,upperdir=/run/layers$path/upper,workdir=/run/layers$path/work" "$path"
done
mount --bind /run/folder "$folder"
mkdir /run/units
(cd /lib/systemd/system && cp -a dbus.service dbus.socket dbus-org.freedesktop.login1.service systemd-logind.service \
    polkit.service user@.service user-runtime-dir@.service systemd-journald.service systemd-journald.socket /run/units)
for target in sysinit basic sockets network-online multi-user; do echo '[Unit]' > /run/units/$target.target; done
echo 'Wants=dbus.socket dbus.service systemd-journald.socket systemd-logind.service' >> /run/units/multi-user.target
ln -s multi-user.target /run/units/default.target
mount --bind /run/units /lib/systemd/system
for path in /etc/systemd/system /lib/systemd/system-generators; do mount -t tmpfs tmpfs $path; done
test -s /etc/machine-id || systemd-id128 new > /etc/machine-id
mount -t sysfs -o ro sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount --bind -o ro /proc/sys /proc/sys
mount -t tmpfs tmpfs /dev/shm
test ! -e /dev/console || mount --bind /dev/null /dev/console
mount -o remount,bind,ro /
exec env -i container=test /lib/systemd/systemd
"""
_NAMESPACES = ("--pid", "--mount", "--net", "--uts", "--ipc", "--cgroup")


@dataclass(frozen=True)
class Systemd:
    pid: int

    @property
    def within(self) -> tuple[str, ...]:
        """A command prefix that enters the namespaces."""
        return ("nsenter", f"--target={self.pid}", *_NAMESPACES, "--wdns=/")

    def run(self, *command, env=None) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.within, *command], capture_output=True, text=True, env=env, check=False)


def until(condition):
    """Poll until `condition` returns something true, and return that."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.1)
    return value


@contextmanager
def booted(folder: Path) -> Iterator[Systemd]:
    """Run systemd. `folder` is the only place on the machine that it can write to."""
    with _control_group() as group, (folder / "systemd.log").open("wb") as log:
        command = ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', group]
        command += ["unshare", *_NAMESPACES, "--mount-proc", "--kill-child", "sh", "-c", _BOOT, "sh", folder]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:

            def ready():
                assert process.poll() is None, (folder / "systemd.log").read_text()
                for child in psutil.Process(process.pid).children():
                    systemd = Systemd(child.pid)
                    if child.name() == "systemd" and systemd.run("loginctl", "list-users").returncode == 0:
                        return systemd
                return None

            try:
                yield until(ready)
            finally:
                process.kill()


@contextmanager
def _control_group() -> Iterator[Path]:
    """A new child of this process's control group, for systemd to manage."""
    mounts = [one.mountpoint for one in psutil.disk_partitions(all=True) if one.fstype == "cgroup2"]
    if os.geteuid() != 0 or not mounts or not os.access(mounts[0], os.W_OK):
        pytest.skip("running systemd needs root and a writable cgroup2 file system")
    own = Path("/proc/self/cgroup").read_text().partition("0::/")[2].strip()
    group = Path(mounts[0], own, f"mesh-test-{os.getpid()}")
    group.mkdir()
    try:
        yield group
    finally:
        until(lambda: "populated 0" in (group / "cgroup.events").read_text())
        for path, _, _ in os.walk(group, topdown=False):
            os.rmdir(path)
