"""Refuses to put a job after one whose frames it has uploaded in an older version. Waiting would not change its files."""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress

import trio

from mesh.api.bodies.core import JobPlan
from mesh.blocks.errors import BlockAbsent, BlockCorrupt
from mesh.engines.file_map import BadFileMap
from mesh.errors import ExitCode, MeshError
from mesh.model.delivery import DeliveryState
from mesh.model.ids import JobId
from mesh.node.runtime import Node
from mesh.sched.events import EditJobRegister
from mesh.services.delivery.interface import DeliveryControl
from mesh.services.missing.trees import read_tree
from mesh.system import paths
from mesh.wire.jobs import EditName


class KeepsOldFrames(MeshError):
    """{name} is unchanged, because it would keep its uploaded {file}, which may be an old frame of {other}.
    Submit its scene again with --after {other}, --wait-for-files and --frames."""

    kind = "KeepsOldFrames"
    exit_code = ExitCode.USAGE


async def check_added_dependencies(
    job: JobId,
    edits: Iterable[EditJobRegister],
    node: Node,
    deliveries: DeliveryControl,
    plan: Callable[[JobId], Awaitable[JobPlan]],
) -> None:
    """Only the destinations on this machine are known. Raises KeepsOldFrames, BlobUnavailable."""
    views = node.jobs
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
            names = await _uploaded(node, scene)
            if file := await trio.to_thread.run_sync(uploaded_output, names, delivery, other.manifest.frames):
                raise KeepsOldFrames(name=scene.name, file=file, other=other.manifest.name)


async def _uploaded(node: Node, scene: JobPlan) -> list[str]:
    """The absolute paths of a job's files if they are known to be this machine's, and otherwise their names in the job.

    An archive has the paths of the machine that first submitted it.
    """
    view = node.jobs.job(scene.job, shares=False)
    if view and view.submitter == node.me:
        with suppress(BadFileMap, BlockAbsent, BlockCorrupt):
            tree = await read_tree(node.disk, scene.manifest.scene_root)
            if await trio.to_thread.run_sync(
                os.path.isdir, os.path.dirname(paths.native(tree.file_map.scene))
            ):
                return sorted(map(paths.native, tree.paths()))
    return [file.path for file in scene.files]
