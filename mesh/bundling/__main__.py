"""`python -m mesh.bundling PLATFORM CACHE` builds an extension for a node.

It prints one JSON object a line: any number with `progress`, and then one with `file` or `error`.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

from mesh.bundling.extension import build_extension
from mesh.bundling.platforms import AddonPlatform
from mesh.errors import MeshError


def _print(**report: str) -> None:
    sys.stdout.write(json.dumps(report) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    try:
        archive = build_extension(
            AddonPlatform(sys.argv[1]), Path(sys.argv[2]), lambda text: _print(progress=text)
        )
    except MeshError as error:
        _print(error=str(error))
    else:
        _print(file=str(archive))
