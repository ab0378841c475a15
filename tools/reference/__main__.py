"""Write the generated reference pages."""

from __future__ import annotations

from tools.reference import pages

for path, text in pages().items():
    path.write_text(text, "utf-8")
    print(f"wrote {path}")
