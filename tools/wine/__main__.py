"""`python -m tools.wine COMMAND...` runs a Windows command, such as `mesh --help`, on a temporary computer.

Without a command it fills the cache, which needs the network the first time.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from tools.wine.install import NoWine
from tools.wine.machine import prepare, windows_machine


def main(command: Sequence[str]) -> int:
    if not command:
        prepare()
        return 0
    with tempfile.TemporaryDirectory() as folder, windows_machine(Path(folder, "windows")) as machine:
        return subprocess.run((machine.wine, *command), check=False).returncode


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except NoWine as error:
        sys.exit(str(error))
