"""What commands ask the node about a job's destination, and what they print about it."""

from __future__ import annotations

from mesh.api.bodies.delivery import DeliveryDetail
from mesh.api.errors import RefusedByNode
from mesh.control.client import Client
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.status import JobStatus


def remembered(client: Client, job: str) -> DeliveryDetail:
    """The job's destination on this machine. A node that still runs an older release has none."""
    try:
        return client.delivery(job)
    except RefusedByNode:
        return DeliveryDetail()


def where_frames_go(job: JobStatus, collect: str) -> str:
    """A sentence for a job that was just submitted or changed. `collect` fetches the frames if the node does not."""
    if job.destination and job.delivery in UNDER_WAY:
        return f"This machine's node writes {'it' if job.movie else 'its frames'} to {job.destination}."
    if job.destination and job.delivery is DeliveryState.DELIVERED:
        return f"This machine's node has written {'it' if job.movie else 'its frames'} to {job.destination}."
    if job.delivery in UNDER_WAY:
        return "The machine that submitted it writes its frames to their destination."
    return f"Fetch its frames with: {collect}"
