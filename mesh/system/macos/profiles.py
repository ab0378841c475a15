"""The sandbox profile of a renderer, in the language of sandbox-exec(1). Whatever it does not allow is denied."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from mesh.system.confined import ANY_PORT, DNS_PORT

# Without the two explicit denials, a renderer could read the arguments and environment of the user's other processes.
_BASE = """\
(version 1)
(deny default)
(import "system.sb")
(allow process-fork)
(allow file-read-metadata sysctl-read)
(deny sysctl-read (sysctl-name-prefix "kern.procargs"))
(deny process-info-pidinfo)
(allow signal process-info* process-info-pidinfo (target same-sandbox))
(allow ipc-posix-sem)
"""
_GRAPHICS = """\
(system-graphics)
(allow iokit-open (iokit-user-client-class "AGXDeviceUserClient"))
(allow iokit-get-properties)
(allow mach-lookup (xpc-service-name "com.apple.MTLCompilerService"))
"""
# Eevee creates an NSApplication even in the background, which aborts unless it can register with Launch Services.
# That service can also start programs outside the sandbox, but only for a process that is allowed `lsopen`.
_APPLICATION = """\
(allow mach-lookup (global-name "com.apple.coreservices.launchservicesd"))
(deny lsopen appleevent-send job-creation)
"""
_NAME_LOOKUPS = """\
(allow network-outbound (literal "/private/var/run/mDNSResponder"))
(allow mach-lookup (global-name "com.apple.dnssd.service"))
"""
_NETWORK_FILES = ("/private/etc/hosts", "/private/etc/ssl/cert.pem", "/private/etc/ssl/openssl.cnf")
_SYSTEM = (
    "/bin",
    "/usr",
    "/opt",
    "/System/Library",
    "/Library/Fonts",
    "/Library/Frameworks",
    "/private/var/select",
)
_DARWIN_USER_CACHE_DIR = 65538
_SHADER_CACHES = (
    "com.apple.metal",
    "com.apple.metalfe",
    "org.blenderfoundation.blender",
    "org.python.python",
)
"""An application has its own folder, named after its bundle."""


def profile(
    read: Iterable[Path],
    write: Iterable[Path],
    *,
    gpu: bool,
    application: bool = False,
    lists_folders: bool = False,
    ports: Sequence[int] = (),
) -> str:
    readable = (*map(Path, _SYSTEM), *map(_with_its_bundle, read))
    return (
        _BASE
        + (_GRAPHICS if gpu else "")
        + (_APPLICATION if application else "")
        + ("(allow file-read-data (vnode-type DIRECTORY))\n" if lists_folders else "")
        + _rules("file-read* file-map-executable process-exec", readable)
        + _rules("file-read* file-map-executable file-write*", write)
        + _rules("file-read* file-write* file-issue-extension", _shader_caches() if gpu else ())
        + (_network(ports) if ports else "")
    )


def _network(ports: Sequence[int]) -> str:
    names = ("*" if port == ANY_PORT else port for port in ports)
    return (
        "".join(f'(allow network-outbound (remote tcp "*:{name}"))\n' for name in names)
        + _rules("file-read*", map(Path, _NETWORK_FILES))
        + (_NAME_LOOKUPS if {ANY_PORT, DNS_PORT} & set(ports) else "")
    )


def _shader_caches() -> list[Path]:
    """Metal keeps compiled shaders in the user's cache folder, and passes its access on to its compiler service."""
    try:
        caches = os.confstr(_DARWIN_USER_CACHE_DIR)
    except OSError:
        return []
    return [Path(caches, name) for name in _SHADER_CACHES] if caches else []


def _rules(operations: str, paths: Iterable[Path]) -> str:
    """The kernel checks real paths, and /tmp and /var are links."""
    names = dict.fromkeys(str(path.resolve()).replace("\\", "\\\\").replace('"', '\\"') for path in paths)
    return "".join(f'(allow {operations} (subpath "{name}"))\n' for name in names)


def _with_its_bundle(path: Path) -> Path:
    """An application keeps its libraries and data beside the folder of its executable."""
    for folder in (path, path.parent):
        if folder.match("*.app/Contents/MacOS"):
            return folder.parent
        if folder.match("*.app/Contents/Resources/bin"):
            return folder.parent.parent
    return path
