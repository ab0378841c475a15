"""Starts the system's Chromium under Playwright, for the web page's tests and benchmark."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager

from playwright.sync_api import Browser, sync_playwright

_FLAGS = (
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
)


@contextmanager
def chromium(*flags: str) -> Iterator[Browser]:
    """A headless browser that can reach only this machine."""
    # The full browser builds its toolbars for every context, which costs more than most tests.
    program = shutil.which("chromium-headless-shell") or shutil.which("chromium")
    with (
        sync_playwright() as playwright,
        closing(playwright.chromium.launch(executable_path=program, args=(*_FLAGS, *flags))) as browser,
    ):
        yield browser
