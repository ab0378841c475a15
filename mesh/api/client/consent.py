"""The methods of `Client` for the owner's permission to render without a sandbox."""

from __future__ import annotations

import json

from mesh.api.bodies.consent import ConsentStatus
from mesh.api.client.base import BaseClient


class ConsentClient(BaseClient):
    def consent(self) -> ConsentStatus:
        """Get whether this machine needs its owner's permission to render without a sandbox, and the answer."""
        return self._get(ConsentStatus, "/v1/consent")

    def set_consent(self, *, allow: bool) -> ConsentStatus:
        """Allow or forbid rendering without a sandbox on this machine."""
        body = json.dumps({"allow": allow}).encode()
        return self._read(ConsentStatus, self._request("PUT", "/v1/consent", body))
