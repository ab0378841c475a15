"""A local server with the layout of download.blender.org/release, and archives to put on it."""

from __future__ import annotations

import hashlib
import io
import tarfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from ssl import SSLContext

from mesh.engines.blender.installing.releases import archive_suffix
from tests.support.blender_stand_in import write_stand_in

Member = tuple[str, bytes] | tuple[str, bytes, str]
"""A name and the file's content, or a name, a type of `tarfile` and the link's target."""


def tar_of(*members: Member) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:xz", preset=0) as tar:
        for name, data, *target in members:
            info = tarfile.TarInfo(name)
            info.mode = 0o4777
            if target:
                info.type, info.linkname = data, target[0]
            else:
                info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return packed.getvalue()


class Mirror:
    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        self.folder, self.url = folder, ""
        self.downloads: list[tuple[str, int]] = []
        """The name and first byte of each request for an archive."""
        self.resumes = True
        self.redirect = ""
        self.forbidden: tuple[str, ...] = ()
        """The ends of the paths that get the status 403."""
        self.cuts: list[int] = []
        """After how many bytes each of the next downloads breaks off."""
        self.flowing = threading.Event()
        """While it is clear, downloads stall halfway."""
        self.flowing.set()

    def program(self, release: str) -> bytes:
        return write_stand_in(self.folder).read_bytes().replace(b"4.5.1", release.encode())

    def add(self, release: str, *more: Member, program: bytes = b"") -> Path:
        return self.publish(release, tar_of(("top/blender", program or self.program(release)), *more))

    def publish(self, release: str, data: bytes) -> Path:
        folder = self.folder / f"Blender{release.rpartition('.')[0]}"
        folder.mkdir(exist_ok=True)
        archive = folder / f"blender-{release}-{archive_suffix()}"
        archive.write_bytes(data)
        (folder / f"blender-{release}.sha256").write_text(
            f"{'0' * 64}  blender-{release}-windows-x64.msi\n{hashlib.sha256(data).hexdigest()}  {archive.name}\n"
        )
        return archive

    @property
    def setting(self) -> str:
        return f'[installs]\nmirror = "{self.url}"\n'


@contextmanager
def running_mirror(folder: Path, tls: SSLContext | None = None) -> Iterator[Mirror]:
    mirror = Mirror(folder)

    class Handler(SimpleHTTPRequestHandler):
        def do_GET(self) -> None:
            self.directory, file = str(folder), folder / self.path[1:]
            if self.path.endswith(mirror.forbidden):
                self.send_error(403)
            elif mirror.redirect:
                self.send_response(302)
                self.send_header("Location", mirror.redirect + self.path)
                self.end_headers()
            elif file.is_file() and file.suffix != ".sha256":
                with suppress(ConnectionError):
                    self._send_archive(file)
            else:
                super().do_GET()

        def _send_archive(self, file: Path) -> None:
            start = int(self.headers.get("Range", "bytes=0-")[6:-1]) if mirror.resumes else 0
            mirror.downloads.append((file.name, start))
            data = file.read_bytes()[start:]
            self.send_response(416 if not data else 206 if start else 200)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            data = data[: mirror.cuts.pop(0)] if mirror.cuts else data
            self.wfile.write(data[: len(data) // 2])
            mirror.flowing.wait()
            self.wfile.write(data[len(data) // 2 :])

        def log_message(self, *_details: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        mirror.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield mirror
        finally:
            mirror.flowing.set()
            server.shutdown()
