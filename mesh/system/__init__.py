"""Everything that depends on the operating system, behind one typed interface.

Import an area and call it, without knowing the platform:

    from mesh.system import files
    files.sync(folder)

**Areas.** `interface.py` specifies each one as a protocol, and `linux/` implements each one as a module:

    clocks       a clock that counts during suspend
    commands     the shell, and the commands that `mesh doctor` proposes
    file_access  noticing the files that a child program looks for
    files        private files and folders, syncing, unbuffered reads and writes
    forking      the fork server that starts renderer processes
    keyboard     single key presses on a terminal
    locations    where programs and shared files are installed
    locks        file locks that end with their process
    pipes        waiting for data on a pipe
    power        keeping the machine awake
    processes    starting and killing processes, process groups, signals
    resources    limits on memory, cores and open files; the C heap
    sandbox      confining renderers (`confined.py` describes the result, also for other nodes)
    services     starting the node at boot (`service_types.py` describes a service)
    sockets      the local control socket, and TCP and UDP options
    user_input   the time since the last keyboard or mouse input

An area is loaded when it is first imported, so a command pays only for the areas that it uses. To support another
platform, add a package beside `linux/` with the same modules, and select it in `_PLATFORM`.

This package imports nothing else from `mesh`. `tests/test_layers.py` checks that other packages use only the interface
and make no platform-specific calls. Code that runs inside Blender cannot import this package.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

__all__ = [
    "clocks",
    "commands",
    "file_access",
    "files",
    "forking",
    "keyboard",
    "locations",
    "locks",
    "pipes",
    "power",
    "processes",
    "resources",
    "sandbox",
    "services",
    "sockets",
    "user_input",
]

_PLATFORM = "linux"

if TYPE_CHECKING:
    # These assignments make mypy check each Linux module against its protocol.
    import mesh.system.linux.clocks
    import mesh.system.linux.commands
    import mesh.system.linux.file_access
    import mesh.system.linux.files
    import mesh.system.linux.forking
    import mesh.system.linux.keyboard
    import mesh.system.linux.locations
    import mesh.system.linux.locks
    import mesh.system.linux.pipes
    import mesh.system.linux.power
    import mesh.system.linux.processes
    import mesh.system.linux.resources
    import mesh.system.linux.sandbox
    import mesh.system.linux.services
    import mesh.system.linux.sockets
    import mesh.system.linux.user_input
    from mesh.system import interface

    clocks: interface.Clocks = mesh.system.linux.clocks
    commands: interface.Commands = mesh.system.linux.commands
    file_access: interface.FileAccess = mesh.system.linux.file_access
    files: interface.FileSystem = mesh.system.linux.files
    forking: interface.Forking = mesh.system.linux.forking
    keyboard: interface.Keyboard = mesh.system.linux.keyboard
    locations: interface.Locations = mesh.system.linux.locations
    locks: interface.Locks = mesh.system.linux.locks
    pipes: interface.Pipes = mesh.system.linux.pipes
    power: interface.Power = mesh.system.linux.power
    processes: interface.Processes = mesh.system.linux.processes
    resources: interface.Resources = mesh.system.linux.resources
    sandbox: interface.Sandbox = mesh.system.linux.sandbox
    services: interface.Services = mesh.system.linux.services
    sockets: interface.Sockets = mesh.system.linux.sockets
    user_input: interface.UserInput = mesh.system.linux.user_input
else:

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return import_module(f"{__name__}.{_PLATFORM}.{name}")
