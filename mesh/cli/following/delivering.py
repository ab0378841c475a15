"""What commands ask the node about a job's destination, and what they print about it."""

from __future__ import annotations

from mesh.api.bodies.delivery import DeliveryDetail
from mesh.api.errors import RefusedByNode
from mesh.control.client import Client
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.status import JobStatus
from mesh.ui.delivered import is_one_movie


def remembered(client: Client, job: str) -> DeliveryDetail:
    """The job's destination on this machine. A node that still runs an older release has none."""
    try:
        return client.delivery(job)
    except RefusedByNode:
        return DeliveryDetail()


def where_frames_go(job: JobStatus, collect: str) -> str:
    """A sentence for a job that was just submitted or changed. `collect` fetches the frames if the node does not."""
    what = "it" if job.movie or is_one_movie(job) else "its frames"
    if job.destination and job.delivery in UNDER_WAY:
        return f"This machine's node writes {what} to {job.destination}."
    if job.destination and job.delivery is DeliveryState.DELIVERED:
        return f"This machine's node has written {what} to {job.destination}."
    if job.delivery in UNDER_WAY:
        return f"The machine that submitted it writes {what} to the destination."
    if job.delivery_waiting and not job.destination:
        return f"No node writes {what}: {job.delivery_waiting}."
    return f"Fetch {what} with: {collect}"
