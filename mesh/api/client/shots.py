"""The client's methods for the shot endpoints."""

from __future__ import annotations

from mesh.api.bodies.core import LONG_WAIT
from mesh.api.bodies.shots import ShotList
from mesh.api.client.base import BaseClient


class ShotClient(BaseClient):
    def shots(self, name: str = "") -> ShotList:
        """This machine's shots, or those of one name. No file is compared, so none is up to date or stale."""
        self.require_this_release("a list of shots", since="0.6.0")
        return self._get(ShotList, "/v1/shots", name=name)

    def check_shots(self, name: str = "") -> ShotList:
        """As `shots`, but the node first compares each shot with its files, as `mesh shots` does."""
        self.require_this_release("a list of shots", since="0.6.0")
        return self._get(ShotList, "/v1/shots/checked", name=name, wait=LONG_WAIT)
