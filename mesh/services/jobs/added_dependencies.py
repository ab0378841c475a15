"""Refuses to put a job after one whose frames it has uploaded in an older version. Waiting would not change its files."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable

import trio

from mesh.api.bodies.core import JobPlan
from mesh.errors import ExitCode, MeshError
from mesh.model.delivery import DeliveryState
from mesh.model.ids import JobId
from mesh.sched.events import ActOnJob
from mesh.sched.views import Views
from mesh.services.delivery.interface import DeliveryControl
from mesh.wire.jobs import EditName


class KeepsOldFrames(MeshError):
    """{name} is unchanged, because it would keep its uploaded {file}, which may be an old frame of {other}.
    Submit its scene again with --after {other}, --wait-for-files and --frames."""

    kind = "KeepsOldFrames"
    exit_code = ExitCode.USAGE


async def check_added_dependencies(
    job: JobId,
    edits: Iterable[ActOnJob],
    views: Views,
    deliveries: DeliveryControl,
    plan: Callable[[JobId], Awaitable[JobPlan]],
) -> None:
    """Only the destinations on this machine are known. Raises KeepsOldFrames, BlobUnavailable."""
    named = (
        JobId(bytes.fromhex(word)) for edit in edits if edit.name is EditName.AFTER for word in edit.words
    )
    added = set(map(views.graph.newest, named)).difference(views.after(job), (job,))
    opened = views.graph.opened_ms(job)
    for other in filter(None, map(views.job, added)):
        delivery = deliveries.detail(other.job, 0)
        was_written = other.delivery.state is DeliveryState.DELIVERED and other.delivery.unix_ms <= opened
        if delivery.folder and not was_written:
            from mesh.jobs.planning.clashes import uploaded_output

            scene = await plan(job)
            names = (file.path for file in scene.files)
            if file := await trio.to_thread.run_sync(uploaded_output, names, delivery, other.manifest.frames):
                raise KeepsOldFrames(name=scene.name, file=file, other=other.manifest.name)
