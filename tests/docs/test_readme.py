"""The README leads to every page of the manual, and every link, anchor and file name in pages and code resolves."""

from __future__ import annotations

import os
import re

import pytest

import mesh
from tests.support.manual_pages import ALL_PAGES, MANUAL, ROOT, page

PACKAGES = sorted(folder.name for folder in (ROOT / "mesh").iterdir() if (folder / "__init__.py").exists())
FILE = re.compile(rf"(?<![\w/.])(?:(?:mesh|tools|tests)/|(?:{'|'.join(PACKAGES)})/)[a-z_/0-9]+\.(?:py|sh)\b")
PAGE = re.compile(r"(?<![\w/.])docs/[a-z/-]+\.md\b")


def test_the_readme_links_to_every_page_of_the_manual() -> None:
    assert set(MANUAL) - set(page("README.md").links()) == {"README.md"}


def test_wheels_are_named_for_this_version() -> None:
    for name in ("README.md", "docs/install.md"):
        assert set(re.findall(r"render_mesh-([\d.]+)-", (ROOT / name).read_text("utf-8"))) == {
            mesh.__version__
        }


@pytest.mark.parametrize("name", ALL_PAGES)
def test_links_and_anchors_resolve(name: str) -> None:
    broken = []
    for link in page(name).links():
        if "://" not in link:
            path, _, anchor = link.partition("#")
            target = os.path.normpath(os.path.join(os.path.dirname(name), path)) if path else name
            if not (ROOT / target).exists() or (anchor and anchor not in page(target).anchors()):
                broken.append(link)
    assert not broken


@pytest.mark.parametrize(
    "kind", ["*.md", "docs/**/*.md", "Makefile", "mesh/**/*.py", "tools/**/*.py", "tests/**/*.py"]
)
def test_files_that_are_named_exist(kind: str) -> None:
    texts = {file: file.read_text() for file in ROOT.glob(kind)}
    assert texts
    missing = {
        (str(file.relative_to(ROOT)), name)
        for file, text in texts.items()
        for name in FILE.findall(text) + PAGE.findall(text)
        if not (ROOT / name).exists() and not (ROOT / "mesh" / name).exists()
    }
    assert not missing
