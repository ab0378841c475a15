# SPDX-License-Identifier: GPL-3.0-or-later
"""The client of the control API of this computer's node. It does not use Blender.

The node describes its routes at `/v1/openapi.json`.
"""

import http.client
import json
import shutil
from urllib.parse import urlencode

from . import answers, system

ANSWERS = 30.0
"""Seconds of silence, beyond the time that it was asked to wait, after which the node counts as gone."""


class NoNode(Exception):
    """No node is running on this computer, or it has stopped answering."""


class Refused(Exception):
    """The node has refused a request. The message is for people, and `kind` for programs."""

    def __init__(self, sentence, kind=""):
        super().__init__(sentence)
        self.kind = kind


class Node:
    """`folder` is where the node has its socket. Requests may be slow, so make none on Blender's main thread."""

    def __init__(self, folder, timeout=None):
        self._folder, self._timeout = folder, timeout

    def get(self, path, wait=0.0, **query):
        """Return the decoded JSON. The node may take `wait` seconds. Raises NoNode, Refused."""
        if wait:
            query["wait"] = wait
        return self._exchange("GET", _target(path, query), None, wait, json.load)

    def post(self, path, body=None):
        """Send `body` as JSON, and return the decoded answer. Raises NoNode, Refused."""
        data = b"" if body is None else json.dumps(body).encode()
        return self._exchange("POST", path, data, 0.0, json.load)

    def put(self, path, body):
        """Like `post`, for routes that set a value."""
        return self._exchange("PUT", path, json.dumps(body).encode(), 0.0, json.load)

    def save(self, path, file, wait=0.0, **query):
        """Write the answer to `file`. Raises NoNode, Refused, OSError."""

        def write(answer):
            with open(file, "wb") as target:
                shutil.copyfileobj(answer, target)

        self._exchange("GET", _target(path, {**query, "wait": wait}), None, wait, write)

    def read(self, path, wait=0.0, **query):
        """Return the answer's bytes. Raises NoNode, Refused."""
        if wait:
            query["wait"] = wait
        return self._exchange("GET", _target(path, query), None, wait, lambda answer: answer.read())

    def _exchange(self, method, target, data, wait, read):
        connection = _Connection(self._folder, (self._timeout or ANSWERS) + wait)
        try:
            connection.request(method, target, data)
            answer = connection.getresponse()
            if answer.status != 200:
                refusal = json.load(answer)
                raise Refused(answers.refusal(refusal), refusal["kind"])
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
        self.sock = system.connect(self._folder, self.timeout)
