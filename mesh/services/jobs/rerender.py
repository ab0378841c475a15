"""Checks the frames that a user wants rendered again."""

from __future__ import annotations

from collections.abc import Sequence

from mesh.api.bodies.jobs import ALL_FRAMES
from mesh.errors import ExitCode, MeshError
from mesh.model.frames import FrameSet, few_ranges, format_frames, parse_frames
from mesh.model.manifest import Manifest
from mesh.model.problems.actions import frames_option, job_command
from mesh.model.rerenders import Rerender
from mesh.node.errors import UnknownFrame
from mesh.services.jobs.terms import MAX_LIMIT

MAX_RERENDERS = 128
"""Different frame sets for one job. All edits of a job must fit into one message."""


class FramesTooScattered(MeshError):
    """The frame set has too many separate frames to render them again in one request. Split it, or use a range."""

    kind = "FramesTooScattered"
    exit_code = ExitCode.USAGE


class TooManyRerenders(MeshError):
    """{name} has reached the limit of {limit} requests to render frames again. Render them as a new job with
    `{command}`."""

    kind = "TooManyRerenders"


def frames_to_rerender(
    typed: str, manifest: Manifest, job: str, earlier: Sequence[Rerender]
) -> tuple[str, FrameSet]:
    """Return the frame set for the request, and the job's frames that it names.

    A range may span gaps between the job's frames. A frame beyond its first or last one is probably a typing error, and is
    refused. Raises BadFrameSet, UnknownFrame, FramesTooScattered or TooManyRerenders.
    """
    own = FrameSet.of(manifest.frames)
    if typed == ALL_FRAMES:
        text, chosen = f"{own[0]}-{own[-1]}", own
        text = text if few_ranges(text) else format_frames(own)
    else:
        named = parse_frames(typed)
        text, chosen = format_frames(named), FrameSet.of(frame for frame in named if frame in own)
        unknown = [frame for frame in named if not (chosen and own[0] <= frame <= own[-1])]
        if unknown:
            raise UnknownFrame(name=manifest.name, frame=format_frames(unknown), frames=format_frames(own))
    if len(text) > MAX_LIMIT or not few_ranges(text):
        raise FramesTooScattered()
    if len({text, *(one.frames for one in earlier)}) > MAX_RERENDERS:
        command = job_command("resubmit", job, *frames_option(format_frames(chosen)))
        raise TooManyRerenders(name=manifest.name, limit=MAX_RERENDERS, command=command)
    return text, chosen
