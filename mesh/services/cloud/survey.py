"""Reads from a node what the autoscaler needs to know."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from mesh.cloud.autoscaler import MachinePresence, PoolSurvey
from mesh.cloud.demand import JobDemand
from mesh.config.cloud import CloudConfig
from mesh.config.cluster_worker import name_prefix
from mesh.gossip.events import Member
from mesh.model.frames import parse_ranges
from mesh.model.ids import JobId
from mesh.model.kinds import usable_machines
from mesh.model.sites import is_in
from mesh.model.status import JobState, NodeState, Stage
from mesh.node.runtime import Node
from mesh.sched.view_types import JobView

_PREPARING = (Stage.FETCHING, Stage.OPENING, Stage.COMPILING)


def survey(node: Node, started_ms: Mapping[str, int]) -> PoolSurvey:
    """`started_ms` has the start time of each machine that the history shows as running."""
    config, views = node.config.site.cloud, node.jobs
    names, members = set(config.names), node.members.members()
    # A name is reused by each new machine, so only its latest node counts.
    latest = {
        name: one for one in sorted(members, key=lambda one: one.boot) if (name := _machine(one, names))
    }
    seen = {name: found for name, one in latest.items() if (found := _sighting(one, started_ms.get(name, 0)))}
    jobs = [job for job in map(views.job, views.jobs()) if job and _may_use_cloud(job, config)]
    local = [one for one in members if not _machine(one, names) and one.is_online]
    rendering = {one.node for job in jobs for one in job.activities}  # gossip reports this later
    demands = tuple(_demand(job, views.job) for job in jobs)
    if any(one.meta.stage == Stage.EXPLORING for one in local):  # it may yet find the renderer
        demands = tuple(replace(one, is_stranded=False) for one in demands)
    return PoolSurvey(
        is_leader=is_leader(node),
        demands=demands,
        local=sum(is_working(one) or one.node in rendering for one in local),
        seen=seen,
        productive=frozenset(name for name, one in latest.items() if one.is_online and one.meta.buckets_done),
        believed_running=frozenset(started_ms),
    )


def _machine(member: Member, names: set[str]) -> str:
    """Return which machine of the pool a member is, if any. A cluster worker adds a suffix to its name."""
    if member.name in names:
        return member.name
    prefix = name_prefix(member.name) if member.meta.temporary else ""
    return prefix if prefix in names else ""


def is_working(member: Member) -> bool:
    return bool(member.meta.doing) or member.meta.stage in _PREPARING or bool(member.meta.lent_to)


def _sighting(member: Member, started_ms: int) -> MachinePresence | None:
    if member.is_online:
        return MachinePresence.WORKING if is_working(member) else MachinePresence.IDLE
    return MachinePresence.LEFT if member.state is NodeState.LEFT and member.boot >= started_ms else None


def is_leader(node: Node) -> bool:
    """Of the admins with the same pool, the one that has run longest leads. A node that starts displaces none."""
    rivals = filter(None, map(node.members.view, node.directory.admins()))
    pool = node.config.site.cloud.pool
    return node.identity.can_issue and not any(
        one.meta.cloud_pool == pool and one.is_online and (one.boot, one.node) < (node.boot, node.me)
        for one in rivals
    )


def _may_use_cloud(job: JobView, config: CloudConfig) -> bool:
    waits = job.waits
    return (
        job.state in (JobState.WAITING, JobState.RUNNING)
        and not (waits.after or waits.scene or waits.limited or waits.forgotten or waits.on_others)
        and not job.on
        and set(job.tags) <= set(config.tags)
        and (not job.policy.site or is_in(job.policy.site, config.name))
    )


def _demand(job: JobView, find: Callable[[JobId], JobView | None] = lambda _job: None) -> JobDemand:
    per_frame = job.manifest.grid.count
    left = job.buckets_total - job.buckets_done - job.buckets_failed
    if job.limit:
        left = min(left, per_frame * sum(map(len, parse_ranges(job.limit))))
    if scouts := job.scouting:
        left = min(left, per_frame * (len(scouts.frames) - scouts.done - scouts.failed))
    rendered = sum(share.buckets for share in job.shares)
    if rendered and job.still is None:
        seconds: float | None = left * sum(share.seconds for share in job.shares) / rendered
    else:
        seconds = None if job.eta is None else job.eta * len({one.node for one in job.activities})
    frames, inputs = -(-left // per_frame), job.manifest.inputs
    if inputs is not None and job.waits.source is not None:  # only frames whose inputs exist can begin
        source = find(inputs.job)
        frames = max(0, min(frames, (source.frames_done if source else 0) // inputs.group - job.frames_done))
    samples = max(1, job.manifest.traits.samples - job.still.samples) if job.still else 0
    machines = usable_machines(job.manifest, frames=frames, samples=samples)
    machines = min(machines, job.controls.max_nodes or machines)
    return JobDemand(job.job, machines, seconds, is_stranded=job.waits.is_stranded)
