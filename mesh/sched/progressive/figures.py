"""Adds the figures of a progressive still to the view of its job."""

from __future__ import annotations

import math
from dataclasses import replace

from mesh.model.progressive import StillStage
from mesh.model.status import JobState
from mesh.sched.ledger.sums import SumFacts
from mesh.sched.progressive.limits import MIN_NOISE_SAMPLES
from mesh.sched.state.job import Job
from mesh.sched.view_types import JobView, StillView


def with_figures(view: JobView, job: Job, facts: SumFacts) -> JobView:
    """Return the view with a progressive still's stage, samples, noise, progress and remaining time.

    Progress is measured towards the nearest limit: samples, time or noise. The view counts buckets in
    proportion to it, as for any frame, and stays below 100 % until the job is done.
    """
    sums, shares = facts.shown()
    samples, merged = sum(shown.samples.size for shown in sums), sums[0].fact.merged if sums else None
    noise, seconds, limits = merged.noise if merged else None, job.sampling.seconds, facts.session.limits
    fraction, eta = facts.samples.size / job.manifest.traits.samples, view.eta
    if limits.time_limit:
        fraction = max(fraction, seconds / limits.time_limit)
        eta = eta and min(eta, max(0.0, limits.time_limit - seconds))
    if limits.noise_limit and noise and samples >= MIN_NOISE_SAMPLES:
        noise_fraction = min(1.0, limits.noise_limit / noise) ** 2  # noise falls with the root of the samples
        if eta and noise_fraction > fraction:
            eta = min(eta, eta * samples * (1 / noise_fraction - 1) / max(1, facts.missing.size))
        fraction = max(fraction, noise_fraction)
    stage = StillStage.SAMPLING
    if view.state is JobState.DONE:
        stage, fraction = StillStage.FINISHED, 1.0
        seconds = merged.seconds if merged and sums[0].fact.epoch == facts.session.epoch else seconds
    elif facts.awaiting_post_processing:
        stage, fraction, eta = StillStage.FINISHING, 0.99, None
    else:
        fraction = min(fraction, 0.99)
    positions, is_done = job.manifest.picture.positions, stage is StillStage.FINISHED
    picture = facts.result(sums[0].index) if sums else None
    return replace(
        view,
        buckets_total=positions,
        buckets_done=min(math.ceil(fraction * positions), positions - (not is_done)),
        buckets_failed=min(view.buckets_failed, 1),
        eta=eta,
        still=StillView(
            stage,
            fraction,
            samples,
            noise,
            seconds,
            limits,
            facts.session.stopped_by,
            picture,
            tuple(shares.most_common()),
        ),
    )
