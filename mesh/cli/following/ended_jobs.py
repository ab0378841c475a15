"""What a command has seen of the jobs that it has waited for. The node may learn it only later."""

from __future__ import annotations

from dataclasses import field

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class EndedJobs:
    written: set[str] = field(default_factory=set)
    """The jobs, movies and packages that have succeeded."""
    replaced: set[str] = field(default_factory=set)
    """The jobs that did not write all their files, because another job took them over."""
    successors: dict[str, str] = field(default_factory=dict)
    """The resubmission that the command has last followed in place of a job."""
