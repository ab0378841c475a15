"""The generated reference pages match the code."""

from __future__ import annotations

from tools.reference import pages


def test_the_reference_pages_are_up_to_date() -> None:
    stale = [path.name for path, text in pages().items() if path.read_text("utf-8") != text]

    assert not stale, "Run `make reference` (or `python -m tools.reference`) and commit the result."
