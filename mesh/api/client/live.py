"""The methods of `Client` for live sessions."""

from __future__ import annotations

import http.client
from urllib.parse import quote, urlencode

from mesh.api.bodies.core import SubmitRequest
from mesh.api.bodies.live import LiveChange, LiveEpoch, LiveHeader, LiveList, LivePixels, unpack_picture
from mesh.api.client.base import TIMEOUT, BaseClient
from mesh.api.live_errors import UnknownSession
from mesh.model.live_status import LiveStatus


class LiveClient(BaseClient):
    def live_sessions(self) -> tuple[LiveStatus, ...]:
        """Return the live sessions of the whole farm."""
        return self._get(LiveList, "/v1/live").sessions

    def open_live(self, request: SubmitRequest, session: str = "") -> LiveStatus:
        """Open a live session, or replace the scene of `session`. The files must be stored on the node."""
        return self._post(LiveStatus, f"{_path(session)}/scene" if session else "/v1/live", request)

    def live_status(self, session: str) -> LiveStatus:
        return self._get(LiveStatus, _path(session))

    def change_live(self, session: str, change: LiveChange) -> int:
        """Return the epoch of the pictures that will show the change."""
        return self._post(LiveEpoch, f"{_path(session)}/change", change).epoch

    def live_picture(
        self,
        session: str,
        after: int = 0,
        wait: float = 0.0,
        pixels: LivePixels = LivePixels.LINEAR,
        max_side: int = 0,
    ) -> tuple[LiveHeader, bytes]:
        """Wait for a picture with a higher serial than `after`, or for another status. This keeps the session alive."""
        query = urlencode({"after": after, "wait": wait, "pixels": pixels, "max_side": max_side})
        response = self._request("GET", f"{_path(session)}/picture?{query}", timeout=TIMEOUT + wait)
        try:
            return unpack_picture(response.read())
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise self._gone(error) from error

    def close_live(self, session: str) -> None:
        self._post(LiveEpoch, f"{_path(session)}/close")


def _path(session: str) -> str:
    if not session or "/" in session:
        raise UnknownSession(text=session)
    return f"/v1/live/{quote(session, safe='')}"
