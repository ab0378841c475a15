"""Saves a picture of the web page while three nodes render an animation."""

from __future__ import annotations

import tempfile
from pathlib import Path

from playwright.sync_api import expect

from mesh.control.submission import JobWish, prepare, submit, submitter
from mesh.engines.builtin import Builtin
from mesh.engines.contract import Wish
from mesh.scenes.still_life import write_still_life
from tools.harness.browser import chromium
from tools.harness.processes import NodeProcess

_TIMEOUT_MS = 600_000
_RENAME = """([before, after]) => {
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) texts.currentNode.data = texts.currentNode.data.replace(before, after);
    window.requestAnimationFrame = () => {};
}"""
"""Replaces this machine's user and host name, and keeps the page from redrawing."""


def save_page(node: NodeProcess, target: Path) -> None:
    engine = Builtin()
    with node.connect() as client, tempfile.TemporaryDirectory() as folder, chromium() as browser:
        scene = Path(folder) / "still life.glb"
        write_still_life(scene)
        options = engine.options(samples=16, environment="sky")
        wish = Wish(scene, options, tuple(range(1, 19)), (256, 144))
        job = submit(client, prepare(JobWish(engine, wish))).job.hex()
        page = browser.new_page(viewport={"width": 1280, "height": 620}, color_scheme="dark")
        page.goto(client.web_link().url)
        page.locator(f'a.job-summary[href$="{job}"]').click()
        expect(page.locator(".tiles img").nth(13)).to_have_js_property("complete", True, timeout=_TIMEOUT_MS)
        page.evaluate(_RENAME, [submitter(), f"artist@{node.name}"])
        page.screenshot(path=target)
