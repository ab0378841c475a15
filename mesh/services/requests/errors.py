"""The errors about requests that are not jobs yet."""

from __future__ import annotations

import os

from mesh.errors import ExitCode, MeshError
from mesh.model.requests import RequestKind
from mesh.model.status import JobState
from mesh.node.errors import JobHasEnded
from mesh.services.requests.request import Request


class NotBegun(MeshError):
    """{name} has not started yet: {reason}. Until then you can pause, resume, edit, cancel or delete it."""

    kind = "NotBegun"


class UpdateFailed(MeshError):
    """{name} was refused before it became a job. `{command}` has the reason. Fix that, and submit it again."""

    kind = "UpdateFailed"


class WouldWaitForItself(MeshError):
    """{name} cannot start after a job that comes after it. Leave that job out of --after."""

    kind = "BadTerms"
    exit_code = ExitCode.USAGE


class RequestCancelled(JobHasEnded):
    """{name} was cancelled while it was waiting, so it never became a job. To render it, {remedy}."""

    kind = "JobHasEnded"

    def __init__(self, request: Request, action: str) -> None:
        super().__init__(request.name, JobState.CANCELLED, action)
        self.details["remedy"] = {
            RequestKind.JOB: "repeat the `mesh submit` command or the request that created it",
            RequestKind.UPDATE: "repeat the `mesh submit --update` command or the request that created it",
            RequestKind.PRESS: "press the button in Blender again",
            RequestKind.WATCHED: f"save {os.path.basename(request.job_file)} again",
        }[request.kind]


class NothingToFollow(MeshError):
    """{name} is still waiting for its files, so no job can be scheduled after it yet. Try again once it has started,
    or submit the later job with --wait-for-files too."""

    kind = "NothingToFollow"


class AttemptObsolete(MeshError):
    """The request was cancelled or changed while it was being submitted."""

    kind = "AttemptObsolete"
