"""Sends requests to a node's web port, as a script or a browser would."""

from __future__ import annotations

import http.client
import io
import json
import ssl
from contextlib import closing
from dataclasses import dataclass, field, replace
from functools import partial
from urllib.parse import urlsplit
from zipfile import ZIP_DEFLATED, ZipFile

from mesh.api.bodies.web import WebLinkRequest, WebRole
from mesh.control.client import Client
from tests.support.one_process.fibers import blocking
from tests.support.real_nodes import PATIENCE


@dataclass
class WebAnswer:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)

    @property
    def kind(self) -> str:
        """The kind of the error, or `ok`."""
        return "ok" if self.status == 200 else self.json["kind"]


@dataclass(frozen=True)
class WebUser:
    url: str
    link: str
    tls: ssl.SSLContext | None
    headers: dict[str, str] = field(default_factory=dict)
    source: str = "127.0.0.1"

    @classmethod
    def of(cls, client: Client, role: str | None = None, shared: bool = True, **request) -> WebUser:
        """A script with the token of a new link. It verifies the node's certificate."""
        new = client.web_link(WebLinkRequest(role and WebRole(role), shared=shared, **request))
        tls = ssl.create_default_context(cadata=client.web_authority()) if shared else None
        if tls:
            tls.verify_flags |= ssl.VERIFY_X509_STRICT
        return cls(new.url, new.link.id, tls, {"Authorization": f"Bearer {new.token}"})

    def with_headers(self, headers: dict[str, str]) -> WebUser:
        return replace(self, headers=headers)

    def logged_in(self) -> WebUser:
        """A browser that has followed the link."""
        answer = self.post("/v1/web/login")
        cookie = answer.headers["set-cookie"].partition(";")[0]
        return self.with_headers({"Cookie": cookie, "X-CSRF-Token": answer.json["csrf_token"]})

    def connection(self) -> http.client.HTTPConnection:
        address, options = (
            urlsplit(self.url).netloc,
            {"timeout": PATIENCE, "source_address": (self.source, 0)},
        )
        if self.tls is None:
            return http.client.HTTPConnection(address, **options)
        return http.client.HTTPSConnection(address, context=self.tls, **options)

    def get(self, path: str, headers: dict[str, str] | None = None) -> WebAnswer:
        return self.request("GET", path, None, headers)

    def post(self, path: str, body: object = None, headers: dict[str, str] | None = None) -> WebAnswer:
        return self.request(
            "POST", path, body if isinstance(body, bytes) else json.dumps(body or {}), headers
        )

    def request(self, method: str, path: str, body, headers: dict[str, str] | None = None) -> WebAnswer:
        return blocking(partial(self._request, method, path, body, headers))

    def _request(self, method: str, path: str, body, headers: dict[str, str] | None) -> WebAnswer:
        with closing(self.connection()) as connection:
            connection.request(method, path, body, self.headers | (headers or {}))
            response = connection.getresponse()
            return WebAnswer(response.status, response.headers, response.read())

    def submit(self, name: str, data: bytes, **request) -> WebAnswer:
        """Upload a file and submit it. If the job is refused, the upload is discarded."""
        upload = self.post(f"/v1/projects?name={name}", data)
        assert upload.status == 200, upload.body
        answer = self.post(f"/v1/projects/{upload.json['id']}/jobs", request)
        self.post(f"/v1/projects/{upload.json['id']}/discard")
        return answer


def zipped(files: dict[str, bytes]) -> bytes:
    data = io.BytesIO()
    with ZipFile(data, "w", ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()
