"""Builds the status snapshots for users and programs from the state machines' views."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache, partial

from mesh.model.builds import mixes
from mesh.model.delivery import DeliveryState
from mesh.model.frames import format_frames, frames_in_words
from mesh.model.ids import JobId, NodeId, short
from mesh.model.job_machines import JobMachines
from mesh.model.machines import Hold
from mesh.model.problems.problem import Problem, Topic, message_of, worst_first
from mesh.model.site_status import site_words
from mesh.model.status import (
    ENDED,
    FrameStatus,
    JobState,
    JobStatus,
    MeshStatus,
    NodeState,
    ShareStatus,
    Stage,
)
from mesh.model.systems import system_name
from mesh.model.words import duration
from mesh.node.monitoring.event_messages import describe
from mesh.node.runtime import Node
from mesh.node.status import transfers
from mesh.node.status.downloadable import downloadable_renderers
from mesh.node.status.install_fixes import InstallAdvisor
from mesh.node.status.job_machines import job_machines, with_places, with_refusal, with_unreachable
from mesh.node.status.job_problems import job_problems
from mesh.node.status.job_subject import subject_fields
from mesh.node.status.machine_limits import limited_machines, reserved_machines, unlimited_memory
from mesh.node.status.machine_problems import (
    admins_to_ask,
    bans,
    diagnosis_of_missed,
    expired_role,
    is_unconnectable,
    successors,
    unwritable_cause,
    without_reinstalled,
)
from mesh.node.status.node_report import PREPARING, node_statuses
from mesh.node.status.offline import offline_candidates, offline_renderers, stays_drained
from mesh.node.status.relations import with_relations
from mesh.node.status.stalls import late_frames, stalled_frames
from mesh.node.status.stills import still_status
from mesh.node.status.time_left import fraction_done, queue_of, running_work, time_left
from mesh.node.status.turns import TURN_KINDS
from mesh.node.status.undelivered import delivery_state
from mesh.node.status.wait_reasons import WaitReasons, missing_paths
from mesh.sched.view_types import JobView
from mesh.wire.jobs import EditName

SHOWN_EVENTS = 50
SHOWN_FAILURES = 5
SHOWN_MISSING = 20
_SHOWN_STALLS = 5


def job_statuses(node: Node, jobs: Iterable[JobId]) -> tuple[JobStatus, ...]:
    """Return the statuses of the known ones of these jobs. What they have in common is computed once."""
    view_of = cache(node.jobs.job)
    told, scenes = reasons(node, view_of), transfers.SceneTransfers(node.core.membership.members())
    return tuple(job_status(node, view, told, scenes) for view in map(view_of, jobs) if view is not None)


def mesh_status(node: Node, jobs: tuple[JobStatus, ...] = ()) -> MeshStatus:
    """Return the status of the farm, with these jobs."""
    usage = node.disk.store.usage()
    return MeshStatus(
        mesh=short(node.identity.fingerprint),
        name=node.identity.mesh_name,
        me=node.me.hex(),
        revision=node.revision.number,
        nodes=node_statuses(node),
        jobs=jobs,
        events=node.event_log.newest(SHOWN_EVENTS),
        cache_bytes=usage.bytes,
        fetched_bytes=node.disk.exchange.received,
        volume_bytes=node.disk.volumes.copied,
        cache_limit_bytes=usage.capacity,
        frames_a_minute=pace(jobs),
        alone=node.network_monitor.alone,
        offline_renderers=offline_renderers(node),
        downloadable_renderers=downloadable_renderers(node),
        caught_up=node.jobs.has_caught_up(),
    )


def pace(jobs: Iterable[JobStatus]) -> float:
    """Return the total rate of the running jobs in frames per minute."""
    return sum(
        (1.0 - job.fraction) * job.frames_total / job.eta_seconds * 60
        for job in jobs
        if job.eta_seconds and job.state is JobState.RUNNING
    )


def _compiling(node: Node, view: JobView) -> str:
    """Name a node whose unit of the job waits for kernels, if there is one."""
    members = (node.core.membership.view(activity.node) for activity in view.activities)
    names = (member.name for member in members if member and member.meta.stage == Stage.KERNELS)
    return next((f"{name} is {PREPARING[Stage.KERNELS]}" for name in names), "")


def _is_preparing(node: Node, machine: NodeId) -> bool:
    member = node.core.membership.view(machine)
    return member is not None and member.meta.stage != Stage.READY


def reasons(node: Node, job: Callable[[JobId], JobView | None] | None = None) -> WaitReasons:
    """Create the explainer for waiting jobs. Pass `job` to reuse job views that were already built."""
    look_up = job or node.core.scheduler.views.job
    return WaitReasons(
        node.directory.node_name,
        look_up,
        node.directory.renders,
        node.rights.may_control,
        node.directory.sites,
        node.directory.off_hours,
        cache(partial(_sites_out_of_reach, node)),
        partial(_stays_here, node),
        removed=node.directory.is_removed,
        online=lambda one: one in node.core.membership.alive(),
        hold=node.directory.hold,
        offline=partial(offline_candidates, node),
        feature_sets=cache(lambda: set(map(node.core.membership.features, node.core.membership.alive()))),
        lasting_hold=partial(_lasting_hold, node),
        admins=partial(admins_to_ask, node),
        unlimited_memory=partial(unlimited_memory, node),
        is_lost=partial(_is_lost, node),
        me=node.me,
        namesake=partial(_namesake, node),
        expired_role=partial(expired_role, node),
        is_asking=lambda one: node.readmission.applicant(one) is not None,
        unwritable=partial(unwritable_cause, node),
        cut_off=partial(_cut_off, node),
        newer_versions=node.jobs.graph.newer_versions,
        stays_drained=partial(stays_drained, node),
        diagnosis=cache(partial(diagnosis_of_missed, node)),
        hold_kind=partial(_hold_kind, node),
        refuses_orders=partial(_refuses_orders, node),
        limited=partial(limited_machines, node),
        reserved=partial(reserved_machines, node),
        was_full=partial(_was_full, node),
        successors=cache(partial(successors, node)),
    )


def _sites_out_of_reach(node: Node) -> list[str]:
    if not (sites := node.directory.out_of_reach()):
        return []
    members = without_reinstalled(node, node.core.membership.members())
    lost = {member.meta.site for member in members if member.out_of_reach}
    return [site for site in sites if site in lost]


def _cut_off(node: Node, view: JobView) -> list[NodeId]:
    if not node.transport.unconnectable():
        return []
    groups = node.core.scheduler.views.node_groups(view.job)
    able = [machine for group in groups if group.obstacle is None for machine in group.nodes]
    return able if all(is_unconnectable(node, node.core.membership.view(machine)) for machine in able) else []


def _namesake(node: Node, removed: NodeId) -> NodeId | None:
    standing, name = node.roster.standing, node.directory.node_name(removed)
    members = (other for other, admission in standing.admitted.items() if admission.name == name)
    return next((other for other in members if other not in standing.removed), None)


def _was_full(node: Node, machine: NodeId) -> bool:
    member = node.core.membership.view(machine)
    return member is not None and member.meta.stage == Stage.FULL and not member.meta.write_refusal


def _is_lost(node: Node, machine: NodeId) -> bool:
    member = node.core.membership.view(machine)
    return member is not None and member.state is NodeState.DEAD and member.is_expected


def _hold_kind(node: Node, machine: NodeId) -> int:
    member = node.core.membership.view(machine)
    return Hold.NONE if member is None else member.meta.hold_for_others


def _refuses_orders(node: Node, machine: NodeId) -> bool:
    profile = node.core.orders.book.profile(machine)
    return machine != node.me and profile is not None and not profile.remote_control


def _lasting_hold(node: Node, machine: NodeId) -> Hold:
    member = node.core.membership.view(machine)
    if (
        member is None
        or member.meta.hold_until_ms
        or member.meta.hold_for_others not in (Hold.DRAINED, Hold.BUSY, Hold.BATTERY)
    ):
        return Hold.NONE
    return Hold(member.meta.hold_for_others)


def _stays_here(node: Node, view: JobView) -> bool:
    if view.submitter != node.me or not node.routing.has_closed_link():
        return False
    able = view.on or node.directory.living_in(view.policy.site)
    return bool(able) and all(map(node.routing.is_closed, able))


def job_status(
    node: Node, view: JobView, told: WaitReasons | None = None, scenes: transfers.SceneTransfers | None = None
) -> JobStatus:
    manifest, picture = view.manifest, view.manifest.picture
    told = told or reasons(node)
    machines = None if view.state in ENDED else _machines(node, view, told)
    problems = job_problems(told, view, machines)
    by_topic = {problem.topic: problem for problem in problems}
    waiting = by_topic.get(Topic.WAITING)
    stalls = list(dict.fromkeys(stalled_frames(told, node.core.scheduler.views, view)))[:_SHOWN_STALLS]
    late = list(late_frames(told, node.core.scheduler.views, view, partial(_is_preparing, node)))
    preparing = ""
    if (
        view.state in (JobState.WAITING, JobState.RUNNING)
        and not view.buckets_done
        and not running_work(view)
    ):
        preparing = _compiling(node, view) or (
            scenes or transfers.SceneTransfers(node.core.membership.members())
        ).text(manifest.scene_root)
    status = JobStatus(
        job=view.job.hex(),
        short=short(view.job),
        name=manifest.name,
        submitter=manifest.submitter,
        submitter_node=view.submitter.hex(),
        submitted_ms=manifest.submitted_ms,
        state=view.state,
        engine=manifest.engine,
        build=manifest.build,
        frames=format_frames(manifest.frames),
        frames_total=len(manifest.frames),
        frames_done=view.frames_done,
        frames_failed=view.frames_failed,
        buckets_total=view.buckets_total,
        buckets_done=view.buckets_done,
        fraction=node.progress.of(view, fraction_done(view)),
        elapsed_seconds=view.elapsed,
        eta_seconds=None if waiting else time_left(view),
        durable=view.durable,
        shares=tuple(
            ShareStatus(
                share.node.hex(),
                node.directory.node_name(share.node),
                share.frames,
                share.buckets,
                share.seconds,
                share.redone,
            )
            for share in view.shares
        ),
        width=picture.width,
        height=picture.height,
        **subject_fields(manifest.engine, manifest.options, manifest.entry, manifest.traits.samples),
        failures=failures(node, view)[:SHOWN_FAILURES],
        priority=view.priority,
        category=view.category,
        tags=view.tags,
        on=tuple(map(node.directory.node_name, view.on)),
        excluded=tuple(map(node.directory.node_name, view.excluded)),
        blocked=tuple(map(node.directory.node_name, view.blocked)),
        distrusted=tuple(map(node.directory.node_name, view.distrusted)),
        verdicts=tuple(ban.message for banned in view.distrusted for ban in bans(node, banned)),
        left_out=tuple(
            f"{site_words(site)}: the scene would take {duration(seconds)} more to arrive, which is longer than the job needs"
            for site, seconds in view.too_far
        ),
        checked=view.checked,
        speculated=view.speculated,
        usage=view.usage,
        limit=view.limit,
        order=view.policy.order.value,
        chunk=view.policy.chunk,
        site=view.policy.site,
        memory_bytes=view.policy.memory_bytes,
        after=tuple(_job(node, job) for job in view.after),
        after_ids=tuple(job.hex() for job in view.after),
        waiting=message_of(waiting),
        steered_on=told.steered_on(view.submitter),
        submitted_elsewhere=view.submitter != node.me,
        files=picture.files,
        ended_ms=view.ended_ms,
        frames_delivered=view.delivery.frames,
        delivery=delivery_state(told, view),
        delivered_ms=view.delivery.unix_ms if view.delivery.state is DeliveryState.DELIVERED else 0,
        delivery_waiting=message_of(by_topic.get(Topic.DELIVERY)),
        unlisted=view.unlisted,
        is_change_preview=node.jobs.graph.is_change_preview(view.job),
        source=view.source,
        ticket=view.ticket,
        preparing=preparing,
        sending=transfers.sending_text(view.uploads, told.node_name),
        missing=missing_paths(view)[:SHOWN_MISSING],
        has_added_files=view.has_added_files,
        warnings=_warnings(node, view, stalls),
        progressive=still_status(view, node.directory.node_name),
        machines=machines and with_places(machines),
        mix_builds=mixes(manifest),
        scouting=view.scouting,
        **view.controls.as_fields(),
        frames_reused=view.reuse.unchanged if view.reuse else 0,
        reuse_saved_seconds=view.reuse.seconds_saved if view.reuse else 0.0,
        reuse_summary=view.reuse.text(len(manifest.frames)) if view.reuse else "",
        verdict_ms=_last_report_ms(node, view),
        queue=queue_of(view),
        queued_with=view.queued_with,
        awaits_turn=waiting is not None and waiting.kind in TURN_KINDS,
        problems=worst_first((*problems, *stalls, *late[:_SHOWN_STALLS])),
    )
    return with_relations(status, view, node.core.scheduler.views, told)


def _warnings(node: Node, view: JobView, stalls: Iterable[Problem]) -> tuple[str, ...]:
    """Stalled frames come first, because the add-on shows only a few warnings."""
    reported = (f"{node.directory.node_name(author)}: {text}" for text, author in view.warnings)
    return (*(stall.message for stall in stalls), *view.cap_warnings, *reported)


def _last_report_ms(node: Node, view: JobView) -> int:
    if view.submitter == node.me or not view.delivery.unix_ms:
        return 0
    member = node.core.membership.view(view.submitter)
    if member is not None and member.state in (NodeState.ALIVE, NodeState.SUSPECT):
        return 0
    edits = node.core.scheduler.views.edits(view.job)
    return max((view.delivery.unix_ms, *(edit.counter for edit in edits if edit.name is EditName.VERDICT)))


def _machines(node: Node, view: JobView, told: WaitReasons) -> JobMachines:
    def is_mac(one: NodeId) -> bool:
        member = node.core.membership.view(one)
        return member is not None and system_name(member.meta.system) == "macOS"

    advisor = InstallAdvisor(
        node.me,
        told.admins(),
        node.core.orders.book.profile,
        is_mac,
        told.subject,
        node.members.view,
    )
    machines = job_machines(view, node.core.scheduler.views.node_groups(view.job), told, advisor)
    unreachable = node.absences.unreachable(node.revision.number)
    silent = [member for member in unreachable if not view.on or member.node in view.on]
    if silent and (refusal := node.recovery.problem()):
        return with_refusal(machines, len(silent), refusal)
    have_answered = not any(member.absent for member in silent)
    return with_unreachable(machines, [member.node for member in silent], told, have_answered=have_answered)


def _job(node: Node, job: JobId) -> str:
    name = node.directory.job_name(job)
    return name if name == short(job) else f"{name} ({short(job)})"


def frame_statuses(node: Node, job: JobId, after: int, most: int) -> tuple[tuple[FrameStatus, ...], int]:
    """Return the frame statuses after the first `after`, and the position to continue from."""
    found, seen = node.core.scheduler.views.frames(job, after, most)
    statuses = (
        FrameStatus(
            format_frames(each.frames),
            each.done,
            each.failed,
            tuple(map(node.directory.node_name, each.nodes)),
            each.fraction,
        )
        for each in found
    )
    return tuple(statuses), seen


def failures(node: Node, view: JobView) -> tuple[str, ...]:
    """Describe the remembered failures, newest first. Frames that failed in the same way share a message."""
    count = view.manifest.divisions
    alike: dict[tuple[NodeId, str, str], list[int]] = {}
    for failure in reversed(view.failures):
        part = "" if failure.unit.size >= count else describe(failure.unit, view.manifest)
        alike.setdefault((failure.node, failure.reason, part), []).append(failure.unit.frame)
    return tuple(
        f"{part or frames_in_words(frames)} on {node.directory.node_name(where)}: {reason}"
        for (where, reason, part), frames in alike.items()
    )
