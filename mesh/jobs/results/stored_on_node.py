"""Reads the files that a job has stored through the control API, for a planner that is ahead of the node's hashing."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from functools import cached_property

from mesh.api.client import ApiClient
from mesh.blocks.tree import TreeEntry
from mesh.errors import MeshError


class StoredOnNode:
    """A `StoredBytes` for `Records`."""

    def __init__(self, client: ApiClient, job: str) -> None:
        self._client, self._job = client, job

    @cached_property
    def entries(self) -> dict[str, TreeEntry]:
        """By name. It is empty if the job or its scene is gone."""
        with suppress(MeshError):
            files = self._client.plan(self._job).files
            return {file.path: TreeEntry(file.path, file.blob, file.size) for file in files}
        return {}

    def sha256(self, entry: TreeEntry) -> str:
        """Empty if the file is no longer stored."""
        hasher = hashlib.sha256()
        try:
            for chunk in self._client.get_blob(entry.root, self._job):
                hasher.update(chunk)
        except MeshError:
            return ""
        return hasher.hexdigest()
