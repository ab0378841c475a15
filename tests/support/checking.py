"""The checker in this process, for tests that submit a lot: the same answers without the start of a process."""

from __future__ import annotations

from mesh.engines.builtin.checker import answer
from mesh.engines.builtin.checker_client import SceneRefused
from mesh.engines.protocol import Checked, CheckScene, OpenRefused
from mesh.scenes.findings import Findings


def look_through_here(request: CheckScene) -> Findings | None:
    said = answer(request)
    if isinstance(said, OpenRefused):
        raise SceneRefused(reason=said.reason)
    return said.findings if isinstance(said, Checked) else None
