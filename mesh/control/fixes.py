"""Runs the request of a problem's fix, as a button of the web page does."""

from __future__ import annotations

from mesh.api.bodies.machines import OrderResult
from mesh.control.client import Client
from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.fix import FixRequest


@dataclass(frozen=True, slots=True)
class _Answer:
    """An order to machines succeeds as a request even if a machine refuses it. Other answers have nothing to read."""

    results: tuple[OrderResult, ...] = ()


def post_fix(client: Client, request: FixRequest) -> list[str]:
    """Return the message of each machine that has refused. Raises RefusedByNode."""
    answer = client._post(_Answer, request.path, request.body)
    return [result.message for result in answer.results if result.failed]
