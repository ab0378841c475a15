"""The watcher of one folder. Its argument is a `WatchConfig` as JSON. Each line of its output is a report, or empty."""

from __future__ import annotations

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from mesh.api.convert import from_json
from mesh.config.paths import Paths
from mesh.config.watch import WatchConfig
from mesh.control.client import Client
from mesh.services.watching.scanner import FolderScanner
from mesh.system.child import end_with_parent

_AT_ONCE = 2
"""How many job files are submitted at a time. Each may start a Blender."""
_MIN_PAUSE, _MAX_PAUSE = 2.0, 30.0


def _report(text: str, warning: bool) -> None:
    sys.stdout.write(json.dumps({"text": text, "warning": warning}) + "\n" if text else "\n")
    sys.stdout.flush()


def main() -> None:
    end_with_parent()
    config = from_json(WatchConfig, json.loads(sys.argv[1]))
    with Client.connect(Paths.locate()) as client, ThreadPoolExecutor(_AT_ONCE) as pool:
        scanner = FolderScanner(config, client, pool, _report)
        while True:
            began = time.monotonic()
            scanner.scan(began)
            # A slow share is scanned less often.
            time.sleep(
                min(_MAX_PAUSE, max(min(_MIN_PAUSE, config.settle_seconds), 5 * (time.monotonic() - began)))
            )


if __name__ == "__main__":
    main()
