"""Real Git and Subversion repositories, served on loopback behind a password."""

from __future__ import annotations

import base64
import json
import socket
import subprocess
import threading
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer

from tests.support.command_line import TRIANGLE

PASSWORD = "s3cret/word"
LOGIN = "ada:s3cret%2Fword"


def tool(folder, *command):
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout.strip()


def write_scene(folder, version):
    """Write shots/010.gltf, whose buffer ends with the byte `version`."""
    (folder / "shots").mkdir(parents=True, exist_ok=True)
    (folder / "shots/010.gltf").write_text(json.dumps(TRIANGLE))
    (folder / "shots/triangle.bin").write_bytes(bytes(36) + bytes([version]))


class GitHandler(SimpleHTTPRequestHandler):
    """Git's dumb HTTP protocol, and the batch API of Git LFS."""

    def parse_request(self):
        if not super().parse_request():
            return False
        if self.headers["Authorization"] == f"Basic {base64.b64encode(f'ada:{PASSWORD}'.encode()).decode()}":
            return True
        self.answer(401, b"", "WWW-Authenticate", 'Basic realm="film"')
        return False

    def do_POST(self):
        self.server.on_download()
        objects = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["objects"]
        store = (
            f"http://{self.headers['Host']}{self.path.removesuffix('/info/lfs/objects/batch')}/lfs/objects"
        )
        for one in objects:
            oid = one["oid"]
            self.server.downloads.append(oid)
            login = {"Authorization": self.headers["Authorization"]}
            one["actions"] = {"download": {"href": f"{store}/{oid[:2]}/{oid[2:4]}/{oid}", "header": login}}
        self.answer(
            200, json.dumps({"objects": objects}).encode(), "Content-Type", "application/vnd.git-lfs+json"
        )

    def answer(self, status, body, *header):
        self.send_response(status)
        self.send_header(*header)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class SvnHandler(BaseRequestHandler):
    def handle(self):
        command = ("svnserve", "--inetd", "--root", self.server.root)
        subprocess.run(command, stdin=self.request.fileno(), stdout=self.request.fileno(), check=False)
        self.request.shutdown(socket.SHUT_WR)


@contextmanager
def _serving(server):
    with server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        server.host = f"127.0.0.1:{server.server_address[1]}"
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


def git_server(root: Path):
    """`downloads` lists the LFS objects that were asked for, and `on_download` is called before each request for some."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(GitHandler, directory=root))
    server.downloads, server.on_download = [], lambda: None
    return _serving(server)


def svn_server(root: Path):
    """Serves the empty repository `film`."""
    tool(root, "svnadmin", "create", "film")
    (root / "film/conf/svnserve.conf").write_text("[general]\nanon-access = none\npassword-db = passwd\n")
    (root / "film/conf/passwd").write_text(f"[users]\nada = {PASSWORD}\n")
    server = ThreadingTCPServer(("127.0.0.1", 0), SvnHandler)
    server.root = root
    return _serving(server)
