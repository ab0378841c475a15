"""Background services under systemd. A system unit is written through `sudo`, so that mesh itself never runs as root."""

from __future__ import annotations

import os
import pwd
import subprocess
import time
from contextlib import suppress
from pathlib import Path

from mesh.system.linux.units import sleep_rule, unit_text
from mesh.system.service_types import ServiceDefinition, ServiceState

BOOT_ADVICE: str = ""

_STATES = {"active": "running", "activating": "starting", "failed": "failed"}


def available() -> bool:
    return os.path.isdir("/run/systemd/system")  # the test of sd_booted(3)


def state(name: str) -> ServiceState | None:
    for system in (False, True):
        if _is_ours(name, system):
            return _state(name, system)
    return None


def install(service: ServiceDefinition, *, system: bool) -> None:
    name, user = service.name, _user()
    file = _unit_file(name, system)
    if system and file.exists() and not _is_ours(name, system):
        raise OSError(f"{file} belongs to another user's node")
    if not system:
        with suppress(OSError):  # the service then starts at login instead
            _linger(user)
        _systemctl(system, "daemon-reload")  # fails before anything is written if the user has no manager
    if file.exists() and "mesh service install" not in file.read_text("utf-8", "replace"):
        _run(*_as_root(system), "cp", "--backup=numbered", "--", str(file), f"{file}.old")
    _write(file, unit_text(service, user if system else None), system)
    if system and os.path.isdir("/etc/polkit-1/rules.d"):
        _write(_rule_file(name), sleep_rule(user), system)
    _systemctl(system, "daemon-reload")
    _systemctl(system, "enable", name)


def start(service: ServiceState) -> None:
    with suppress(OSError):  # fails if the unit is not loaded, and so has nothing to reset
        _systemctl(service.system, "reset-failed", service.name)
    _systemctl(service.system, "restart", service.name)


def stop(service: ServiceState) -> None:
    _systemctl(service.system, "stop", service.name)


def remove(service: ServiceState) -> None:
    _systemctl(service.system, "disable", service.name)
    rule = [str(_rule_file(service.name))] if service.system else []
    _run(*_as_root(service.system), "rm", "--force", "--", service.file, *rule)
    _systemctl(service.system, "daemon-reload")


def _linger(user: str) -> None:
    """Have the user's service manager start at boot. logind also starts it now, but does not wait for it."""
    _run("loginctl", "--no-ask-password", "enable-linger", user)
    while _run("systemctl", "show", "--value", "--property=Job", f"user@{os.geteuid()}.service").strip():
        time.sleep(0.1)


def _state(name: str, system: bool) -> ServiceState:
    scope = "--system" if system else "--user"
    shown = _run("systemctl", scope, "show", "--property=ActiveState,MainPID,UnitFileState", name)
    properties = dict(line.split("=", 1) for line in shown.splitlines())
    if properties["UnitFileState"] != "enabled":
        starts = "never"
    else:
        starts = "boot" if system or Path("/var/lib/systemd/linger", _user()).exists() else "login"
    return ServiceState(
        name=name,
        file=str(_unit_file(name, system)),
        system=system,
        starts=starts,
        state=_STATES.get(properties["ActiveState"], "stopped"),
        pid=int(properties["MainPID"]),
        log_command=f"journalctl {'--unit' if system else '--user-unit'} {name}",
    )


def _is_ours(name: str, system: bool) -> bool:
    """Whether the unit exists and runs as this user."""
    try:
        lines = _unit_file(name, system).read_text("utf-8", "replace").splitlines()
    except FileNotFoundError:
        return False
    return not system or f"User={_user()}" in lines


def _unit_file(name: str, system: bool) -> Path:
    if system:
        return Path("/etc/systemd/system", f"{name}.service")
    # The manager does not see this process's HOME or XDG_CONFIG_HOME.
    return Path(pwd.getpwuid(os.geteuid()).pw_dir, ".config/systemd/user", f"{name}.service")


def _rule_file(name: str) -> Path:
    return Path("/etc/polkit-1/rules.d", f"50-{name}.rules")


def _user() -> str:
    return pwd.getpwuid(os.geteuid()).pw_name


def _as_root(needed: bool) -> tuple[str, ...]:
    return ("sudo",) if needed and os.geteuid() != 0 else ()


def _write(file: Path, text: str, system: bool) -> None:
    _run(*_as_root(system), "install", "-D", "--mode=644", "/dev/stdin", str(file), text=text)


def _systemctl(system: bool, *arguments: str) -> None:
    _run(*_as_root(system), "systemctl", "--system" if system else "--user", *arguments)


def _run(*command: str, text: str = "") -> str:
    """Return a command's output. Raises OSError with its error message."""
    # `su` and `sudo -u` leave this unset, and systemctl then cannot find the user's manager.
    environment = {"XDG_RUNTIME_DIR": f"/run/user/{os.geteuid()}", **os.environ}
    try:
        done = subprocess.run(
            command, input=os.fsencode(text), capture_output=True, env=environment, check=False
        )
    except FileNotFoundError as error:
        raise OSError(f"`{command[0]}` is not installed") from error
    if done.returncode:
        message = " ".join(done.stderr.decode("utf-8", "replace").split()).rstrip(".")
        raise OSError(message or f"`{' '.join(command)}` failed")
    return done.stdout.decode("utf-8", "replace")
