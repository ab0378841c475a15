"""The processes of a run: Blenders with a window, which `inside.py` operates, and the node that the add-on starts."""

import io
import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import platformdirs

from mesh.bundling.platforms import AddonPlatform
from tests.support.real_nodes import PATIENCE
from tests.system.extensions import build
from tools.harness import windowed_blender
from tools.releases.install import ROOT, install_previous

VERSIONS = ("3.4", *windowed_blender.ROOTS)
_SHADERS = platformdirs.user_cache_path("mesh-tests") / "shaders"
"""Without a graphics card, compiling them takes longer than all else that a new Blender does. Each Blender has a subfolder:
another release of Mesa resizes the cache's index, which crashes the programs that have it mapped."""
_OPTIONS = "--enable-event-simulate --window-geometry 0 0 400 300 -noaudio -t 1"


class BlenderEnded(Exception):
    """Blender has crashed, or has stopped answering."""


def pack_addon(version, release, folder):
    """Return the file that an artist installs: the small add-on for 3.4, and otherwise the extension."""
    python = install_previous(release) if release else sys.executable
    if version != "3.4":
        build(python, AddonPlatform.LINUX, folder)
        return next(folder.glob("*.zip"))  # its name has the release's version
    command = (python, "-P", "-m", "mesh.cli", "addon", "-o", folder / "addon.zip")
    subprocess.run(
        command, env={**os.environ, "MESH_HOME": str(folder / "home")}, capture_output=True, check=True
    )
    return folder / "addon.zip"


class Blender:
    """One user's Blender, with a screen of its own. Its preferences last from one start to the next."""

    def __init__(self, version, folder, home):
        folder.mkdir()
        self._folder, self._log, self._process = folder, folder / "blender.log", None
        self._environment = {**os.environ, "HOME": str(folder), "TMPDIR": str(folder), "MESH_HOME": str(home)}
        self._environment["MESA_SHADER_CACHE_DIR"] = str(_SHADERS / version)
        _SHADERS.mkdir(parents=True, exist_ok=True)
        self._version, self._lines = version, io.StringIO()

    @property
    def is_running(self):
        return self._process is not None

    def _command(self):
        if self._version == "3.4":
            return *windowed_blender.screen(self._screen), "blender"
        visible = self._folder.parent, ROOT, _SHADERS
        return windowed_blender.command(self._screen, self._folder, *visible, version=self._version)

    def start(self):
        # The previous X server may still be ending, and then deletes its image.
        self._screen = Path(tempfile.mkdtemp(prefix="screen-", dir=self._folder))
        address, self._pid = self._folder / "socket", None
        address.unlink(missing_ok=True)
        script = ("--python", Path(__file__).with_name("inside.py"), "--", address)
        with socket.socket(socket.AF_UNIX) as listener, self._log.open("ab") as log:
            listener.bind(str(address))
            listener.listen()
            listener.settimeout(PATIENCE)
            self._process = subprocess.Popen(
                (*self._command(), *_OPTIONS.split(), *script), env=self._environment, stdout=log, stderr=log
            )
            try:
                connection, _ = listener.accept()
            except TimeoutError:
                raise BlenderEnded(f"Blender did not start:\n{self.printed()}") from None
        with connection:
            connection.settimeout(2 * PATIENCE)
            self._lines = connection.makefile("rw")
        self._pid = self.ask("prepare")

    def _exchange(self, *request):
        with suppress(OSError):
            print(json.dumps(request, default=str), file=self._lines, flush=True)
            return self._lines.readline()
        return ""

    def ask(self, *request):
        """Call a function of `inside.py`, and return its result."""
        if answer := self._exchange(*request):
            return json.loads(answer)
        self.kill()
        raise BlenderEnded(f"Blender ended during {request}:\n{self.printed()[-3000:]}")

    def quit(self):
        self._exchange("close_blender")
        self._reap()

    def kill(self):
        if self.is_running:
            if (
                self._pid and self._process.poll() is None
            ):  # one that is still starting finds no socket, and exits
                with suppress(ProcessLookupError):
                    os.kill(self._pid, signal.SIGKILL)
            self._reap()

    def _reap(self):
        self._process.wait(PATIENCE)
        self._process = None
        with suppress(OSError):
            self._lines.close()

    def printed(self):
        return re.sub(r"WARN \(bpy.rna\).*\n", "", self._log.read_text("utf-8", "replace"))

    def clear_log(self):
        self._log.write_bytes(b"")

    def displayed(self):
        """Return the colours of the squares in the render window, as the X server has them. A closed window has none."""
        places = self.ask("picture")
        image = (self._screen / "Xvfb_screen0").read_bytes()
        header = struct.unpack_from(">25I", image)
        start, height, row = header[0] + 12 * header[19], header[5], header[12]
        offsets = (start + (height - 1 - y) * row + 4 * x for x, y in places)
        return [tuple(image[offset : offset + 3][::-1]) for offset in offsets]
