"""The watcher of one folder. Its argument is a `WatchConfig` as JSON. Each line of its output is a report, the folder's condition, or empty."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import NoReturn

from mesh.api.convert import from_json, to_json
from mesh.config.paths import Paths
from mesh.config.watch import WatchConfig
from mesh.control.client import Client
from mesh.services.watching.scanner import FolderScanner
from mesh.system.child import end_with_parent

_AT_ONCE = 2
"""How many job files are submitted at a time. Each may start a Blender."""
_MIN_PAUSE, _MAX_PAUSE = 2.0, 30.0


def _print(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def watch(scanner: FolderScanner, config: WatchConfig, send: Callable[[str], None]) -> NoReturn:
    sent = None
    while True:
        began = time.monotonic()
        scanner.scan(began)
        if scanner.condition != sent:
            sent = scanner.condition
            send(json.dumps({"condition": to_json(sent)}))
        # A slow share is scanned less often.
        time.sleep(
            min(_MAX_PAUSE, max(min(_MIN_PAUSE, config.settle_seconds), 5 * (time.monotonic() - began)))
        )


def report(send: Callable[[str], None], text: str, warning: bool) -> None:
    send(json.dumps({"text": text, "warning": warning}) if text else "")


def main() -> None:
    end_with_parent()
    config = from_json(WatchConfig, json.loads(sys.argv[1]))
    with Client.connect(Paths.locate()) as client, ThreadPoolExecutor(_AT_ONCE) as pool:
        watch(FolderScanner(config, client, pool, partial(report, _print)), config, _print)


if __name__ == "__main__":
    main()
