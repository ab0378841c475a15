"""A node's pace: how long it takes to deliver work, which is to render it and to send the result.

Every decision between a slow and a fast node compares two paces, so a slow link and a slow processor are the same case.
"""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.builds import build_for
from mesh.model.ids import NodeId
from mesh.model.needs import GPU
from mesh.sched.state.core import Core
from mesh.sched.state.estimates import inverse, pace_of, pending_uploads
from mesh.sched.state.job import Job
from mesh.sched.state.links import LARGE_BYTES
from mesh.wire.fields import MAX_SECONDS
from mesh.wire.stealing import Want

_MUCH_SLOWER = 2.0
"""A smaller difference between two nodes may come from the frames that they happened to render."""
UNKNOWN_LINE_RATE = 250e3
"""Bytes per second that are assumed for another site's line, in a direction that has not been measured."""


@dataclass(frozen=True, slots=True)
class Pace:
    rendering: float
    """Seconds to render a bucket, or 0 if unknown."""
    lanes: int = 1
    """How many units the node renders at once."""
    sending: float = 0.0
    """Seconds to send the result of a bucket."""
    backlog: float = 0.0
    """Seconds until the node's link has sent the results that it has now."""
    is_guess: bool = False
    """The node has rendered nothing of the job, or has not measured the uplink that its large results must cross."""

    @property
    def speed(self) -> float:
        """Buckets per second over many units, or 0 if unknown. A node sends one result while it renders the next."""
        return inverse(max(self.rendering / self.lanes, self.sending)) if self.rendering else 0.0

    def delivers_in(self, buckets: int, rendered_in: float | None = None) -> float:
        """Return the seconds until the result of one unit has arrived. Pass `rendered_in` if it does not start now."""
        if rendered_in is None:
            rendered_in = buckets * self.rendering
        return max(rendered_in, self.backlog) + buckets * self.sending

    def buckets_within(self, seconds: float, frame: int) -> int:
        """Return how many buckets the node delivers in this time, if a unit has at most `frame` buckets."""
        first = self.delivers_in(frame)
        if first <= seconds:
            return frame + int((seconds - first) * self.speed)
        return max(0, int((seconds - self.backlog) * inverse(self.rendering + self.sending)))

    def is_much_slower_than(self, other: Pace, buckets: int) -> bool:
        return other.rendering > 0 and self.delivers_in(buckets) >= _MUCH_SLOWER * other.delivers_in(buckets)


def own_pace(core: Core, job: Job) -> Pace:
    """Return this node's pace for a job, including the time to send results if the submitter is another online node."""
    sending = backlog = 0.0
    is_guess = not (job.stored.bucket_bytes or job.work.rendered.buckets or job.stealing.overtaken_pace)
    if job.submitter != core.me and job.submitter in core.peers:
        link = core.link_to(job.submitter)
        sending = min(link.seconds_for(_bucket_bytes(job), core.now), MAX_SECONDS)
        backlog = min(link.backlog(core.now), MAX_SECONDS)
        if link.is_uplink and not link.rate(core.now):
            is_guess = is_guess or _bucket_bytes(job) * job.layout.buckets >= LARGE_BYTES
    return Pace(
        rendering=pace_of(job, core.me, core.now),
        lanes=max(1, core.concurrent_units(job)),
        sending=sending,
        backlog=backlog,
        is_guess=is_guess,
    )


def _bucket_bytes(job: Job) -> float:
    """Estimate the size of one bucket's result from this node's last result, or else from the latest one in the
    ledger."""
    if job.stored.bucket_bytes or not job.facts.results:
        return job.stored.bucket_bytes
    _, latest = job.facts.results[-1]
    return latest.size / job.layout.buckets


def known_pace(core: Core, job: Job, node: NodeId) -> Pace:
    """Return the pace of any node, as far as its claim shows it."""
    if node == core.me:
        return own_pace(core, job)
    claim = job.replica.claims.get(node)
    if claim is None:
        return Pace(job.facts.effort.pace, is_guess=True)
    share = job.facts.effort.shares.get(node)
    return Pace(
        rendering=inverse(claim.speed) or job.facts.effort.pace,
        lanes=claim.lanes,
        sending=claim.sending_pace,
        backlog=max((left for _, left in pending_uploads(claim, core.now)), default=0.0),
        is_guess=share is None or not share.seconds + share.finishing,
    )


def post_processing_seconds(core: Core, job: Job, node: NodeId, usual: float, size: int) -> float:
    """Estimate how long a node needs to deliver a frame of `size` bytes with a step that takes an average node `usual` seconds."""
    pace = known_pace(core, job, node)
    slowness = pace.rendering * inverse(job.facts.effort.pace)
    seconds = usual * slowness if slowness >= _MUCH_SLOWER else usual
    if not pace.sending and is_remote(core, job, node):
        return seconds + size / UNKNOWN_LINE_RATE
    return pace.delivers_in(job.layout.buckets, rendered_in=seconds)


def is_remote(core: Core, job: Job, node: NodeId) -> bool:
    """Return whether the submitter is online, and at another site than the node."""
    return core.site_of(job.submitter) not in (None, core.site_of(node))


def has_better_device(core: Core, job: Job, node: NodeId, other: NodeId) -> bool:
    """Return whether `node` renders the job on a graphics card, and `other` on its processor."""
    return job.manifest.traits.prefers_gpu and _has_card(core, job, node) and not _has_card(core, job, other)


def _has_card(core: Core, job: Job, node: NodeId) -> bool:
    info = core.myself() if node == core.me else core.peers.get(node)
    build = build_for(job.manifest, info.engines) if info else None
    return build is not None and GPU in build.all_offers


def as_want(job: Job, pace: Pace) -> Want:
    """Describe a job and this node's pace for a steal request. `thief_pace` is the inverse."""
    return Want(
        job.id,
        inverse(pace.rendering / pace.lanes),
        lanes=pace.lanes,
        sending_pace=pace.sending,
        backlog=pace.backlog,
        is_guess=pace.is_guess and pace.rendering > 0,
    )


def thief_pace(want: Want, usual: float = 0.0) -> Pace:
    """Return the pace that a thief states in its steal request. A thief that does not know its speed is assumed to
    take `usual` seconds for a bucket."""
    # `speed` is buckets per second over all lanes. Its inverse is 0 if it is unknown.
    return Pace(
        rendering=inverse(want.speed) * want.lanes or usual,
        lanes=want.lanes,
        sending=want.sending_pace,
        backlog=want.backlog,
        is_guess=want.is_guess or not want.speed,
    )
