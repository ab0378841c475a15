"""The client's methods for login links."""

from __future__ import annotations

import json

from mesh.api.bodies.web import (
    NewWebLink,
    WebAuthority,
    WebLink,
    WebLinkList,
    WebLinkRequest,
    WebRevocation,
    WebSharing,
)
from mesh.api.client.base import BaseClient


class WebClient(BaseClient):
    def web_link(self, request: WebLinkRequest | None = None) -> NewWebLink:
        """Create a login link. By default it has the node's role, and works on this machine for a day."""
        return self._post(NewWebLink, "/v1/web/links", request or WebLinkRequest())

    def web_links(self) -> tuple[WebLink, ...]:
        return self._get(WebLinkList, "/v1/web/links").links

    def revoke_web_links(self, link: str) -> tuple[WebLink, ...]:
        """Revoke the link with this ID, or `all` links. Returns those that were revoked."""
        return self._post(WebLinkList, "/v1/web/links/revoke", WebRevocation(link)).links

    def web_authority(self) -> str:
        """The PEM certificate that signed the certificate of the page."""
        return self._get(WebAuthority, "/v1/web/authority").pem

    def web_sharing(self) -> WebSharing:
        """Get whether other machines may open this node's page."""
        return self._get(WebSharing, "/v1/web/sharing")

    def set_web_sharing(self, *, enabled: bool) -> WebSharing:
        """Open or close the page's port for other machines. Closing it revokes all shared links."""
        body = json.dumps({"enabled": enabled}).encode()
        return self._read(WebSharing, self._request("PUT", "/v1/web/sharing", body))
