# SPDX-License-Identifier: GPL-3.0-or-later
"""Speaks with the mesh node of this computer: its control API, over a Unix socket. Knows nothing of Blender.

What there is to ask stands in the document that the node has at `/v1/openapi.json`.
"""

import http.client
import json
import os
import shutil
import socket
from urllib.parse import urlencode

ANSWERS = 30.0
"""Seconds without a byte after which a node of this very computer counts as gone, beyond what it was asked to wait."""


class NoNode(Exception):
    """No node of the mesh runs on this computer, or it does not answer any more."""


class Refused(Exception):
    """The node says no, and why: a sentence for people. `kind` tells refusals apart."""

    def __init__(self, sentence, kind=""):
        super().__init__(sentence)
        self.kind = kind


class Node:
    """`folder` is where the node has its socket. Every request may take a while, so none belongs into Blender's own thread."""

    def __init__(self, folder):
        self._folder = folder

    def get(self, path, wait=0.0, **query):
        """What is there, as Python's own types; `wait` is how many seconds the node may take. Raises NoNode, Refused."""
        if wait:
            query["wait"] = wait
        return self._exchange("GET", _target(path, query), None, wait, json.load)

    def post(self, path, body=None):
        """Have something done. Raises NoNode, Refused."""
        data = b"" if body is None else json.dumps(body).encode()
        return self._exchange("POST", path, data, 0.0, json.load)

    def save(self, path, file, wait=0.0, **query):
        """Write the bytes that are there to `file`. Raises NoNode, Refused, OSError."""

        def write(answer):
            with open(file, "wb") as target:
                shutil.copyfileobj(answer, target)

        self._exchange("GET", _target(path, {**query, "wait": wait}), None, wait, write)

    def read(self, path, wait=0.0, **query):
        """The bytes that are there. Raises NoNode, Refused."""
        return self._exchange(
            "GET", _target(path, {**query, "wait": wait}), None, wait, lambda answer: answer.read()
        )

    def _exchange(self, method, target, data, wait, read):
        connection = _Connection(self._folder, ANSWERS + wait)
        try:
            connection.request(method, target, data)
            answer = connection.getresponse()
            if answer.status != 200:
                refusal = json.load(answer)
                raise Refused(refusal["error"], refusal["kind"])
            return read(answer)
        except (http.client.HTTPException, ConnectionError, TimeoutError, FileNotFoundError) as error:
            raise NoNode from error
        finally:
            connection.close()


def _target(path, query):
    return f"{path}?{urlencode(query)}" if query else path


class _Connection(http.client.HTTPConnection):
    def __init__(self, folder, timeout):
        super().__init__("mesh", timeout=timeout)
        self._folder = folder

    def connect(self):
        # A socket's path may have 107 bytes, and a user's folder more: it is named through the opened folder.
        folder = os.open(self._folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            self.sock = socket.socket(socket.AF_UNIX)
            self.sock.settimeout(self.timeout)
            self.sock.connect(f"/proc/self/fd/{folder}/socket")
        finally:
            os.close(folder)
