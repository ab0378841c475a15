"""The build names of the built-in renderer on this machine. A job is rendered only by nodes that have the build it names.

With the verified libraries, the name is that of the pixel version. With other versions, a child process measures the stages
that they affect, once per installation, and the measured digests decide the name. Such a node also has a name derived from
its library versions, so that it can render before the check ends and can finish those jobs afterwards.

This module imports neither numba nor numpy.
"""

from __future__ import annotations

import json
import logging
import platform
import subprocess
import sys
import sysconfig
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from mesh.config.paths import Paths
from mesh.engines.builtin.pins import DEPENDS_ON, PINS, VERIFIED, VERIFIED_PLATFORMS, build_name

logger = logging.getLogger(__name__)

_SELF_CHECK = (sys.executable, "-P", "-m", "mesh.engines.builtin.self_check")
_REMEDY = ". To share with all, install the versions in constraints.txt"


class Installation:
    """A set of library versions. `cache_folder` holds the compiled kernels and the result of the self-check."""

    def __init__(
        self, libraries: Mapping[str, str], cache_folder: Path, command: Sequence[str] = _SELF_CHECK
    ) -> None:
        self._unverified = {name: found for name, found in libraries.items() if found != VERIFIED.get(name)}
        self._stages = [
            stage for stage, needs in DEPENDS_ON.items() if self._unverified.keys() & {*needs, "platform"}
        ]
        self._library_build = build_name({**PINS, **libraries})
        self._command = (*command, str(cache_folder), *self._stages)
        self._file = cache_folder / f"{self._library_build}.json"
        self._digests: dict[str, str] | None = None
        self._thread: threading.Thread | None = None
        with suppress(OSError):
            self._digests = self._parse(self._file.read_bytes())

    def builds(self) -> tuple[str, ...]:
        """Return the names known so far, the most widely shared one first."""
        if not self._stages:
            return (build_name(PINS),)
        if self._digests is None:
            return (self._library_build,)
        return (build_name(self._digests), self._library_build)

    def check(self, wait: float) -> None:
        """Start the self-check if it is needed, and wait at most `wait` seconds. The check continues in the background."""
        if self._stages and self._digests is None and self._thread is None:
            self._thread = threading.Thread(target=self._measure, name="pixel-check", daemon=True)
            self._thread.start()
            self._thread.join(wait)

    def _measure(self) -> None:
        libraries = ", ".join(f"{name} {found}" for name, found in self._unverified.items())
        logger.info(
            "checking once that the built-in renderer produces the reference pixels with %s", libraries
        )
        try:
            # The child ends when its standard input closes, so it cannot outlive this process.
            with subprocess.Popen(
                self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
            ) as child:
                assert child.stdout is not None
                last_line = child.stdout.read().strip().rpartition(b"\n")[2]
        except OSError as error:
            last_line = str(error).encode()
        digests = self._parse(last_line)
        if digests is None:
            logger.warning(
                "the built-in renderer's self-check failed (%s). This node shares built-in jobs only with nodes that also "
                "have %s. The check runs again at the next start",
                *(last_line.decode(errors="replace") or "no output", libraries),
            )
            return
        if different := [stage for stage in PINS if digests[stage] != PINS[stage]]:
            logger.warning(
                "with %s, the built-in renderer's %s differ from the reference. This node shares built-in jobs only with "
                "nodes that produce the same pixels%s",
                *(libraries, " and ".join(different), "" if "platform" in self._unverified else _REMEDY),
            )
        # A file that is missing or incomplete only makes the next start repeat the check.
        with suppress(OSError):
            self._file.parent.mkdir(parents=True, exist_ok=True)
            self._file.write_bytes(last_line)
        self._digests = digests

    def _parse(self, result: bytes) -> dict[str, str] | None:
        """Return the digests of all stages, or None unless `result` has every stage that must be measured."""
        try:
            measured = json.loads(result)
            return PINS | {stage: str(measured[stage]) for stage in self._stages}
        except (ValueError, TypeError, KeyError):
            return None


@cache
def missing_libraries() -> tuple[str, ...]:
    """Return the libraries of this renderer that are not installed. The Blender extension leaves out the largest."""
    missing = []
    for name in sorted(VERIFIED.keys() - {"python"}):
        try:
            version(name)
        except PackageNotFoundError:
            missing.append(name)
    return tuple(missing)


def installed_libraries() -> dict[str, str]:
    """Return the version of each library, and the platform unless that is a verified one."""
    python = f"{sys.version_info.major}.{sys.version_info.minor}"
    found = {name: python if name == "python" else version(name) for name in VERIFIED}
    if sysconfig.get_platform() not in VERIFIED_PLATFORMS:
        found["platform"] = f"{sysconfig.get_platform().partition('-')[0]}-{platform.machine()}"
    return found


@cache
def this_installation() -> Installation:
    return Installation(installed_libraries(), Paths.locate().kernels)


def engine_build() -> str:
    """Return the build that jobs submitted on this machine use."""
    return this_installation().builds()[0]
