"""The endpoints for login links and sessions."""

from __future__ import annotations

from mesh.api.bodies.core import Nothing
from mesh.api.bodies.web import (
    NewWebLink,
    WebAuthority,
    WebLinkList,
    WebLinkRequest,
    WebLogin,
    WebRevocation,
    WebSession,
    WebSharing,
    WebSharingRequest,
)
from mesh.api.errors import BadRequest
from mesh.server.handlers import Call
from mesh.server.route import Route, Web
from mesh.services.web.visitor import Visitor

LOGIN_PATH = "/v1/web/login"
LOGOUT_PATH = "/v1/web/logout"


async def create_web_link(call: Call) -> NewWebLink:
    return await call.service.web.create_link(call.body, call.visitor)


async def web_links(call: Call) -> WebLinkList:
    return WebLinkList(call.service.web.links(call.visitor))


async def revoke_web_links(call: Call) -> WebLinkList:
    return WebLinkList(await call.service.web.revoke(call.body.link, call.visitor))


async def web_sharing(call: Call) -> WebSharing:
    return call.service.web.sharing()


async def set_web_sharing(call: Call) -> WebSharing:
    web = call.service.web
    await (web.start_sharing() if call.body.enabled else web.stop_sharing())
    return web.sharing()


async def web_authority(call: Call) -> WebAuthority:
    return WebAuthority(await call.service.web.authority())


async def web_session(call: Call) -> WebSession:
    return call.service.web.session(_visitor(call))


async def web_login(call: Call) -> WebLogin:
    return await call.service.web.log_in(_visitor(call))


async def web_logout(call: Call) -> Nothing:
    await call.service.web.log_out(_visitor(call))
    return Nothing()


def _visitor(call: Call) -> Visitor:
    if call.visitor is None:
        raise BadRequest(reason="only the web page's port has sessions")
    return call.visitor


WEB_ROUTES: tuple[Route, ...] = (
    Route(
        "create_web_link",
        "POST",
        "/v1/web/links",
        "Create a link that logs in to the web page. The node starts its web server if necessary.",
        create_web_link,
        NewWebLink,
        body=WebLinkRequest,
        web=Web.WORKER,
    ),
    Route(
        "web_links",
        "GET",
        "/v1/web/links",
        "List the valid login links that you may revoke.",
        web_links,
        WebLinkList,
        web=Web.WORKER,
    ),
    Route(
        "revoke_web_links",
        "POST",
        "/v1/web/links/revoke",
        "Revoke one login link or all of them, and end their sessions. The response lists the revoked links.",
        revoke_web_links,
        WebLinkList,
        body=WebRevocation,
        web=Web.WORKER,
    ),
    Route(
        "web_sharing",
        "GET",
        "/v1/web/sharing",
        "Get whether other machines may open this node's web page.",
        web_sharing,
        WebSharing,
        web=Web.NEVER,
    ),
    Route(
        "set_web_sharing",
        "PUT",
        "/v1/web/sharing",
        "Open or close the web page's port for other machines. The choice is saved. Closing it revokes all shared links.",
        set_web_sharing,
        WebSharing,
        body=WebSharingRequest,
        web=Web.NEVER,
    ),
    Route(
        "web_authority",
        "GET",
        "/v1/web/authority",
        "Get the certificate that a browser must trust to accept the certificate that the node made.",
        web_authority,
        WebAuthority,
        web=Web.VIEWER,
    ),
    Route(
        "web_login",
        "POST",
        LOGIN_PATH,
        "Exchange the token of a login link, sent as a bearer token, for a session cookie.",
        web_login,
        WebLogin,
        web=Web.VIEWER,
    ),
    Route(
        "web_session",
        "GET",
        "/v1/web/session",
        "Get the role and the limits of your login.",
        web_session,
        WebSession,
        web=Web.VIEWER,
    ),
    Route("web_logout", "POST", LOGOUT_PATH, "End your session.", web_logout, Nothing, web=Web.VIEWER),
)
