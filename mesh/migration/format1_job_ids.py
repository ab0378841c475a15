"""How a job of format 1 keeps its old id.

A job's id is the digest of its manifest, so a converted job has a new id. Its manifest keeps the old one in
`Traits.series`. Every release from 03456bd on passes that field along, so the old id also finds the job on nodes that
joined later. The field has no other effect here, because no node has the build to render these jobs.
"""

from __future__ import annotations

import re

from mesh.model.ids import JobId
from mesh.model.manifest import Manifest

_PREFIX = "format 1 job "
_SERIES = re.compile(_PREFIX + "([0-9a-f]{64})")


def series_for(old_id: JobId) -> str:
    return _PREFIX + old_id.hex()


def former_id(manifest: Manifest) -> JobId | None:
    """The id that the job had in format 1, or None if it was submitted later."""
    found = _SERIES.fullmatch(manifest.traits.series)
    return None if found is None else JobId(bytes.fromhex(found[1]))
