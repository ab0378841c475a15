"""The page's own files. They are looked up in a table, so no request names a path on the disk."""

from __future__ import annotations

from hashlib import blake2b
from pathlib import Path

from starlette.responses import Response

import mesh

_TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}


class PageFiles:
    def __init__(self) -> None:
        folder = Path(mesh.__file__).with_name("web")
        self._files: dict[str, tuple[bytes, str, str]] = {}
        for file in folder.rglob("*"):
            if file.suffix in _TYPES:
                data = file.read_bytes()
                tag = f'"{blake2b(data, digest_size=12).hexdigest()}"'
                self._files[f"/{file.relative_to(folder).as_posix()}"] = (data, _TYPES[file.suffix], tag)
        self._files["/"] = self._files["/index.html"]

    def __contains__(self, path: str) -> bool:
        return path in self._files

    def response(self, path: str, cached_tag: str) -> Response:
        """Browsers revalidate every file, so that they never mix the modules of two releases."""
        data, media_type, tag = self._files[path]
        headers = {"etag": tag, "cache-control": "no-cache"}
        if tag in cached_tag:
            return Response(status_code=304, headers=headers)
        return Response(data, headers=headers, media_type=media_type)
