"""Authenticates each request on a web port, and passes it on to the page's files or the control API. Plain ASGI."""

from __future__ import annotations

import trio
from starlette.datastructures import Headers
from starlette.requests import cookie_parser
from starlette.types import Receive, Scope, Send

from mesh.api.bodies.web import WebRole
from mesh.server.answers import answer_error
from mesh.server.app import build_api
from mesh.server.routes.web import LOGIN_PATH, LOGOUT_PATH
from mesh.server.service import MeshService
from mesh.server.web.exchange import HttpExchange
from mesh.server.web.rate_limit import RequestLimit
from mesh.server.web.static import PageFiles
from mesh.services.web.errors import BadLoginLink, NotLoggedIn, TooManyRequests, WebRefusal
from mesh.services.web.logins import StoredLink, hashed
from mesh.services.web.site import WebSite
from mesh.services.web.visitor import VISITOR, Visitor

LOGIN_ENDED = 4401
"""The code with which a WebSocket is closed when its login ends."""
_READING = ("GET", "HEAD")


class WebGate:
    def __init__(self, api: MeshService, site: WebSite) -> None:
        self._service = api.web
        self._site = site
        self._api = build_api(api)
        self._files = PageFiles()
        self._failures = RequestLimit("failed logins from your address", burst=10, per_second=1 / 6)
        self._anonymous = RequestLimit("requests from your address", burst=2000, per_second=100)
        self._requests = RequestLimit("requests with your login", burst=5000, per_second=500)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        scope["path"] = self._site.local_path(scope["path"])
        if scope["type"] == "websocket":
            await self._websocket(scope, receive, send)
            return
        exchange = HttpExchange(scope, receive, send, self._service.host.config.max_upload)
        try:
            await self._http(scope, exchange)
        except WebRefusal as error:
            response = answer_error(error, error.status)
            if isinstance(error, TooManyRequests):
                response.headers["retry-after"] = str(error.details["seconds"])
            await response(scope, exchange.receive, exchange.send)

    async def _http(self, scope: Scope, exchange: HttpExchange) -> None:
        headers, is_reading = Headers(scope=scope), scope["method"] in _READING
        self._site.check_host(headers)
        if is_reading and scope["path"] in self._files:
            self._anonymous.spend(self._client(scope), trio.current_time())
            exchange.is_page = True
            response = self._files.response(scope["path"], headers.get("if-none-match", ""))
            await response(scope, exchange.receive, exchange.send)
            return
        visitor, link = self._admit(scope, is_reading=is_reading)
        exchange.cookie = lambda: self._cookie(visitor, link, headers)
        if not is_reading:  # an action is never interrupted halfway
            await self._api(scope, exchange.receive, exchange.send)
            return
        with self._service.until_login_ends(visitor, link) as login:
            await self._api(scope, exchange.receive, exchange.send)
        if login.cancelled_caught:
            if not exchange.has_responded:
                raise NotLoggedIn
            exchange.hang_up()

    async def _websocket(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            self._site.check_host(Headers(scope=scope))
            visitor, link = self._admit(scope, is_reading=True)
        except WebRefusal:
            await send({"type": "websocket.close"})
            return
        with self._service.until_login_ends(visitor, link) as login:
            await self._api(scope, receive, send)
        if login.cancelled_caught:
            await send({"type": "websocket.close", "code": LOGIN_ENDED, "reason": "the login has ended"})

    def _admit(self, scope: Scope, *, is_reading: bool) -> tuple[Visitor, StoredLink]:
        """Identify the sender, and put them into the scope. Raises WebRefusal."""
        headers, now = Headers(scope=scope), trio.current_time()
        scheme, _, token = headers.get("authorization", "").partition(" ")
        try:
            self._site.check_origin(headers)
            if scheme.lower() == "bearer":  # a reverse proxy may use other schemes for a login of its own
                link = self._by_token(token.strip(), scope)
                session, role = "", link.role
            else:
                link, session, role = self._by_cookie(headers, is_reading or scope["path"] == LOGOUT_PATH)
        except WebRefusal:
            self._anonymous.spend(self._client(scope), now)
            raise
        self._requests.spend(session or link.id, now)
        host = self._service.host
        node_role = host.role()
        role = min(role, node_role, key=lambda one: one.rank)
        scope[VISITOR] = Visitor(
            link.id, session, role, host.node, node_role, host.config.allow, host.is_own_job
        )
        return scope[VISITOR], link

    def _by_token(self, token: str, scope: Scope) -> StoredLink:
        client, now = self._client(scope), trio.current_time()
        self._failures.check(client, now)
        link = self._service.logins.by_token(token)
        if link is None or link.shared != self._site.shared or (link.once and scope["path"] != LOGIN_PATH):
            self._failures.spend(client, now)
            raise BadLoginLink
        return link

    def _by_cookie(self, headers: Headers, is_harmless: bool) -> tuple[StoredLink, str, WebRole]:
        """Browsers also send the cookie to other ports of this machine, so by itself it allows only viewing."""
        cookie = cookie_parser(headers.get("cookie", "")).get(self._site.cookie_name, "")
        found = self._service.logins.by_cookie(cookie)
        if found is None or found[0].shared != self._site.shared:
            raise NotLoggedIn
        link, session = found
        if hashed(headers.get("x-csrf-token", "")) == session.csrf_token:
            return link, session.cookie, link.role
        if not is_harmless:
            raise WebRefusal(reason="its CSRF token is missing or wrong. Open your login link again")
        return link, session.cookie, WebRole.VIEWER

    def _cookie(self, visitor: Visitor, link: StoredLink, headers: Headers) -> str | None:
        if visitor.new_cookie is None:
            return None
        return self._site.cookie(visitor.new_cookie, self._service.logins.seconds_left(link), headers)

    def _client(self, scope: Scope) -> str:
        return self._site.client(scope["client"][0], Headers(scope=scope))
