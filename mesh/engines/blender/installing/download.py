"""Reads from the server or folder that has Blender's releases, and resumes interrupted downloads."""

from __future__ import annotations

import os
import site
import ssl
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from http.client import HTTPException, HTTPResponse
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Any, BinaryIO
from urllib.error import HTTPError, URLError
from urllib.parse import quote
from urllib.request import HTTPRedirectHandler, HTTPSHandler, Request, build_opener

from mesh import __version__
from mesh.engines.blender.installing.task import SourceFailed

_TIMEOUT = 60.0
_CHUNK = 1 << 18
_MAX_TEXT = 1 << 22


class NotFound(SourceFailed):
    """The source answered, but lacks the file."""


class DownloadRefused(SourceFailed):
    """The server answered with another error, as one does that admits only browsers."""


def read_text(place: str) -> str:
    """Return a small file, or the listing of a folder. Raises SourceFailed."""
    with _reading(place):
        if not _is_url(place) and os.path.isdir(place):
            return "\n".join(os.listdir(place))
        with _open(place, 0)[0] as stream:
            data = stream.read(_MAX_TEXT)
    return data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig", "replace")


def download(place: str, file: Path, progress: Callable[[int, int], None]) -> None:
    """Complete `file`. `progress` gets the bytes so far and in all, or 0 if that is unknown. Raises SourceFailed, OSError.

    A broken connection is opened again for as long as each attempt gets further than the last.
    """
    file.touch()
    while True:
        before = file.stat().st_size
        try:
            return _append(place, file, progress)
        except SourceFailed:
            if file.stat().st_size <= before:
                raise


def _append(place: str, file: Path, progress: Callable[[int, int], None]) -> None:
    with _reading(place):
        stream, done, total = _open(place, file.stat().st_size)
    with stream, file.open("ab" if done else "wb") as output:
        while True:
            progress(done, total)
            with _reading(place):
                chunk = stream.read(_CHUNK)
            if not chunk:
                break
            done += output.write(chunk)
    if done < total:
        raise SourceFailed(f"the download of {place} was interrupted")


def _is_url(place: str) -> bool:
    return place.startswith(("https://", "http://"))


def _open(place: str, start: int) -> tuple[BinaryIO, int, int]:
    """Return a stream, its position and the file's size. The position is 0 if the source cannot resume at `start`."""
    if not _is_url(place):
        return Path(place).open("rb"), 0, os.path.getsize(place)
    headers = {"User-Agent": f"render-mesh/{__version__}"} | ({"Range": f"bytes={start}-"} if start else {})
    opener = build_opener(HTTPSHandler(context=_tls_context()), _SecureRedirects)
    try:
        response: HTTPResponse = opener.open(Request(quote(place, ":/%[]"), None, headers), timeout=_TIMEOUT)
    except HTTPError as error:
        error.close()
        if start and error.code == HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:
            return _open(place, 0)
        raise
    start = start if response.status == HTTPStatus.PARTIAL_CONTENT else 0
    return response, start, start + response.length if response.length else 0


class _SecureRedirects(HTTPRedirectHandler):
    def redirect_request(self, req: Request, fp: Any, *details: Any) -> Request | None:
        request = super().redirect_request(req, fp, *details)
        if request is not None and request.type not in ("https", req.type):
            fp.close()
            raise URLError("it redirects to an unencrypted address")
        return request


def _tls_context() -> ssl.SSLContext:
    """Blender's own Python does not find the system's certificates on Linux and macOS, but it includes certifi."""
    context = ssl.create_default_context()
    certifi = PathFinder.find_spec("certifi", [*sys.path, *site.getsitepackages([sys.base_prefix])])
    if certifi is not None and certifi.origin:
        with suppress(OSError):
            context.load_verify_locations(Path(certifi.origin).with_name("cacert.pem"))
    return context


@contextmanager
def _reading(place: str) -> Iterator[None]:
    try:
        yield
    except (OSError, HTTPException, ValueError) as error:
        if isinstance(error, FileNotFoundError) or getattr(error, "code", 0) == HTTPStatus.NOT_FOUND:
            raise NotFound(f"{place} does not exist") from error
        cause = error.reason if isinstance(error, URLError) else error
        failure = DownloadRefused if isinstance(error, HTTPError) else SourceFailed
        raise failure(f"{place} cannot be read ({getattr(cause, 'strerror', '') or cause})") from error
