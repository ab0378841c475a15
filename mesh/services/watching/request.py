"""The input of the process that submits a watched job file."""

from __future__ import annotations

from mesh.config.watch import WatchConfig
from mesh.lazy.dataclasses import dataclass
from mesh.services.watching.status import WatchedJob


@dataclass(frozen=True, slots=True)
class WatchRequest:
    config: WatchConfig
    file: str
    content: bytes
    """The job file as it was when it had settled."""
    ticket: str
    jobs: tuple[WatchedJob, ...] = ()
    """The jobs that the file has had so far."""
    is_retry: bool = False
    """Whether nobody has saved the file since the last attempt."""
